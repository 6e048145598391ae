// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Crypto
internal import GRPCCore
internal import Model
internal import Synchronization

/// The part of BuildKit's services that buildx needs for a Dockerfile, for one connection.
///
/// The client opens a job with `Control.Solve` and follows it with `Control.Status`. It starts the build with
/// `LLBBridge.Solve`, and ends the job with `LLBBridge.Return`.
final class BuildKitControl: Sendable {
    struct Solve: Sendable {
        /// Empty for an image without a tag.
        var names: [String]
        var session: String
        var options: SolveOptions
        var progress: BuildProgress
    }

    typealias Image = (name: String, id: String)

    private final class Job: Sendable {
        let progress: BuildProgress = BuildProgress()
        let state: Mutex<(request: ProtoMessage?, image: Image?, isFollowed: Bool)> = Mutex((nil, nil, false))
        let (returns, returned) = AsyncStream<ProtoMessage>.makeStream(bufferingPolicy: .bufferingOldest(1))
    }

    private static let jobsMax: Int = 256
    private static let control: String = "moby.buildkit.v1.Control"
    private static let gateway: String = "moby.buildkit.v1.frontend.LLBBridge"
    private static let capabilities: [String] = [
        "solve.base", "return", "returnmap", "proto.refarray", "reference.output", "frontend.inputs",
        "gateway.evaluate",
        "gateway.solve.evaluate",
    ]

    private let jobs: Mutex<[String: Job]> = Mutex([:])
    private let platform: String
    private let describe: @Sendable (any Error) -> String
    private let attach: @Sendable (_ session: String, any TunnelStream) async throws -> Void
    private let build: @Sendable (Solve) async throws -> Image

    /// - Parameters:
    ///   - describe: gives the message that the client sees for an error.
    ///   - attach: runs a session until it ends.
    init(
        platform: String, describe: @escaping @Sendable (any Error) -> String,
        attach: @escaping @Sendable (_ session: String, any TunnelStream) async throws -> Void,
        build: @escaping @Sendable (Solve) async throws -> Image
    ) {
        (self.platform, self.describe, self.attach, self.build) = (platform, describe, attach, build)
    }

    /// Waits for something that another call of the client provides.
    static func awaiting<Value>(_ what: String, _ find: () -> Value?) async throws -> Value {
        for _ in 0..<1_000 {
            if let value = find() { return value }
            try await Task.sleep(for: .milliseconds(20))
        }
        throw Problem(.timeout, "the client did not open \(what)")
    }

    var router: GRPCTunnel.Router {
        var router: GRPCTunnel.Router = GRPCTunnel.Router()
        typealias Handler = @Sendable (ProtoMessage, _ job: String, RPCWriter<ProtoMessage>) async throws -> Void
        func add(_ service: String, _ method: String, _ handler: @escaping Handler) {
            router.registerHandler(
                forMethod: MethodDescriptor(fullyQualifiedService: service, method: method),
                deserializer: ProtoMessage.Codec(), serializer: ProtoMessage.Codec()
            ) { [describe] stream, context in
                let request: ServerRequest<ProtoMessage> = try await ServerRequest(stream: stream)
                let job: String = Array(request.metadata[stringValues: "buildkit-controlapi-buildid"]).first ?? ""
                return StreamingServerResponse { writer in
                    do {
                        try await withThrowingTaskGroup(of: Void.self) { group in
                            defer { group.cancelAll() }
                            group.addTask { try await handler(request.message, job, writer) }
                            group.addTask { try await context.cancellation.cancelled }
                            try await group.next()
                        }
                    } catch { throw RPCError(code: .unknown, message: Self.message(of: error, describe)) }
                    return [:]
                }
            }
        }
        let parts: [String] = platform.splitBytes(at: "/")
        let version: ProtoMessage = ProtoMessage().with(1, "hivemind").with(2, "v0.12.0")
        let worker: ProtoMessage = ProtoMessage().with(1, "hivemind")
            .with(3, ProtoMessage().with(1, parts.last ?? "").with(2, parts.first ?? "")).with(5, version)
        let pong: ProtoMessage = Self.capabilities.reduce(ProtoMessage().with(3, worker)) {
            $0.with(1, ProtoMessage().with(1, $1).with(2, 1))
        }
        add(Self.control, "Info") { try await $2.write(ProtoMessage().with(1, version)) }
        add(Self.control, "ListWorkers") { try await $2.write(ProtoMessage().with(1, worker)) }
        add(Self.control, "Solve") { try await $2.write(try await self.open($0)) }
        add(Self.control, "Status") { try await self.follow(try self.job($0.text(1)), to: $2) }
        add(Self.gateway, "Ping") { try await $2.write(pong) }
        add(Self.gateway, "Solve") { request, name, writer in
            let image: Image = try await self.solve(try self.job(name), request.text(2), try request.map(3))
            let reference: ProtoMessage = ProtoMessage().with(1, image.id).with(2, Self.definition(of: image))
            let result: ProtoMessage = ProtoMessage().with(3, reference).with(10, [SolveOptions.imageKey: image.name])
            try await writer.write(ProtoMessage().with(3, result))
        }
        // `Solve` has already built the image.
        add(Self.gateway, "Evaluate") { try await $2.write(ProtoMessage()) }
        add(Self.gateway, "Return") { request, name, writer in
            try self.job(name).returned.yield(request)
            try await writer.write(ProtoMessage())
        }
        // The targets of a bake open the sessions that they share in this way, and not with `POST /session`.
        router.registerHandler(
            forMethod: MethodDescriptor(fullyQualifiedService: Self.control, method: "Session"),
            deserializer: ProtoMessage.Codec(), serializer: ProtoMessage.Codec()
        ) { [attach] request, _ in
            StreamingServerResponse { writer in
                let name: String = Array(request.metadata[stringValues: "x-docker-expose-session-uuid"]).first ?? ""
                try await attach(name, CallStream(request.messages, writer))
                return [:]
            }
        }
        return router
    }

