// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

/// The file versions that a namespace needs. One command reads them once, however many apps and files it cleans up.
struct FileNeeds {
    /// The apps whose files may be cleaned up.
    let owners: [ObjectKey]
    /// The apps that must be read again.
    var changedApps: [String] = []
    fileprivate var isLoaded: Bool = false
    fileprivate var usedOutsideApps: Set<FileKey>?
    private var byApp: [String: [FileKey: Set<UInt64>]] = [:]
    /// The number of apps that need each version.
    private var counts: [FileKey: [UInt64: Int]] = [:]

    init(owners: [ObjectKey]) { self.owners = owners }

    fileprivate func versions(of file: FileKey) -> Set<UInt64> {
        let all: [UInt64: Int] = counts[file] ?? [:]
        return Set(all.compactMap { $0.value > 0 ? $0.key : nil })
    }

    fileprivate mutating func add(_ spec: ServiceSpec, of app: String) {
        for kind in FileKind.allCases {
            for file in spec[kind] {
                let key: FileKey = FileKey(kind, file.name)
                let version: UInt64 = file.version ?? 0
                guard byApp[app, default: [:]][key, default: []].insert(version).inserted else { continue }
                counts[key, default: [:]][version, default: 0] += 1
            }
        }
    }

    fileprivate mutating func remove(_ app: String) {
        for (key, versions) in byApp.removeValue(forKey: app) ?? [:] {
            for version in versions { counts[key, default: [:]][version, default: 0] -= 1 }
        }
    }
}

// Secrets and configs that are part of an app's releases.
extension Applier {
    static let stagedBytesMax = 128 << 20
    static let stagedMilliseconds: Int64 = 3_600_000

    /// Writes the files and the release in one step: a refusal of either undoes both.
    func putAppWithFiles(_ change: PutApp) throws -> Applied.Outcome {
        try markSensitive(change.filesOfRuns, in: change.spec.key.namespace)
        guard let files = change.files else { return try putApp(change) }
        let app = change.spec.key
        var written: Set<FileKey> = []
        for file in files {
            switch try write(file, of: app) {
            case .refused(let problem): return .refused(problem)
            case .done(.unchanged): break
            case .done: written.insert(file.key)
            }
        }
        try markSensitive(files.filter { $0.shared != true }.map(\.key), in: app.namespace)
        var change = change
        try keepVersions(of: Set(files.map(\.key)), in: &change.spec)
        let outcome = try putApp(change)
        guard case .done = outcome else { return outcome }
        try giveNewest(written, in: app.namespace, except: Set([app.name] + (change.skipApps ?? [])))
        try forgetUnusedFiles(of: app)
        return outcome
    }

    private func write(_ file: ReleaseFile, of app: ObjectKey) throws -> Applied.Outcome {
        var data = file.data
        if let staged = file.staged {
            let place: StatementArguments = [app.namespace, file.kind.rawValue, file.name, Int64(bitPattern: staged)]
            let condition = "WHERE namespace = ? AND kind = ? AND name = ? AND version = ?"
            guard let row = try db.row("SELECT data FROM staged_files \(condition)", place) else {
                return .refused(
                    Problem(
                        .conflict, "the upload of \(file.kind.rawValue) `\(file.name)` expired or was replaced",
                        hint: "deploy again"))
            }
            data = row.text("data")
            try db.run("DELETE FROM staged_files \(condition)", place)
        }
        let newest = try StateView(db: db).storedData(of: file.key, in: app.namespace)
        if file.shared != true, file.detached != true {
            try db.run(
                "INSERT INTO app_files VALUES (?, ?, ?, ?) ON CONFLICT DO NOTHING",
                [app.namespace, app.name, file.kind.rawValue, file.name])
        } else if file.shared == true, newest != nil {
            return .done(.unchanged)
        }
        guard let data, Data(data.utf8) != newest.map({ Data($0.utf8) }) else { return .done(.unchanged) }
        return try writeNewest(data, of: file.key, in: app.namespace)
    }

    /// Gives no app a release.
    private func writeNewest(_ data: String, of file: FileKey, in namespace: String) throws -> Applied.Outcome {
        let key = ObjectKey(namespace: namespace, name: file.name)
        guard file.kind == .config else { return try insertSecret(PutSecret(secret: key, sealedData: data)) }
        let isNew = try configVersion(key) == nil
        try db.run(
            """
            INSERT INTO configs (namespace, name, data, version, updated_at) VALUES (?, ?, ?, ?, ?)
            ON CONFLICT (namespace, name) DO UPDATE
            SET data = excluded.data, version = excluded.version, updated_at = excluded.updated_at
            """, [namespace, file.name, data, version, now.milliseconds])
        note(.config, key, isNew ? .created : .updated)
        return .done(isNew ? .created : .changed)
    }

    private func isNewest(_ version: UInt64, of file: FileKey, in namespace: String) throws -> Bool {
        let view = StateView(db: db)
        guard let data = try view.storedData(of: file, in: namespace, version: version),
            let newest = try view.storedData(of: file, in: namespace)
        else { return false }
        return Data(data.utf8) == Data(newest.utf8)
    }

