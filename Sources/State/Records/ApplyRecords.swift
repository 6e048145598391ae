// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model
internal import Raft

extension Applier {
    func changeRecords(_ change: ChangeRecords) throws -> Applied.Outcome {
        for requirement in change.requirements ?? [] {
            if let problem = try violation(of: requirement) { return .refused(problem) }
        }
        var addsRecord: Bool = false
        for item in change.items {
            let what: String = "\(item.kind) record \(Validation.shown(item.name))"
            let current: UInt64? = try StateView(db: db).recordVersion(item.id)
            if let problem = check(item.condition, version: current, what: what),
                !Planted.isActive(.recordConditionIgnored)
            {
                return .refused(problem)
            }
            guard let value = item.value else { continue }
            guard value.utf8.count + (item.sealed?.utf8.count ?? 0) <= FeatureRecord.bytesMax else {
                return .refused(Problem(.badRequest, "\(what) is larger than \(FeatureRecord.bytesMax >> 20) MiB"))
            }
            if current == nil { addsRecord = true }
        }
        if let problem = try newerFormat(in: change) ?? excess(of: change) { return .refused(problem) }
        if let takeover = change.takeover, let problem = try takeOverVolumes(takeover) { return .refused(problem) }
        for item in change.items { try write(item) }
        for item in change.items where item.kind == ServiceRoles.records.kind {
            if let key = ServiceRoles.records.key(of: item.id) { touched.apps.insert(key.object) }
        }
        for (kind, count) in change.keepNewest.sorted(by: { $0.key < $1.key }) {
            try keepNewestRecords(max(0, count), of: kind)
        }
        if change.items.contains(where: { $0.kind == TokenSession.records.kind }) { try updateTenants() }
        return .done(addsRecord ? .created : .changed)
    }

    private func violation(of requirement: ChangeRecords.Requirement) throws -> Problem? {
        let view: StateView = StateView(db: db)
        switch requirement {
        case .record(let kind, let name, let condition):
            let current: UInt64? = try view.recordVersion(RecordID(kind: kind, name: name))
            return check(condition, version: current, what: "\(kind) record \(Validation.shown(name))")
        case .noWrites(let kind, let prefix, let after):
            if try view.recordVersions(kind, prefix: prefix, after: after).isEmpty { return nil }
            return Problem(.preconditionFailed, "a \(kind) record has changed since index \(after)", hint: "try again")
        }
    }

    private func write(_ item: ChangeRecords.Item) throws {
        guard let value = item.value else { return try deleteRecord(item.id) }
        touched.records.insert(item.id)
        let columns: StatementArguments = [item.kind, item.name, version, now.milliseconds, item.sealed, value]
        let label = item.label ?? RecordLabel(unlabelled: item.id)
        try db.run(
            "INSERT OR REPLACE INTO feature_records VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)",
            columns + [label.namespace, label.owner, label.format])
    }

    /// An older version would drop the fields that it does not know.
    private func newerFormat(in change: ChangeRecords) throws -> Problem? {
        let sql = "SELECT 1 FROM feature_records WHERE kind = ? AND name = ? AND format > ?"
        for item in change.items where item.value != nil {
            guard try db.row(sql, [item.kind, item.name, item.label?.format ?? 1]) != nil else { continue }
            return Problem(
                .conflict,
                "cannot replace the \(item.kind) record \(Validation.shown(item.name)): it has a newer format",
                hint: "upgrade this node to the version of the others")
        }
        return nil
    }

    // MARK: - Deletion

    /// Also deletes the records that it owns.
    func deleteRecord(_ id: RecordID) throws {
        try db.run("DELETE FROM feature_records WHERE kind = ? AND name = ?", [id.kind, id.name])
        guard db.changesCount > 0 else { return }
        touched.records.insert(id)
        try deleteRecords(ownedBy: .record(id))
    }

    func deleteRecords(ownedBy owner: RecordOwner) throws {
        try deleteRecords(where: "owner = ?", [owner.text])
    }

    func deleteRecords(where condition: String, _ arguments: StatementArguments = []) throws {
        for row in try db.rows("SELECT kind, name FROM feature_records WHERE \(condition)", arguments) {
            try deleteRecord(RecordID(row: row))
        }
    }
}
