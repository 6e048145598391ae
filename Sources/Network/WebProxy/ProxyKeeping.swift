// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The rules by which a busy route reuses connections to its replicas. Pure.
///
/// A new connection to the virtual IP is balanced by the kernel and never reaches a replica that is about to stop, but costs
/// four times as much as a request. A busy route therefore picks a replica from `ProxyReplicaMap` for each request, and
/// reuses a connection to that replica. Every other request, and every retry, goes to the virtual IP.
enum ProxyKeeping {
    /// The requests per second from which a route of a node is busy.
    static let busyRate: Int = 500
    /// The server that connects to replicas directly.
    static let server: String = "kept"
    /// One in this many requests closes its connection, so that an app with a few workers also serves its other clients.
    /// HAProxy's own `max-reuse` applies only to HTTP/2.
    private static let uses: Int = 1_000
    /// Far below the idle timeouts of apps, so that no request meets a connection that is being closed.
    private static let idleMilliseconds: Int = 100

    /// The virtual IP of a route that may reuse connections.
    /// - Returns: nil if the configuration lists the replicas, or a connection belongs to one client.
    static func address(of target: WebTarget) -> IPv4Address? {
        let spec = target.spec
        guard target.shares.isEmpty, target.servers.count == 1, !target.isOnNodes, spec.sticky != true,
            !target.isBySource, spec.balance != .leastConnections, spec.http2 != true, spec.proxyProtocol != true,
            spec.circuitBreaker == nil
        else { return nil }
        return target.servers[0]
    }

    /// The end of a route's section: its rules and both servers. A request that cannot be repeated gets a new connection.
    static func lines(to address: IPv4Address, port: UInt16, busyRate: Int, map: ProxyReplicaMap) -> [String] {
        [
            "    http-reuse always",
            "    option redispatch 1",
            "    acl upgrades req.hdr(upgrade) -m found",
            "    acl has_replica var(txn.replica) -m found",
            // A rule whose value is missing does nothing. A replaced process gets no updates of its map.
            "    http-request set-var(txn.slots) str(\(address)),map_str(\(map.path)) "
                + "if { be_sess_rate ge \(busyRate) } METH_GET !upgrades !{ stopping }",
            "    http-request set-var(txn.slot) rand,mod(txn.slots)",
            "    http-request set-var(txn.replica) str(\(address)),concat(/,txn.slot),map_str(\(map.path))",
            "    http-request set-dst var(txn.replica)",
            // The app then closes the connection itself, and does not report that as a failure.
            "    http-request set-header Connection close if !has_replica !upgrades || has_replica { rand(\(uses)) eq 0 }",
            "    use-server \(server) if has_replica",
            "    server s1 \(address):\(port) pool-max-conn 0",
            // The address 0.0.0.0 stands for the one of `set-dst`.
            "    server \(server) 0.0.0.0:\(port) weight 0 pool-purge-delay \(idleMilliseconds)ms",
        ]
    }
}
