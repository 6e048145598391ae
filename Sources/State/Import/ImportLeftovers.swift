// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

/// Fits the draft of deleted apps to what the cluster still has. An object that exists is never changed.
struct ImportLeftovers {
    /// The draft.
    let db: Database
    let live: StateView
    let namespace: String

    /// - Returns: notes about the differences from the backup.
    /// - Throws: `conflict` if another app publishes one of their ports.
    func yield() throws -> [String] {
        try refuseTakenPorts()
        try yieldBackupRules()
        try yieldRecords()
        return try yieldFiles() + yieldRoutes()
    }

    private func refuseTakenPorts() throws {
        for row in try db.rows("SELECT * FROM published_ports UNION ALL SELECT * FROM host_ports") {
            let (name, port): (String, Int) = (row.text("protocol"), row.integer("host_port"))
            let isOfHost: Bool =
                try db.row("SELECT 1 FROM host_ports WHERE protocol = ? AND host_port = ?", [name, port]) != nil
            // Services on different nodes may use the same host port.
            for table in isOfHost ? ["published_ports"] : ["published_ports", "host_ports"] {
                let sql: String = "SELECT namespace, app FROM \(table) WHERE protocol = ? AND host_port = ?"
                guard let other = try live.db.row(sql, [name, port]) else { continue }
                let owner: ObjectKey = ObjectKey(namespace: other.text("namespace"), name: other.text("app"))
                throw Problem(
                    .conflict, "cannot restore app `\(row.text("app"))`: app `\(owner)` now publishes its port \(port)",
                    hint: "free that port, or restore a copy without ports with --into-namespace")
            }
        }
    }

    /// The rules of a deleted volume stay in the cluster, and resume when it has data again.
    private func yieldBackupRules() throws {
        for row in try db.rows("SELECT name FROM volumes") {
            let key: ObjectKey = ObjectKey(namespace: namespace, name: row.text("name"))
            guard try !live.volumeBackups(of: key).isEmpty else { continue }
            for table in ["volume_backups", "further_volume_backups"] {
                try db.run("DELETE FROM \(table) WHERE volume = ?", [key.name])
            }
        }
    }

    /// The cluster's git source or grant is newer than that of the backup. The other records describe data that is gone.
    private func yieldRecords() throws {
        let sql: String = "SELECT kind, name FROM feature_records WHERE kind IN ('app_source', 'grant')"
        for id in try db.rows(sql).map(RecordID.init) {
            let present: String = "SELECT 1 FROM feature_records WHERE kind = ? AND name = ?"
            guard try live.db.row(present, [id.kind, id.name]) != nil else { continue }
            try db.run(
                "DELETE FROM feature_records WHERE kind = ? AND name = ? OR owner = ?",
                [id.kind, id.name, RecordOwner.record(id).text])
        }
    }

    /// Other apps may use a secret or config that still exists, so the restored releases use its versions.
    private func yieldFiles() throws -> [String] {
        var newest: [FileKey: UInt64] = [:]
        for row in try live.db.rows("SELECT name, version FROM configs WHERE namespace = ?", [namespace]) {
            newest[FileKey(.config, row.text("name"))] = row.index("version")
        }
        let sql: String = "SELECT name, max(version) AS version FROM secret_versions WHERE namespace = ? GROUP BY name"
        for row in try live.db.rows(sql, [namespace]) {
            newest[FileKey(.secret, row.text("name"))] = row.index("version")
        }
        var notes: [String] = []
        for (file, version) in newest.sorted(by: { $0.key < $1.key }) {
            let tables: [String] = file.kind == .secret ? ["secret_versions"] : ["configs", "config_versions"]
            let saved: Row? = try db.row("SELECT version FROM \(tables[0]) WHERE name = ? ORDER BY 1 DESC", [file.name])
            if let saved, saved.index("version") != version {
                notes.append(
                    "\(file.kind.rawValue) `\(file.name)` was written after the backup, and keeps its present value")
            }
            for table in tables { try db.run("DELETE FROM \(table) WHERE name = ?", [file.name]) }
            guard saved != nil, file.kind == .secret else { continue }
            try Applier(db: db).deleteRecords(ownedBy: .secret(ObjectKey(namespace: namespace, name: file.name)))
        }
        try db.rewriteSpecs { _, spec in
            try spec.setVersions { file, version in
                guard let version, let current = newest[file] else { return version }
                let key: ObjectKey = ObjectKey(namespace: namespace, name: file.name)
                let isKept: Bool =
                    try file.kind == .secret
                    ? live.secret(key, version: version) != nil : live.config(key, version: version) != nil
                return isKept ? version : current
            }
        }
        return notes
    }

