// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Rejects commands that add too many records.
extension Applier {
    private struct Group: Hashable {
        var kind: String
        var namespace: String?
    }

    /// Only growth is rejected, so a namespace above its limit can still change, replace and delete its records.
    func excess(of change: ChangeRecords) throws -> Problem? {
        let (growth, limits) = try growth(by: change)
        let groups = growth.keys.sorted { ($0.kind, $0.namespace ?? "") < ($1.kind, $1.namespace ?? "") }
        let hint = "delete those that you no longer need"
        for group in groups {
            guard let added = growth[group], added > 0, let limit = limits[group.kind] else { continue }
            let kind: String = group.kind
            // Retention bounds such a kind.
            guard change.keepNewest[kind] == nil else { continue }
            let own: Int = try recordCount("kind = ? AND namespace IS ?", [kind, group.namespace])
            if own + added > limit.perNamespace {
                let place = group.namespace.map { " in namespace `\($0)`" } ?? ""
                return Problem(.conflict, "limit of \(limit.perNamespace) \(kind) records reached\(place)", hint: hint)
            }
            let total = growth.reduce(0) { $0 + ($1.key.kind == kind ? $1.value : 0) }
            guard total > 0 else { continue }
            let shared = SharedLimit(unreserved: limit.perCluster / 2, total: limit.perCluster)
            if !shared.allows(added, own: own, used: try recordCount("kind = ?", [kind]) + total - added) {
                return Problem(
                    .conflict,
                    "the cluster is near its limit of \(limit.perCluster) \(kind) records, and the rest is reserved for "
                        + "namespaces that have few", hint: hint)
            }
        }
        return nil
    }

    /// The records that the command adds, less those that it deletes, and the limits by kind.
    private func growth(by change: ChangeRecords) throws -> ([Group: Int], [String: RecordLimits]) {
        var growth: [Group: Int] = [:]
        var limits: [String: RecordLimits] = [:]
        var seen: Set<RecordID> = []
        // The last item of a record decides whether it exists afterwards.
        for item in change.items.reversed() where seen.insert(item.id).inserted {
            if item.value == nil {
                let sql = "SELECT namespace FROM feature_records WHERE kind = ? AND name = ?"
                guard let row = try db.row(sql, [item.kind, item.name]) else { continue }
                growth[Group(kind: item.kind, namespace: row.optionalText("namespace")), default: 0] -= 1
            } else if try StateView(db: db).recordVersion(item.id) == nil {
                let label = item.label ?? RecordLabel(unlabelled: item.id)
                growth[Group(kind: item.kind, namespace: label.namespace), default: 0] += 1
                limits[item.kind] = label.limits
            }
        }
        return (growth, limits)
    }

    private func recordCount(_ condition: String, _ arguments: StatementArguments) throws -> Int {
        try db.row("SELECT count(*) AS n FROM feature_records WHERE \(condition)", arguments)?.integer("n") ?? 0
    }
}
