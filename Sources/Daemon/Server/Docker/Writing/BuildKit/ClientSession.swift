// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import GRPCCore
internal import Model

/// The services that a BuildKit client offers to its builder: files, secrets and registry logins.
struct ClientSession: Sendable {
    let client: GRPCTunnel.Client

    /// - Parameters:
    ///   - only: the files to send; empty for all.
    ///   - patterns: of `.dockerignore`.
    func copy(
        _ name: String, only: [String] = [], excluding patterns: [String] = [], to archive: ContextArchive,
        as folder: String
    )
        async throws
    {
        var metadata: Metadata = [:]
        for (key, values) in [("dir-name", [name]), ("followpaths", only), ("exclude-patterns", patterns)] {
            let isPlain: Bool = values.allSatisfy { $0.utf8.allSatisfy { $0 >= 32 && $0 < 127 } }
            for value in values { metadata.addString(isPlain ? value : percentEncoded(value), forKey: key) }
            if !isPlain { metadata.addString("1", forKey: "\(key)-encoded") }
        }
        let (replies, reply) = AsyncStream<ProtoMessage>.makeStream()
        try await client.bidirectionalStreaming(
            request: StreamingClientRequest(metadata: metadata) { writer in
                for await message in replies { try await writer.write(message) }
            }, descriptor: MethodDescriptor(fullyQualifiedService: "moby.filesync.v1.FileSync", method: "DiffCopy"),
            serializer: ProtoMessage.Codec(), deserializer: ProtoMessage.Codec(), options: Self.options(.seconds(1_800))
        ) { response in
            defer { reply.finish() }
            try await archive.receive(response.messages, as: folder, reply: reply)
        }
    }

    func secret(_ name: String) async throws -> SecretBytes? {
        try await call("moby.buildkit.secrets.v1.Secrets", "GetSecret", name).map { SecretBytes(Array($0.bytes(1))) }
    }

    func login(for registry: String) async -> RegistryLogin? {
        let host: String = registry == "docker.io" ? "registry-1.docker.io" : registry
        // A broken credential helper must not stop a build that needs no login.
        guard let reply = try? await call("moby.filesync.v1.Auth", "Credentials", host), !reply.bytes(2).isEmpty else {
            return nil
        }
        return RegistryLogin(
            username: reply.bytes(1).isEmpty ? RegistryLogin.tokenUser : reply.text(1), secret: Secret(reply.text(2)))
    }

    /// - Returns: nil if the client has no such thing.
    private func call(_ service: String, _ method: String, _ name: String) async throws -> ProtoMessage? {
        do {
            return try await client.unary(
                request: ClientRequest(message: ProtoMessage().with(1, name)),
                descriptor: MethodDescriptor(fullyQualifiedService: service, method: method),
                serializer: ProtoMessage.Codec(), deserializer: ProtoMessage.Codec(),
                options: Self.options(.seconds(60))
            ) { try $0.message }
        } catch let error as RPCError where [.notFound, .unimplemented].contains(error.code) { return nil }
    }

    private static func options(_ timeout: Duration) -> CallOptions {
        var options: CallOptions = .defaults
        options.timeout = timeout
        return options
    }
}
