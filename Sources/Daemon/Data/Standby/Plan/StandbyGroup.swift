// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model
internal import Orchestrator
package import Store

/// The volumes of one node that tasks mount together. They are copied at the same instant and fail over together.
package struct StandbyGroup: Sendable {
    /// All records of a group are rewritten together after each copy.
    package static let volumesMax: Int = 256
    /// For a namespace that has a quota or a tenant. The leader plans all standbys every second.
    package static let standbysMaxPerNamespace: Int = 1000

    /// Sorted, and never empty.
    package var members: [StoredStandby]
    /// The services that mount them; one row for each replica that has its own volumes.
    let users: [ServiceRow]
    let home: NodeID?
    private let exists: Bool

    package init(of key: ObjectKey, _ view: StateView) throws {
        try self.init(of: key, among: try Self.services(in: key.namespace, view), view)
    }

    private init(of key: ObjectKey, among services: [ServiceRow], _ view: StateView) throws {
        let volume: VolumeRow? = try view.volume(key)
        let index: UInt64 = try view.meta().appliedIndex
        let keys: [ObjectKey] = try VolumeMovePlan.group(of: key.name, among: services).sorted()
            .map { key.sibling($0) }
            .filter { try $0 == key || view.volume($0).map { $0.node == volume?.node } == true }
        let names: Set<String> = Set(keys.map(\.name))
        home = volume?.node
        exists = volume?.deleting == false
        members = try keys.map {
            try StoredStandby($0, view) ?? StoredStandby(new: $0, home: volume?.node, index: index)
        }
        users = services.flatMap { (service: ServiceRow) -> [ServiceRow] in
            guard service.spec.hasReplicaVolumes else { return [service] }
            return ReplicaVolumes.numbers(of: service.replicas).map { (number: Int) -> ServiceRow in
                var own: ServiceRow = service
                own.spec = service.spec.replica(number)
                return own
            }
        }.filter { !names.isDisjoint(with: $0.spec.volumes(of: [Int]())) }
    }

    /// - Parameter namespace: nil for all.
    package static func all(_ view: StateView, in namespace: String? = nil) throws -> [StandbyGroup] {
        let volumes = try view.keys(StandbyRecord.records, prefix: namespace.map { "\($0)/" } ?? "").sorted()
        var groups: [StandbyGroup] = []
        var seen: Set<ObjectKey> = []
        var known: [String: [ServiceRow]] = [:]
        for key in volumes where !seen.contains(key) {
            let rows: [ServiceRow] = try known[key.namespace] ?? services(in: key.namespace, view)
            known[key.namespace] = rows
            let group: StandbyGroup = try StandbyGroup(of: key, among: rows, view)
            seen.formUnion(group.members.map(\.volume))
            groups.append(group)
        }
        return groups
    }

    /// Jobs do not count: their other volumes would join the group, and be copied in full, for each run.
    private static func services(in namespace: String, _ view: StateView) throws -> [ServiceRow] {
        try view.services(namespace: namespace).filter {
            try !$0.removed && !$0.spec.mounts.isEmpty && view.job($0.app) == nil
        }
    }

    var records: [StandbyRecord] { members.map(\.record) }

    package mutating func edit(_ body: (inout StandbyRecord) -> Void) {
        for index in members.indices { body(&members[index].record) }
    }

    /// The shortest interval, automatic failover if any volume has it, and the first node that a rule names.
    private var rule: StandbyRule? {
        let rules: [StandbyRule] = records.compactMap(\.ownRule)
        guard exists, let seconds = rules.map(\.everySeconds).min() else { return nil }
        return StandbyRule(
            everySeconds: seconds, failover: rules.contains { $0.failover == .auto } ? .auto : .manual,
            node: rules.compactMap(\.node).first)
    }

    /// Brings the records in line with the rules and the nodes, and starts or cancels a failover.
    /// - Parameter absent: nodes that have been down long enough to be replaced as targets.
    package func planned(_ view: StateView, absent: Set<NodeID>, now: Timestamp) throws -> ChangeRecords? {
        guard let rule else {
            let items: [ChangeRecords.Item] = members.filter { !exists || !$0.record.isArriving }.compactMap(\.deletion)
            return items.isEmpty ? nil : ChangeRecords(items)
        }
        try checkGrowth(view)
        var next: StandbyGroup = self
        let nodes: [NodeRow] = try view.nodes()
        next.edit { record in
            if record.source != home { record.moveSource(to: home) }
            if !nodes.contains(where: { $0.id == record.copy?.node }) { record.copy = nil }
        }
        let isLost: Bool = try loss(view) != nil
        let target: NodeID? = try next.target(named: rule.node, among: nodes, absent: absent, view, now: now)
        next.edit { record in
            if !isLost, record.target != target || record.group != members[0].record.id {
                (record.target, record.failure) = (target, nil)
                record.epoch += 1
                record.requested += 1
            }
            // The source arms itself before it sends a copy, and the CLI waits for that copy.
            if rule.failover == .auto, record.rule.failover != .auto { record.requested += 1 }
            (record.rule, record.group) = (rule, members[0].record.id)
            if !record.needsLease { record.isArmed = false }
            record.pendingSince = record.copy == nil && target != nil ? record.pendingSince ?? now : nil
        }
        var claim: UInt64?
        if isLost, try next.missingCopy(view) == nil {
            claim = next.records.compactMap(\.claim).first
            if claim == nil, rule.failover == .auto, try next.automaticObstacle(view, now: now) == nil {
                claim = try view.meta().appliedIndex
            }
        }
        next.edit { $0.claim = claim }
        return try StoredStandby.change(next.members)
    }

    /// Rejects only new records, so a group or a namespace that is above a limit keeps its standbys.
    private func checkGrowth(_ view: StateView) throws {
        let added: Int = members.count { $0.deletion == nil }
        guard added > 0 else { return }
        let first: ObjectKey = members[0].volume
        guard members.count <= Self.volumesMax else {
            throw Problem(
                .conflict,
                "volume `\(first)` and the volumes that are mounted with it need \(members.count) standbys, but at most "
                    + "\(Self.volumesMax) volumes can fail over together",
                hint: "mount fewer volumes in the services that share them")
        }
        guard try view.storageLimits(of: first.namespace) != nil,
            try view.keys(StandbyRecord.records, prefix: "\(first.namespace)/").count + added
                > Self.standbysMaxPerNamespace
        else { return }
        throw Problem(
            .conflict, "limit of \(Self.standbysMaxPerNamespace) standbys reached in namespace `\(first.namespace)`",
            hint: "turn off the standbys that you no longer need")
    }

    private func target(
        named name: String?, among nodes: [NodeRow], absent: Set<NodeID>, _ view: StateView, now: Timestamp
    ) throws -> NodeID? {
        guard home != nil else { return nil }
        let others: [NodeRow] = nodes.filter { $0.id != home }
        if let named = others.first(where: { $0.name == name }) { return named.id }
        func suits(_ node: NodeRow) -> Bool { users.allSatisfy { Scheduler.suits($0.spec, node) } }
        var open: [NodeRow] = others.filter { $0.liveness == .ready && $0.availability == .active }
        let present: NodeRow? = others.first { node in records.contains { $0.target == node.id } }
        if let present, !absent.contains(present.id), present.availability != .drained {
            // Without a copy, as after a failover, waiting for a node saves nothing. A rule that names a node keeps its pair.
            let isUseless: Bool =
                name == nil && present.liveness == .down && records.allSatisfy { $0.copy == nil && !$0.isArriving }
            if suits(present), !isUseless { return present.id }
            open = open.filter(suits)
        }
        guard !open.isEmpty else { return present?.id }
        let scheduler: Scheduler = Scheduler(try ClusterPicture(view), now: now)
        let targets: [NodeID] = try StoredStandby.all(view).compactMap(\.record.target)
        let ranked: [(id: NodeID, rank: (Int, Int, String))] = open.map { node in
            let fit: Int = refusal(on: node.id, scheduler) == nil ? 0 : suits(node) ? 1 : 2
            return (node.id, (fit, targets.count { $0 == node.id }, node.name))
        }
        return ranked.min { $0.rank < $1.rank }?.id
    }

    func refusal(on node: NodeID, _ scheduler: Scheduler) -> Reason? {
        users.compactMap { scheduler.refusal(of: $0, on: node, with: Set(members.map(\.volume))) }.first
    }

    /// Of the node, or of one volume's data.
    func loss(_ view: StateView) throws -> LostVolume? {
        try members.compactMap { try view.volume($0.volume).flatMap(view.loss) }.first
    }

    /// - Parameter new: nil turns the volume's own rule off.
    package mutating func setRule(_ new: StandbyRule?, of key: ObjectKey, _ view: StateView) throws {
        guard let index = members.firstIndex(where: { $0.volume == key }), members[index].record.ownRule != new else {
            return
        }
        guard !records.contains(where: { $0.claim != nil || $0.isArriving }) else {
            throw Problem(.conflict, "volume `\(key)` is failing over", hint: "try again in a moment")
        }
        if let new {
            try check(new, of: key, view)
        } else if members[index].record.copy != nil, let loss = try loss(view) {
            throw Problem(
                .conflict,
                "\(loss.fault == nil ? "node" : "data on node") `\(loss.nodeName)` is lost, so the standby may be the only copy of volume `\(key)`",
                advice: "fail over first: \(FixAction(.volumeFailover, key))")
        }
        members[index].record.ownRule = new
    }

    private func check(_ new: StandbyRule, of key: ObjectKey, _ view: StateView) throws {
        try new.validate()
        guard exists else {
            throw Problem(
                .notFound, "no volume `\(key)`",
                hint: "run `hivemind volume ls\(key.namespaceFlag)` to list the volumes")
        }
        if let database = users.first(where: { $0.spec.operatorName != nil }) {
            throw Problem(
                .conflict,
                "volume `\(key)` belongs to a database of app `\(database.app.name)`, which replicates its own data",
                hint: "run `hivemind database ls\(key.namespaceFlag)` to see its replicas")
        }
        if new.failover == .auto, let reason = bindMount {
            throw Problem(.conflict, reason.message, advice: reason.advice)
        }
        // After a failover, the node that the rule names has the volume itself.
        guard let name = new.node, name != members.first(where: { $0.volume == key })?.record.ownRule?.node else {
            return
        }
        guard let node = try view.nodes().first(where: { $0.name == name }) else {
            throw Problem(
                .notFound, "no node \(Validation.shown(name))", hint: "run `hivemind node ls` to list the nodes"
            ).at("node")
        }
        // A Compose file cannot know where the scheduler puts the volume.
        guard new.declared != true else { return }
        guard node.id != home else {
            throw Problem(
                .conflict, "volume `\(key)` is on node `\(name)`", hint: "choose another node for its standby")
        }
        if let other = members.first(where: { $0.volume != key && $0.record.ownRule?.node ?? name != name }) {
            throw Problem(
                .conflict, "volume `\(other.volume)` is mounted by the same tasks, and its standby names another node",
                advice: "\(FixAction(.volumeStandby, other.volume, options: [("any-node", "")]))")
        }
    }
}
