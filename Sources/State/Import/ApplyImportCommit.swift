// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

// Makes the staged rows of an import part of the state. A rejection undoes all of them.
extension Applier {
    private struct Arrivals {
        /// The newest version of each secret that existed before.
        var ownSecrets: [ObjectKey: UInt64] = [:]
        /// Those of them that the import also has.
        var sharedSecrets: Set<ObjectKey> = []
        var apps: [ObjectKey] = []
        var models: [ObjectKey] = []
        var namespaces: Set<String> = []
    }

    func commitImport(_ id: String, _ commit: ImportState.Commit) throws -> Problem? {
        if commit.namespace == nil, let problem = try refusalOfWholeImport() { return problem }
        var arrivals: Arrivals = Arrivals()
        for row in try db.rows("SELECT namespace, name, max(version) AS newest FROM secret_versions GROUP BY 1, 2") {
            arrivals.ownSecrets[ObjectKey(namespace: row.text("namespace"), name: row.text("name"))] =
                row.index("newest")
        }
        if let problem = try insertStagedRows(commit, &arrivals) { return problem }
        try keepOwnSecrets(arrivals)
        for app in arrivals.apps { if let problem = try finishImport(of: app) { return problem } }
        if commit.isUndelete == true {
            for app in arrivals.apps { if let problem = try missingFile(of: app) { return problem } }
        }
        if commit.namespace != nil, commit.isUndelete != true {
            for app in arrivals.apps { if let problem = try confine(copy: app) { return problem } }
        }
        for model in arrivals.models { try settleWeights(model) }
        if commit.namespace == nil || commit.isUndelete == true {
            for namespace in arrivals.namespaces.sorted() {
                try db.run("INSERT OR IGNORE INTO import_holds VALUES (?, ?)", [namespace, id])
            }
        }
        if commit.namespace != nil, let problem = try excessOfSecrets() { return problem }
        if let time = commit.downAfterMilliseconds {
            try db.run("UPDATE meta SET down_after_ms = ? WHERE down_after_ms = ?", [time, MetaRow.downAfterStandard])
        }
        if let records = commit.records, case .refused(let problem) = try changeRecords(records) { return problem }
        (touched.nodes, touched.jobs, touched.policies) = (true, true, true)
        return nil
    }

    private func insertStagedRows(_ commit: ImportState.Commit, _ arrivals: inout Arrivals) throws -> Problem? {
        var line: Data = Data()
        for part in 0..<max(0, commit.parts) {
            let sql: String = "SELECT data FROM import_parts WHERE attempt = ? AND part = ?"
            guard let data = try db.row(sql, [Int64(bitPattern: commit.attempt), part])?["data"] as Data? else {
                return Self.invalidImport("part \(part) is missing")
            }
            for (place, piece) in data.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
                .enumerated()
            {
                if place > 0 {
                    guard let row = try? JSON.decodeExact(ImportedRow.self, from: line) else {
                        return Self.invalidImport("a row cannot be read")
                    }
                    if let problem = try insert(row, of: commit, &arrivals) { return problem }
                    line = Data()
                }
                line.append(piece)
            }
        }
        return line.isEmpty ? nil : Self.invalidImport("the last row is incomplete")
    }

