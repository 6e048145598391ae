// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
internal import Secrets
internal import StandbyPlan
package import Store
internal import VolumeData
internal import VolumeDelta
internal import Workers

/// The standby copies and leases of this node. It exists before the agent, whose starts it can delay.
package struct StandbyHost: Sendable {
    let node: NodeID
    let state: StateMachine
    let store: CopyStore
    let fence: NodeFence
    let driver: any VolumeDriver
    private let cache: RecordCache = RecordCache()

    package init(
        node: NodeID, state: StateMachine, runtime: any Runtime, volumes: any VolumeDriver, dataDirectory: String,
        log: Logger
    ) {
        self.node = node
        self.state = state
        driver = volumes
        store = CopyStore(path: "\(dataDirectory)/volumes/.standby")
        fence = NodeFence(node: node, state: state, cache: cache, runtime: runtime, store: store, log: log)
    }

    func records() async throws -> [StoredStandby] { try await state.read(cache.all) }

    /// The node's volumes, each available only when a failover has put its files in place.
    /// - Parameter forContainers: a volume also needs its lease.
    package func volumes(forContainers: Bool) -> any VolumeDriver {
        GatedVolumes(base: driver) { key in
            let end: Int64 = Clock.monotonic() + 5000
            while let reason = try await obstacle(key, needsLease: forContainers) {
                guard Clock.monotonic() < end else { throw AgentError(reason: reason) }
                try await Task.sleep(for: .milliseconds(100))
            }
        }
    }

    private func obstacle(_ key: ObjectKey, needsLease: Bool) async throws -> Reason? {
        guard let standby = try await state.read({ try StoredStandby(key, $0) }) else { return nil }
        guard standby.home == node else {
            return needsLease ? Reason(.volumeElsewhere, "volume `\(key)` is on another node") : nil
        }
        if standby.record.isArriving, try await blocking({ try store.state(of: standby.record.id) }) != nil {
            return Reason(.waiting, "volume `\(key)` is being created from its standby copy")
        }
        guard needsLease, standby.record.needsLease else { return nil }
        // The watchdog must know the task before its container starts.
        try await fence.refresh()
        return await fence.hasExpired(standby.record) ? NodeFence.expired : nil
    }
}

extension StandbyHost: VolumeFreezing {
    package var hasProcesses: Bool { fence.hasProcesses }

    package func freezing(
        _ volumes: [ObjectKey], within limit: Duration, _ body: (ContinuousClock.Instant) async throws -> Void
    ) async throws -> Int64 {
        try await fence.freezing(volumes, within: limit, body)
    }
}

private struct GatedVolumes: VolumeDriverLayer {
    let base: any VolumeDriver
    let gate: @Sendable (ObjectKey) async throws -> Void

    func ensure(_ key: ObjectKey) async throws -> VolumeState {
        try await gate(key)
        return try await base.ensure(key)
    }

    func inspect(_ key: ObjectKey) async throws -> StoredData? {
        try await gate(key)
        return try await base.inspect(key)
    }

    func stage(_ key: ObjectKey) async throws -> String {
        try await gate(key)
        return try await base.stage(key)
    }

    func replaceByStaged(_ key: ObjectKey, as label: DataLabel?) async throws {
        try await base.replaceByStaged(key, as: label)
    }
}

/// - Parameter volume: its namespace's share gets the workers that `work` starts.
func blocking<Value: Sendable>(for volume: ObjectKey? = nil, _ work: @escaping @Sendable () throws -> Value)
    async throws -> Value
{
    try await DaemonSupport.Thread.value { Result { try Worker.$share.withValue(volume?.namespace, operation: work) } }
        .get()
}
