// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

// Reduces a draft to some apps, and cuts their ties to the originals, which may still run in the same cluster.
extension ImportEditor {
    /// - Parameter isUndelete: the apps keep their namespace, and with it their routes, schedules and backups.
    func selectCopy(_ apps: Set<String>, _ secrets: Set<String>, of namespace: String, isUndelete: Bool = false) throws
    {
        let view: StateView = StateView(db: db)
        for name in apps.sorted() {
            let key: ObjectKey = ObjectKey(namespace: namespace, name: name)
            let services: [ServiceRow] = try view.services(of: key)
            guard !services.isEmpty else { throw Problem(.notFound, "the backup has no app `\(key)`") }
            guard isUndelete || services.allSatisfy({ $0.spec.standalone == nil }) else {
                throw Problem(
                    .conflict, "cannot copy `\(key)` into another namespace: it is a standalone container",
                    hint: "restore the whole cluster, or only its volumes")
            }
        }
        var files: Set<FileKey> = Set(secrets.map { FileKey(.secret, $0) })
        var mounts: Set<String> = []
        let crons: [String] = try view.crons(namespace: namespace).filter { cron in
            isUndelete && RunOf(cron.spec.service).map { apps.contains($0.app) } == true
        }.map(\.key.name)
        try db.run(
            "DELETE FROM crons WHERE namespace != ? OR name NOT IN (SELECT value FROM json_each(?))",
            [namespace, try encodeText(crons)])
        // Earlier releases count too, so that a rollback of the copy works.
        try db.rewriteSpecs { app, spec in
            guard app.namespace == namespace, apps.contains(app.name) || crons.contains(app.name) else { return }
            files.formUnion(spec.fileKeys)
            for case .volume(let name) in spec.mounts.map(\.source) { mounts.insert(name) }
        }
        let volumes: [String] = try view.volumes(namespace: namespace).map(\.key.name).filter { volume in
            mounts.contains { ReplicaVolumes.stands($0, for: volume) }
        }
        let models: [String] = try view.weightsVolumes()
            .filter { $0.key.namespace == namespace && volumes.contains($0.key.name) }.map(\.weights)
        for table in ImportTable.all {
            let (column, names): (String, [String])
            switch (isUndelete ? ImportTable.ofUndeletedApps[table.name] : nil) ?? table.copy {
            case .records, .cron: continue
            case .none:
                try db.run("DELETE FROM \(table.name)")
                continue
            case .app(let name): (column, names) = (name, Array(apps))
            case .volume(let name): (column, names) = (name, volumes)
            case .model: (column, names) = ("name", models)
            case .secret: (column, names) = ("name", files.filter { $0.kind == .secret }.map(\.name))
            case .config: (column, names) = ("name", files.filter { $0.kind == .config }.map(\.name))
            }
            try db.run(
                "DELETE FROM \(table.name) WHERE namespace != ? OR \(column) NOT IN (SELECT value FROM json_each(?))",
                [namespace, try encodeText(names)])
        }
        try db.run(
            """
            DELETE FROM app_files WHERE name NOT IN (
                SELECT name FROM secret_versions WHERE kind = 'secret' UNION SELECT name FROM configs WHERE kind = 'config')
            """)
    }

