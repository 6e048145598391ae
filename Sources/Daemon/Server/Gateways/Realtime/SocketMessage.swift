// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// A client's message `{"type": …, "payload": …}` on `/ws`.
struct SocketMessage: Equatable {
    enum Kind: String { case command, status, log, event }

    enum Work: Equatable {
        case request(method: String = "GET", target: String, body: String = "")
        /// A command of the fleet protocol, such as `scale`.
        case fleetCommand(type: String, payload: JSONValue?)
    }

    var kind: Kind
    var work: Work

    private static let example: String = #"{"type": "command", "payload": {"method": "GET", "path": "/v1/apps"}}"#

    /// - Throws: `badRequest`.
    init(_ message: JSONValue?) throws(Problem) {
        guard let message, let type = message["type"]?.text else {
            throw Problem(
                .badRequest, "the message is not a JSON object with a `type`", hint: "for example \(Self.example)")
        }
        guard let kind = Kind(rawValue: type) else {
            throw Problem(
                .badRequest, "unknown message type \(Validation.shown(type))", hint: "use command, status, log or event"
            )
        }
        self.kind = kind
        var payload: [String: JSONValue] = [:]
        switch message["payload"] ?? .null {
        case .null: break
        case .object(let members): payload = members
        default: throw Problem(.badRequest, "`payload` is not a JSON object", hint: "for example \(Self.example)")
        }
        switch kind {
        case .status: work = try Self.read("/api/health/detailed", payload, keys: [])
        case .event: work = try Self.read("/v1/timeline", payload, keys: ["namespace", "app", "since", "limit"])
        case .log:
            payload["tail"] = payload["tail"] ?? .integer(100)
            work = try Self.read(
                "/v1/logs", payload,
                keys: ["namespace", "target", "task", "tail", "since", "until", "grep", "previous"])
        case .command: work = try Self.command(payload)
        }
    }

    private static func command(_ payload: [String: JSONValue]) throws(Problem) -> Work {
        if let type = payload["type"]?.text {
            try check(payload, keys: ["type", "payload", "id", "created_at"])
            return .fleetCommand(type: type, payload: payload["payload"])
        }
        guard let method = payload["method"]?.text, let path = payload["path"]?.text, path.hasPrefix("/") else {
            throw Problem(
                .badRequest, "a command needs a `method` and a `path` that starts with /, or a `type` and a `payload`",
                hint: "for example \(example)")
        }
        try check(payload, keys: ["method", "path", "body"])
        let body: JSONValue = payload["body"] ?? .null
        return .request(method: method.uppercased(), target: path, body: body == .null ? "" : body.jsonText)
    }

    private static func read(_ path: String, _ payload: [String: JSONValue], keys: [String]) throws(Problem) -> Work {
        try check(payload, keys: keys)
        let pairs: [String] = keys.compactMap { key in
            guard let value = payload[key], value != .null else { return nil }
            return "\(key)=\(percentEncoded(value.plainText))"
        }
        return .request(target: path + "?" + pairs.joined(separator: "&"))
    }

    private static func check(_ payload: [String: JSONValue], keys: [String]) throws(Problem) {
        guard let unknown = payload.keys.sorted().first(where: { !keys.contains($0) }) else { return }
        throw Problem(
            .badRequest, "unknown key \(Validation.shown(unknown)) in `payload`",
            hint: keys.isEmpty ? "omit the payload" : "valid keys: \(keys.joined(separator: ", "))")
    }
}
