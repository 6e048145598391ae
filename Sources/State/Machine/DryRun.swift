// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model
internal import Raft

extension StateMachine {
    /// What a change would create, update and delete if it were the next to be applied; a deletion is followed to its end. The
    /// state stays as it is: all happens in a transaction that is taken back.
    ///
    /// Blocks the calling thread while others write.
    /// - Parameter gone: apps that count as deleted before it.
    /// - Throws: the `Problem` with which the state refuses it.
    public func dryRun(_ change: Change, without gone: [ObjectKey], now: Timestamp) throws -> [DryRunView.Item] {
        try database.writeWithoutTransaction { db in
            var items: [DryRunView.Item] = []
            try db.inTransaction(.immediate) {
                let meta = try StateMachine.meta(db)
                let applier = Applier(db: db)
                applier.begin(index: meta.appliedIndex + 1, now: max(now, meta.logTime))
                // One that is not there is gone already.
                for app in gone { _ = try applier.deleteApp(AppChange(app: app)) }
                try applier.endDeletions()
                if case .removeNode = change {
                    // The leader takes it out of the log first.
                    try StateMachine.write(ConfigurationPoint(index: 0, membership: Membership(voters: [])), db)
                }
                let before = try QuietObject.all(in: db)
                let records: [DryRunView.Item] = try QuietObject.records(in: change, StateView(db: db))
                applier.begin(index: meta.appliedIndex + 2, now: max(now, meta.logTime))
                if case .refused(let problem) = try applier.applyWithinQuota(change) { throw problem }
                try applier.endDeletions()
                items = applier.events.take().map { event in
                    QuietObject(kind: event.kind.rawValue, namespace: event.namespace, name: event.name)
                        .item(event.change)
                }
                items += QuietObject.changes(from: before, to: try QuietObject.all(in: db)) + records
                return .rollback
            }
            return items
        }
    }
}

extension Applier {
    /// As if tasks had ended and data was removed, of all that is being deleted and was touched.
    fileprivate func endDeletions() throws {
        for app in touched.apps.sorted(by: { $0.name < $1.name }) {
            guard try appRow(app)?.deleting == true else { continue }
            try db.run("UPDATE tasks SET state = 'stopped' WHERE namespace = ? AND app = ?", [app.namespace, app.name])
            _ = try removeApp(AppChange(app: app))
        }
        for volume in touched.volumes.sorted(by: { $0.name < $1.name }) {
            _ = try removeVolume(VolumeChange(volume: volume))
        }
    }
}

/// An object of which no event tells: its rows are compared.
private struct QuietObject: Hashable {
    var kind: String
    var namespace: String
    var name: String

    /// Kind, table, and in SQL: namespace, name, what is compared.
    private static let tables: [(String, String, String, String, String)] = [
        ("secret", "secret_versions", "namespace", "name", "version"),
        ("route", "web_routes", "namespace", "domain || rtrim(path, '/')", "*"),
        ("autoscaler", "autoscalers", "namespace", "app || '/' || service", "*"),
        ("vertical-autoscaler", "service_sizes", "namespace", "app || '/' || service", "rule"),
        ("rollout", "rollout_guides", "namespace", "app", "*"),
        ("quota", "quotas", "''", "namespace", "*"),
        ("network-policy", "network_policies", "namespace", "name", "*"),
        ("egress-policy", "egress_policies", "namespace", "name", "*"),
        ("default-deny", "closed_namespaces", "''", "namespace", "*"),
        ("egress-default-deny", "egress_closed_namespaces", "''", "namespace", "*"),
        ("external-service", "external_services", "namespace", "name", "*"),
        ("volume-move", "volume_moves", "namespace", "volume", "*"),
        ("backup-rule", "volume_backups", "namespace", "volume", "rule"),
        ("backup-rule", "further_volume_backups", "namespace", "volume", "rule"),
        ("model", "weights", "namespace", "name", "version"),
        ("alert", "alerts", "''", "id", "acked_by, silenced_until"),
        ("disabled-alert-rule", "alert_rules_off", "''", "rule", "since"),
        ("notify-target", "notify_targets", "''", "name", "created_at"),
        ("log-target", "log_targets", "''", "name", "created_at"),
        ("registry-login", "registry_logins", "''", "registry", "version"),
        ("token", "api_tokens", "''", "id", "version"),
        ("join-token", "join_tokens", "''", "id", "version"),
        ("setting", "settings", "''", "name", "value"),
    ]

    static func all(in db: Database) throws -> [QuietObject: Set<Row>] {
        var objects: [QuietObject: Set<Row>] = [:]
        for (kind, table, namespace, name, compared) in tables {
            for row in try db.rows("SELECT \(namespace) AS place, \(name) AS called, \(compared) FROM \(table)") {
                let object = QuietObject(kind: kind, namespace: row.text("place"), name: row.text("called"))
                objects[object, default: []].insert(row)
            }
        }
        return objects
    }

    static func changes(from before: [QuietObject: Set<Row>], to after: [QuietObject: Set<Row>]) -> [DryRunView.Item] {
        let changed: [QuietObject] = Set(before.keys).union(after.keys).filter { before[$0] != after[$0] }
        return changed.sorted { $0.order < $1.order }.map { object in
            if before[object] == nil { return object.item(.created) }
            return object.item(after[object] == nil ? .deleted : .updated)
        }
    }

    /// The feature records that a change writes, without events. A name of two parts is `NAMESPACE/NAME`.
    static func records(in change: Change, _ view: StateView) throws -> [DryRunView.Item] {
        guard case .changeRecords(let records) = change else { return [] }
        return try records.items.compactMap { (item: ChangeRecords.Item) -> DryRunView.Item? in
            let old: FeatureRecord? = try view.record(item.kind, item.name)
            guard item.kind != "event", old?.value != item.value || old?.sealed != item.sealed else { return nil }
            let parts: [String] = item.name.split(separator: "/").map { String($0) }
            let object: QuietObject = QuietObject(
                kind: item.kind.split(separator: "_").joined(separator: "-"),
                namespace: parts.count == 2 ? parts[0] : "", name: parts.count == 2 ? parts[1] : item.name)
            return object.item(old == nil ? .created : item.value == nil ? .deleted : .updated)
        }
    }

    private var order: String { "\(kind) \(namespace) \(name)" }

    func item(_ change: StateEvent.Change) -> DryRunView.Item {
        DryRunView.Item(kind: kind, namespace: namespace.isEmpty ? nil : namespace, name: name, change: change.rawValue)
    }
}
