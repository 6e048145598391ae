// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DaemonSupport
internal import Dockerfiles
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import HTTPAPI
internal import Model

/// Puts the contexts, the Dockerfile and the secrets of a build into its job.
struct BuildInputs {
    /// The deadline of the build ends the wait for a slot.
    private static let runner: Runner = Runner(of: "build contexts", slots: 4, perShare: 2, patience: nil)
    private static let packLimits: RunLimits = RunLimits(
        time: .seconds(600), memoryBytes: 512 << 20, diskBytes: 64 << 30, outputBytes: 1 << 20, processes: 2)

    let request: BuildRequest
    let steps: BuildSteps
    /// A path for a temporary directory.
    let scratch: String
    /// The flags that tell Buildah where the inputs are.
    private(set) var flags: [String] = []
    /// The path of the main context in the job.
    private(set) var context: String = ""
    private(set) var dockerfile: String = ""

    init(_ request: BuildRequest, to steps: BuildSteps, scratch: String) async throws {
        (self.request, self.steps, self.scratch) = (request, steps, scratch)
        let build: ImageBuild = request.build
        try await steps.require(["start"], to: "prepare its storage")
        if case .archive(let path) = request.source {
            try await steps.require(["unpack", "/work/in"], to: "unpack the context", input: .file(path))
        }
        context = try await place(build.context, at: "/work/context")
        for (index, name) in build.contexts.keys.sorted().enumerated() where build.contextImages[name] == nil {
            let path: String = try await place(build.contexts[name] ?? "", at: "/work/context\(index)")
            flags.append("--build-context=\(name)=\(path)")
        }
        try await placeDockerfile()
        for (index, secret) in build.secrets.enumerated() {
            try await store(secret.value.bytes, as: "secret\(index)")
            flags.append("--secret=id=\(secret.key),src=/work/secret\(index)")
        }
        guard !build.logins.isEmpty else { return }
        let logins: [String: [String: String]] = build.logins.mapValues { login in
            let entry: [String: String] = [
                "auth": Data("\(login.username):\(login.secret.text)".utf8).base64EncodedString()
            ]
            return login.isIdentityToken ? entry.merging(["identitytoken": login.secret.text]) { $1 } : entry
        }
        try await store(Array(try JSON.encodeExact(["auths": logins])), as: "logins.json")
        flags.append("--authfile=/work/logins.json")
    }

    /// - Returns: the context as Buildah must name it.
    private func place(_ context: String, at path: String) async throws -> String {
        if let git = GitContext(context) {
            try await steps.require(["clone", path, git.url, git.reference], to: "clone the context")
            return "\(path)/\(git.folder)"
        }
        guard ImageBuild.isDirectory(context) else { return context }
        guard case .directory = request.source else { return "/work/in/\(context)" }
        let archive: String = "\(scratch)/context.tar"
        defer { unlink(archive) }
        try await pack(context, to: archive)
        try await steps.require(["unpack", path], to: "unpack the context", input: .file(archive))
        return path
    }

    private func pack(_ context: String, to archive: String) async throws {
        try ensureDirectory(scratch, mode: 0o700)
        var job: RunnerJob = RunnerJob(
            ["tar", "--numeric-owner", "-C", context, "-cf", archive, "."], in: scratch, limits: Self.packLimits)
        job.visiblePaths.append(context)
        job.isTrusted = request.fileShare == nil
        let outcome: RunOutcome
        do {
            outcome = try await Self.runner.run(job, for: request.fileShare ?? request.caller.share)
        } catch let error as RunLimitError {
            throw Problem(
                error.limit == .freeSpace ? .noSpace : .badRequest, error.message(about: "packing the build context"))
        }
        guard outcome.status != 0 else { return }
        let reason: String = String(decoding: outcome.log.prefix { $0 != 10 }.prefix(300), as: UTF8.self)
        throw Problem(.badRequest, "cannot read the build context: \(reason)")
    }

    private mutating func placeDockerfile() async throws {
        let build: ImageBuild = request.build
        var ignore: String? = build.ignoreText
        if let text = build.dockerfileText {
            dockerfile = text
        } else {
            let path: String = build.isRemote ? "\(context)/\(build.file ?? "Dockerfile")" : build.file ?? ""
            guard let text = try await read(path) else {
                throw Problem(.badRequest, "the Dockerfile must be a file of at most 1 MiB in the build's files")
            }
            dockerfile = text
            for suffix in [".containerignore", ".dockerignore"] where ignore == nil {
                ignore = try await read(path + suffix)
            }
        }
        let buildID = String(UInt64.random(in: .min ... .max), radix: 36)
        let adapted = await CPUShare.value { [text = dockerfile] in Dockerfile.adaptedForBuildah(text, buildID: buildID)
        }
        try await store(Array(adapted.utf8), as: "Dockerfile")
        guard let ignore else { return }
        try await store(Array(ignore.utf8), as: "ignore")
        flags.append("--ignorefile=/work/ignore")
    }

    private func store(_ bytes: [UInt8], as name: String) async throws {
        try await steps.require(["file", name], to: "store its file `\(name)`", input: .bytes(bytes))
    }

    private func read(_ path: String) async throws -> String? {
        if case .directory = request.source, !request.build.isRemote { return Self.text(at: path) }
        var bytes: [UInt8] = []
        let ended: BuildSteps.Ended = try await steps.run(
            ["read", request.build.isRemote ? path : "/work/in/\(path)"],
            output: {
                bytes += $0
                guard bytes.count > ImageBuild.textBytesMax else { return }
                throw Problem(.badRequest, "the Dockerfile or its ignore file is larger than 1 MiB")
            })
        return ended.code == 0 ? String(decoding: bytes, as: UTF8.self) : nil
    }

    /// Reads a small file of the node. It does not follow a link, which could lead to any other file.
    static func text(at path: String) -> String? {
        let file: Int32 = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var bytes: [UInt8] = [UInt8](repeating: 0, count: ImageBuild.textBytesMax + 1)
        let count: Int = Glibc.read(file, &bytes, ImageBuild.textBytesMax + 1)
        return (0...ImageBuild.textBytesMax).contains(count) ? String(decoding: bytes[..<count], as: UTF8.self) : nil
    }
}
