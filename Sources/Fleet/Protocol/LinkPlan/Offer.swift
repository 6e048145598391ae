// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Model

/// A command that the hub has offered. Its times are on the hub's clock.
package struct Offer: Hashable, Codable, Sendable {
    package static let payloadBytesMax: Int = 1 << 20
    private static let lifeMilliseconds: Int64 = 600_000
    private static let workMilliseconds: Int64 = 300_000

    package var id: String
    package var type: String
    /// JSON text.
    package var payload: String = "{}"
    package var createdAt: Timestamp
    /// It must not start from then on.
    package var expiresAt: Timestamp
    /// Whether the hub has set `expiresAt`.
    package var hasDeadline: Bool = false
    /// Commands with the same lane run one after the other. Nil for a command that changes nothing.
    package var lane: String?
    /// Why it cannot run.
    package var fault: String?

    package init(id: String, type: String, createdAt: Timestamp) {
        (self.id, self.type, self.createdAt) = (id, type, createdAt)
        expiresAt = createdAt + Self.lifeMilliseconds
    }

    /// Reads one command, so that an invalid one does not block the others.
    /// - Parameter namespace: for a payload that names none.
    /// - Returns: nil without an id to which a result could be sent.
    package init?(_ json: JSONValue, namespace: String, hubNow: Timestamp) {
        guard let id = json["id"]?.text ?? json["id"]?.integer.map({ String($0) }), Self.isUsable(id: id) else {
            return nil
        }
        var fault: String?
        func time(_ field: String) -> Timestamp? {
            guard let value = json[field], value != .null else { return nil }
            guard let time = value.text.flatMap({ Timestamp($0) }) else {
                fault = "`\(field)` is not an RFC 3339 time"
                return nil
            }
            // Go writes the year 1 for a time that is not set.
            return time.milliseconds < -62_000_000_000_000 ? nil : time
        }
        self.init(id: id, type: String((json["type"]?.text ?? "").prefix(64)), createdAt: time("created_at") ?? hubNow)
        if let time = time("expires_at") { (expiresAt, hasDeadline) = (time, true) }
        self.fault = fault
        let body: JSONValue = json["payload"].flatMap { $0 == .null ? nil : $0 } ?? [:]
        payload = body.jsonText
        if payload.utf8.count > Self.payloadBytesMax {
            (payload, self.fault) = ("{}", "the payload is larger than 1 MiB")
        } else if CommandType(rawValue: type)?.changesApp == true {
            let given: String = body["namespace"]?.text ?? ""
            lane = "\(given.isEmpty ? namespace : given)/\(body["name"]?.text ?? "")"
        } else if type == "request", body["method"]?.text?.uppercased() != "GET" {
            lane = Self.lane(ofPath: body["path"]?.text ?? "", namespace: namespace)
        }
    }

    /// Whether an id can be a part of a URL's path.
    package static func isUsable(id: String) -> Bool { id.utf8.count <= 256 && id.contains { $0 != "." } }

    /// How long to wait for the command's work. It ends before the hub stops waiting, so that the hub learns the reason.
    package func timeLimitMilliseconds(hubNow: Timestamp) -> Int64 {
        let nanoseconds: Int64 = JSONValue(parsing: payload)?["timeout"]?.integer ?? 0
        var limits: [Int64] = nanoseconds > 0 ? [nanoseconds / 1_000_000] : []
        if hasDeadline { limits.append(expiresAt - hubNow - 2000) }
        return min(max(limits.min() ?? Self.workMilliseconds, 1000), 86_400_000)
    }

    private static func lane(ofPath target: String, namespace: String) -> String {
        let halves: [Substring] = target.split(separator: "?", maxSplits: 1)
        let parts: [Substring] = halves.first?.split(separator: "/") ?? []
        guard parts.count > 2, parts[1] == "apps" else { return parts.prefix(3).joined(separator: " ") }
        let given = halves.dropFirst().first?.split(separator: "&").first { $0.hasPrefix("namespace=") }
        return "\(given.map { String($0.dropFirst("namespace=".count)) } ?? namespace)/\(parts[2])"
    }
}
