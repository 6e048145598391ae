// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import BaseText
internal import DaemonSupport
internal import FoundationEssentials
package import HTTPAPI
package import Model
internal import NIOCore
internal import Store

package struct DockerRequest: Sendable {
    private static let jsonBytesMax: Int = 1 << 20

    package let caller: Caller
    /// The `{name}` of the route.
    package let name: String
    /// 44 for API 1.44.
    package let version: Int
    let head: RequestHead
    let wire: Wire
    let server: DockerServer
    let bodyShare: BodyShare

    package var api: LocalAPI { server.api }
    /// The namespace of new objects.
    package var namespace: String { caller.namespace ?? ObjectKey.defaultNamespace }

    package func isVisible(_ namespace: String) -> Bool { caller.namespace.map { $0 == namespace } ?? true }

    /// Docker has no namespaces, so an object outside the caller's own is called `NAME.NAMESPACE`.
    package func shownName(_ name: String, in namespace: String) -> String {
        namespace == self.namespace ? name : "\(name).\(namespace)"
    }

    package func header(_ name: String) -> String? { head.headers[name.lowercased()] }

    /// Nil for a parameter that is absent or empty.
    package func query(_ name: String) -> String? { queries(name).first }
    package func queries(_ name: String) -> [String] { head.query[name]?.filter { !$0.isEmpty } ?? [] }

    package func flag(_ name: String, default standard: Bool = false) -> Bool {
        query(name).map { !["0", "no", "false", "none"].contains($0.lowercased()) } ?? standard
    }

    package func integer(_ name: String) throws -> Int? {
        guard let text = query(name) else { return nil }
        guard let number = Int(text) else {
            throw DockerError(400, "invalid \(name) \(Validation.shown(text)): expected an integer")
        }
        return number
    }

    package func time(_ name: String) throws -> Timestamp? {
        try query(name).map { try DockerTime.parse($0, now: Clock.now()) }
    }

    package func filters(_ allowed: Set<String>) throws -> DockerFilters {
        guard queries("filters").count <= 1 else { throw DockerError(400, "invalid filter: send `filters` only once") }
        return try DockerFilters(query("filters"), allowed: allowed)
    }

    /// The next piece of the body; nil at its end.
    package func readBody() async throws -> [UInt8]? { try await wire.readBody().map { Array(buffer: $0) } }

    /// Reads the body as a JSON object. No body and `null` count as `{}`.
    package func json() async throws -> JSONValue {
        let tooLarge: DockerError = DockerError(413, "the request body is larger than \(Self.jsonBytesMax) bytes")
        guard head.bodyBytes ?? 0 <= Self.jsonBytesMax else { throw tooLarge }
        var bytes: [UInt8] = []
        while let piece = try await readBody() {
            bytes += piece
            guard bytes.count <= Self.jsonBytesMax else { throw tooLarge }
            try await bodyShare.grow(to: bytes.count, of: head.bodyBytes.map { Int($0) } ?? Self.jsonBytesMax)
        }
        try await bodyShare.admit(bytes, isJSON: true)
        switch bytes.isEmpty ? JSONValue.null : JSONValue(parsing: String(utf8: bytes)) {
        case .null?: return [:]
        case .object(let members)?: return .object(members)
        default: throw DockerError(400, "invalid JSON: the request body must be one JSON object")
        }
    }

    /// Stores the body in a file, which is deleted after `use`.
    package func withUpload<Value>(_ use: (_ path: String) async throws -> Value) async throws -> Value {
        try await api.withUpload(
            of: caller, in: server.dataDirectory, declaredBytes: head.bodyBytes, next: { try await wire.readBody() },
            use)
    }

    /// Converts any error, for example to report it in a stream that has already started.
    package func failure(_ error: any Error) -> DockerError { server.failure(error) }
}

// MARK: Hivemind's API

extension DockerRequest {
    /// Calls an endpoint with the caller's permissions. It is audited like any other request.
    /// - Parameter name: replaces the parameter in the endpoint's path.
    /// - Throws: the endpoint's `Problem`.
    @discardableResult
    package func call<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, _ name: String = "", query: [String: String] = [:],
        body: (any Encodable)? = nil, archive: String? = nil
    ) async throws -> Reply {
        var call: LocalCall = Self.localCall(endpoint.description, name, query: query)
        if let body { call.body = Array(try JSON.encode(body)) }
        call.archive = archive
        var reply: LocalReply = await api.call(call, as: caller)
        if reply.body.isEmpty { reply.body = Array("{}".utf8) }
        return try reply.json(Reply.self)
    }

    /// Calls an endpoint that replies with a stream. Pass the result to `api.read`.
    package func open<Body>(
        _ endpoint: Endpoint<Body, RawBody>, _ name: String = "", query: [String: String] = [:]
    ) async throws -> any BodySource {
        switch await api.open(Self.localCall(endpoint.description, name, query: query), as: caller).body {
        case .stream(let source): return source
        case .bytes(let bytes): throw try JSON.decode(Problem.self, from: Data(bytes.readableBytesView))
        case .empty: throw Problem(.internal, "\(endpoint.description.path) returned no stream")
        }
    }

    /// Authorizes and audits a change that has no endpoint. `NodeBackend.write` sees the caller while `change` runs.
    package func audited<Value>(
        _ action: String, _ kind: EndpointAccess.Kind, _ key: ObjectKey, _ change: () async throws -> Value
    ) async throws -> Value {
        let act: Act = Act(by: caller, what: action, kind: kind, namespace: key.namespace, name: key.name)
        let context: RequestContext = RequestContext(caller: caller, act: act)
        do {
            try Authorization.judge(caller, .write, kind, namespace: key.namespace)
            let value: Value = try await context.perform { try await change() }
            if let unrecorded = context.unrecorded { await server.node.recordDurably(unrecorded) }
            return value
        } catch let problem as Problem where problem.code == .forbidden {
            server.record(act, denied: problem.detail)
            throw problem
        } catch let problem as Problem {
            throw caller.namespace.map { problem.hidingNames(outside: $0) } ?? problem
        }
    }

    private static func localCall(_ endpoint: EndpointDescription, _ name: String, query: [String: String]) -> LocalCall
    {
        let path: [String] = endpoint.path.split(separator: "/").map {
            $0.hasPrefix("{") ? percentEncoded(name) : String($0)
        }
        let pairs: [String] = query.map { "\($0.key)=\(percentEncoded($0.value))" }
        return LocalCall(
            endpoint.method.rawValue.uppercased(), "/\(path.joined(separator: "/"))?\(pairs.joined(separator: "&"))")
    }
}
