// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Builds
internal import DockerReading
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import Synchronization

/// `POST /grpc` and `POST /session`, through which buildx and Compose reach BuildKit.
struct BuildKitRoutes: Sendable {
    private let images: DockerImages
    private let builder: Builder
    private let connections: CallerPool = CallerPool(of: "BuildKit connections", capacity: 512)

    init(images: DockerImages, builder: Builder) { (self.images, self.builder) = (images, builder) }

    var routes: [DockerRoute] {
        [
            DockerRoute("POST", "/grpc", .write, .image) { request in
                try upgrade(request) { try await forwardCalls($0, for: request) }
            },
            DockerRoute("POST", "/session", .write, .image) { request in
                try upgrade(request) { stream in
                    var terms = Self.terms(for: request)
                    terms.sessionHeaders = Self.sessionHeaders(of: request)
                    let client = BuildClient(
                        read: { await stream.read() }, write: { try await stream.write($0) }, report: { _ in })
                    try await builder.connect(terms, to: client)
                }
            },
        ]
    }

    private func upgrade(_ request: DockerRequest, _ converse: @escaping DockerReply.Producer) throws -> DockerReply {
        // These connections do not count toward the limit on running builds.
        try BuildDirectory.requireAdmin(request, to: "use BuildKit", hint: "set DOCKER_BUILDKIT=0")
        guard request.header("Upgrade") == "h2c" else { throw DockerError(400, "the request must upgrade to h2c") }
        let slot = try connections.take(for: request.caller)
        var reply: DockerReply = .hijack(isTerminal: true) { stream in
            defer { slot.release() }
            try await Builder.limited { try await converse(stream) }
        }
        reply.headers = ["Upgrade": "h2c"]
        return reply
    }

    private func forwardCalls(_ stream: DockerStream, for request: DockerRequest) async throws {
        // Buildx opens a connection only to see whether it can, and that must not start a builder.
        guard let first = await stream.read() else { return }
        let unread = Mutex<[UInt8]?>(first)
        let client = BuildClient(
            read: {
                if let bytes = unread.withLock({ $0.take() }) { return bytes }
                return await stream.read()
            }, write: { try await stream.write($0) }, report: { try await record($0, for: request) })
        do { try await builder.connect(Self.terms(for: request), to: client) } catch
            where unread.withLock({ $0 != nil })
        {
            try await builder.reject(client, with: request.failure(error).message)
        }
    }

    private func record(_ event: BuildEvent, for request: DockerRequest) async throws {
        if let names = event.started {
            let name = try names.first.map { try DockerImages.reference($0).description } ?? ""
            try await request.audited("build", .image, ObjectKey(namespace: request.namespace, name: name)) {}
        }
        for image in event.images?.items ?? [] where !image.name.hasBytePrefix(DockerImage.untagged) {
            images.publish("tag", image.digest, name: image.name, request)
        }
    }

    private static func terms(for request: DockerRequest) -> BuildTerms {
        var terms = BuildTerms(names: [], caller: request.caller, namespace: request.namespace)
        terms.untaggedRepository = DockerImage.untagged
        return terms
    }

    private static func sessionHeaders(of request: DockerRequest) -> [String] {
        ["Uuid", "Name", "Sharedkey", "Grpc-Method"].map { "X-Docker-Expose-Session-\($0)" }.flatMap { name in
            let value = request.header(name) ?? ""
            // The server has joined the repeated header.
            let values = name.hasSuffix("Method") ? value.replacingBytes(" ", with: "").splitBytes(at: ",") : [value]
            return values.map { "\(name): \($0)" }
        }
    }
}
