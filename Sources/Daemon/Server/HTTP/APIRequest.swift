// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import BaseText
internal import FoundationEssentials
package import HTTPTypes
internal import Idioms
package import Model
package import NIOCore
package import Store

/// A request as handlers see it: names and query decoded, body read.
package struct APIRequest: Sendable {
    package let id: String
    /// For a handler that calls other routes.
    package let api: LocalAPI
    package var metrics: APIMetrics { api.metrics }
    /// The last entry that this node has applied.
    package var appliedIndex: UInt64 { api.node.appliedIndex }
    package let caller: Caller
    /// From the path.
    package let names: [String: String]
    package let query: [String: String]
    /// The query as it was sent, for routes that read `+` as a space.
    package let rawQuery: String
    package let headers: HTTPFields
    /// `?consistency=`
    package let consistency: ReadConsistency?
    /// Nil when the request has none.
    package var idempotencyKey: String?
    /// Nil for a write that is to be made.
    package var dryRun: DryRun?
    /// Nobody on the way can read it.
    package var isEncrypted = false
    /// It came to `hivemind.DOMAIN`, through the web proxy.
    package var isProxied: Bool = false
    /// The IP address of the client. Set only for public routes that are called over the network.
    package var remoteAddress: String?
    package var body = ByteBuffer()
    /// Where the uploaded archive is; it is deleted after the handler.
    package var archive: String?
    /// Nil for GET.
    var changeContext: RequestContext?

    init(
        id: String, api: LocalAPI, caller: Caller, names: [String: String], query: String?,
        headers: HTTPFields
    ) throws(Problem) {
        self.id = id
        self.api = api
        self.caller = caller
        self.names = names
        self.headers = headers
        rawQuery = query ?? ""
        var decoded = try Self.decoded(query ?? "")
        // A caller bound to a namespace means that one.
        if decoded["namespace"] == nil, let own = caller.namespace { decoded["namespace"] = own }
        self.query = decoded
        consistency = try Self.consistency(self.query["consistency"])
    }

    private static func consistency(_ text: String?) throws(Problem) -> ReadConsistency? {
        guard let text else { return nil }
        guard let consistency = ReadConsistency(rawValue: text) else {
            throw Problem(
                .badRequest, "unknown consistency \(Validation.shown(text))",
                hint: "use \(ReadConsistency.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        return consistency
    }

    private static func decoded(_ query: String) throws(Problem) -> [String: String] {
        var result: [String: String] = [:]
        for pair in query.split(separator: "&") {
            let halves = pair.parts(between: "=", maxSplits: 1)
            guard let key = percentDecoded(halves[0]),
                let value = halves.count == 2 ? percentDecoded(halves[1]) : ""
            else {
                throw Problem(
                    .badRequest, "`\(pair)` in the query is not percent-encoded UTF-8", hint: "write % as %25")
            }
            if result[key] == nil { result[key] = value }
        }
        return result
    }
}

// MARK: Who asks

extension APIRequest {
    /// Whether the caller may know of an object. For objects whose namespace is only known once they were found.
    package func isVisible(_ namespace: String) -> Bool { caller.namespace.map { $0 == namespace } ?? true }

    /// - Throws: `forbidden`.
    package func permit(_ verb: Authorization.Verb, _ kind: Authorization.Kind) throws(Problem) {
        try Authorization.judge(caller, verb, kind, namespace: query["namespace"])
    }
}

// MARK: What would be ignored

extension APIRequest {
    /// Refuses `If-Match` and `If-None-Match` where they would be ignored: the write would be made without
    /// the care that was asked for.
    /// - Throws: `badRequest`.
    func refuseUnheeded(_ route: Route) throws(Problem) {
        guard route.method != .get, route.reads == nil else { return }
        guard !route.takesCondition else { return }
        for name in [HTTPField.Name.ifMatch, .ifNoneMatch] where headers[name] != nil {
            throw Problem(
                .badRequest, "this request does not support \(name.canonicalName): nothing was changed",
                hint: "remove the header: only the PUT, PATCH and DELETE of an object take a condition")
        }
    }
}

// MARK: Names and query

extension APIRequest {
    package var name: String { names["name"] ?? "" }

    /// `?namespace=`, nil for all.
    package func namespaceFilter() throws(Problem) -> String? {
        guard let namespace = query["namespace"] else { return nil }
        try Problem.at("namespace", Validation.name(namespace, kind: "namespace"))
        return namespace
    }

    /// `?namespace=`, or the default namespace.
    package func namespace() throws(Problem) -> String { try namespaceFilter() ?? ObjectKey.defaultNamespace }

    /// The name of the path in `?namespace=` or the default one.
    package func key(_ kind: String) throws(Problem) -> ObjectKey {
        let key = ObjectKey(namespace: try namespace(), name: name)
        try Problem.at("name", Validation.name(key.name, kind: kind))
        return key
    }

    /// `?app=`
    package func app() throws(Problem) -> String? {
        guard let app = query["app"] else { return nil }
        try Problem.at("app", Validation.name(app, kind: "app"))
        return app
    }

    /// All values of a parameter that can be repeated, in their order.
    package func values(_ name: String) throws(Problem) -> [String] {
        try rawQuery.split(separator: "&").map { pair throws(Problem) in try Self.decoded(String(pair))[name] }
            .compactMap(\.self)
    }

    /// Absent is false, present without value is true.
    package func flag(_ name: String) throws(Problem) -> Bool {
        switch query[name] {
        case nil, "false", "0": return false
        case "true", "1", "": return true
        case let text?:
            throw Problem(
                .badRequest, "\(name) \(Validation.shown(text)) is not a boolean", hint: "use true or false")
        }
    }
}

// MARK: Conditions

extension APIRequest {
    /// `If-Match: "<version>"` or `If-None-Match: *`; anything else of the two headers is refused.
    package func condition() throws(Problem) -> Precondition {
        let match = headers[.ifMatch], noneMatch = headers[.ifNoneMatch]
        switch (match, noneMatch) {
        case (nil, nil): return .none
        case (_?, _?):
            throw Problem(.badRequest, "If-Match and If-None-Match cannot be combined", hint: "send one of them")
        case (nil, let text?):
            guard text == "*" else {
                throw Problem(
                    .badRequest, "If-None-Match \(Validation.shown(text)) is not supported on writes",
                    hint: "use `If-None-Match: *` to create only")
            }
            return .absent
        case (let text?, nil):
            if text.hasPrefix("W/") {
                throw Problem(
                    .badRequest, "If-Match \(Validation.shown(text)) is a weak tag, which never matches",
                    hint: "send the object's ETag exactly as you received it")
            }
            guard text.count > 2, text.hasPrefix("\""), text.hasSuffix("\""),
                let version = UInt64(text.dropFirst().dropLast())
            else {
                throw Problem(
                    .badRequest, "If-Match \(Validation.shown(text)) is not a single version in quotes",
                    hint: "send the ETag of the object, like \"17\"")
            }
            return .version(version)
        }
    }
}

// MARK: Body

extension APIRequest {
    package var hasBody: Bool { body.readableBytes > 0 }

    /// The secret that the path names.
    package func secretKey() throws(Problem) -> ObjectKey {
        let key = ObjectKey(namespace: try namespace(), name: name)
        try Problem.at("name", Validation.secretName(key.name))
        return key
    }

    /// Decodes the body as the type that the endpoint declares.
    package func json<Body, Reply>(for endpoint: Endpoint<Body, Reply>) throws(Problem) -> Body { try json(Body.self) }

    /// Nil for a request without a body.
    package func optionalJSON<Body, Reply>(for endpoint: Endpoint<Body, Reply>) throws(Problem) -> Body? {
        hasBody ? try json(Body.self) : nil
    }

    /// - Throws: `badRequest` naming the field and what is wrong with it.
    package func json<Value: Decodable>(_ type: Value.Type) throws(Problem) -> Value {
        guard hasBody else {
            throw Problem(.badRequest, "the request has no body", hint: "send a JSON object")
        }
        do {
            return try JSON.decode(type, from: Data(body.readableBytesView))
        } catch let error as DecodingError {
            let problem: Problem = Problem(.badRequest, Self.text(error))
            let path: String = Self.path(Self.keys(of: error))
            guard path.isEmpty else { throw problem.at(path) }
            guard let (field, number) = unfitNumber(for: type) else { throw problem }
            throw Problem(.badRequest, "`\(field)`: \(number) is out of range, or not a whole number").at(field)
        } catch {
            throw Problem(.badRequest, "the body is not valid JSON: \(error)")
        }
    }

    private static func text(_ error: DecodingError) -> String {
        switch error {
        case .keyNotFound: "\(field(keys(of: error))) is missing"
        case .dataCorrupted(let context) where context.codingPath.isEmpty:
            "the body is not valid JSON\(context.underlyingError.map { ": \($0)" } ?? "")"
        case .typeMismatch(_, let context), .valueNotFound(_, let context), .dataCorrupted(let context):
            "\(field(context.codingPath)): \(context.debugDescription)"
        @unknown default: "the body has an unexpected format"
        }
    }

    /// Foundation reports a number that does not fit its type without a path. This finds it by decoding the body with
    /// all other numbers replaced by 1.
    private func unfitNumber(for type: (some Decodable).Type) -> (path: String, text: String)? {
        guard body.readableBytes <= 64 << 10, let root = JSONValue(parsing: String(buffer: body)) else { return nil }
        var numbers: [(path: String, text: String)] = []
        // Only the first 64 numbers get a path, because each path repeats the keys above it, which may be long.
        var steps: [String] = []
        var count: Int = 0
        func replacingNumbers(in value: JSONValue, except kept: Int?) -> JSONValue {
            switch value {
            case .integer(0...127), .null, .bool, .text: return value
            case .integer, .unsigned, .real:
                if kept == nil, count < 64 { numbers.append((steps.joined(), value.jsonText)) }
                count += 1
                return count - 1 == kept ? value : .integer(1)
            case .array(var values):
                for index in 0..<values.count {
                    steps.append("[\(index)]")
                    values[index] = replacingNumbers(in: values[index], except: kept)
                    steps.removeLast()
                }
                return .array(values)
            case .object(var members):
                for (key, member) in members.sorted(on: \.key) {
                    steps.append(steps.isEmpty ? key : ".\(key)")
                    members[key] = replacingNumbers(in: member, except: kept)
                    steps.removeLast()
                }
                return .object(members)
            }
        }
        func hasPathlessError(keeping kept: Int?) -> Bool {
            count = 0
            let text: String = replacingNumbers(in: root, except: kept).jsonText
            do { _ = try JSON.decode(type, from: Data(text.utf8)) } catch {
                return (error as? DecodingError).map { Self.keys(of: $0).isEmpty } ?? false
            }
            return false
        }
        guard !hasPathlessError(keeping: nil) else { return nil }
        for index in 0..<numbers.count where hasPathlessError(keeping: index) { return numbers[index] }
        return nil
    }

    private static func keys(of error: DecodingError) -> [any CodingKey] {
        switch error {
        case .keyNotFound(let key, let context): context.codingPath + [key]
        case .typeMismatch(_, let context), .valueNotFound(_, let context), .dataCorrupted(let context):
            context.codingPath
        @unknown default: []
        }
    }

    private static func field(_ keys: [any CodingKey]) -> String { keys.isEmpty ? "the body" : "`\(path(keys))`" }

    /// `services[0].image_digest`, as the client wrote it.
    private static func path(_ keys: [any CodingKey]) -> String {
        var text = ""
        for key in keys {
            if let index = key.intValue {
                text += "[\(index)]"
            } else {
                text += (text.isEmpty ? "" : ".") + snakeCase(key.stringValue)
            }
        }
        return text
    }
}

/// As `JSON.encode` writes keys.
func snakeCase(_ name: String) -> String {
    name.map { $0.isUppercase ? "_\($0.lowercased())" : String($0) }.joined()
}
