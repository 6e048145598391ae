// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import HopsModel

/// The extra writes for a new definition of a group. If the online store must load all rows again, a commit
/// without rows says so. It is part of the same transaction, so a kill cannot leave the online store outdated.
struct Redefinition {
    let group: FeatureGroup
    private let head: Int64
    private let changesUnit: Bool
    private let needsNewFormat: Bool
    private var marker: Batch?

    /// Checks the stored rows against the new definition.
    init(from old: FeatureGroup, to new: FeatureGroup, in context: StoreContext) throws {
        let widens = zip(old.features, new.features).contains { $0.type != $1.type }
        group = new
        head = try context.store.head(of: old)
        changesUnit = new.timeUnit != old.timeUnit
        needsNewFormat = widens || new.ttlSeconds != old.ttlSeconds
        guard changesUnit || needsNewFormat, head > 0 || context.hasOnlineOnlyRows(old) else { return }
        if changesUnit || widens {
            try context.requireNoOnlineOnlyRows(in: old, before: changesUnit ? "set a time unit" : "widen a type")
        }
        if changesUnit { try context.requireValidTimes(in: context.relation(of: old, asOf: head), of: new) }
        marker = try context.emptyBatch(for: old)
        try context.rewindOnlineStore(old)
    }

    /// Call it in the transaction that saves the record.
    func commit(in db: Database, _ context: StoreContext) throws {
        let isUnchanged = try context.store.head(of: group, in: db) == head
        // New rows were not checked against the unit, and the first rows need a marker too.
        guard isUnchanged || !(changesUnit || (needsNewFormat && marker == nil)) else {
            throw HopsError(.conflict, "another writer changed `\(group.name)`", hint: "try again")
        }
        if needsNewFormat { try context.store.markFormat(FeatureStore.formatVersion, in: db) }
        if let marker { _ = try context.append(marker, to: group, kind: changesUnit ? .retime : .redefine, in: db) }
    }
}

extension StoreContext {
    /// Changes the definition of a group atomically. `change` runs twice, and must not write to the store.
    public func update(_ group: FeatureGroup, _ change: (inout FeatureGroup) throws -> Void) throws -> FeatureGroup {
        var changed = group
        try change(&changed)
        let redefinition = try Redefinition(from: group, to: changed, in: self)
        changed = try store.catalog.write { db in
            var current = try store.current(group, in: db)
            try change(&current)
            try store.save(current, in: db)
            try redefinition.commit(in: db, self)
            return current
        }
        finishCommit(to: changed)
        return changed
    }

    public func requireNoOnlineOnlyRows(in group: FeatureGroup, before action: String) throws {
        guard try onlineOnlyRows(of: group) != nil else { return }
        throw HopsError(
            .conflict, "feature group `\(group.name)` has online-only rows",
            hint: "run `hops fg materialize \(group.name)` before you \(action)")
    }
}
