// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import HTTPTypes
internal import Model

/// An endpoint of the API with its handler, and the settings that only the server needs.
package struct Route: Sendable {
    /// What the request's body is.
    package enum Body: Sendable {
        /// Ignored.
        case none
        /// Read whole before the handler runs.
        case json
        /// The same, for bytes of any kind.
        case bytes
        /// Stored in a file before the handler runs, which is deleted after it.
        case archive
        /// Of any length: handed to `take` as it comes, before the handler runs.
        case pieces
    }

    /// What becomes of the next piece of the body, at once; an empty one is its end, also where it broke off.
    package typealias Take = @Sendable (APIRequest, [UInt8]) async throws -> Void

    package enum Part: Hashable, Sendable {
        case text(String)
        case name(String)
        /// Everything that is left, for names with slashes.
        case rest(String)
    }

    package let endpoint: EndpointDescription
    let parts: [Part]
    /// The action in the audit records of this route.
    let action: String
    /// Takes as long as images take.
    var isImageWork: Bool
    /// It waits for a pull, which has a deadline only for making no progress.
    package var waitsForPull: Bool = false
    /// How current the state must be that the handler reads, unless the request says otherwise; nil when it reads none.
    var reads: ReadConsistency?
    /// Every wait in the handler has a limit of its own, so the request needs no deadline around it.
    var endsByItself: Bool
    /// Whether `If-Match` and `If-None-Match` have a meaning for this write.
    var takesCondition: Bool
    /// Whether it takes `?etags=true`, which gives each object the tag of its settings.
    var listsTags: Bool = false
    package var dryRun: DryRun.Support
    /// False for a request that requires write access but changes nothing. The audit log leaves it out.
    var isAudited: Bool
    package var take: Take?
    /// A lower limit for an archive than that of the server.
    package var archiveBytesMax: Int64 = .max
    /// The body is a file of any type. It is stored like an archive, unless it is empty.
    package var takesFile: Bool = false
    /// It requires write access but only reads, so its reply counts as an `UnreadReply`.
    package var onlyReads: Bool = false
    var handler: @Sendable (APIRequest) async throws -> APIReply

    private init(
        endpoint: EndpointDescription, isImageWork: Bool, reads: ReadConsistency?, endsByItself: Bool,
        takesCondition: Bool, dryRun: DryRun.Support, isAudited: Bool, take: Take?,
        handler: @escaping @Sendable (APIRequest) async throws -> APIReply
    ) {
        self.endpoint = endpoint
        parts = Self.parts(of: endpoint.path)
        action = Authorization.action(of: endpoint, parts: parts)
        self.isImageWork = isImageWork
        self.reads = reads
        self.endsByItself = endsByItself
        self.takesCondition = takesCondition
        self.dryRun = dryRun
        self.isAudited = isAudited
        self.take = take
        self.handler = handler
    }

    var method: HTTPRequest.Method {
        switch endpoint.method {
        case .get: .get
        case .put: .put
        case .post: .post
        case .patch: .patch
        case .delete: .delete
        }
    }

    package var body: Body {
        if take != nil { return .pieces }
        if takesFile { return .archive }
        return switch endpoint.body {
        case .nothing: .none
        case .json, .other("application/json"): .json
        case .other(let types) where types.hasPrefix("application/x-tar"): .archive
        case .other: .bytes
        }
    }

    /// Open to anybody, also without a token.
    var isPublic: Bool { endpoint.access.subject == nil }
    /// The permission that the route requires. A public route counts as a read of no known kind.
    package var verb: Authorization.Verb { endpoint.access.subject?.verb ?? .read }
    package var kind: Authorization.Kind { endpoint.access.subject?.kind ?? .other }

    static func parts(of pattern: String) -> [Part] {
        pattern.split(separator: "/").map { part in
            guard part.hasPrefix("{") else { return .text(String(part)) }
            let name = part.dropFirst().dropLast()
            return name.hasSuffix("...") ? .rest(String(name.dropLast(3))) : .name(String(name))
        }
    }

    func matches(_ path: [String]) -> Bool {
        guard path.count >= parts.count else { return false }
        for (index, part) in parts.enumerated() {
            switch part {
            case .text(let text): if path[index] != text { return false }
            case .name: break
            case .rest: return true
            }
        }
        return parts.count == path.count
    }

    var hasNames: Bool { parts.contains { if case .text = $0 { false } else { true } } }

    /// The names in a path that matches.
    func names(in path: [String]) -> [String: String] {
        var names: [String: String] = [:]
        for (index, part) in parts.enumerated() {
            switch part {
            case .text: break
            case .name(let name): names[name] = path[index]
            case .rest(let name):
                names[name] = index + 1 == path.count ? path[index] : path[index...].joined(separator: "/")
                return names
            }
        }
        return names
    }
}

extension Route {
    /// A route that replies with the JSON type of its endpoint.
    package init<Request, Reply: Encodable>(
        _ endpoint: Endpoint<Request, Reply>, isImageWork: Bool = false, endsByItself: Bool = false,
        reads: ReadConsistency? = nil, takesCondition: Bool = false, dryRun: DryRun.Support = .unsupported,
        isAudited: Bool = true,
        handler: @escaping @Sendable (APIRequest) async throws -> JSONReply<Reply>
    ) {
        self.init(
            endpoint: endpoint.description, isImageWork: isImageWork, reads: reads, endsByItself: endsByItself,
            takesCondition: takesCondition, dryRun: dryRun, isAudited: isAudited, take: nil,
            handler: { try await handler($0).untyped })
    }

    /// A route that replies with no body, a stream or bytes.
    package init<Request, Reply: UntypedReply>(
        _ endpoint: Endpoint<Request, Reply>, isImageWork: Bool = false, endsByItself: Bool = false,
        reads: ReadConsistency? = nil, takesCondition: Bool = false, dryRun: DryRun.Support = .unsupported,
        isAudited: Bool = true, take: Take? = nil,
        handler: @escaping @Sendable (APIRequest) async throws -> APIReply
    ) {
        self.init(
            endpoint: endpoint.description, isImageWork: isImageWork, reads: reads, endsByItself: endsByItself,
            takesCondition: takesCondition, dryRun: dryRun, isAudited: isAudited, take: take, handler: handler)
    }
}

/// Marks the replies of endpoints that have no JSON type.
package protocol UntypedReply {}

extension NoBody: UntypedReply {}
extension RawBody: UntypedReply {}