    /// Every release is edited, so that no rollback brings a route or a backup back.
    mutating func detachCopy(from old: String, into new: String) throws {
        var notes: [(text: String, app: ObjectKey)] = []
        try db.rewriteSpecs { [db] app, spec in
            let subject: String = "the copy of service `\(spec.name)` of `\(app)`"
            if !spec.ports.isEmpty { notes.append(("\(subject) publishes no ports", app)) }
            (spec.ports, spec.routes) = ([], nil)
            try Self.keepGrants(of: spec, in: app, from: old, into: new, db)
            var automation: ServiceAutomation = ServiceAutomation()
            automation.autoscale = spec.automation?.autoscale
            spec.automation = automation.normalised
            for (place, mount) in spec.mounts.enumerated() where !mount.readOnly {
                switch mount.source {
                case .bind, .nfs:
                    spec.mounts[place].readOnly = true
                    notes.append(
                        ("\(subject) mounts `\(mount.target)` read-only: the original has the same files", app))
                case .volume, .tmpfs, .emptyDirectory: break
                }
            }
        }
        for (text, app) in notes { note(text, about: app) }
        findings.notes.append(
            "the copy has no routes, schedules, backups, standbys, git source or external services, nor the original's network policies"
        )
        findings.notes.append(
            "names that end in `\(ImportDraft.domain(of: old))` now end in `\(ImportDraft.domain(of: new))`; "
                + "all other addresses and credentials are those of the original")
        let texts: [(table: String, column: String)] = [
            ("specs", "spec"), ("releases", "services"), ("release_notes", "given_up"), ("configs", "data"),
            ("config_versions", "data"),
        ]
        for (table, column) in texts {
            try db.run(
                "UPDATE \(table) SET \(column) = replace(\(column), ?, ?)",
                [ImportDraft.domain(of: old), ImportDraft.domain(of: new)])
        }
        // Their commands would act on the original app.
        try db.run("UPDATE rollouts SET reason_hint = NULL, reason_actions = NULL")
        for table in ImportTable.all {
            switch table.copy {
            case .none, .records, .cron: break
            case .app, .volume, .secret, .config, .model: try db.run("UPDATE \(table.name) SET namespace = ?", [new])
            }
        }
    }

    /// The key of a grant has a hash of its command, whose DNS names change. Work without a grant has all permissions.
    private static func keepGrants(
        of spec: ServiceSpec, in app: ObjectKey, from old: String, into new: String, _ db: Database
    ) throws {
        var commands: [(kind: WorkKind, words: [String]?)] = [
            (.hook, spec.beforeRelease?.command), (.autoscale, spec.automation?.autoscale?.command),
        ]
        for options in spec.containers.compactMap(\.options) {
            for hook in (options.postStartHooks ?? []) + (options.preStopHooks ?? []) {
                commands.append((.hook, hook.command))
            }
        }
        for case (let kind, let words?) in commands {
            let changed: [String] = words.map {
                $0.replacing(ImportDraft.domain(of: old), with: ImportDraft.domain(of: new))
            }
            try db.run(
                """
                INSERT OR IGNORE INTO feature_records
                SELECT kind, ?, version, updated_at, sealed, value, namespace, owner, format FROM feature_records
                WHERE kind = ? AND name = ?
                """,
                [
                    kind.grantKey(of: app, content: changed).recordName, StoredGrant.records.kind,
                    kind.grantKey(of: app, content: words).recordName,
                ])
        }
    }
}

extension Applier {
    /// Limits a copy to its namespace, because it has the credentials of the original. From feature level 9 on.
    func confine(copy app: ObjectKey) throws -> Problem? {
        guard try StateMachine.level(db) >= .level9 else { return nil }
        let key: ObjectKey = ObjectKey(namespace: app.namespace, name: ImportDraft.policyName("copy", app.name))
        let spec = EgressPolicySpec(from: PolicyTarget(app: app.name), to: [PolicyGoal(.namespace(app.namespace))])
        guard case .refused(let problem) = try changeEgress(.put(policy: key, spec: spec)) else { return nil }
        return problem
    }
}

extension ImportDraft {
    /// The name of an egress policy that a restore creates, as in `copy-shop`. It has at most 40 characters.
    public static func policyName(_ purpose: String, _ name: String) -> String {
        "\(purpose)-\(name.count <= 35 ? name : String(StableHash.of(name.utf8), radix: 36))"
    }

    /// The end of the full DNS names in a namespace. A copy that kept it would connect to the original's database.
    public static func domain(of namespace: String) -> String { ".\(namespace).hive.internal" }
}
