// SPDX-License-Identifier: Apache-2.0
public import APIClient
public import APIModel
internal import HopsModel

/// A synchronous client of Hivemind's API. Its errors are `HopsError`s.
public struct Cluster: Sendable {
    public let client: Client
    /// The socket or context that was chosen. It stays valid when the user selects another context.
    public let address: ClusterAddress

    /// Finds the cluster as the `hivemind` command does. It sends no request yet.
    public init(socket: String? = nil, context: String? = nil, namespace: String? = nil) throws {
        let direct: Client
        do {
            direct = try Client.connect(socket: socket, context: context, namespace: namespace)
        } catch { throw translated(error) }
        let saved: Context? = (direct.transport as? RenewingTransport)?.context
        let ssh: (any Transport)? = saved.flatMap {
            SSHContextTransport($0, file: ContextFile(environment: Client.processEnvironment))
        }
        client = ssh.map { Client(transport: $0, namespace: direct.namespace) } ?? direct
        address = ClusterAddress(
            socket: (client.transport as? SocketTransport)?.socket, context: saved?.name, namespace: client.namespace)
    }

    public init(_ address: ClusterAddress) throws {
        try self.init(socket: address.socket, context: address.context, namespace: address.namespace)
    }

    /// The cluster that runs the store at `host`. For any other host, the cluster of the `hivemind` command.
    public init(host: String?) throws { try self.init(ClusterAddress(host: host) ?? ClusterAddress()) }

    /// Runs calls of the asynchronous client.
    public func run<Value: Sendable>(_ work: @escaping @Sendable (Client) async throws -> Value) throws -> Value {
        try blocking { try await work(client) }
    }

    public func call<Reply: Codable & Sendable>(
        _ endpoint: Endpoint<some Decodable & Sendable, Reply>, _ parameters: any PathParameter...,
        query: Client.Query = [], timeout: Duration = .seconds(60)
    ) throws -> Reply {
        try decoded(client.request(endpoint.description, parameters, query: query, timeout: timeout))
    }

    public func call<Body: Codable & Sendable, Reply: Codable & Sendable>(
        _ endpoint: Endpoint<Body, Reply>, _ parameters: any PathParameter..., query: Client.Query = [], body: Body,
        timeout: Duration = .seconds(60)
    ) throws -> Reply {
        try decoded(client.request(endpoint.description, parameters, query: query, body: .json(body), timeout: timeout))
    }

    /// Like `call`, but returns nil if the object does not exist.
    public func find<Reply: Codable & Sendable>(
        _ endpoint: Endpoint<NoBody, Reply>, _ parameters: any PathParameter..., query: Client.Query = []
    ) throws -> Reply? {
        do {
            return try decoded(client.request(endpoint.description, parameters, query: query)) as Reply
        } catch let error as HopsError where error.code == .notFound { return nil }
    }

    /// Calls an endpoint and returns its body, which may be empty.
    @discardableResult
    public func send(
        _ endpoint: Endpoint<some Decodable & Sendable, some Decodable & Sendable>, _ parameters: any PathParameter...,
        query: Client.Query = [], body: APIRequest.Body = .none, timeout: Duration = .seconds(60)
    ) throws -> [UInt8] {
        let request = client.request(endpoint.description, parameters, query: query, body: body, timeout: timeout)
        return try run { try await $0.send(request).body }
    }

    private func decoded<Reply: Decodable & Sendable>(_ request: APIRequest) throws -> Reply {
        try run { client in (try client.decode(await client.send(request)) as Answer<Reply>).value }
    }
}