    private func yieldRoutes() throws -> [String] {
        var notes: [String] = []
        var taken: Set<WebAddress> = []
        for row in try db.rows("SELECT domain, path FROM web_routes ORDER BY 1, 2") {
            let (domain, path): (String, String) = (row.text("domain"), row.text("path"))
            let sql: String = "SELECT namespace, app FROM web_routes WHERE domain = ? AND (path = ? OR namespace != ?)"
            guard let other = try live.db.row(sql, [domain, path, namespace]) else { continue }
            for table in ["web_routes", "declared_routes"] {
                try db.run("DELETE FROM \(table) WHERE domain = ? AND path = ?", [domain, path])
            }
            let owner: ObjectKey = ObjectKey(namespace: other.text("namespace"), name: other.text("app"))
            let address = WebAddress(domain: domain, path: path)
            taken.insert(address)
            notes.append("the route `\(address)` is left out: app `\(owner)` has it now; free it, and deploy again")
        }
        guard !taken.isEmpty else { return [] }
        // A release that still declared the route would make the next deploy look unchanged.
        try db.rewriteSpecs { _, spec in
            guard let kept = spec.routes?.filter({ !taken.contains($0.webAddress) }) else { return }
            spec.routes = kept.isEmpty ? nil : kept
        }
        return notes
    }
}

extension ImportDraft {
    /// Leaves out volumes that the cluster still has. The apps then use the data that is there.
    public func omit(volumes: [String]) throws {
        try state.database.write { db in
            for table in ImportTable.all {
                guard case .volume(let column) = ImportTable.ofUndeletedApps[table.name] ?? table.copy else { continue }
                try db.run(
                    "DELETE FROM \(table.name) WHERE \(column) IN (SELECT value FROM json_each(?))",
                    [try encodeText(volumes)])
            }
        }
    }

    /// Deletes these namespaces, and lets the git sources forget their previews, so that they deploy them again.
    public func omit(previews: Set<String>) throws {
        try state.database.write { db in
            for table in ImportTable.all where table.columns.contains("namespace") {
                try db.run(
                    "DELETE FROM \(table.name) WHERE namespace IN (SELECT value FROM json_each(?))",
                    [try encodeText(previews.sorted())])
            }
            try db.run(
                """
                UPDATE feature_records SET value = json_set(value, '$.deployments', json_array(value -> '$.deployments[0]'))
                WHERE kind = 'app_source' AND json_array_length(value, '$.deployments') > 1
                """)
        }
    }
}

extension ImportEditor {
    /// The secrets that no service needs to mount: those named after the apps, and those that their routes and git
    /// sources name, such as a certificate or a deploy key.
    func secretsOfSettings(_ apps: Set<String>, in namespace: String) throws -> Set<String> {
        let rows: [Row] = try db.rows(
            """
            WITH chosen AS (SELECT value AS app FROM json_each(?2)), settings AS (
                SELECT spec AS text FROM web_routes WHERE namespace = ?1 AND app IN chosen
                UNION ALL SELECT json_extract(value, '$.settings') FROM feature_records
                WHERE kind = 'app_source' AND name IN (SELECT ?1 || '/' || app FROM chosen))
            SELECT DISTINCT name FROM secret_versions WHERE namespace = ?1 AND (
                name IN (SELECT atom FROM settings, json_tree(settings.text) WHERE type = 'text')
                OR EXISTS (SELECT 1 FROM chosen WHERE instr(name, app || '.') = 1))
            """, [namespace, try encodeText(apps.sorted())])
        return Set(rows.map { $0.text("name") })
    }
}
