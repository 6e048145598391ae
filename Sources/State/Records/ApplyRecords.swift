// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model
internal import Raft

extension Applier {
    func changeRecords(_ change: ChangeRecords) throws -> Applied.Outcome {
        let level: FeatureLevel = try StateMachine.level(db)
        guard level >= .level6 else { return .refused(LevelGap(.level6, since: level, []).problem) }
        for requirement in change.requirements ?? [] {
            if let problem = try violation(of: requirement) { return .refused(problem) }
        }
        var added: [String: Set<String>] = [:]
        for item in change.items {
            let what: String = "\(item.kind) record \(Validation.shown(item.name))"
            let current: UInt64? = try db.row(
                "SELECT version FROM feature_records WHERE kind = ? AND name = ?", [item.kind, item.name]
            )?.index("version")
            if let problem = check(item.condition, version: current, what: what),
                !Planted.isActive(.recordConditionIgnored)
            {
                return .refused(problem)
            }
            guard let value = item.value else { continue }
            guard value.utf8.count + (item.sealed?.utf8.count ?? 0) <= FeatureRecord.bytesMax else {
                return .refused(Problem(.badRequest, "\(what) is larger than \(FeatureRecord.bytesMax >> 20) MiB"))
            }
            if current == nil { added[item.kind, default: []].insert(item.name) }
        }
        for (kind, names) in added.sorted(by: { $0.key < $1.key }) {
            let stored: Int =
                try db.row("SELECT count(*) AS n FROM feature_records WHERE kind = ?", [kind])?.integer("n") ?? 0
            guard min(stored + names.count, change.keepNewest[kind] ?? .max) <= FeatureRecord.countMaxPerKind else {
                return .refused(
                    Problem(
                        .conflict, "limit of \(FeatureRecord.countMaxPerKind) \(kind) records reached",
                        hint: "delete those that you no longer need"))
            }
        }
        if let takeover = change.takeover, let problem = try takeOverVolumes(takeover) { return .refused(problem) }
        for item in change.items { try write(item) }
        for item in change.items where item.kind == ServiceRoles.kind {
            if let app = ServiceRoles.app(ofRecord: item.name) { touched.apps.insert(app) }
        }
        for (kind, count) in change.keepNewest {
            try db.run(
                """
                DELETE FROM feature_records WHERE kind = ? AND name IN (
                    SELECT name FROM feature_records WHERE kind = ? ORDER BY version DESC, name LIMIT -1 OFFSET ?)
                """, [kind, kind, max(0, count)])
        }
        if change.items.contains(where: { $0.kind == TokenSession.kind }) { try updateTenants() }
        return .done(added.isEmpty ? .changed : .created)
    }

    private func violation(of requirement: ChangeRecords.Requirement) throws -> Problem? {
        let view: StateView = StateView(db: db)
        switch requirement {
        case .record(let kind, let name, let condition):
            let current: UInt64? = try db.row(
                "SELECT version FROM feature_records WHERE kind = ? AND name = ?", [kind, name]
            )?.index("version")
            return check(condition, version: current, what: "\(kind) record \(Validation.shown(name))")
        case .noWrites(let kind, let prefix, let after):
            if try view.recordVersions(kind, prefix: prefix, after: after).isEmpty { return nil }
            return Problem(.preconditionFailed, "a \(kind) record has changed since index \(after)", hint: "try again")
        }
    }

    private func write(_ item: ChangeRecords.Item) throws {
        guard let value = item.value else {
            return try db.run("DELETE FROM feature_records WHERE kind = ? AND name = ?", [item.kind, item.name])
        }
        try db.run(
            "INSERT OR REPLACE INTO feature_records VALUES (?, ?, ?, ?, ?, ?)",
            [item.kind, item.name, version, now.milliseconds, item.sealed, value])
    }
}
