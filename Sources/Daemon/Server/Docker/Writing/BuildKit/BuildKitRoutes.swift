// SPDX-License-Identifier: Apache-2.0
internal import Builds
internal import ContainerRuntime
internal import DaemonSupport
internal import DockerReading
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import Synchronization

/// `POST /grpc` and `POST /session`, through which buildx and Compose build images.
final class BuildKitRoutes: Sendable {
    private struct SessionKey: Hashable {
        var caller: Caller
        var id: String
    }

    private let images: DockerImages
    private let configuration: DaemonConfiguration
    private let builder: Builder
    private let sessions: Mutex<[SessionKey: ClientSession]> = Mutex([:])
    private let connections: CallerPool = CallerPool(of: "BuildKit connections", capacity: 512)

    init(images: DockerImages, configuration: DaemonConfiguration, builder: Builder) {
        (self.images, self.configuration, self.builder) = (images, configuration, builder)
    }

    var routes: [DockerRoute] {
        [
            DockerRoute("POST", "/grpc", .write, .image) { request in
                try self.upgrade(request) { stream in
                    let slot: CallerPool.Slot = try self.connections.take(for: request.caller)
                    defer { slot.release() }
                    let control: BuildKitControl = BuildKitControl(
                        platform: NodePlatform.own, describe: { request.failure($0).message },
                        attach: { try await self.attach($0, on: $1, for: request.caller) },
                        build: { try await self.build($0, for: request) })
                    try await GRPCTunnel.serve(control.router, on: stream, in: try BuildDirectory(self.configuration))
                }
            },
            DockerRoute("POST", "/session", .write, .image) { request in
                guard let id = request.header("X-Docker-Expose-Session-Uuid") else {
                    throw DockerError(400, "the header X-Docker-Expose-Session-Uuid is missing")
                }
                return try self.upgrade(request) { try await self.attach(id, on: $0, for: request.caller) }
            },
        ]
    }

    private func attach(_ id: String, on stream: any TunnelStream, for caller: Caller) async throws {
        let slot: CallerPool.Slot = try connections.take(for: caller)
        let key: SessionKey = SessionKey(caller: caller, id: id)
        defer {
            sessions.withLock { $0[key] = nil }
            slot.release()
        }
        try await GRPCTunnel.connect(on: stream) { client in
            self.sessions.withLock { $0[key] = ClientSession(client: client) }
        }
    }

    private func upgrade(_ request: DockerRequest, _ converse: @escaping DockerReply.Producer) throws -> DockerReply {
        // The daemon itself holds the calls and the files of these connections, and they have no shares.
        try BuildDirectory.requireAdmin(request, to: "use BuildKit", hint: "set DOCKER_BUILDKIT=0")
        guard request.header("Upgrade") == "h2c" else { throw DockerError(400, "the request must upgrade to h2c") }
        var reply: DockerReply = .hijack(isTerminal: true, converse)
        reply.headers = ["Upgrade": "h2c"]
        return reply
    }

    private func build(_ solve: BuildKitControl.Solve, for request: DockerRequest) async throws -> BuildKitControl.Image
    {
        let tags: [String] = try solve.names.map { try DockerImages.reference($0).description }
        let names: [String] = tags.isEmpty ? [DockerImage.newUntaggedName()] : tags
        try request.requireOwnPlatform(solve.options.values["platform"].map { [$0] } ?? [])
        try await request.audited("build", .image, ObjectKey(namespace: request.namespace, name: tags.first ?? "")) {}
        let directory: BuildDirectory = try BuildDirectory(configuration)
        defer { withExtendedLifetime(directory) {} }
        await solve.progress.begin("load the build context")
        for warning in solve.options.warnings { await solve.progress.log(warning) }
        let described: ImageBuild = try await solve.options.build(
            named: names, from: solve.session, into: try ContextArchive(directory.upload)
        ) { id in
            try await BuildKitControl.awaiting("its session") {
                sessions.withLock { $0[SessionKey(caller: request.caller, id: id)] }
            }
        }
        await solve.progress.begin("start the builder")
        let build: BuildRequest = try BuildRequest(described, from: .archive(directory.upload), for: request)
        try await builder.queue(build) { await solve.progress.log($0) }
        let id: String = try await images.find(names[0], request).id
        for tag in tags { images.publish("tag", id, name: tag, request) }
        return (names[0], id)
    }
}
