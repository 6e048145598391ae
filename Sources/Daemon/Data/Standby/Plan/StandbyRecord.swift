// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model
package import Store

/// The replicated state of one volume's standby.
package struct StandbyRecord: Hashable, Codable, Sendable {
    /// By volume. The state machine renames it with its volume.
    package static let records: RecordType<ObjectKey, StandbyRecord> = RecordType(
        FeatureRecord.standbyKind, coding: .snakeCase, owner: { .volume($0) })

    package struct Copy: Hashable, Codable, Sendable {
        package var node: NodeID
        /// By the clocks of `node`.
        package var taken: ClockReading
        package var cost: StandbySync

        package init(node: NodeID, taken: ClockReading, cost: StandbySync) {
            self.node = node
            self.taken = taken
            self.cost = cost
        }
    }

    /// Names the directories on both nodes. It survives a rename of the volume.
    package var id: String
    /// Nil for a volume that is copied only because of its group.
    package var ownRule: StandbyRule?
    /// The rule in force for the whole group.
    package var rule: StandbyRule = StandbyRule()
    /// Equal in all records of a group.
    package var group: String = ""
    package var source: NodeID?
    /// The node for the next copy. An earlier target keeps its copy until this one has a complete copy.
    package var target: NodeID?
    /// Rises when the source or the target changes. A copy that started in an earlier epoch does not count.
    package var epoch: Int = 0
    package var copy: Copy?
    /// The copy came from the present source, which must therefore still have the same directory.
    package var isFromSource: Bool = false
    /// Since when the volume has been waiting for its first copy.
    var pendingSince: Timestamp?
    /// The source has confirmed that it freezes the volume's containers when its lease expires.
    package var isArmed: Bool = false
    /// Identifies a failover in progress. No lease is granted while it is set.
    package var claim: UInt64?
    /// The failover is committed, but the new node may not have put the files in place yet.
    package var isArriving: Bool = false
    /// A copy is due immediately while these counters differ.
    package var requested: Int = 0
    package var served: Int = 0
    package var failure: Reason?
    package var lastFailover: StandbyFailover?

    package init(id: String) { self.id = id }

    package var needsLease: Bool { rule.failover == .auto && (target != nil || copy != nil) }

    /// The only node that can take over, which can therefore grant a lease without a quorum.
    package var grantor: NodeID? { copy == nil || copy?.node == target ? target : nil }

    /// Reverses the direction: the former source gets the next copy, unless the present target can continue.
    mutating func moveSource(to node: NodeID?) {
        if target == node || copy?.node == node { target = source }
        if copy?.node == node { copy = nil }
        (source, isArmed, isArriving, claim, failure) = (node, false, false, nil, nil)
        isFromSource = false
        epoch += 1
        requested += 1
    }
}

/// A record as it was read, with the changes to write.
package struct StoredStandby: Sendable {
    package let volume: ObjectKey
    /// The volume's node. `record.source` follows it within a second.
    package let home: NodeID?
    package var record: StandbyRecord
    private let original: StandbyRecord?
    private let condition: Precondition

    package init?(_ key: ObjectKey, _ view: StateView) throws {
        guard let row = try view.get(StandbyRecord.records, key) else { return nil }
        volume = key
        home = try view.volume(key)?.node
        record = row.value
        original = record
        condition = .version(row.version)
    }

    package init(new key: ObjectKey, home: NodeID?, index: UInt64) {
        volume = key
        self.home = home
        record = StandbyRecord(id: "\(key.namespace).\(key.name).\(index)")
        original = nil
        condition = .absent
    }

    package static func all(_ view: StateView) throws -> [StoredStandby] {
        try view.volumesWithStandbys().compactMap { try StoredStandby($0, view) }
    }

    /// Writes all records, unless one of them has changed since it was read. Nil if there is nothing to write.
    package static func change(_ members: [StoredStandby]) throws -> ChangeRecords? {
        guard members.contains(where: { $0.record != $0.original }) else { return nil }
        return ChangeRecords(
            try members.map { try StandbyRecord.records.put($0.volume, $0.record, if: $0.condition) })
    }

    var deletion: ChangeRecords.Item? {
        original == nil ? nil : StandbyRecord.records.delete(volume, if: condition)
    }

    /// Whether this state allows `node` to write the volume for one more lease.
    package func allowsLease(for node: NodeID) -> Bool { home == node && record.needsLease && record.claim == nil }
}
