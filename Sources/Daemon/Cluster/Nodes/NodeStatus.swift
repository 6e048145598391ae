// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import FoundationEssentials
internal import Model
package import NodeAgent
internal import Orchestrator
internal import Raft
internal import Replication
internal import Store
package import WebRouting

/// The status of this node, with the conditions that need attention.
package struct NodeStatus: Sendable {
    private struct Counts: Sendable {
        var apps: Int
        var tasks: Int
        var index: UInt64
    }

    private let backend: NodeBackend
    private let publisher: Publisher
    private let webObstacles: WebObstacles
    private let startedAt: ContinuousClock.Instant = .now
    private let sharedCounts: SharedAnswers<StateQuestion<String>, Counts> = SharedAnswers(
        countMax: 64, kept: .seconds(60))

    package init(_ backend: NodeBackend, publisher: Publisher, webObstacles: WebObstacles) {
        self.backend = backend
        self.publisher = publisher
        self.webObstacles = webObstacles
    }

    /// - Parameter namespace: the only one that the caller may read; nil for all.
    package func status(visibleIn namespace: String?) async throws -> StatusView {
        let info = await Nodes(backend).runtime(visibleIn: namespace)
        let status = backend.core.status
        let counts = try await sharedCounts.answer(to: try await StateQuestion(namespace ?? "", backend)) {
            try await backend.state.read { state -> Counts in
                let silent = NodeRow.silent(try state.nodes())
                let jobs: Int = try state.jobKeys(namespace: namespace).count { try state.app($0) != nil }
                let tasks: Int =
                    if namespace == nil {
                        try state.taskTotals().filter { silent[$0.node] == nil }.map(\.ready).reduce(0, +)
                    } else {
                        try state.tasks(namespace: namespace).count { $0.status.ready && silent[$0.node] == nil }
                    }
                return Counts(
                    apps: try state.apps(namespace: namespace).count - jobs, tasks: tasks,
                    index: try state.meta().appliedIndex)
            }
        }

        var conditions = info.conditions
        if !info.isReady {
            let place: String = namespace == nil ? " at \(info.address)" : ""
            conditions.insert("the container runtime\(place) is not responding", at: 0)
        }
        let faults = try await trafficFaults(visibleIn: namespace)
        conditions += faults.ports.map(\.message)
        let obstacles = backend.networkRepair.obstacles
        conditions += (obstacles + faults.routes).map(\.message)
        if let condition = status.condition { conditions.insert(condition, at: 0) }
        let noLeader = "no leader: changes are rejected until a majority of the voters is reachable"
        if backend.membership.isRemoved() {
            conditions.insert(
                "the cluster removed this node permanently: run `hivemind cluster leave --yes` to reset it so that "
                    + "it can join again", at: 0)
        } else if status.consensus.leader == nil {
            conditions.insert(noLeader, at: 0)
        }
        if let condition = backend.core.scheduledSnapshots.condition { conditions.append(condition) }
        // A missing address is among the obstacles, with what helps.
        if let condition = backend.membership.overlayCondition(), backend.networkRepair.missingAddress == nil {
            conditions.append(condition)
        }
        if let host = backend.membership.listen?.host, HostAddresses.lacks(host) {
            conditions.append(
                "this machine does not have the --listen address \(host): the API starts listening when the "
                    + "address appears")
        }
        if let halted = status.state.halted {
            conditions.insert("this node has stopped applying changes: \(halted)", at: 0)
        }
        var told: Set<String> = []
        conditions.removeAll { !told.insert($0).inserted }
        let cluster = ClusterInfo(backend)
        var view = StatusView(
            node: backend.identity.name, role: cluster.role(of: backend.core.member, status), term: status.term,
            appliedIndex: counts.index,
            commitIndex: status.commitIndex, leader: cluster.leaderName(status), version: BuildInfo.version,
            runtime: info,
            apps: counts.apps, tasksRunning: counts.tasks,
            uptimeSeconds: Int((ContinuousClock.now - startedAt).components.seconds),
            log: LogStatusView(
                firstIndex: status.consensus.baseIndex + 1, lastIndex: status.consensus.lastIndex,
                bytes: await logBytes()),
            fsync: backend.core.fsync.view(now: Clock.monotonic()),
            snapshot: backend.core.snapshots.store.newest.map {
                SnapshotView($0, .log, in: backend.core.snapshots.store)
            },
            conditions: conditions, obstacles: obstacles.isEmpty ? nil : obstacles)
        if backend.membership.isRemoved() { view.removed = true }
        if conditions.contains(noLeader) { view.leaderCondition = noLeader }
        if let condition = backend.membership.overlayCondition() {
            let own: NodeRow? = try await backend.nodeRows().first { $0.id == backend.identity.id }
            if own?.address.hasPrefix("127.") == true { view.loopbackCondition = condition }
        }
        return view
    }

    /// Size of the log's files. Read on a thread of its own, as the file system may block.
    private func logBytes() async -> Int64 {
        let path = backend.core.logDirectory
        return await Thread.value { NodeDirectory.bytes(at: path) }
    }

    /// - Parameter namespace: the only one that the caller may read; nil for all.
    package func trafficFaults(visibleIn namespace: String?) async throws -> TrafficFaults {
        let obstacles = webObstacles.all
        let refused = publisher.refusedPorts
        guard let namespace, !obstacles.isEmpty || !refused.isEmpty else { return TrafficFaults(obstacles, refused) }
        return try await backend.state.read { try TrafficFaults(obstacles, refused, in: namespace, $0) }
    }
}
