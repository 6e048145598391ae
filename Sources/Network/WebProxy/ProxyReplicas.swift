// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model

/// Keeps the web proxy's `ProxyReplicaMap` equal to the kernel's endpoints.
///
/// It has its own thread, because `WebProxy` may wait seconds for a reload, and a change of endpoints must not.
actor ProxyReplicas {
    static let failuresBeforeWarning: Int = 15
    /// Repairs a map that the proxy has lost in a restart, or a change that went to a process that was being replaced.
    private static let checkInterval: Duration = .seconds(5)

    private let worker: WorkerThread
    private let map: ProxyReplicaMap
    private let ask: @Sendable (String) -> String?
    private let warn: @Sendable ([IPv4Address]) -> Void
    private var services: [BalancedService] = []
    private var table: WebTable = .empty
    private var ports: [IPv4Address: Set<UInt16>] = [:]
    /// Nil at first: a proxy that an earlier daemon has left may have any entries.
    private var replicas: ProxyReplicaMap.Replicas?
    /// When the whole map was last compared. Nil while its content is unknown.
    private var checkedAt: ContinuousClock.Instant?
    /// Consecutive tries without an answer.
    private var failures: Int = 0

    nonisolated var unownedExecutor: UnownedSerialExecutor { worker.asUnownedSerialExecutor() }

    init(worker: WorkerThread, directory: String, warn: @escaping @Sendable ([IPv4Address]) -> Void) {
        let socket = ProxySocket(path: "\(directory)/\(ProxyConfiguration.socket)")
        let report: @Sendable ([IPv4Address]) -> Void = { addresses in
            // A node that never had a proxy keeps no connections.
            if access(socket.path, F_OK) == 0 { warn(addresses) }
        }
        self.init(worker: worker, map: ProxyReplicaMap(directory: directory), ask: { socket.ask($0) }, warn: report)
    }

    /// - Parameters:
    ///   - ask: sends a line to the proxy and blocks. It returns nil if the proxy does not answer.
    ///   - warn: receives the sorted virtual IPs of the routes when the proxy has not answered for a long time.
    init(
        worker: WorkerThread, map: ProxyReplicaMap, ask: @escaping @Sendable (String) -> String?,
        warn: @escaping @Sendable ([IPv4Address]) -> Void
    ) {
        self.worker = worker
        self.map = map
        self.ask = ask
        self.warn = warn
    }

    /// Call it once the kernel has these endpoints.
    func follow(_ services: [BalancedService]) {
        self.services = services
        let before = replicas
        let now = ProxyReplicaMap.replicas(of: services, routedAt: ports)
        guard now != before else { return }
        replicas = now
        guard let before, checkedAt != nil else { return check() }
        record(isAnswered: send(map.lines(from: before, to: now)))
    }

    /// Call it after each reload, which empties the map, and regularly, so that it retries what failed.
    func serve(_ table: WebTable) {
        if table != self.table {
            self.table = table
            ports = [:]
            for target in table.targets {
                if let vip = ProxyKeeping.address(of: target) { ports[vip, default: []].insert(target.port) }
            }
            replicas = ProxyReplicaMap.replicas(of: services, routedAt: ports)
            checkedAt = nil
        }
        if let checkedAt, ContinuousClock.now - checkedAt < Self.checkInterval { return }
        check()
    }

    private func check() {
        checkedAt = .now
        guard let answer = ask(map.question) else { return record(isAnswered: false) }
        record(isAnswered: send(map.lines(correcting: answer, to: replicas ?? [:])))
    }

    private func send(_ lines: [String]) -> Bool { lines.allSatisfy { ask($0) != nil } }

    private func record(isAnswered: Bool) {
        failures = isAnswered ? 0 : failures + 1
        if !isAnswered { checkedAt = nil }
        if failures == Self.failuresBeforeWarning, !ports.isEmpty { warn(ports.keys.sorted()) }
    }
}
