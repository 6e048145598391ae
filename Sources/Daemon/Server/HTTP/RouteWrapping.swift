// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import FoundationEssentials
internal import Model
internal import NIOCore

extension [Route] {
    /// Lets a feature add to a route of the core. `around` gets the request and the route's own handler.
    package func wrapping(
        _ endpoint: EndpointDescription,
        _ around: @escaping @Sendable (APIRequest, @Sendable () async throws -> APIReply) async throws -> APIReply
    ) -> [Route] {
        map { (route: Route) -> Route in
            guard route.endpoint.path == endpoint.path, route.endpoint.method == endpoint.method else { return route }
            var wrapped: Route = route
            wrapped.handler = { request in try await around(request) { try await route.handler(request) } }
            return wrapped
        }
    }
}

extension APIReply {
    /// This reply with its JSON body changed.
    package func changing<Value: Codable>(_ type: Value.Type, _ change: (inout Value) -> Void) throws -> APIReply {
        guard case .bytes(let bytes) = body else { return self }
        var value: Value = try JSON.decode(type, from: Data(bytes.readableBytesView))
        change(&value)
        var reply: APIReply = self
        reply.body = .bytes(ByteBuffer(bytes: try JSON.encode(value)))
        return reply
    }
}
