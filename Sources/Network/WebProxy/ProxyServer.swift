// SPDX-License-Identifier: Apache-2.0
internal import Model

/// One server of a route, as the web proxy is told of it. Pure.
struct ProxyServer: Hashable, Sendable {
    /// The highest that HAProxy knows.
    private static let weightMax = 256.0
    private static let sharing = "goal"
    /// Where nobody ever answers, for a service whose address is not known before it is awake. Requests that wait are led away
    /// from there by `ProxyConfiguration.leading`.
    static let nobody = ProxyServer(name: "s1", address: IPv4Address(value: 127 << 24 | 1), port: 1)
    /// Begins lines of the configuration where services share the requests of a route, and nowhere else.
    static let mark = "    server \(sharing)"

    var name: String
    var address: IPv4Address
    var port: UInt16
    /// Against those of the others; nil where all are alike.
    var weight: Int?
    /// Gets no requests: one of `ProxySeats` that no replica has.
    var isFree = false

    static func all(of target: WebTarget) -> [ProxyServer] {
        guard !target.shares.isEmpty else {
            if target.servers.isEmpty, target.maySleep, target.isOnNodes { return [nobody] }
            return target.servers.enumerated().map { index, address in
                ProxyServer(name: "s\(index + 1)", address: address, port: target.port)
            }
        }
        // A service gets its share whatever the number of its servers is.
        let parts = target.shares.map { $0.servers.isEmpty ? 0 : Double($0.weight) / Double($0.servers.count) }
        let most = parts.max() ?? 0
        var all: [ProxyServer] = []
        for (goal, share) in target.shares.enumerated() where parts[goal] > 0 {
            let weight = max(1, Int((parts[goal] / most * weightMax).rounded()))
            for (index, address) in share.servers.enumerated() {
                all.append(
                    ProxyServer(
                        name: "\(sharing)\(goal)_\(index + 1)", address: address, port: share.port, weight: weight))
            }
        }
        return all
    }

    /// Place of its service among the goals of the route.
    /// - Returns: nil for the name of a server whose service has the route for itself.
    static func goal(of name: some StringProtocol) -> Int? {
        guard name.hasPrefix(sharing) else { return nil }
        return Int(name.dropFirst(sharing.count).prefix { $0 != "_" })
    }
}
