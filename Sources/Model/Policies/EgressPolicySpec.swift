// SPDX-License-Identifier: Apache-2.0

/// Whom an app, or one service of it, may call: nobody else, but for other policies of the same, which add up.
public struct EgressPolicySpec: Hashable, Codable, Sendable {
    public static let goalsMax = 100

    /// Has no port.
    public var from: PolicyTarget
    /// 1...100, each once, sorted by their text.
    public var to: [PolicyGoal]

    public init(from: PolicyTarget, to: [PolicyGoal]) {
        self.from = from
        self.to = Set(to).sorted { $0.description < $1.description }
    }

    /// - Parameters:
    ///   - caller: `shop`, `shop/api`.
    ///   - goals: `db:5432`, `shop/db`, `namespace:ops`, `192.0.2.0/24:443`.
    /// - Throws: `invalidSpec` or `invalidName` with the text that cannot be read.
    public init(from caller: String, to goals: [String]) throws(Problem) {
        guard (1...Self.goalsMax).contains(goals.count) else {
            throw Problem(
                .invalidSpec, "an egress policy needs 1 to \(Self.goalsMax) destinations, not \(goals.count)",
                hint:
                    "list them with --to; to deny all destinations, use `network policy default deny --egress`"
            ).at("to")
        }
        let from = try Problem.at("from", PolicyTarget(caller))
        guard from.port == nil else {
            throw Problem(
                .invalidSpec, "caller \(Validation.shown(caller)) must not have a port",
                hint: "put the port after the destination: --from shop --to db:5432"
            ).at("from")
        }
        var known: [PolicyGoal] = []
        for goal in goals { known.append(try Problem.at("to", PolicyGoal(goal))) }
        self.init(from: from, to: known)
    }
}

/// What a policy lets an app call. In JSON and on the command line a text: `shop/db:5432`, `[2001:db8::/32]:443`.
public struct PolicyGoal: Hashable, Sendable, CustomStringConvertible {
    /// As callers are named; ranges are those of addresses outside of the cluster.
    public var place: PolicyCaller
    /// The only one that is reached, of the container or outside; nil for all.
    public var port: HostPort?

    public init(_ place: PolicyCaller, port: HostPort? = nil) {
        self.place = place
        self.port = port
    }

    public init(_ text: String) throws(Problem) {
        let parts = PortText(text, colons: text.hasPrefix(PolicyCaller.namespacePrefix) ? 2 : 1)
        place = try PolicyCaller(parts.place)
        if let port = parts.port { self.port = try PolicyTarget.port(port, in: text) }
    }

    public var description: String {
        guard let port else { return place.description }
        let isIPv6 = if case .clients(.v6) = place { true } else { false }
        return (isIPv6 ? "[\(place)]" : "\(place)") + port.suffix
    }
}

extension PolicyGoal: Codable {
    public init(from decoder: any Decoder) throws {
        self = try PolicyGoal(try decoder.singleValueContainer().decode(String.self))
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}
