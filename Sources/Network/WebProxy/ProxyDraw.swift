// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Least connections where services share a route: the service is drawn by its weight, and of its servers the one is taken that has
/// the fewest. Pure.
///
/// HAProxy's own `leastconn` knows no groups of servers, and has idle ones take turns whatever they weigh.
enum ProxyDraw {
    /// Of servers with as many connections the one is taken that draws the lowest number below this.
    private static let lots = 1024

    /// A server that a rule has named sets no cookie: on a sticky route new browsers go by the weights alone.
    static func isUsed(by target: WebTarget) -> Bool {
        target.spec.balance == .leastConnections && target.spec.sticky != true && hasRivals(target)
    }

    /// Several services get requests now.
    static func hasRivals(_ target: WebTarget) -> Bool { target.shares.count(where: takesPart) > 1 }

    private static func takesPart(_ share: WebTarget.Share) -> Bool { share.weight > 0 && !share.servers.isEmpty }

    /// The last rules of the route's section, four for each server.
    static func lines(for target: WebTarget, _ servers: [ProxyServer]) -> [String] {
        var lines: [String] = []
        var total = 0
        for (goal, share) in target.shares.enumerated() where takesPart(share) {
            lines.append("    acl drawn\(goal) var(txn.draw) -m int \(total):\(total + share.weight - 1)")
            total += share.weight
        }
        lines += [
            "    acl is_lower var(txn.load),sub(txn.lowest) -m int lt 0",
            "    http-request set-var(txn.draw) rand(\(total))",
            "    http-request set-var(txn.lowest) int(\(Int32.max))",
        ]
        for server in servers {
            guard let goal = ProxyServer.goal(of: server.name) else { continue }
            lines += [
                "    http-request set-var(txn.lot) rand(\(lots)) if drawn\(goal)",
                "    http-request set-var(txn.load) srv_conn(\(server.name)),mul(\(lots)),add(txn.lot) if drawn\(goal)",
                "    http-request set-var(txn.server) str(\(server.name)) if drawn\(goal) is_lower",
                "    http-request set-var(txn.lowest) var(txn.load) if drawn\(goal) is_lower",
            ]
        }
        // One that was named would be tried three times before any other, and one that is gone has the fewest of all.
        return lines + ["    use-server %[var(txn.server)] if { var(txn.server) -m found }", "    option redispatch 1"]
    }
}
