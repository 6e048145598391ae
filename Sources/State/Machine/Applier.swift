// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model
internal import Raft

/// Applies commands one by one inside the transaction of their batch. The rows a command changes carry its index as their
/// version.
final class Applier {
    let db: Database
    private(set) var index: UInt64 = 0
    private(set) var now = Timestamp(milliseconds: 0)
    var touched = Touched()
    var events = EventDraft()
    /// Of this command, in the timeline.
    var happenings = 0

    init(db: Database) {
        self.db = db
    }

    /// Nothing is left of the command before.
    func begin(index: UInt64, now: Timestamp) {
        self.index = index
        self.now = now
        if !touched.isEmpty { touched = Touched() }
        events.clear()
        happenings = 0
    }

    /// - Parameter version: of the object, when it is not the one this command gives it.
    func note(
        _ kind: StateEvent.Kind, _ namespace: String, _ name: String, _ change: StateEvent.Change,
        version: UInt64? = nil
    ) {
        events.note(
            StateEvent(
                index: index, sub: 0, kind: kind, namespace: namespace, name: name, change: change,
                version: version ?? index))
    }

    func note(_ kind: StateEvent.Kind, _ key: ObjectKey, _ change: StateEvent.Change) {
        note(kind, key.namespace, key.name, change)
    }

    func noteService(_ app: ObjectKey, _ service: String, _ change: StateEvent.Change) {
        note(.service, app.namespace, "\(app.name)/\(service)", change)
    }

    var version: Int64 { Int64(bitPattern: index) }

    func apply(_ change: Change) throws -> Applied.Outcome {
        let outcome: Applied.Outcome = try dispatch(change)
        if case .done = outcome { try advanceRoutes() }
        return outcome
    }

    private func dispatch(_ change: Change) throws -> Applied.Outcome {
        switch change {
        case .initializeCluster(let change): try initializeCluster(change)
        case .putNode(let change): try putNode(change)
        case .putApp(let change): try putAppWithProject(change)
        case .scaleService(let change): try scaleService(change)
        case .restartApp(let change): try restartApp(change)
        case .deleteApp(let change): try deleteApp(change)
        case .removeApp(let change): try removeApp(change)
        case .stopApp(let change): try stopApp(change)
        case .startApp(let change): try startApp(change)
        case .rollBackApp(let change): try rollBackAppWithProject(change)
        case .stageFile(let change): try stageFile(change)
        case .assignTasks(let change): try assignTasks(change)
        case .stopTasks(let change): try stopTasks(change)
        case .recordTasks(let change): try recordTasks(change)
        case .moveTasks(let change): try moveTasks(change)
        case .removeTasks(let change): try removeTasks(change)
        case .endRollout(let change): try endRollout(change)
        case .putVolume(let change): try putVolume(change)
        case .deleteVolume(let change): try deleteVolume(change)
        case .removeVolume(let change): try removeVolume(change)
        case .beginVolumeMove(let change): try beginVolumeMove(change)
        case .stepVolumeMove(let change): try stepVolumeMove(change)
        case .putVolumeBackup(let change): try putVolumeBackup(change)
        case .recordVolumeBackup(let change): try recordVolumeBackup(change)
        case .putWeights(let change): try putWeights(change)
        case .changeWeights(let change): try changeWeights(change)
        case .putBackupPlace(let change): try putBackupPlace(change)
        case .putVolumeProof(let change): try putVolumeProof(change)
        case .restoreVolume(let change): try restoreVolume(change)
        case .recordOldCopy(let change): try recordOldCopy(change)
        case .recordVolumeData(let change): try recordVolumeData(change)
        case .putConfig(let change): try putConfig(change)
        case .deleteConfig(let change): try deleteConfig(change)
        case .compareState: .done(.unchanged)
        case .putAuthority(let change): try putAuthority(change)
        case .putJoinToken(let change): try putJoinToken(change)
        case .removeJoinToken(let change): try removeJoinToken(change)
        case .admitNode(let change): try admitNode(change)
        case .removeNode(let change): try removeNode(change)
        case .setNode(let change): try setNode(change)
        case .setLiveness(let change): try setLiveness(change)
        case .rotateJoinToken(let change): try rotateJoinToken(change)
        case .changeCertificates(let change): try changeCertificates(change)
        case .changeAuthority(let change): try changeAuthority(change)
        case .putAPIToken(let change): try putAPIToken(change)
        case .removeAPIToken(let change): try removeAPIToken(change)
        case .setCluster(let change): try setCluster(change)
        case .giveMember(let change): try giveMember(change)
        case .succeedCluster(let change): try succeedCluster(change)
        case .raiseLevel(let change): try raiseLevel(change)
        case .setNetwork(let change): try setNetwork(change)
        case .putRegistryLogin(let change): try putRegistryLogin(change)
        case .removeRegistryLogin(let change): try removeRegistryLogin(change)
        case .putSecret(let change): try putSecret(change)
        case .deleteSecret(let change): try deleteSecret(change)
        case .putJob(let change): try putJob(change)
        case .startJob(let change): try startJob(change)
        case .endJob(let change): try endJob(change)
        case .removeJob(let change): try removeJob(change)
        case .putCron(let change): try putCron(change)
        case .setCron(let change): try setCron(change)
        case .deleteCron(let change): try deleteCron(change)
        case .fireCron(let change): try fireCron(change)
        case .recordActs(let change): try recordActs(change)
        case .changeAlerts(let change): try changeAlerts(change)
        case .answerAlert(let change): try answerAlert(change)
        case .switchAlertRule(let change): try switchAlertRule(change)
        case .putNotifyTarget(let change): try putNotifyTarget(change)
        case .removeNotifyTarget(let change): try removeNotifyTarget(change)
        case .putWebRoute(let change):
            try followManualRoute(change.address, change.spec, in: change.namespace, after: try putWebRoute(change))
        case .removeWebRoute(let change):
            try followManualRoute(change.address, nil, in: change.namespace, after: try removeWebRoute(change))
        case .putWebCertificate(let change): try putWebCertificate(change)
        case .setACME(let change): try setACME(change)
        case .setDomain(let change): try setDomain(change)
        case .recordNodeEvent(let event): try recordNodeEvent(event)
        case .correctTime: try correctTime()
        case .setWebFronts(let change): try setWebFronts(change)
        case .putAutoscaler(let change): try putAutoscaler(change)
        case .recordScalingFault(let change): try recordScalingFault(change)
        case .putNetworkPolicy(let change):
            try takeOver(change.policy.namespace, change.policy.name, after: try putNetworkPolicy(change))
        case .removeNetworkPolicy(let change): try removeNetworkPolicy(change)
        case .setNetworkDefault(let change):
            try takeOver(change.namespace, TenantPolicyTable.ingressDefault, after: try setNetworkDefault(change))
        case .changeEgress(let change): try changeEgress(change)
        case .changeTenantPolicy(let change): try changeTenantPolicy(change)
        case .putExternalService(let change): try putExternalService(change)
        case .removeExternalService(let change): try removeExternalService(change)
        case .pauseTasks(let change): try pauseTasks(change)
        case .reloadTasks(let change): try reloadTasks(change)
        case .changeService(let change): try changeService(change)
        case .guideRollout(let change): try guideRollout(change)
        case .putQuota(let change): try putQuota(change)
        case .removeQuota(let change): try removeQuota(change)
        case .renameApp(let change): try renameApp(change)
        case .renameVolume(let change): try renameVolume(change)
        case .recordDevices(let change): try recordDevices(change)
        case .recordNodeKey(let change): try recordNodeKey(change)
        case .passReleaseCommand(let change): try passReleaseCommand(change)
        case .switchTraffic(let change): try switchTraffic(change)
        case .putLogTarget(let change): try putLogTarget(change)
        case .removeLogTarget(let change): try removeLogTarget(change)
        case .importState(let change): try importState(change)
        case .changeRecords(let change): try changeRecords(change)
        case .changeServiceSize(let change): try changeServiceSize(change)
        }
    }

