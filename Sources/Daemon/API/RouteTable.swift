// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import Model

/// One operation of the API.
struct Route: Sendable {
    /// What the request's body is.
    enum Body: Sendable {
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
    typealias Take = @Sendable (APIRequest, [UInt8]) async throws -> Void

    enum Part: Hashable, Sendable {
        case text(String)
        case name(String)
        /// Everything that is left, for names with slashes.
        case rest(String)
    }

    /// What an operation is judged and recorded as.
    struct Meaning: Hashable, Sendable {
        var method: HTTPRequest.Method
        var parts: [Part]
    }

    var method: HTTPRequest.Method
    var parts: [Part]
    /// That of the route it repeats under another name; nil for its own.
    private var repeated: Meaning?
    var body: Body
    /// Takes as long as images take.
    var isImageWork: Bool
    /// How current the state must be that the handler reads, unless the request says otherwise; nil when it reads none.
    var reads: ReadConsistency?
    /// Every wait in the handler has a limit of its own, so the request needs no deadline around it.
    var endsByItself: Bool
    /// Whether `If-Match` and `If-None-Match` have a meaning for this write.
    var takesCondition: Bool
    /// Open to anybody, also without a token.
    var isPublic: Bool
    var take: Take?
    var handler: @Sendable (APIRequest) async throws -> APIReply

    /// - Parameter pattern: `/v1/apps/{name}/logs`; `{name...}` takes the rest of the path.
    init(
        _ method: HTTPRequest.Method, _ pattern: String, body: Body = .none, isImageWork: Bool = false,
        endsByItself: Bool = false, reads: ReadConsistency? = nil, takesCondition: Bool = false,
        isPublic: Bool = false, take: Take? = nil,
        handler: @escaping @Sendable (APIRequest) async throws -> APIReply
    ) {
        self.method = method
        self.body = body
        self.isImageWork = isImageWork
        self.reads = reads
        self.endsByItself = endsByItself
        self.takesCondition = takesCondition
        self.isPublic = isPublic
        self.take = take
        self.handler = handler
        parts = Self.parts(of: pattern)
    }

    static func parts(of pattern: String) -> [Part] {
        pattern.split(separator: "/").map { part in
            guard part.hasPrefix("{") else { return .text(String(part)) }
            let name = part.dropFirst().dropLast()
            return name.hasSuffix("...") ? .rest(String(name.dropLast(3))) : .name(String(name))
        }
    }

    var meaning: Meaning { repeated ?? Meaning(method: method, parts: parts) }

    /// The same route at another path, for whom this one is.
    func called(_ pattern: String) -> Route {
        var copy = self
        copy.repeated = meaning
        copy.parts = Self.parts(of: pattern)
        return copy
    }

    /// The same route, judged like another one that does the same.
    func meaning(_ method: HTTPRequest.Method, _ pattern: String) -> Route {
        var copy = self
        copy.repeated = Meaning(method: method, parts: Self.parts(of: pattern))
        return copy
    }

    /// The same route, open to anybody.
    var toAnybody: Route {
        var copy = self
        copy.isPublic = true
        return copy
    }

    /// Names found in the path; nil when the path does not match.
    func match(_ path: [String]) -> [String: String]? {
        var names: [String: String] = [:]
        for (index, part) in parts.enumerated() {
            guard index < path.count else { return nil }
            switch part {
            case .text(let text): if path[index] != text { return nil }
            case .name(let name): names[name] = path[index]
            case .rest(let name):
                names[name] = path[index...].joined(separator: "/")
                return names
            }
        }
        return parts.count == path.count ? names : nil
    }
}

/// All operations. A lookup compares with those that have the second word of its path, `apps` in `/v1/apps/web`.
struct RouteTable: Sendable {
    let routes: [Route]
    /// For each second word the places in `routes` of all that may match, ascending; under nil for any other path.
    private let candidates: [String?: [Int]]

    init(routes: [Route]) {
        self.routes = routes
        let words = routes.map { route -> String? in
            guard route.parts.count > 1, case .text(let word) = route.parts[1] else { return nil }
            return word
        }
        var candidates: [String?: [Int]] = [:]
        for word in Set(words) { candidates[word] = words.indices.filter { words[$0] == nil || words[$0] == word } }
        self.candidates = candidates
    }

    /// - Throws: `badRequest` for a path that cannot be decoded, `notFound`, `methodNotAllowed` with what is allowed.
    func find(_ method: HTTPRequest.Method, path: String) throws(RouteFault) -> (Route, [String: String]) {
        var decoded: [String] = []
        for part in path.split(separator: "/", omittingEmptySubsequences: true) {
            guard let text = percentDecoded(part) else {
                throw RouteFault(
                    Problem(.badRequest, "`\(part)` in the path is not percent-encoded UTF-8", hint: "write % as %25"))
            }
            decoded.append(text)
        }
        var allowed: [String] = []
        var found: (Route, [String: String])?
        // What is written out in one path is no name in another: `/v1/cluster/tokens/rotate`, with any method.
        var isWrittenOut = false
        let word: String? = decoded.count > 1 ? decoded[1] : nil
        for place in candidates[word] ?? candidates[String?.none] ?? [] {
            let route = routes[place]
            guard let names = route.match(decoded), names.isEmpty || !isWrittenOut else { continue }
            if names.isEmpty, !isWrittenOut { (allowed, found, isWrittenOut) = ([], nil, true) }
            guard route.method == method || (method == .head && route.method == .get) else {
                allowed.append(route.method.rawValue)
                continue
            }
            if names.isEmpty { return (route, names) }
            found = found ?? (route, names)
        }
        if let found { return found }
        guard !allowed.isEmpty else {
            throw RouteFault(
                Problem(.notFound, "there is nothing at \(Validation.shown(path))", hint: "the API is below /v1"))
        }
        let methods = allowed.sorted().joined(separator: ", ")
        throw RouteFault(
            Problem(
                .methodNotAllowed, "\(method.rawValue) is not possible at \(Validation.shown(path))",
                hint: "use \(methods)"),
            allow: methods)
    }
}

extension RouteTable {
    /// `/v1/apps/{name}` for a path that has a route, without the names in it.
    func pattern(_ method: HTTPRequest.Method, path: String) -> String {
        guard let (route, _) = try? find(method, path: path) else { return "-" }
        return route.parts.reduce(into: "") { text, part in
            switch part {
            case .text(let word): text += "/\(word)"
            case .name(let name): text += "/{\(name)}"
            case .rest(let name): text += "/{\(name)...}"
            }
        }
    }
}

struct RouteFault: Error {
    var problem: Problem
    /// Methods for the `Allow` header.
    var allow: String?

    init(_ problem: Problem, allow: String? = nil) {
        self.problem = problem
        self.allow = allow
    }
}
