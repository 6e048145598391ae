// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Secrets, and configs that containers have as files.
extension Applier {
    /// Of each, beside those that are used: for going back to an earlier release.
    static let fileVersionsKept = 10
    /// The JSON of a spec with secrets or configs contains one of these.
    static let fileFields: (String, String) = ("\"secrets\":", "\"configs\":")

    // MARK: - Secrets

    func putSecret(_ change: PutSecret) throws -> Applied.Outcome {
        let outcome = try insertSecret(change)
        if case .done = outcome { try giveNewest(.secret, change.secret) }
        return outcome
    }

    func insertSecret(_ change: PutSecret) throws -> Applied.Outcome {
        let key = change.secret
        let isNew = try newestVersion(.secret, key) == nil
        if isNew {
            let count = try db.row("SELECT count(DISTINCT namespace || '/' || name) AS n FROM secret_versions")?
                .integer("n")
            let names = "(SELECT DISTINCT namespace, name FROM secret_versions) WHERE 1"
            guard try allowsAnother(.secrets, used: count ?? 0, in: key.namespace, rows: names) else {
                return .refused(
                    Problem(
                        .conflict,
                        "limit of \(count ?? 0) secrets reached",
                        hint: "delete a secret: hivemind secret rm NAME\(key.namespaceFlag)")
                )
            }
        }
        if let source = change.source {
            let outcome: Applied.Outcome = try changeRecords(source)
            if case .refused = outcome { return outcome }
        } else {
            try forgetSource(of: key)
        }
        try db.run(
            "INSERT INTO secret_versions VALUES (?, ?, ?, ?, ?)",
            [key.namespace, key.name, version, change.sealedData, now.milliseconds])
        return .done(isNew ? .created : .changed)
    }

    func deleteSecret(_ change: SecretChange) throws -> Applied.Outcome {
        let key = change.secret
        guard try newestVersion(.secret, key) != nil else { return .refused(unknownFile(.secret, key)) }
        if let problem = try refusal(ofDeleting: .secret, key) { return .refused(problem) }
        let routes = try StateView(db: db).webRoutes(namespace: key.namespace)
        if let route = routes.first(where: { $0.spec.secretNames.contains(key.name) || $0.keptAccess?.users == key }) {
            return .refused(
                Problem(
                    .conflict, "secret `\(key)` is used by the route `\(route.address)`",
                    hint: "change the route first, or delete it: hivemind route rm \(route.address)\(key.namespaceFlag)"
                ))
        }
        let backups = try StateView(db: db).volumeBackups().filter {
            $0.volume.namespace == key.namespace && !$0.isSuspended
        }
        if let row = backups.first(where: { $0.rule.bucket?.credentials == key.name }) {
            let turnOff: FixAction = FixAction(
                .volumeBackup, row.volume, options: [("off", "")], label: "Turn off the backups of \(row.volume.name)")
            return .refused(
                Problem(
                    .conflict,
                    "secret `\(key)` holds the credentials for the backups of volume `\(row.volume)`",
                    advice: "switch the backups to another secret first, or turn them off: \(turnOff)"))
        }
        try eraseSecret(key)
        return .done(.changed)
    }

    /// Does not check whether the secret is in use.
    func eraseSecret(_ key: ObjectKey) throws {
        try db.run("DELETE FROM secret_versions WHERE namespace = ? AND name = ?", [key.namespace, key.name])
        guard db.changesCount > 0 else { return }
        try forgetSource(of: key)
        try deleteRecords(ownedBy: .secret(key))
    }

    /// The files that `deleteSecret` and `deleteConfig` reject because a route, a backup or a coming job uses them.
    func filesUsedOutsideApps(in namespace: String) throws -> Set<FileKey> {
        let view = StateView(db: db)
        var secrets: [String?] = []
        for route in try view.webRoutes(namespace: namespace) {
            secrets += [route.spec.certificate, route.spec.users, route.keptAccess?.users?.name]
        }
        for row in try view.volumeBackups() where row.volume.namespace == namespace {
            if !row.isSuspended { secrets.append(row.rule.bucket?.credentials) }
        }
        var files: Set<FileKey> = []
        for case let name? in secrets { files.insert(FileKey(.secret, name)) }
        for job in try view.comingJobs(namespace: namespace, having: Self.fileFields) {
            files.formUnion(job.spec.fileKeys)
        }
        return files
    }

    private func forgetSource(of secret: ObjectKey) throws {
        try deleteRecord(SecretSourceView.records.id(secret))
    }

    // MARK: - Configs

    /// After a config was written, thousands of times a second where nobody has it as a file.
    func configWasPut(_ key: ObjectKey) throws {
        guard try hasVersions(ofConfig: key) else { return }
        try keepConfig(key)
        try giveNewest(.config, key)
    }

    /// Why a config has to stay, or nil. Its versions go with it.
    func configIsDeleted(_ key: ObjectKey) throws -> Problem? {
        guard try hasVersions(ofConfig: key) else { return try refusal(ofTaking: .config, key) }
        if let problem = try refusal(ofDeleting: .config, key) { return problem }
        try db.run("DELETE FROM config_versions WHERE namespace = ? AND name = ?", [key.namespace, key.name])
        return nil
    }

