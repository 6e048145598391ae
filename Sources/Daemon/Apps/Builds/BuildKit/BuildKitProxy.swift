// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import BaseText
internal import ClusterAdmin
internal import ContainerRuntime
internal import DaemonSupport
internal import FeatureAPI
internal import GRPCCore
internal import HTTPAPI
internal import Model
internal import Programs
internal import Replication

/// Forwards the calls of one buildx to BuildKit. It adds the cluster's settings, and imports each image before it
/// passes on the end of its build.
struct BuildKitProxy: Sendable {
    private typealias Handler =
        @Sendable (StreamingServerRequest<[UInt8]>, MethodDescriptor, RPCWriter<[UInt8]>) async throws -> Void

    private static let control: String = "moby.buildkit.v1.Control"
    private static let gateway: String = "moby.buildkit.v1.frontend.LLBBridge"
    /// The build history stays closed, because it has the logs of other callers' builds.
    private static let methods: [String: String] = [
        control: "DiskUsage Info ListWorkers Prune Session Solve Status",
        gateway: "Evaluate ExecProcess Inputs NewContainer Ping ReadDir ReadFile ReleaseContainer ResolveImageConfig "
            + "ResolveSourceMeta Return Solve StatFile Warn",
    ]
    /// The Raft log needs the rest of the disk.
    private static let freeBytesMin: Int64 = 512 << 20

    let backend: NodeBackend
    let terms: BuildTerms
    let client: BuildClient
    let builder: WarmBuilder
    let mirror: BaseImageMirror
    private let id: UInt64 = .random(in: 0 ... .max)

    /// Answers every call with an error, because buildx shows no other.
    static func reject(_ client: BuildClient, with message: String, in directory: BuildDirectory) async throws {
        let router = router { _, _, _ in throw RPCError(code: .unknown, message: message) }
        try await GRPCTunnel.serve(router, to: client, isLimited: true, in: directory)
    }

    func run(in directory: BuildDirectory) async throws {
        let headers = ["Connection: Upgrade", "Upgrade: h2c"] + (terms.sessionHeaders ?? [])
        let socket = try await builder.post(
            terms.sessionHeaders == nil ? "/grpc" : "/session", headers: headers, expecting: 101)
        try await client.report(BuildEvent(ready: true))
        guard terms.sessionHeaders == nil else { return await GRPCTunnel.relay(client, socket) }
        mirror.set(BaseImageMirror.User(terms: terms, pull: terms.basePull), id: id)
        defer { mirror.set(nil, id: id) }
        try await GRPCTunnel.withClient(on: socket) { buildKit in
            let router = Self.router { request, method, writer in
                do { try await forward(request, method, writer, to: buildKit) } catch { throw await explained(error) }
            }
            try await GRPCTunnel.serve(router, to: client, isLimited: terms.caller.role != .admin, in: directory)
        }
    }

    private static func router(_ handler: @escaping Handler) -> GRPCTunnel.Router {
        var router = GRPCTunnel.Router()
        for (service, names) in methods {
            for method in names.splitBytes(at: " ").map({ MethodDescriptor(fullyQualifiedService: service, method: $0) }
            ) {
                router.registerHandler(
                    forMethod: method, deserializer: GRPCTunnel.Codec(), serializer: GRPCTunnel.Codec()
                ) { request, context in
                    StreamingServerResponse { writer in
                        try await withThrowingTaskGroup(of: Void.self) { group in
                            defer { group.cancelAll() }
                            group.addTask { try await handler(request, method, writer) }
                            group.addTask { try await context.cancellation.cancelled }
                            try await group.next()
                        }
                        return [:]
                    }
                }
            }
        }
        return router
    }

    private func forward(
        _ request: StreamingServerRequest<[UInt8]>, _ method: MethodDescriptor, _ writer: RPCWriter<[UInt8]>,
        to buildKit: GRPCTunnel.Client
    ) async throws {
        let metadata = Metadata(
            request.metadata.filter { $0.key.hasPrefix("x-docker-") || $0.key.hasPrefix("buildkit-") })
        var options = CallOptions.defaults
        options.maxRequestMessageBytes = GRPCTunnel.messageBytesMax
        options.maxResponseMessageBytes = GRPCTunnel.messageBytesMax
        let codec = GRPCTunnel.Codec()
        guard ["Solve", "ListWorkers"].contains(method.method) else {
            let outgoing = StreamingClientRequest<[UInt8]>(metadata: metadata) { sender in
                for try await message in request.messages { try await sender.write(message) }
            }
            return try await buildKit.bidirectionalStreaming(
                request: outgoing, descriptor: method, serializer: codec, deserializer: codec, options: options
            ) { response in
                for try await message in response.messages { try await writer.write(message) }
            }
        }
        func call(_ message: ProtoMessage) async throws -> ProtoMessage {
            try await buildKit.unary(
                request: ClientRequest(message: message.encoded, metadata: metadata), descriptor: method,
                serializer: codec, deserializer: codec, options: options
            ) { try ProtoMessage(try $0.message[...]) }
        }
        let message = try ProtoMessage(try await ServerRequest(stream: request).message[...])
        let reply: ProtoMessage
        if method.method == "ListWorkers" {
            reply = try SolveSettings.withoutSnapshotterLabel(try await call(message))
        } else if method.service.fullyQualifiedService == Self.control {
            reply = try await build(try adjusted(message, SolveSettings.control), call)
        } else {
            reply = try await readDockerfile(try adjusted(message, SolveSettings.gateway), call)
        }
        try await writer.write(reply.encoded)
    }

