// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import BaseText
internal import ContainerRuntime
package import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import HTTPAPI
package import Model
internal import Programs

extension Problem.Cause {
    /// The builder ran, and rejected the Dockerfile or one of its steps.
    package static let buildFailed: Problem.Cause = Problem.Cause(rawValue: "build_failed")
}

/// Builds an image from a context and imports it on this node. Every build of the daemon passes here.
package struct Builder: Sendable {
    private static let dockerfileBytesMax: Int = 1 << 20
    private static let baseImagesMax: Int = 64
    /// The Raft log needs the rest of the disk.
    private static let freeBytesMin: Int64 = 512 << 20

    let backend: NodeBackend
    let configuration: DaemonConfiguration
    private let image: BuilderImage = BuilderImage()

    /// Also deletes the files of builds that a crash interrupted.
    package init(backend: NodeBackend, configuration: DaemonConfiguration) {
        BuildDirectory.removeAll(configuration)
        self.backend = backend
        self.configuration = configuration
    }

    /// Resolves the links of a path. Nil if it does not exist, or leaves the directory.
    package static func path(_ path: String, inside directory: String) -> String? {
        func resolved(_ path: String) -> String? {
            guard let real = realpath(path, nil) else { return nil }
            defer { free(real) }
            return String(cString: real)
        }
        guard let base = resolved(directory), let real = resolved(path) else { return nil }
        return "\(real)/".hasBytePrefix("\(base)/") ? real : nil
    }

    /// - Throws: `timeout` at the request's deadline.
    package func build(_ request: BuildRequest, log: @escaping BuildLog) async throws {
        let check: @Sendable (String) throws -> Void = try await backend.imageNameCheck(for: request.caller)
        for name in request.names { try check(name) }
        let directory: BuildDirectory = try BuildDirectory(configuration)
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask {
                // That program has the rights of the node's root, which a restricted caller must not get.
                if let program = Self.nodeProgram, !request.caller.isRestricted {
                    return try await buildOnNode(request, with: program, in: directory, log: log)
                }
                try await buildInJob(request, in: directory, log: log)
            }
            group.addTask {
                try await Task.sleep(for: .milliseconds(max(0, request.deadline - Clock.monotonic())))
                throw Problem(.timeout, "the build did not finish in time")
            }
            try await group.next()
        }
    }

    private func buildInJob(_ request: BuildRequest, in directory: BuildDirectory, log: @escaping BuildLog) async throws
    {
        guard backend.effects.runtime is ContainerdRuntime else {
            throw Problem(.conflict, "a node with the simulated runtime cannot build images")
        }
        let digest: String = try await image.ensure(backend, configuration)
        let archive: String = "\(directory.path)/archive.tar"
        let pack: ProgramStart = ProgramStart(
            "/bin/sh", ["-c", #"exec tar -C "$0" -cf "$1" ."#, request.context, archive],
            environment: ["PATH": BuildDirectory.searchPath])
        if let fault = await BuildDirectory.fault(of: pack) {
            throw Problem(.badRequest, "cannot read the build context: \(fault)")
        }
        let bases: [BaseImage] = try await baseImages(of: request, pull: request.basePull, log: log)
        try await BuildRun(backend: backend, request: request, digest: digest, log: log).perform { steps in
            try await steps.require(["context"], to: "unpack the context", input: .file(archive))
            try await build(request, from: bases, steps, log: log)
            let file: ArchiveFile = try ArchiveFile(archive, leaving: Self.freeBytesMin)
            try await steps.require(["save"], to: "save the image") { try file.append($0) }
        }
        // The build wrote the archive, so the names in it do not count.
        let names: [String] = request.names.map { ScopedName(owner: request.caller.namespace, name: $0).description }
        _ = try await backend.importImages(archive: archive, name: request.names[0]) { _ in names[0] }
        for name in names.dropFirst() { _ = try await backend.tagImage(names[0], as: name) }
    }

    private func build(_ request: BuildRequest, from bases: [BaseImage], _ steps: BuildSteps, log: BuildLog)
        async throws
    {
        try await steps.require(
            ["file", "Dockerfile"], to: "store the Dockerfile", input: .bytes(try Self.read(request.dockerfile)))
        if let ignore = [".containerignore", ".dockerignore"].lazy.compactMap({
            try? Self.read(request.dockerfile + $0)
        })
        .first {
            try await steps.require(["file", "ignore"], to: "store the ignore file", input: .bytes(ignore))
        }
        var flags: [String] = request.flags
        // Otherwise Buildah would pull the provided images again, without the cluster's logins.
        if request.pulls, bases.isEmpty { flags.append("--pull") }
        for base in bases {
            let cached: String = "localhost/base:\(base.digest.suffix(64))"
            // A name with a digest cannot be a tag.
            let isPinned: Bool = base.name.containsBytes("@")
            if isPinned { flags.append("--build-context=\(base.name)=container-image://\(cached)") }
            let use: [String] = ["use", cached] + (isPinned ? [] : [base.name])
            guard try await steps.run(use).code != 0 else { continue }
            try await steps.require(
                ["load", cached], to: "load base image `\(base.name)`", input: .image(base.archive))
            try await steps.require(use, to: "use base image `\(base.name)`")
        }
        // A proxy's address may contain a password, and it leads past the network policies.
        let proxies: [String: String] = ProcessInfo.processInfo.environment.filter {
            !request.caller.isRestricted && ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"].contains($0.key.uppercased())
        }
        let ended: BuildSteps.Ended = try await steps.run(["build"] + flags, environment: proxies, log: log)
        guard ended.code != 0 else { return }
        throw Problem(.invalidSpec, "the build failed with exit code \(ended.code): \(ended.lastLine)")
            .because(.buildFailed)
    }

    /// The base images that the cluster can provide, with its logins, mirrors and imported images.
    func baseImages(of request: BuildRequest, pull: PullPolicy, log: BuildLog) async throws -> [BaseImage] {
        let text: String = String(decoding: try Self.read(request.dockerfile), as: UTF8.self)
        var bases: [BaseImage] = []
        for name in Dockerfile.images(in: text, arguments: request.arguments).prefix(Self.baseImagesMax) {
            // The builder expands the other forms of variables, and pulls such an image itself.
            guard (try? ImageReference(name)) != nil else { continue }
            do { bases.append(try await backend.baseImage(name, for: request.caller, pull: pull)) } catch let problem
                as Problem
            {
                if pull != .never {
                    try await log("the cluster cannot provide base image \(name): \(problem.detail)\n")
                }
            }
        }
        return bases
    }

    /// Does not follow a link, which could lead to any file of the node.
    private static func read(_ path: String) throws -> [UInt8] {
        let file: Int32 = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
        var bytes: [UInt8] = [UInt8](repeating: 0, count: dockerfileBytesMax + 1)
        let count: Int = file < 0 ? -1 : Glibc.read(file, &bytes, dockerfileBytesMax + 1)
        if file >= 0 { close(file) }
        guard (0...dockerfileBytesMax).contains(count) else {
            throw Problem(.badRequest, "the Dockerfile must be a file of at most 1 MiB")
        }
        return Array(bytes[..<count])
    }
}