    /// A copy may neither leave its namespace nor meet an existing row.
    private func insert(_ row: ImportedRow, of commit: ImportState.Commit, _ arrivals: inout Arrivals) throws
        -> Problem?
    {
        let (namespace, isUndelete): (String?, Bool) = (commit.namespace, commit.isUndelete == true)
        guard let table = try importTable(named: row.table), row.values.keys.allSatisfy(table.columns.contains),
            Self.isReadable(row)
        else { return Self.invalidImport("a row of the table \(Validation.shown(row.table)) is not accepted") }
        if let namespace {
            let copy: ImportTable.Copy = (isUndelete ? ImportTable.ofUndeletedApps[table.name] : nil) ?? table.copy
            if case .none = copy { return Self.invalidImport("a copy cannot have rows of `\(table.name)`") }
            guard row.text("namespace") == namespace else { return Self.invalidImport("a row is of another namespace") }
        }
        if ["apps", "crons", "volumes", "feature_records"].contains(table.name), !row.text("namespace").isEmpty {
            arrivals.namespaces.insert(row.text("namespace"))
        }
        if table.name == "volumes" { return try insertVolume(row) }
        if table.name == "volume_data" {
            let key: ObjectKey = ObjectKey(namespace: row.text("namespace"), name: row.text("volume"))
            return try importVolume(key, data: DataID(row.text("id")))
        }
        var arguments: [DatabaseValue] = []
        for column in table.columns {
            let isIndex: Bool = table.indexes.contains(column)
            if isIndex, case .integer(let number)? = row.values[column], !(0..<version).contains(number) {
                return Self.invalidImport("a row of `\(table.name)` has a version from the future")
            }
            arguments.append(row.values[column]?.stored ?? (isIndex ? version.databaseValue : .null))
        }
        if table.name == "secret_versions", arrivals.ownSecrets[row.key] != nil {
            if namespace != nil { return Self.taken(row) }
            arrivals.sharedSecrets.insert(row.key)
        }
        // The grants of a deleted app stay for a while.
        let replaces: Bool =
            table.replaces || namespace != nil && row.text("kind") == StoredGrant.records.kind
            || isUndelete && table.name == "feature_records"
        try db.run(
            """
            INSERT \(replaces ? "OR REPLACE" : "") INTO \(table.name) ("\(table.columns.joined(separator: "\", \""))")
            VALUES (\(table.columns.map { _ in "?" }.joined(separator: ", "))) \(replaces ? "" : "ON CONFLICT DO NOTHING")
            """, StatementArguments(arguments))
        guard db.changesCount > 0 else {
            // A deleted app leaves rows behind, such as the backup settings of its volumes.
            let isLeftover: Bool = isUndelete && !["apps", "configs", "published_ports"].contains(table.name)
            return namespace == nil || isLeftover ? nil : Self.taken(row)
        }
        switch table.name {
        case "apps": arrivals.apps.append(row.key)
        case "weights": arrivals.models.append(row.key)
        case "configs": note(.config, row.key, .created)
        case "crons": note(.cron, row.key, .created)
        case "feature_records": touched.records.insert(RecordID(kind: row.text("kind"), name: row.text("name")))
        default: break
        }
        return nil
    }

    private func importTable(named name: String) throws -> ImportTable? {
        var table: ImportTable? = ImportTable.byName[name]
        let added: [String: String] = [
            "configs": "sensitive", "web_routes": "kept_access", "rollouts": "reason_actions",
            "weights_volumes": "reason_actions",
        ]
        if let column = added[name], try StateMachine.level(db) < .level9 { table?.columns.removeAll { $0 == column } }
        return table
    }

    /// A spec that cannot be decoded would stop every node that reads it.
    private static func isReadable(_ row: ImportedRow) -> Bool {
        switch row.table {
        case "specs": (try? decodeSpec(row.text("spec"))) != nil
        case "releases": (try? ReleaseService.all(row.text("services"))) != nil
        case "crons": (try? JSON.decode(JobSpec.self, from: Data(row.text("spec").utf8))) != nil
        default: true
        }
    }

    /// The imported versions stay for the releases that use them, but the value that was set here remains the newest.
    private func keepOwnSecrets(_ arrivals: Arrivals) throws {
        for key in arrivals.sharedSecrets.sorted() {
            try db.run(
                """
                INSERT OR REPLACE INTO secret_versions SELECT namespace, name, ?, sealed_data, created_at
                FROM secret_versions WHERE namespace = ? AND name = ? AND version = ?
                """, [version, key.namespace, key.name, Int64(bitPattern: arrivals.ownSecrets[key] ?? 0)])
        }
    }