    /// A service keeps its version of a file if the content is the same, as it is after a rollback: its tasks need no restart.
    private func keepVersions(of files: Set<FileKey>, in spec: inout AppSpec) throws {
        let namespace = spec.key.namespace
        let present = try serviceRows(spec.key).filter { !$0.removed }
        var known: [FileKey: [UInt64: Bool]] = [:]
        for index in spec.services.indices {
            guard let old = present.first(where: { $0.name == spec.services[index].name })?.spec else { continue }
            try spec.services[index].setVersions { file, wanted in
                guard wanted == nil, files.contains(file), let version = old.version(of: file) else { return wanted }
                let isSame: Bool = try known[file]?[version] ?? isNewest(version, of: file, in: namespace)
                known[file, default: [:]][version] = isSame
                return isSame ? version : nil
            }
        }
    }

    // MARK: - Rollback

    /// The services that a rollback to `release` deploys. An own file whose version was deleted gets its newest.
    func withFiles(of app: ObjectKey, in release: [ServiceSpec], present: [ServiceSpec]) throws -> [ServiceSpec] {
        let view = StateView(db: db)
        let own = try view.ownFiles(of: app)
        var services = ServiceSpec.withFiles(of: present, in: release, own: own)
        services = try view.replacedSecrets(of: app).kept(in: services, present: present)
        var known: [FileKey: [UInt64: Bool]] = [:]
        for index in services.indices {
            try services[index].setVersions { file, version in
                guard own.contains(file), let wanted = version else { return version }
                if known[file]?[wanted] == nil {
                    let data: String? = try view.storedData(of: file, in: app.namespace, version: wanted)
                    known[file, default: [:]][wanted] = data != nil
                }
                return known[file]?[wanted] == true ? wanted : nil
            }
        }
        return services
    }

    /// After a rollback, makes the restored content of the app's own files their newest, so that `config get` and one-off
    /// containers agree with the app. A file that another app uses stays as it is, and so does what `secret set` wrote.
    func restoreOwnFiles(of app: ObjectKey) throws {
        let view = StateView(db: db)
        let own = try view.ownFiles(of: app)
        guard !own.isEmpty else { return }
        let services = try serviceRows(app).filter { !$0.removed }.map(\.spec)
        let replaced: ReplacedSecrets = try view.replacedSecrets(of: app)
        for kind in FileKind.allCases {
            let uses: [FileUse] = try FileUse.all(kind, namespace: app.namespace, db)
            // A job keeps its own version, and the next run of the app's schedule needs the restored content.
            let others = Set(try uses.filter { try $0.app != app && jobRow($0.app) == nil }.map(\.name))
            for file in own.sorted() where file.kind == kind && !others.contains(file.name) {
                guard let version = services.newestVersion(of: file).map({ max($0, replaced.versions[file] ?? 0) }),
                    try !isNewest(version, of: file, in: app.namespace),
                    let data = try view.storedData(of: file, in: app.namespace, version: version)
                else { continue }
                _ = try writeNewest(data, of: file, in: app.namespace)
            }
        }
        try forgetUnusedFiles(of: app)
    }

    // MARK: - Clean-up

    /// Whether the rollback of some app restores it.
    func isOwned(_ file: FileKey, in namespace: String) throws -> Bool {
        return try db.row(
            "SELECT 1 FROM app_files WHERE namespace = ? AND kind = ? AND name = ? LIMIT 1",
            [namespace, file.kind.rawValue, file.name]) != nil
    }

    /// Versions that the kept releases of a namespace name, also the releases that failed.
    /// - Parameter names: only releases whose text has one of them are decoded.
    func releasedVersions(of names: [String], in namespace: String) throws -> [FileKey: Set<UInt64>] {
        // JSON may escape a slash.
        let words = try encodeText(names.map { String($0.split(separator: "/").last ?? "") })
        let rows = try db.rows(
            """
            SELECT services FROM (
                SELECT services FROM releases WHERE namespace = ?1
                UNION ALL SELECT given_up FROM release_notes WHERE namespace = ?1)
            WHERE EXISTS (SELECT 1 FROM json_each(?2) WHERE instr(services, value) > 0)
            """, [namespace, words])
        var versions: [FileKey: Set<UInt64>] = [:]
        for service in try rows.flatMap({ try ReleaseService.all($0.text("services")) }) {
            for kind in FileKind.allCases {
                for file in service.spec[kind] {
                    versions[FileKey(kind, file.name), default: []].insert(file.version ?? 0)
                }
            }
        }
        return versions
    }