    /// The client needs a valid build graph to pass a result on to another target. This one only names the image.
    private static func definition(of image: Image) -> ProtoMessage {
        let source: ProtoMessage = ProtoMessage().with(3, ProtoMessage().with(1, "docker-image://\(image.name)"))
        let digest: String = "sha256:\(Hexadecimal.text(SHA256.hash(data: source.encoded)))"
        let last: ProtoMessage = ProtoMessage().with(1, ProtoMessage().with(1, digest))
        return ProtoMessage().with(1, source).with(1, last).with(2, [digest: ""])
    }

    private static func message(of error: any Error, _ describe: (any Error) -> String) -> String {
        (error as? RPCError)?.message ?? describe(error)
    }

    /// The calls of a job arrive in any order.
    private func job(_ name: String) throws -> Job {
        try jobs.withLock { jobs in
            if let job = jobs[name] { return job }
            guard jobs.count < Self.jobsMax, name.utf8.count <= 256 else {
                throw Problem(.busy, "one command can build at most \(Self.jobsMax) images")
            }
            let job: Job = Job()
            jobs[name] = job
            return job
        }
    }

    private func follow(_ job: Job, to writer: RPCWriter<ProtoMessage>) async throws {
        let isFirst: Bool = job.state.withLock { state in
            defer { state.isFollowed = true }
            return !state.isFollowed
        }
        guard isFirst else { return }
        for await message in job.progress.messages { try await writer.write(message) }
    }

    private func open(_ request: ProtoMessage) async throws -> ProtoMessage {
        let job: Job = try job(request.text(1))
        try job.state.withLock { state in
            guard state.request == nil else { throw Problem(.conflict, "the build has already started") }
            state.request = request
        }
        defer {
            job.state.withLock { $0.request = ProtoMessage() }
            Task { await job.progress.finish() }
        }
        if request.text(6).isEmpty, request.bytes(2).isEmpty {
            let last: ProtoMessage? = await job.returns.first { _ in true }
            if let error = try last?.messages(2).first { throw RPCError(code: .unknown, message: error.text(2)) }
        } else {
            _ = try await solve(job, request.text(6), try request.map(7))
        }
        guard let image = job.state.withLock({ $0.image }) else { return ProtoMessage() }
        return ProtoMessage().with(
            1, ["image.name": image.name, "containerimage.digest": image.id, "containerimage.config.digest": image.id])
    }

    private func solve(_ job: Job, _ frontend: String, _ options: [String: String]) async throws -> Image {
        let request: ProtoMessage = try await Self.awaiting("the build") { job.state.withLock { $0.request } }
        // `gateway.v0` names another image of the Dockerfile frontend.
        guard ["dockerfile.v0", "gateway.v0"].contains(frontend) else {
            throw Problem(.badRequest, "Hivemind builds only Dockerfiles", hint: "use a local directory and bake file")
        }
        let exporter: ProtoMessage? = try request.messages(13).first
        let kind: String = exporter?.text(1) ?? request.text(3)
        guard ["", "moby", "image"].contains(kind) else {
            throw Problem(
                .badRequest, "Hivemind does not implement the output type \(Validation.shown(kind))",
                hint: "omit --output; `docker save` and `docker cp` get the image and its files")
        }
        let names: [String] = (try (exporter?.map(2) ?? request.map(4))["name"] ?? "").splitBytes(at: ",")
        do {
            let image: Image = try await build(
                Solve(
                    names: names, session: request.text(5), options: SolveOptions(values: options),
                    progress: job.progress))
            job.state.withLock { $0.image = image }
            await job.progress.end()
            return image
        } catch {
            let message: String = Self.message(of: error, describe)
            await job.progress.end(error: message)
            throw RPCError(code: .unknown, message: message)
        }
    }
}
