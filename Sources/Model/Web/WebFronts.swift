// SPDX-License-Identifier: Apache-2.0

/// What stands between clients and the nodes, as a load balancer does, and is believed when it says who asks.
public struct WebFronts: Hashable, Codable, Sendable {
    private static let rangesMax = 200

    /// Their `X-Forwarded-For` and `X-Forwarded-Proto` are accepted; those of others are replaced.
    public var trustedIps: [IPSubnet]?
    /// They begin every connection with the PROXY protocol.
    public var proxyProtocol: [IPSubnet]?

    public var isEmpty: Bool { trustedIps == nil && proxyProtocol == nil }

    public init(trustedIps: [IPSubnet]? = nil, proxyProtocol: [IPSubnet]? = nil) {
        self.trustedIps = trustedIps
        self.proxyProtocol = proxyProtocol
    }

    /// - Throws: `invalidSpec` with every fault.
    public func validate() throws(Problem) {
        var faults = SpecFaults()
        for (name, ranges) in [("trusted_ips", trustedIps), ("proxy_protocol", proxyProtocol)] {
            guard let ranges, !(1...Self.rangesMax).contains(ranges.count) else { continue }
            faults.add(name, "has \(plural(ranges.count, "entry", "entries")), but must have 1 to \(Self.rangesMax)")
        }
        try faults.throwIfAny(of: "the trusted proxy configuration")
    }
}