    /// No old node comes back, so only the volume of a model arrives with one.
    private func insertVolume(_ row: ImportedRow) throws -> Problem? {
        guard try StateView(db: db).volume(row.key) == nil else { return Self.taken(row) }
        let node: NodeID? = row.values["node"] == nil ? nil : NodeID(row.text("node"))
        if let node, try StateView(db: db).node(node) == nil { return Self.noNode(node) }
        if case .refused(let problem) = try putVolume(PutVolume(volume: row.key, node: node)) { return problem }
        // Records tell a volume from a later one of the same name by this time.
        try db.run(
            "UPDATE volumes SET created_at = ? WHERE namespace = ? AND name = ?",
            [row.values["created_at"]?.stored, row.key.namespace, row.key.name])
        return nil
    }

    private func finishImport(of app: ObjectKey) throws -> Problem? {
        if let problem = try refusal(ofNaming: app) { return problem }
        try takeName(app)
        try markStopped(app)
        note(.app, app, .created)
        touched.apps.insert(app)
        for service in try serviceRows(app) {
            noteService(app, service.name, .created)
            if let own = service.spec.standalone {
                guard try StateView(db: db).node(own.node) != nil else { return Self.noNode(own.node) }
                try insertStandaloneTask(of: app, service.spec, own, release: try appRow(app)?.release ?? 1)
                continue
            }
            guard try allowsAnotherVirtualAddress(in: app.namespace),
                let address = try takeVirtualAddress(owner: "service/\(app.namespace)/\(app.name)/\(service.name)")
            else {
                return Problem(
                    .conflict, "no free virtual IP address for service `\(service.name)` of app `\(app)`",
                    hint: "delete unused apps, or use a cluster with a larger range of virtual addresses")
            }
            try db.run(
                "UPDATE services SET vip = ? WHERE namespace = ? AND app = ? AND name = ?",
                [address.description, app.namespace, app.name, service.name])
        }
        try happened(.app, app, "restored", detail: "from a cluster backup")
        return nil
    }

    /// A deleted app returns with the secrets and configs that the cluster still had when the import was planned.
    private func missingFile(of app: ObjectKey) throws -> Problem? {
        let view: StateView = StateView(db: db)
        for spec in try serviceRows(app).map(\.spec) {
            for file in spec.fileKeys {
                guard let version = spec.version(of: file) else { continue }
                let key: ObjectKey = ObjectKey(namespace: app.namespace, name: file.name)
                if file.kind == .secret, try view.secret(key, version: version) != nil { continue }
                if file.kind == .config, try view.config(key, version: version) != nil { continue }
                return Problem(
                    .preconditionFailed,
                    "\(file.kind.rawValue) `\(file.name)` was deleted during the restore: nothing was restored",
                    hint: "run the restore again")
            }
        }
        return nil
    }

    private func excessOfSecrets() throws -> Problem? {
        let sql: String = "SELECT count(DISTINCT namespace || '/' || name) AS n FROM secret_versions"
        let limit: Int = ClusterLimit.secrets.limit.total
        guard try db.row(sql)?.integer("n") ?? 0 > limit else { return nil }
        return Problem(.conflict, "limit of \(limit) secrets reached", hint: "delete a secret: hivemind secret rm NAME")
    }

    private static func taken(_ row: ImportedRow) -> Problem {
        let nouns: [String: String] = [
            "apps": "app", "volumes": "volume", "secret_versions": "secret", "configs": "config",
        ]
        let noun: String = nouns[row.table] ?? (row.table == "feature_records" ? row.text("kind") : "object")
        let name: String = row.text("name").isEmpty ? row.text("app") : row.text("name")
        return Problem(
            .conflict,
            "namespace `\(row.text("namespace"))` already has the \(noun) \(Validation.shown(name)): nothing was restored",
            hint: "restore into another namespace, or delete that \(noun) first")
    }

    private static func invalidImport(_ detail: String) -> Problem {
        Problem(.badRequest, "cannot import the state: \(detail)", hint: "upgrade all nodes to the same version")
    }
}
