// SPDX-License-Identifier: Apache-2.0
package import Model

/// `PUT /v1/volumes/{name}/standby`
package struct StandbyRule: Hashable, Codable, Sendable {
    package enum Failover: String, Hashable, Codable, Sendable, CaseIterable { case manual, auto }

    package static let defaultSeconds: Int64 = 60

    package var everySeconds: Int64
    package var failover: Failover
    /// The name of the node for the copy. Nil lets the cluster choose.
    package var node: String?
    /// True for a rule that a Compose file declares.
    package var declared: Bool?

    package init(everySeconds: Int64 = defaultSeconds, failover: Failover = .manual, node: String? = nil) {
        self.everySeconds = everySeconds
        self.failover = failover
        self.node = node
    }

    package init(from decoder: any Decoder) throws {
        let fields: KeyedDecodingContainer<CodingKeys> = try decoder.container(keyedBy: CodingKeys.self)
        everySeconds = try fields.decode(Int64.self, forKey: .everySeconds)
        failover = try fields.decodeIfPresent(Failover.self, forKey: .failover) ?? .manual
        node = try fields.decodeIfPresent(String.self, forKey: .node)
        declared = try fields.decodeIfPresent(Bool.self, forKey: .declared)
    }

    package func validate() throws(Problem) {
        guard (1...7 * 86_400).contains(everySeconds) else {
            throw Problem(
                .invalidSpec, "the interval of a standby must be between 1 second and 7 days",
                hint: "use an interval such as 1m"
            ).at("every_seconds")
        }
    }
}
