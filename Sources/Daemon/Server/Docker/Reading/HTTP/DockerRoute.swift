// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import HTTPAPI

package struct DockerRoute: Sendable {
    package typealias Handler = @Sendable (DockerRequest) async throws -> DockerReply

    let method: String
    let verb: Authorization.Verb
    let kind: EndpointAccess.Kind
    let handler: Handler
    private let before: [String]
    /// Nil for a path without a name.
    private let after: [String]?

    /// The server checks the permission before it reads the body, and audits a denial. A handler is not cancelled when its
    /// client disconnects, so long waits belong in a streamed reply.
    /// - Parameter path: may have one `{name}`, which also matches slashes. The first route that matches wins.
    package init(
        _ method: String, _ path: String, _ verb: Authorization.Verb, _ kind: EndpointAccess.Kind,
        handler: @escaping Handler
    ) {
        self.method = method
        self.verb = verb
        self.kind = kind
        self.handler = handler
        let parts: [String] = path.split(separator: "/").map(String.init)
        before = Array(parts.prefix { !$0.hasPrefix("{") })
        after = before.count == parts.count ? nil : Array(parts.dropFirst(before.count + 1))
    }

    /// The name in the path, which is empty if the route has none. Nil if the path does not match.
    func match(_ path: [String]) -> String? {
        guard let after else { return path == before ? "" : nil }
        guard path.count > before.count + after.count, path.starts(with: before),
            path.suffix(after.count).elementsEqual(after)
        else { return nil }
        return path.dropFirst(before.count).dropLast(after.count).joined(separator: "/")
    }

    /// The action in the audit log, such as `docker-start`.
    var action: String { "docker-" + ((after ?? before).last ?? method.lowercased()) }
}
