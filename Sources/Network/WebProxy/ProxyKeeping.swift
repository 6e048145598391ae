// SPDX-License-Identifier: Apache-2.0
internal import Model

/// When the web proxy uses a connection to a service again. Pure.
///
/// A new connection is balanced by the kernel and never meets a replica that is about to stop, but costs four times what a request
/// does. So they are kept only where that counts: while a route is busy and its replicas stay the same.
enum ProxyKeeping {
    /// Requests in a second from which on a route of a node is busy.
    static let busyRate = 500
    /// Nothing is kept for so long after the replicas of a service have changed: longer than most have to finish their requests.
    static let restSeconds = 15
    /// One request of so many ends its connection: the kernel chooses again, and no replica has a client for good. HAProxy's own
    /// `max-reuse` counts only for HTTP/2.
    private static let uses = 100
    /// Far below the time after which apps close what is idle: no request meets a connection that is just being closed.
    private static let idleMilliseconds = 100
    private static let changed = "changed"
    /// A line that the proxy is told has at most the size of its buffers.
    private static let commandsOfLine = 100

    /// With the addresses that rest.
    static let section = "backend \(changed)\n    stick-table type ip size 100k expire \(restSeconds)s store gpc0\n"

    /// The virtual address to which connections may be kept.
    /// - Returns: nil where the proxy chooses among servers itself, or a connection belongs to one client.
    static func address(of target: WebTarget) -> IPv4Address? {
        let spec = target.spec
        guard target.shares.isEmpty, target.servers.count == 1, !target.isOnNodes, spec.sticky != true,
            !target.isBySource, spec.balance != .leastConnections, spec.http2 != true, spec.proxyProtocol != true,
            spec.circuitBreaker == nil
        else { return nil }
        return target.servers[0]
    }

    /// The end of a route's section: its rules and both servers. What a client could not repeat has a connection of its own.
    static func lines(to address: IPv4Address, port: UInt16, busyRate: Int) -> [String] {
        [
            "    http-reuse always",
            "    acl upgrades req.hdr(upgrade) -m found",
            "    http-request set-var(txn.kept) bool(true) if { be_sess_rate ge \(busyRate) } METH_GET !upgrades "
                + "!{ stopping } !{ ipv4(\(address)),in_table(\(changed)) }",
            // The app ends it then, and does not take the end for a failure.
            "    http-request set-header Connection close if !{ var(txn.kept) -m found } !upgrades "
                + "|| { var(txn.kept) -m found } { rand(\(uses)) eq 0 }",
            "    use-server kept if { var(txn.kept) -m found }",
            "    server s1 \(address):\(port) pool-max-conn 0",
            "    server kept \(address):\(port) weight 0 pool-purge-delay \(idleMilliseconds)ms",
        ]
    }

    /// Those of `addresses` behind which something is otherwise than `before`.
    /// - Parameters:
    ///   - addresses: nil for all that there are now.
    ///   - before: nil where nobody knows.
    static func changes(
        among addresses: Set<IPv4Address>?, from before: [BalancedService]?, to now: [BalancedService]
    ) -> [IPv4Address] {
        guard let before else { return addresses?.sorted() ?? now.map(\.vip).sorted() }
        // Mostly one of many has changed: those around it are not worth a table.
        let shared: Int = min(before.count, now.count)
        var (head, tail) = (0, 0)
        while head < shared, before[head] == now[head] { head += 1 }
        let (lastBefore, lastNow): (Int, Int) = (before.count - 1, now.count - 1)
        while head + tail < shared, before[lastBefore - tail] == now[lastNow - tail] { tail += 1 }
        func endpoints(_ services: ArraySlice<BalancedService>) -> [IPv4Address: [IPv4Address]] {
            Dictionary(services.map { ($0.vip, $0.endpoints) }, uniquingKeysWith: { $1 })
        }
        let (were, are) = (endpoints(before[head...].dropLast(tail)), endpoints(now[head...].dropLast(tail)))
        return (addresses ?? Set(are.keys)).filter { were[$0] != are[$0] }.sorted()
    }

    /// Lines that have the proxy let these rest.
    static func commands(resting addresses: [IPv4Address]) -> [String] {
        stride(from: 0, to: addresses.count, by: commandsOfLine).map { start in
            addresses[start...].prefix(commandsOfLine).map { "set table \(changed) key \($0) data.gpc0 1" }
                .joined(separator: "; ")
        }
    }
}