    /// Adds the kept releases, and the specs that `FileUse.all` counts as used.
    /// - Parameters:
    ///   - app: nil for the whole namespace.
    ///   - names: the files of interest; nil for all.
    private func load(_ needs: inout FileNeeds, in namespace: String, app: String?, names: [String]?) throws {
        var words: [String] = [Self.fileFields.0, Self.fileFields.1]
        // Each name costs one search of every text. JSON may escape a slash.
        if let names, names.count <= 64 { words = names.map { String($0.split(separator: "/").last ?? "") } }
        let scope: String = app == nil ? "g.namespace = ?1 AND ?2 IS NULL" : "g.namespace = ?1 AND g.app = ?2"
        let text: String = try encodeText(words)
        let releases: [Row] = try db.rows(
            """
            SELECT app, services FROM (
                SELECT app, services FROM releases g WHERE \(scope)
                UNION ALL SELECT app, given_up FROM release_notes g WHERE \(scope))
            WHERE EXISTS (SELECT 1 FROM json_each(?3) WHERE instr(services, value) > 0)
            """, [namespace, app, text])
        for row in releases {
            for service in try ReleaseService.all(row.text("services")) { needs.add(service.spec, of: row.text("app")) }
        }
        let specs: [Row] = try db.rows(
            """
            SELECT g.app, g.spec FROM specs g
            WHERE \(scope) AND (instr(g.spec, ?3) > 0 OR instr(g.spec, ?4) > 0) AND \(FileUse.isSpecInUse)
            """, [namespace, app, Self.fileFields.0, Self.fileFields.1])
        for row in specs { needs.add(try decodeSpec(row.text("spec")), of: row.text("app")) }
    }

    private func refresh(_ needs: inout FileNeeds, in namespace: String) throws {
        if needs.isLoaded {
            for app in needs.changedApps {
                needs.remove(app)
                try load(&needs, in: namespace, app: app, names: nil)
            }
        } else {
            let files: [FileKey] = try needs.owners.flatMap { try StateView(db: db).recordedFiles(of: $0) }
            try load(&needs, in: namespace, app: nil, names: files.map(\.name))
        }
        needs.isLoaded = true
        needs.changedApps = []
    }

    /// Deletes old content of the app's own files that no kept release and no task needs, and whole files that have left all
    /// kept releases.
    /// - Parameter last: the files of an app that was just removed; their newest content stays for the next deploy.
    func forgetUnusedFiles(of app: ObjectKey, last: Set<FileKey>? = nil) throws {
        var needs: FileNeeds = FileNeeds(owners: [app])
        try forgetUnusedFiles(of: app, last: last, needs: &needs)
    }

    func forgetUnusedFiles(of app: ObjectKey, last: Set<FileKey>? = nil, needs: inout FileNeeds) throws {
        let own = try StateView(db: db).recordedFiles(of: app)
        guard !own.isEmpty else { return }
        try refresh(&needs, in: app.namespace)
        for file in own {
            let needed: Set<UInt64> = needs.versions(of: file)
            let key = ObjectKey(namespace: app.namespace, name: file.name)
            // The newest version of a secret is the secret; a config has a row of its own.
            try forgetVersions(file.kind, key, keeping: file.kind == .secret ? 1 : 0, and: needed)
            guard needed.isEmpty || last != nil else { continue }
            try db.run(
                "DELETE FROM app_files WHERE namespace = ? AND app = ? AND kind = ? AND name = ?",
                [app.namespace, app.name, file.kind.rawValue, file.name])
            guard needed.isEmpty, file.isNamed(after: app), last?.contains(file) != true else { continue }
            if needs.usedOutsideApps == nil { needs.usedOutsideApps = try filesUsedOutsideApps(in: app.namespace) }
            guard needs.usedOutsideApps?.contains(file) != true else { continue }
            switch file.kind {
            case .secret:
                // It may be the only copy of the key to the app's volumes.
                if try file.isOfMountedFile || StateMachine.level(db) < .level9 { try eraseSecret(key) }
            case .config:
                // Its versions were deleted above.
                try db.run("DELETE FROM configs WHERE namespace = ? AND name = ?", [key.namespace, key.name])
                if db.changesCount > 0 { note(.config, key, .deleted) }
            }
        }
    }

    // MARK: - Uploads

    func stageFile(_ change: StageFile) throws -> Applied.Outcome {
        let file = change.file
        try Self.forgetExpiredUploads(db, now: now)
        try db.run(
            "INSERT OR REPLACE INTO staged_files VALUES (?, ?, ?, ?, ?, ?, ?)",
            [
                file.namespace, change.kind.rawValue, file.name, version, now.milliseconds, change.data.utf8.count,
                change.data,
            ])
        // Each row counts for at least 4 KiB, which bounds their number too.
        let bytes = try db.row(
            "SELECT sum(max(4096, bytes)) AS n FROM staged_files WHERE namespace = ?",
            [file.namespace])?.integer("n")
        guard (bytes ?? 0) <= Self.stagedBytesMax else {
            return .refused(
                Problem(
                    .payloadTooLarge,
                    "namespace `\(file.namespace)` has more than \(Self.stagedBytesMax >> 20) MiB of uploads waiting "
                        + "for a deploy",
                    hint: "put large files into the image or a volume; unused uploads expire after an hour"))
        }
        return .done(.changed)
    }

    static func forgetExpiredUploads(_ db: Database, now: Timestamp) throws {
        try db.run("DELETE FROM staged_files WHERE created_at < ?", [now.milliseconds - Self.stagedMilliseconds])
    }
}