    // MARK: - Addresses

    /// Next virtual address for a service, or nil when the range is used up.
    func takeVirtualAddress(owner: String) throws -> IPv4Address? {
        let range = try StateMachine.meta(db).ranges.virtual
        guard let address = try neverUsedAddress(in: range) ?? restedAddress(in: range) else { return nil }
        try take(address, kind: "vip", owner: owner)
        return address
    }

    /// Virtual addresses are first taken in ascending order, and a released one keeps its row. So the rows have no gaps,
    /// and a binary search finds their end.
    private func neverUsedAddress(in range: IPv4Subnet) throws -> IPv4Address? {
        let usable: Range<Int> = AddressPool.virtualOffsets(of: range)
        var low: Int = usable.lowerBound
        var high: Int = usable.upperBound
        while low < high {
            let middle: Int = (low + high) / 2
            var statement = try HotStatement(db, "SELECT 1 FROM addresses WHERE address = ? AND kind = 'vip'")
            statement.bind(range[middle].description)
            if try statement.firstRow(integers: 1) == nil { high = middle } else { low = middle + 1 }
        }
        return usable.contains(low) ? range[low] : nil
    }

    private func restedAddress(in range: IPv4Subnet) throws -> IPv4Address? {
        var released: [IPv4Address: Timestamp] = [:]
        for row in try db.rows(
            """
            SELECT address, released_at FROM addresses
            WHERE kind = 'vip' AND released_at = (SELECT min(released_at) FROM addresses WHERE kind = 'vip')
            """)
        {
            if let address = IPv4Address(row.text("address")) { released[address] = row.time("released_at") }
        }
        return AddressPool.next(in: range, usable: 0..<0, used: [], released: released, now: now)
    }

    func take(_ address: IPv4Address, kind: String, owner: String) throws {
        try db.run(
            """
            INSERT INTO addresses (address, kind, owner, released_at) VALUES (?, ?, ?, NULL)
            ON CONFLICT (address) DO UPDATE SET kind = excluded.kind, owner = excluded.owner, released_at = NULL
            """,
            [address.description, kind, owner])
    }

    func releaseAddress(owner: String) throws {
        try db.run(
            "UPDATE addresses SET owner = NULL, released_at = ? WHERE owner = ?", [now.milliseconds, owner])
    }
}