    private func hasVersions(ofConfig key: ObjectKey) throws -> Bool {
        var statement = try HotStatement(
            db, "SELECT 1 FROM config_versions WHERE namespace = ? AND name = ? LIMIT 1")
        statement.bind(key.namespace)
        statement.bind(key.name)
        return try statement.firstRow(integers: 1) != nil
    }

    /// As it is now, under its version, whatever is written later.
    private func keepConfig(_ key: ObjectKey) throws {
        try db.run(
            """
            INSERT INTO config_versions SELECT namespace, name, version, data, updated_at FROM configs
            WHERE namespace = ? AND name = ? ON CONFLICT DO NOTHING
            """, [key.namespace, key.name])
    }

    // MARK: - Both

    /// Gives every secret and config of a spec that names no version the newest, which it then keeps as it does the digest of
    /// its image.
    /// - Returns: why the spec cannot be, naming what is missing.
    func chooseVersions(_ spec: inout AppSpec) throws -> Problem? {
        guard spec.services.contains(where: { $0.secrets != nil || $0.configs != nil }) else { return nil }
        var chosen: [FileKey: UInt64] = [:]
        var checked: [FileKey: Set<UInt64>] = [:]
        for index in spec.services.indices {
            for kind in FileKind.allCases {
                var files: [FileSpec] = spec.services[index][kind]
                for (place, file) in files.enumerated() {
                    let id: FileKey = FileKey(kind, file.name)
                    let key = spec.key.sibling(file.name)
                    if let version = file.version {
                        guard checked[id, default: []].insert(version).inserted else { continue }
                        guard try exists(kind, key, version) else {
                            return Problem(
                                .notFound,
                                "version ID \(version) of \(kind.rawValue) `\(key)` does not exist or is no longer kept",
                                hint: "omit the version to use the latest")
                        }
                        continue
                    }
                    if chosen[id] == nil {
                        guard let newest = try newestVersion(kind, key) else { return unknownFile(kind, key) }
                        if kind == .config { try keepConfig(key) }
                        chosen[id] = newest
                    }
                    files[place].version = chosen[id]
                }
                if !files.isEmpty { spec.services[index][kind] = files }
            }
        }
        return nil
    }

    private func newestVersion(_ kind: FileKind, _ key: ObjectKey) throws -> UInt64? {
        guard kind == .secret else { return try configVersion(key) }
        return try db.row(
            "SELECT version FROM secret_versions WHERE namespace = ? AND name = ? ORDER BY version DESC LIMIT 1",
            [key.namespace, key.name])?.index("version")
    }

    private func exists(_ kind: FileKind, _ key: ObjectKey, _ version: UInt64) throws -> Bool {
        try db.row(
            "SELECT 1 FROM \(kind.rawValue)_versions WHERE namespace = ? AND name = ? AND version = ?",
            [key.namespace, key.name, Int64(bitPattern: version)]) != nil
    }

    private func unknownFile(_ kind: FileKind, _ key: ObjectKey) -> Problem {
        let list: String = "hivemind \(kind.rawValue) ls\(key.namespaceFlag)"
        let create: Hint =
            kind == .secret ? "\(FixAction(.secretSet, key))" : "hivemind config set \(key.argument)"
        return Problem(
            .notFound, "no \(kind.rawValue) `\(key)`",
            advice: "run `\(list)` to list the \(kind.rawValue)s, or create it: \(create)"
        ).about(.init(kind: kind.rawValue, key))
    }

    private func refusal(ofDeleting kind: FileKind, _ key: ObjectKey) throws -> Problem? {
        let uses = try FileUse.all(kind, namespace: key.namespace, db).filter { $0.name == key.name }
        guard let app = uses.first?.app else { return try refusal(ofTaking: kind, key) }
        let apps = Set(uses.map(\.app.name)).sorted().prefix(5).map { "`\($0)`" }.joined(separator: ", ")
        let services: [Row] = try db.rows(
            "SELECT 1 FROM services WHERE namespace = ? AND app = ? AND removed = 0", [app.namespace, app.name])
        let service: FixAction.Options = services.count > 1 ? [("service", "SERVICE")] : []
        let remove: FixAction = FixAction(
            .appUpdate, app, options: service + [("\(kind.rawValue)-rm", key.name)], needsInput: !service.isEmpty)
        return Problem(
            .conflict, "\(kind.rawValue) `\(key)` is used by app \(apps)",
            advice: "remove it from the app first: \(remove)")
    }

    /// From a job that is to have it.
    private func refusal(ofTaking kind: FileKind, _ key: ObjectKey) throws -> Problem? {
        try StateView(db: db).comingJobs(namespace: key.namespace, naming: key.name).first { job in
            job.spec[kind].contains { $0.name == key.name }
        }.map { Problem(.conflict, "\(kind.rawValue) `\(key)` is used by \($0.text)", advice: $0.advice) }
    }

