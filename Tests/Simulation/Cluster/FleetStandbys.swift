// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import StandbyPlan
internal import Store

/// The standby state of the machines of a fleet.
struct StandbyBooks {
    /// Shorter than the real lease, because most outages of a fleet last only seconds.
    static let empty: LeaseBook = LeaseBook(leaseMilliseconds: 1_500)

    /// A machine that is cut off keeps the records that it last saw.
    var daemons: [NodeID: (life: Int, book: LeaseBook, seen: [StoredStandby])] = [:]
    /// Until when each watchdog lets a volume be written. It outlives the daemon.
    var writesUntil: [String: [NodeID: Int64]] = [:]
    var failovers: Int = 0
}

// The first nodes each have a volume that fails over automatically. A source that is cut off still reaches its standby.
extension Fleet {
    private static let standbysMax: Int = 12

    func addStandbys() throws {
        for node in check.nodes.keys.sorted().prefix(Self.standbysMax) {
            let key: ObjectKey = ObjectKey(namespace: "standby", name: node.raw)
            var standby: StoredStandby = StoredStandby(new: key, home: node, index: 0)
            standby.record.ownRule = StandbyRule(failover: .auto)
            propose(.putVolume(PutVolume(volume: key, node: node)))
            if let change = try StoredStandby.change([standby]) { propose(.changeRecords(change)) }
        }
    }

    func keepStandbys() throws {
        guard isChurning, now % 500 == 0 else { return }
        let changes: [ChangeRecords] = try state.read { view in
            let groups: [StandbyGroup] = try StandbyGroup.all(view)
            let all: [StoredStandby] = groups.flatMap(\.members)
            for machine in machines.values {
                if !machine.isUp || standbys.daemons[machine.id]?.life != machine.life {
                    standbys.daemons[machine.id] = nil
                }
                guard machine.isUp, machine.hears else { continue }
                var book: LeaseBook = standbys.daemons[machine.id]?.book ?? StandbyBooks.empty
                book.observe(all, on: machine.id, now: Int64(now))
                standbys.daemons[machine.id] = (machine.life, book, all)
            }
            renewLeases()
            return try groups.compactMap { try nextChange(of: $0, view) }
        }
        for change in changes { propose(.changeRecords(change)) }
    }

    private func renewLeases() {
        for (node, daemon) in standbys.daemons {
            for record in daemon.seen.filter({ $0.allowsLease(for: node) }).map(\.record) {
                let remote: [StoredStandby] = record.grantor.flatMap { standbys.daemons[$0]?.seen } ?? []
                let isGranted: Bool = remote.contains {
                    $0.record.id == record.id && $0.record.grantor == record.grantor && $0.allowsLease(for: node)
                }
                guard isGranted || machines[node]?.isReachable == true else { continue }
                standbys.daemons[node]?.book.renew(record.id, askedAt: Int64(now))
                standbys.writesUntil[record.id, default: [:]][node] = standbys.daemons[node]?.book.deadline(of: record)
            }
        }
    }

    private func nextChange(of group: StandbyGroup, _ view: StateView) throws -> ChangeRecords? {
        func isConnected(_ node: NodeID?) -> Bool {
            node.flatMap { machines[$0] }.map { $0.isUp && $0.isReachable } ?? false
        }
        var standby: StoredStandby = group.members[0]
        let record: StandbyRecord = standby.record
        let clock: ClockReading = ClockReading(boot: "", uptimeMilliseconds: Int64(now), wall: time)
        if let writer = standbys.writesUntil[record.id]?.first(where: { $0.key != standby.home && $0.value > now }) {
            throw Violation(.oneWriter, "\(writer.key) may still write volume \(standby.volume)")
        }
        if let node = record.copy?.node, isConnected(node), let book = standbys.daemons[node]?.book,
            let takeover = try group.takeover(by: node, book, view, now: clock)
        {
            standbys.failovers += 1
            return takeover
        }
        let down: Set<NodeID> = Set(check.nodes.values.filter { $0.liveness == .down }.map(\.id))
        if let planned = try group.planned(view, absent: down, now: time) { return planned }
        guard isConnected(standby.home), record.claim == nil else { return nil }
        (standby.record.isArmed, standby.record.isArriving) = (record.needsLease, false)
        if let target = record.target, isConnected(target), record.copy?.node != target {
            standby.record.copy = StandbyRecord.Copy(node: target, taken: clock, cost: StandbySync())
        }
        return try StoredStandby.change([standby])
    }
}
