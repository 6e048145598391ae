// SPDX-License-Identifier: Apache-2.0
package import HTTPTypes
package import Model

/// All operations. A lookup compares with those that have the second word of its path, `apps` in `/v1/apps/web`.
package struct RouteTable: Sendable {
    /// The format of errors below one path, for clients that cannot read a `Problem`.
    package struct ErrorFormat: Sendable {
        var pathPrefix: String
        /// The JSON type, for the OpenAPI document.
        package var body: any (Decodable & Sendable).Type
        package var reply: @Sendable (Problem) -> APIReply

        package init(
            pathPrefix: String, body: any (Decodable & Sendable).Type, reply: @escaping @Sendable (Problem) -> APIReply
        ) {
            self.pathPrefix = pathPrefix
            self.body = body
            self.reply = reply
        }
    }

    package let routes: [Route]
    package let errorFormats: [ErrorFormat]
    /// For each second word the places in `routes` of all that may match, ascending; under nil for any other path.
    private let candidates: [String?: [Int]]

    package init(routes: [Route], errorFormats: [ErrorFormat] = []) {
        self.routes = routes
        self.errorFormats = errorFormats
        let words = routes.map { route -> String? in
            guard route.parts.count > 1, case .text(let word) = route.parts[1] else { return nil }
            return word
        }
        var candidates: [String?: [Int]] = [:]
        for word in Set(words) { candidates[word] = words.indices.filter { words[$0] == nil || words[$0] == word } }
        self.candidates = candidates
    }

    /// - Throws: `badRequest` for a path that cannot be decoded, `notFound`, `methodNotAllowed` with what is allowed.
    package func find(_ method: HTTPRequest.Method, path: String) throws(RouteFault) -> (Route, [String: String]) {
        var decoded: [String] = []
        decoded.reserveCapacity(6)
        let isEncoded: Bool = path.utf8.contains(UInt8(ascii: "%"))
        for bytes in path.utf8.split(separator: UInt8(ascii: "/")) {
            let part: String = String(Substring(bytes))
            guard let text = isEncoded ? percentDecoded(part) : part else {
                throw RouteFault(
                    Problem(.badRequest, "`\(part)` in the path is not percent-encoded UTF-8", hint: "write % as %25"))
            }
            decoded.append(text)
        }
        var allowed: [String] = []
        var found: Int?
        // What is written out in one path is no name in another: `/v1/cluster/tokens/rotate`, with any method.
        var isWrittenOut = false
        let word: String? = decoded.count > 1 ? decoded[1] : nil
        for place in candidates[word] ?? candidates[String?.none] ?? [] {
            // A route is large, so only the one that is found is copied.
            guard routes[place].matches(decoded) else { continue }
            let hasNames: Bool = routes[place].hasNames
            if hasNames, isWrittenOut { continue }
            if !hasNames, !isWrittenOut { (allowed, found, isWrittenOut) = ([], nil, true) }
            let routeMethod: HTTPRequest.Method = routes[place].method
            guard routeMethod == method || (method == .head && routeMethod == .get) else {
                allowed.append(routeMethod.rawValue)
                continue
            }
            if !hasNames { return (routes[place], [:]) }
            found = found ?? place
        }
        if let found { return (routes[found], routes[found].names(in: decoded)) }
        guard !allowed.isEmpty else {
            throw RouteFault(
                Problem(
                    .notFound, "no API endpoint at \(Validation.shown(path))", hint: "use a path that starts with /v1"
                ).because(.unknownPath))
        }
        let methods = allowed.sorted().joined(separator: ", ")
        throw RouteFault(
            Problem(
                .methodNotAllowed, "method \(method.rawValue) is not allowed for \(Validation.shown(path))",
                hint: "use \(methods)"),
            allow: methods)
    }
}

extension RouteTable {
    /// `/v1/apps/{name}` for a path that has a route, without the names in it.
    package func pattern(_ method: HTTPRequest.Method, path: String) -> String {
        (try? find(method, path: path))?.0.endpoint.path ?? "-"
    }

    package func errorFormat(at path: String) -> ErrorFormat? { errorFormats.first { path.hasPrefix($0.pathPrefix) } }

    /// The reply to a failed request, in the format that clients of its path can read.
    package func refusal(_ problem: Problem, at path: String) -> APIReply {
        errorFormat(at: path)?.reply(problem) ?? .problem(problem)
    }
}

package struct RouteFault: Error {
    package var problem: Problem
    /// Methods for the `Allow` header.
    var allow: String?

    init(_ problem: Problem, allow: String? = nil) {
        self.problem = problem
        self.allow = allow
    }
}
