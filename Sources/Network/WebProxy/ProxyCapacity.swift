// SPDX-License-Identifier: Apache-2.0
internal import Model

/// How much of a node the web proxy may take, and how much of the proxy one client may take. Pure.
struct ProxyCapacity: Hashable, Sendable {
    /// A busy TLS connection needs about 150 KiB in the proxy, and more in the kernel.
    private static let connectionBytes: Int64 = 256 << 10
    private static let connectionRange: ClosedRange<Int64> = 1_024...262_144
    /// For listeners, health checks and the control sockets.
    private static let otherFiles: Int64 = 1_000

    let connections: Int
    /// The private memory of all replaced workers together.
    let formerWorkerBytes: Int64

    /// - Parameter openFiles: the hard limit. Each connection needs two.
    init(memoryBytes: Int64, openFiles: Int64) {
        // Whole steps, so that a few pages more or less after a reboot cause no other configuration.
        let byMemory: Int64 = (memoryBytes / Self.connectionBytes + 512) / 1_024 * 1_024
        let wanted: Int64 = min(max(byMemory, Self.connectionRange.lowerBound), Self.connectionRange.upperBound)
        connections = Int(min(wanted, max(100, (openFiles - Self.otherFiles) / 2)))
        formerWorkerBytes = memoryBytes / 10
    }

    /// Without `maxconn`, each worker fills a table for every descriptor that its limit allows.
    var globalLines: [String] { ["    maxconn \(connections)", "    no strict-limits"] }

    /// Many users may share an address, so a client's share applies only once half of all connections are in use.
    func frontendLines(_ fronts: WebFronts) -> [String] {
        let exempt: [IPSubnet] = (fronts.proxyProtocol ?? []) + (fronts.trustedIps ?? [])
        // HAProxy has three counters. Logins use `sc1`, and sleeping apps `sc2`.
        let tracking: String = "    tcp-request connection track-sc0 src,ipmask(32,64)"
        return ProxyConfiguration.list("is_front", "src", exempt) + [
            "    stick-table type ipv6 size \(2 * connections) expire 10s store conn_cur",
            exempt.isEmpty ? tracking : "\(tracking) unless is_front",
            "    tcp-request connection reject if { fe_conn gt \(connections / 2) } { sc0_conn_cur gt \(connections / 64) }",
        ]
    }
}
