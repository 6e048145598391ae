// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import DaemonSupport
internal import FeatureAPI
internal import Glibc
internal import HTTPAPI
internal import Model
internal import Programs
internal import Synchronization

/// Builds from files of this node: runs buildx on them in the runner, and connects it to the builder.
struct BuildxRun: Sendable {
    /// The limits on builds and the deadline of this one end the wait for a slot.
    private static let runner: Runner = Runner(of: "build contexts", slots: 24, perShare: 10, patience: nil)
    private static let unpackLimits: RunLimits = RunLimits(
        time: .seconds(600), memoryBytes: 512 << 20, diskBytes: 64 << 30, outputBytes: 1 << 20, processes: 2)
    private static let limits: RunLimits = RunLimits(
        time: .seconds(86_400), memoryBytes: 1 << 30, diskBytes: 128 << 20, outputBytes: 64 << 20, processes: 8)

    private final class Results: Sendable {
        let images: Mutex<[ImageSummary]?> = Mutex(nil)
        let problem: Mutex<Problem?> = Mutex(nil)
        let socket: Mutex<ConnectedSocket?> = Mutex(nil)
    }

    let builder: Builder
    let log: BuildLog

    func perform(_ given: BuildRequest, in directory: BuildDirectory) async throws -> [ImageSummary] {
        guard let program = Buildx.program else { throw Builder.missing(on: builder.backend.identity.name) }
        let request = try await unpacked(given, in: directory)
        var build = try Self.withDockerfile(request.build)
        if !build.ssh.isEmpty { try await log("warning: a build from uploaded files has no SSH agent or keys\n") }
        build.ssh = []
        let home = "\(directory.path)/buildx"
        try ensureDirectory(home, mode: 0o700)
        let listener = try ConnectedSocket.listen(at: directory.socketPath("buildx/\(Buildx.socketName)"))
        let buildx = try Buildx(build, in: home, socket: Buildx.socketName, contextKey: request.contextKey)
        var job = RunnerJob([program] + buildx.arguments, in: home, limits: Self.limits)
        job.environment.merge(buildx.environment) { $1 }
        job.environment["BUILDKIT_PROGRESS"] = "plain"
        job.visiblePaths += build.directories
        job.isTrusted = request.fileShare == nil
        defer { withExtendedLifetime(directory) {} }
        return try await run(job, for: request, listener: listener)
    }

    private func run(_ given: RunnerJob, for request: BuildRequest, listener: ConnectedSocket) async throws
        -> [ImageSummary]
    {
        let results = Results()
        let (starts, start) = AsyncStream<Void>.makeStream()
        // The runner limits the size of the log.
        let (lines, sink) = AsyncStream<[UInt8]>.makeStream()
        let client = BuildClient(
            read: {
                if let socket = results.socket.withLock({ $0 }) { return await socket.read() }
                guard let socket = await listener.accept() else { return nil }
                results.socket.withLock { $0 = socket }
                return await socket.read()
            }, write: { try await results.socket.withLock { $0 }?.write($0) },
            report: { [log] event in
                if let text = event.log { try await log(text) }
                if let images = event.images { results.images.withLock { $0 = images.items } }
                if let problem = event.error { results.problem.withLock { $0 = $0 ?? problem } }
                if event.ready == true { start.yield() }
            })
        let outcome = try await withThrowingTaskGroup(of: RunOutcome?.self) { group in
            group.addTask {
                defer { start.finish() }
                try await builder.connect(request.terms, to: client)
                results.socket.withLock { $0?.shutDown() }
                return nil
            }
            group.addTask {
                for await bytes in lines {
                    // Buildx colours its warnings even without a terminal.
                    let text: String = String(utf8: bytes).replacingBytes("\u{1B}[33m", with: "")
                    try await log(text.replacingBytes("\u{1B}[0m", with: ""))
                }
                return nil
            }
            group.addTask {
                defer {
                    sink.finish()
                    listener.shutDown()
                }
                guard await starts.first(where: { true }) != nil else { return nil }
                var job = given
                job.onLog = { sink.yield($0) }
                return try await Self.run(job, for: request, to: "the build's client")
            }
            return try await group.reduce(nil) { $0 ?? $1 }
        }
        if let images = results.images.withLock({ $0 }) { return images }
        if let problem = results.problem.withLock({ $0 }) { throw problem }
        throw Problem(.invalidSpec, "the build failed: \(Buildx.reason(in: outcome?.log ?? []))").because(.buildFailed)
    }

    private static func run(_ job: RunnerJob, for request: BuildRequest, to subject: String) async throws -> RunOutcome
    {
        do { return try await runner.run(job, for: request.fileShare ?? request.caller.share) } catch let error
            as RunLimitError
        {
            throw Problem(error.limit == .freeSpace ? .noSpace : .badRequest, error.message(about: subject))
        }
    }

    /// Unpacks an uploaded archive as a user without rights, who then also runs buildx.
    private func unpacked(_ request: BuildRequest, in directory: BuildDirectory) async throws -> BuildRequest {
        guard case .archive(let archive) = request.source else { return request }
        let files = "\(directory.path)/files"
        try ensureDirectory(files, mode: 0o700)
        var request = request
        request.fileShare = request.caller.share
        // Only root can enter the archive's directory.
        chmod(archive, 0o644)
        var job = RunnerJob(["tar", "-xpf", archive, "--no-same-owner"], in: files, limits: Self.unpackLimits)
        job.visiblePaths.append(archive)
        let outcome = try await Self.run(job, for: request, to: "unpacking the build context")
        unlink(archive)
        guard outcome.status == 0 else {
            let reason = String(utf8: outcome.log.prefix { $0 != 10 }.prefix(300))
            throw Problem(.badRequest, "cannot unpack the build context: \(reason)")
        }
        return try request.unpacked(into: files)
    }

    private static func withDockerfile(_ given: ImageBuild) throws -> ImageBuild {
        guard !given.isRemote else { return given }
        var build = given
        guard let dockerfile = given.dockerfileText ?? given.file.flatMap(text) else {
            throw Problem(.badRequest, "the Dockerfile must be a file of at most 1 MiB in the build's files")
        }
        build.dockerfileText = dockerfile
        let files = given.ignoreFiles(dockerfile: given.dockerfileText == nil ? given.file : nil)
        build.ignoreText = given.ignoreText ?? files.lazy.compactMap(text).first
        return build
    }

    /// Reads a small file of the node. It does not follow a link, which could lead to any other file.
    static func text(at path: String) -> String? {
        let file: Int32 = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var bytes: [UInt8] = [UInt8](repeating: 0, count: ImageBuild.textBytesMax + 1)
        let count: Int = Glibc.read(file, &bytes, ImageBuild.textBytesMax + 1)
        return (0...ImageBuild.textBytesMax).contains(count) ? String(utf8: bytes[..<count]) : nil
    }
}