    private func giveNewest(_ kind: FileKind, _ key: ObjectKey) throws {
        try giveNewest([FileKey(kind, key.name)], in: key.namespace)
        try forgetVersions(kind, key)
    }

    /// A release of its own for each app that has an older version, so that its tasks are replaced or reloaded one by one, and it goes
    /// back to what it had when they do not get well with it.
    /// - Parameter files: this command wrote them.
    func giveNewest(_ files: Set<FileKey>, in namespace: String, except skipped: Set<String> = []) throws {
        var users: Set<ObjectKey> = []
        var kept: Set<String> = []
        for kind in FileKind.allCases where files.contains(where: { $0.kind == kind }) {
            for use in try FileUse.all(kind, namespace: namespace, db)
            where files.contains(FileKey(kind, use.name)) && !skipped.contains(use.app.name) {
                users.insert(use.app)
                if kind == .config, kept.insert(use.name).inserted {
                    try keepConfig(ObjectKey(namespace: namespace, name: use.name))
                }
            }
        }
        try give(Dictionary(uniqueKeysWithValues: files.map { ($0, index) }), to: users.sorted())
    }

    /// Begins a release with these versions in each of the apps that uses one of the files.
    func give(_ files: [FileKey: UInt64], to apps: [ObjectKey]) throws {
        var needs: FileNeeds = FileNeeds(owners: apps)
        for app in apps {
            guard let row = try appRow(app), !row.deleting else { continue }
            // A job keeps the versions that it started with: its rollout would never end.
            if try jobRow(app) != nil { continue }
            let specs = newest(files, in: try serviceRows(app).filter { !$0.removed }.map(\.spec))
            guard !specs.isEmpty else { continue }
            for spec in specs {
                let generation = try nextGeneration(app, spec.name)
                try db.run(
                    "INSERT INTO specs VALUES (?, ?, ?, ?, ?)",
                    [app.namespace, app.name, spec.name, generation, try encodeText(spec)])
                try db.run(
                    "UPDATE services SET generation = ?, version = ? WHERE namespace = ? AND app = ? AND name = ?",
                    [generation, version, app.namespace, app.name, spec.name])
                noteService(app, spec.name, .updated)
            }
            try touchApp(app, release: row.release + 1)
            try recordRelease(app, release: row.release + 1)
            touched.apps.insert(app)
            needs.changedApps.append(app.name)
            // One that is stopped gets it when it starts.
            guard try StateView(db: db).stopTime(of: app) == nil else { continue }
            let previous = try currentRollout(app)
            let guide = try previous.flatMap { try self.guide(of: $0) }
            // One change begins several.
            let id = try beginRollout(
                app, release: row.release + 1, deadline: previous?.progressDeadlineMilliseconds ?? 120_000,
                previous: previous, id: "deploy-\(index)-\(app.name)")
            try carry(guide, to: id)
            try noteQuietGenerations(of: app, isWayBack: false)
            try forgetUnusedFiles(of: app, needs: &needs)
        }
    }

    /// The services that get a new generation: users of the file, with this version of it, and those that restart with a user whose
    /// tasks are replaced.
    private func newest(_ files: [FileKey: UInt64], in services: [ServiceSpec]) -> [ServiceSpec] {
        var users: [String: ServiceSpec] = [:], replaced: Set<String> = []
        for service in services {
            var spec = service
            spec.setVersions { file, version in files[file] ?? version }
            if spec.fileKeys.contains(where: files.keys.contains) { users[spec.name] = spec }
            if users[spec.name] != nil, !spec.isReload(of: service) { replaced.insert(spec.name) }
        }
        let following = Self.following(replaced, among: services) { $1.restart == true }
        return services.compactMap { users[$0.name] ?? (following.contains($0.name) ? $0 : nil) }
    }

    /// But for the newest and those that are used.
    private func forgetVersions(_ kind: FileKind, _ key: ObjectKey) throws {
        var used = Set(
            try FileUse.all(kind, namespace: key.namespace, db).filter { $0.name == key.name }.map(\.version))
        // A config that no app has any more is kept as a config alone.
        let kept = kind == .config && used.isEmpty ? 0 : Self.fileVersionsKept
        let file = FileKey(kind, key.name)
        if try kept > 0 || isOwned(file, in: key.namespace) {
            used.formUnion(try releasedVersions(of: [key.name], in: key.namespace)[file] ?? [])
        }
        try forgetVersions(kind, key, keeping: kept, and: used)
    }

    /// - Parameter kept: how many of the newest versions stay besides those in `used`.
    func forgetVersions(_ kind: FileKind, _ key: ObjectKey, keeping kept: Int, and used: Set<UInt64>) throws {
        let table = "\(kind.rawValue)_versions"
        let versions = try db.rows(
            "SELECT version FROM \(table) WHERE namespace = ? AND name = ? ORDER BY version DESC",
            [key.namespace, key.name]
        ).map { $0.index("version") }
        for version in versions.dropFirst(kept) where !used.contains(version) {
            try db.run(
                "DELETE FROM \(table) WHERE namespace = ? AND name = ? AND version = ?",
                [key.namespace, key.name, Int64(bitPattern: version)])
        }
    }
}