    private func adjusted(_ request: ProtoMessage, _ fields: SolveSettings.Fields) throws -> ProtoMessage {
        if try SolveSettings.wantsNewBaseImages(request, fields) {
            mirror.set(BaseImageMirror.User(terms: terms, pull: .always), id: id)
        }
        return try SolveSettings.withOptions(request, fields, proxies: Builder.proxies(for: terms.caller))
    }

    /// Most `# syntax=` lines need nothing that the built-in frontend lacks, and that one needs no registry.
    private func readDockerfile(_ request: ProtoMessage, _ call: (ProtoMessage) async throws -> ProtoMessage)
        async throws
        -> ProtoMessage
    {
        // Foreign text: BuildKit gives these errors no code.
        do { return try await call(SolveSettings.ignoringSyntax(request)) } catch let first as RPCError
            where first.message.containsBytes("parse error")
        {
            do { return try await call(request) } catch let second as RPCError
                where second.message.containsBytes("failed to resolve source metadata")
            {
                throw first
            }
        }
    }

    private func build(_ given: ProtoMessage, _ call: (ProtoMessage) async throws -> ProtoMessage) async throws
        -> ProtoMessage
    {
        let (request, wanted) = try SolveSettings.withExporters(given)
        guard let wanted else { return try await call(request) }
        var names = terms.untaggedRepository == nil ? terms.names : wanted
        try await terms.checkNames(names, backend)
        try await client.report(BuildEvent(started: names))
        let reply = try await call(request)
        let digest = try reply.map(1)["containerimage.digest"] ?? ""
        if names.isEmpty { names = ["\(terms.untaggedRepository ?? ""):\(digest.dropFirst(7).prefix(12))"] }
        let images = try await terms.caller.storingImages { try await store(digest, as: names) }
        try await client.report(BuildEvent(images: ItemList(items: images, index: backend.appliedIndex)))
        // Buildx prints the digest of the config as the image's ID, and ours is that of the manifest.
        return reply.with(1, ["image.name": names.joined(separator: ","), "containerimage.config.digest": digest])
    }

    private func store(_ digest: String, as names: [String]) async throws -> [ImageSummary] {
        guard let runtime = backend.effects.runtime as? ContainerdRuntime else { throw Builder.simulated }
        var images: [ImageSummary] = []
        do {
            for name in names {
                let full = try ImageReference(name).description
                let stored = ScopedName(owner: terms.owner, name: full).description
                let size = try await runtime.importBuiltImage(
                    digest, from: BuilderScript.blobs, in: builder.cache, as: stored, admit: admit)
                var image = ImageSummary(name: full, digest: digest, sizeBytes: size, createdAt: Clock.now())
                (image.namespace, image.node) = (terms.owner, backend.identity.name)
                images.append(image)
            }
        } catch { throw backend.problem(for: error) }
        return images
    }

    /// The node stores each layer twice: as a blob, and unpacked.
    private func admit(bytes: Int64) throws {
        guard let disk = DiskRoom(at: builder.cache),
            2 * bytes > disk.freeBytes - min(Self.freeBytesMin, disk.totalBytes / 10)
        else { return }
        throw Problem(
            .runtimeUnavailable, "the image is too large for the free disk space of node `\(backend.identity.name)`",
            advice: "free disk space with `\(FixAction(.systemPrune))`")
    }

    /// A step can fill the disk and fail before the builder notices.
    private var fullDisk: Problem? {
        guard let disk = DiskRoom(at: builder.cache), disk.freeBytes < min(Self.freeBytesMin, disk.totalBytes / 10)
        else { return nil }
        return Problem(
            .runtimeUnavailable, "the disk of node `\(backend.identity.name)`, which runs the builder, is nearly full",
            advice: "free disk space with `\(FixAction(.systemPrune))`")
    }

    /// Passes on BuildKit's own errors. The client also gets ours as an event, with their code and hint.
    private func explained(_ error: any Error) async -> any Error {
        guard !Task.isCancelled else { return error }
        // A killed builder closes its sockets one by one, so it may still seem to listen.
        if (error as? RPCError)?.code == .unavailable { try? await Task.sleep(for: .seconds(1)) }
        let stopped = await builder.failure() ?? fullDisk
        if stopped == nil, let error = error as? RPCError {
            let details = Metadata(error.metadata.filter { $0.key == "grpc-status-details-bin" })
            return RPCError(code: error.code, message: error.message, metadata: details)
        }
        var problem = error as? Problem ?? stopped ?? Problem(.internal, failureText(error))
        if let namespace = terms.caller.namespace { problem = problem.hidingNames(outside: namespace) }
        try? await client.report(BuildEvent(error: problem))
        return RPCError(
            code: .unknown, message: [problem.detail, problem.hint].compactMap(\.self).joined(separator: "; "))
    }
}

extension BuildTerms {
    func checkNames(_ names: [String], _ backend: NodeBackend) async throws {
        guard names.count <= 65 else { throw Problem(.badRequest, "a build can have at most 64 tags") }
        let check = try await backend.imageNameCheck(for: caller, projectPrefix: projectPrefix)
        for name in names {
            try Validation.image(name)
            try check(name)
        }
    }
}
