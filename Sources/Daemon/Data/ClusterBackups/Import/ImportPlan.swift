// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import DatabasePlan
internal import FeatureAPI
internal import Findings
internal import FoundationEssentials
internal import GitSources
internal import Idioms
internal import Model
internal import Replication
internal import StandbyPlan
internal import Store

/// The rows that an import brings, with the records of features edited for the new cluster. Its methods block.
struct ImportPlan: Sendable {
    let draft: ImportDraft
    /// Whether an import with this ID was committed before.
    let isRepeated: Bool
    private(set) var report: ImportReport = ImportReport()
    /// The old and the new namespace of a copy.
    private let move: (from: String, into: String)?
    private var reach: CopyReach?
    private var undeletion: Undeletion?
    /// See `ImportReport.Volume.isOfRemovedDatabase`.
    private var keptVolumes: Set<ObjectKey> = []

    /// - Parameters:
    ///   - home: the node for standalone containers.
    ///   - path: a file for the draft; nil for memory.
    ///   - directories: the host directories that the backup has.
    init(
        old: StateMachine, live: StateMachine, scope: StateImporter.Scope, id: String, home: NodeID, path: String?,
        directories: [String] = [], now: Timestamp
    ) throws {
        let nodes: [NodeRow] = try live.read { try $0.nodes() }
        isRepeated = try live.read { try $0.isImportCommitted(id) }
        var rows: ImportDraft.Scope = .everything
        var apps: Set<String> = []
        if case .app(let app, let namespace) = scope {
            let needs: CopyNeeds = try old.read { try CopyNeeds(of: app, in: $0) }
            rows = .copy(apps: needs.apps, secrets: needs.secrets, from: app.namespace, into: namespace)
            (move, apps) = ((app.namespace, namespace), needs.apps)
            let originals: [String] = try live.read { try $0.apps() }.filter { $0.key.namespace == app.namespace }
                .map { "\($0.key.name).\(app.namespace)" }
            let domains: [String] = try live.read { try Self.domains(of: needs.apps, in: app.namespace, $0) }
            reach = CopyReach(originals: Set(originals), domains: domains)
            let policies: String = apps.sorted().map { ImportDraft.policyName("copy", $0) }.joined(separator: " ")
            report.notes = [
                "the copy can call only apps of its namespace; to let it call the outside, run "
                    + "`hivemind network policy rm \(policies) --namespace \(namespace) --yes`"
            ]
            report.notes += needs.apps.subtracting([app.name]).sorted().map {
                "app `\($0)` is copied too, because `\(app.name)` uses its database"
            }
        } else {
            move = nil
        }
        if case .deletedApp(let app) = scope {
            let found = try old.read { old in try live.read { try Undeletion(of: app, old: old, live: $0) } }
            rows = .undelete(apps: found.apps, secrets: found.secrets, namespace: found.namespace)
            (undeletion, report.notes) = (found, found.notes)
        }
        draft = try ImportDraft(of: old, at: path, scope: rows, nodes: nodes, home: home, now: now)
        if let undeletion { try draft.omit(volumes: undeletion.keptVolumes) }
        if rows == .everything { try draft.omit(previews: try draft.state.read { try $0.previewNamespaces() }) }
        if let reach, !reach.domains.isEmpty {
            try draft.editSpecs { _, spec in reach.hideDomains(from: &spec) }
            report.notes.append("in the copy, the domains of the original's namespace resolve to 127.0.0.1")
        }
        report.notes += draft.findings.notes
        // The path of a copy's directory belongs to the original.
        try place(move == nil ? directories : [], on: nodes, home: home)
        try chooseRecords(apps)
        let replicas: Set<ObjectKey> = try loseDatabases(id: id)
        try resetStandbys(nodes: Set(nodes.map(\.name)))
        if !isRepeated { report.notes += try live.read { try draft.yield(to: $0) } }
        try listVolumes(besides: replicas)
        report.apps = try draft.state.read { view in try view.apps().map { try describe($0.key, view) } }
    }

    /// Encrypts the rows with the new key, and cuts them into parts.
    /// - Throws: `Problem` if the old key opens nothing.
    func pack(attempt: UInt64, indexes: [UInt64], from oldKey: ClusterKey?, to newKey: ClusterKey) throws -> (
        commit: ImportState.Commit, report: ImportReport
    ) {
        var report: ImportReport = report
        if let reach { try warn(of: reach, oldKey, in: &report) }
        var opened: Int = 0
        var unreadable: [String: Int] = [:]
        let commit: ImportState.Commit = try draft.pack(
            attempt: attempt, indexes: indexes, olderKind: RecordImport.helmReleaseKind
        ) { table, sealed in
            // `admin restore --new-authority` leaves values that no key opens. They must not prevent a restore.
            guard let text = try? oldKey?.open(sealed) else {
                unreadable[table, default: 0] += 1
                return sealed
            }
            opened += 1
            return try newKey.seal(table == "secret_versions" ? redirected(secret: text) : text)
        }
        guard unreadable.isEmpty || opened > 0 else {
            throw Problem(
                .conflict, "cannot decrypt the secrets in the backup: the key belongs to another cluster",
                hint: "use an older backup, or the recovery code of the cluster that made this one")
        }
        for (table, count) in unreadable.sorted(on: \.key) {
            report.notes.append(
                "the old cluster's key does not open \(count) of the values in `\(table)`: set them again")
        }
        return (commit, report)
    }

    private static func domains(of apps: Set<String>, in namespace: String, _ view: StateView) throws -> [String] {
        let routes: [WebRouteRow] = try view.webRoutes(namespace: namespace).filter { !$0.address.isWildcard }
        let own: Set<String> = Set(routes.filter { apps.contains($0.spec.app) }.map(\.address.domain))
        return own.sorted() + Set(routes.map(\.address.domain)).subtracting(own).sorted()
    }

    /// An app that could connect to the original stays stopped, because it has the original's passwords.
    private func warn(of reach: CopyReach, _ oldKey: ClusterKey?, in report: inout ImportReport) throws {
        for (index, app) in report.apps.enumerated() {
            let texts: [CopyReach.Text] = try draft.state.read { try self.texts(of: app.key, oldKey, $0) }
            let usesHost: Bool = try draft.state.read { view in
                try view.services(of: app.key).contains { !$0.removed && $0.spec.options?.network == .host }
            }
            guard let cause = usesHost ? "host network escapes egress policies" : reach.leadToOriginal(in: texts)
            else { continue }
            report.apps[index].staysStopped = true
            // Plain command: it is safe only after that change.
            report.notes.insert(
                "the copy of app `\(app.key.name)` stays stopped, because its \(cause): change that, then run "
                    + "`hivemind start \(app.key.name) --namespace \(app.key.namespace)`", at: 1)
        }
    }

    private func texts(of app: ObjectKey, _ oldKey: ClusterKey?, _ view: StateView) throws -> [CopyReach.Text] {
        var texts: [CopyReach.Text] = []
        for spec in try view.services(of: app).filter({ !$0.removed }).flatMap(\.spec.containers) {
            let words: [String] = (spec.entrypoint ?? []) + (spec.command ?? []) + (spec.beforeRelease?.command ?? [])
            texts.append(CopyReach.Text(title: "command", content: words.joined(separator: " ")))
            for (name, value) in spec.environment.sorted(by: <) {
                texts.append(CopyReach.Text(title: "variable `\(name)`", content: value))
            }
            for file in spec.fileKeys {
                let key: ObjectKey = app.sibling(file.name)
                if file.kind == .config {
                    texts.append(
                        CopyReach.Text(title: "config `\(file.name)`", content: try view.config(key)?.data ?? ""))
                } else if let row = try view.newestSecret(key), let text = try? oldKey?.open(row.sealedData) {
                    let bytes: [UInt8] = SecretBytes(base64: Secret(redirected(secret: text)))?.bytes ?? []
                    texts.append(
                        CopyReach.Text(title: "secret `\(file.name)`", content: String(utf8: bytes)))
                }
            }
        }
        return texts
    }

    /// The URL of a copied database must point to the copy.
    private func redirected(secret text: String) -> String {
        guard let move, let bytes = SecretBytes(base64: Secret(text))?.bytes else { return text }
        let changed: [UInt8] = bytes.replacing(
            Array(ImportDraft.domain(of: move.from).utf8), with: Array(ImportDraft.domain(of: move.into).utf8))
        return SecretBytes(changed).base64.text
    }

    private func source(of key: ObjectKey) -> ObjectKey {
        ObjectKey(namespace: move?.from ?? key.namespace, name: key.name)
    }

    private mutating func place(_ directories: [String], on nodes: [NodeRow], home: NodeID) throws {
        let (services, crons) = try draft.state.read { view in
            (try view.services().filter { !$0.removed }.map { (app: $0.app, spec: $0.spec) }, try view.crons())
        }
        let homes = DirectoryHomes(of: directories, for: services, nodes: nodes, home: home)
        report.directories = homes.directories
        // Earlier releases get the constraint too, but no notes.
        for (app, var spec) in services + crons.map({ (app: $0.key, spec: $0.spec.service) }) {
            let notes: [String] = homes.fit(&spec, of: source(of: app), isCopy: move != nil)
            // The other host paths of a deleted app are still on their nodes.
            if undeletion == nil { report.notes += notes }
        }
        guard !homes.directories.isEmpty else { return }
        try draft.editSpecs { app, spec in _ = homes.fit(&spec, of: app, isCopy: false) }
    }

    // MARK: - Records

    private func chooseRecords(_ apps: Set<String>) throws {
        let volumes: [String] = try draft.state.read { try $0.volumes().map(\.key.name) }
        let patterns: [String] = try draft.state.read { view in
            try view.apps().flatMap { try view.services(of: $0.key) }.compactMap { DatabaseService.volume(of: $0.spec) }
        }
        let secrets: Set<String> = try draft.state.read { view in
            Set(try undeletion.map { try view.secrets(namespace: $0.namespace).map(\.name) } ?? [])
        }
        try draft.keepRecords { id, isSealed in
            guard let rule = RecordImport.byKind[id.kind] else {
                throw Problem(
                    .conflict,
                    "this version cannot import the backup's records of the kind \(Validation.shown(id.kind))",
                    hint: "install the version that wrote the backup")
            }
            if let undeletion { return undeletion.keeps(id, rule, volumes: volumes, secrets: secrets) }
            // The draft itself drops the records of other namespaces from a copy.
            let name: String = ObjectKey(recordName: id.name)?.name ?? ""
            switch rule {
            case .leftOut: return false
            case .whole, .app, .secret, .volumeSetting, .standby: return move == nil
            case .wholeIfFinished: return move == nil && !isSealed
            case .volume: return move == nil || volumes.contains(name)
            case .database: return move == nil || patterns.contains(name)
            case .grant:
                guard move != nil else { return true }
                guard let key = ObjectPart(recordName: id.name), apps.contains(key.object.name) else { return false }
                return [WorkKind.hook, .autoscale].contains { key.part.hasPrefix("\($0.rawValue)/") }
            }
        }
    }

    /// - Returns: the volumes of their replicas.
    private mutating func loseDatabases(id: String) throws -> Set<ObjectKey> {
        var items: [ChangeRecords.Item] = []
        var replicas: Set<ObjectKey> = []
        for record in try draft.state.read({ try $0.list(DatabaseState.records).complete() }) {
            let (volume, old): (ObjectKey, DatabaseState) = (record.key, record.value)
            // Derived, so that a repeated import reports the same ID.
            let hash: [UInt8] = Array(SHA256.hash(data: Data("\(id)/\(volume.recordName)/\(old.id)".utf8)))
            let state: DatabaseState = old.imported(asCopy: move == nil ? nil : Hexadecimal.text(Array(hash.prefix(8))))
            items.append(try record.replaced(by: state))
            let key: ObjectKey = volume.sibling(DatabaseService.name(app: old.app, service: old.service))
            let (volumes, services): ([VolumeRow], [ServiceRow]) = try draft.state.read { view in
                (
                    try view.volumes(namespace: volume.namespace),
                    try view.services(of: volume.sibling(old.app))
                )
            }
            replicas.formUnion(volumes.map(\.key).filter { ReplicaVolumes.stands(volume.name, for: $0.name) })
            guard
                services.contains(where: {
                    $0.name == old.service && DatabaseService.volume(of: $0.spec) == volume.name
                })
            else {
                // The cluster has backed it up as an ordinary volume, which may be the only copy.
                let kept: String = ReplicaVolumes.name(volume.name, of: old.holder ?? old.lastPrimary)
                keptVolumes.insert(volume.sibling(kept))
                // Plain command: it works only after the deploy.
                report.notes.append(
                    "database `\(key)` had data but no app: its files come back in volume `\(kept)`; to run it, deploy it, "
                        + "then run `hivemind database restore \(key.argument)`")
                continue
            }
            report.databases.append(
                ImportReport.Database(
                    key: key, source: source(of: key), app: old.app, service: old.service, volume: volume.name,
                    sourceId: old.id, id: state.id))
        }
        try draft.change(items)
        replicas.subtract(keptVolumes)
        try draft.forgetData(of: replicas.sorted())
        return replicas
    }

    private mutating func resetStandbys(nodes: Set<String>) throws {
        var items: [ChangeRecords.Item] = []
        for old in try draft.state.read({ try $0.list(StandbyRecord.records).complete() }) {
            var record: StandbyRecord = StandbyRecord(id: old.value.id)
            (record.ownRule, record.rule, record.group) = (old.value.ownRule, old.value.rule, old.value.group)
            if let node = record.ownRule?.node, !nodes.contains(node) {
                record.ownRule?.node = nil
                report.notes.append(
                    "the cluster chooses the standby node of volume `\(old.key)`: there is no node `\(node)`")
            }
            if let node = record.rule.node, !nodes.contains(node) { record.rule.node = nil }
            items.append(try old.replaced(by: record))
        }
        try draft.change(items)
    }

    // MARK: - The report

    private mutating func listVolumes(besides replicas: Set<ObjectKey>) throws {
        for row in try draft.state.read({ try $0.volumes() }) where !replicas.contains(row.key) {
            let source: ObjectKey = source(of: row.key)
            let node: String? = draft.findings.volumeNodes[source]
            report.volumes.append(
                ImportReport.Volume(
                    key: row.key, source: source, sourceData: row.data?.id, hasData: row.data != nil, oldNode: node,
                    isOfRemovedDatabase: keptVolumes.contains(row.key)))
        }
    }

    private func describe(_ key: ObjectKey, _ view: StateView) throws -> ImportReport.App {
        let specs: [ServiceSpec] = try view.services(of: key).filter { !$0.removed }.map(\.spec)
        var mounts: [String] = []
        for case .volume(let name) in specs.flatMap(\.mounts).map(\.source) { mounts.append(name) }
        let volumes: [ObjectKey] = report.volumes.map(\.key).filter { volume in
            volume.namespace == key.namespace && mounts.contains { ReplicaVolumes.stands($0, for: volume.name) }
        }
        let databases: [ImportReport.Database] = report.databases.filter { database in
            guard database.key.namespace == key.namespace else { return false }
            return database.app == key.name || specs.contains { $0.usesSecret(ofDatabase: database.key.name) }
        }
        var images: [ImportReport.Image] = []
        for spec in specs + specs.flatMap(\.otherContainers).map(\.spec) {
            let image: ImportReport.Image = ImportReport.Image(name: spec.storedImage, digest: spec.imageDigest)
            if !images.contains(image) { images.append(image) }
        }
        let source: ObjectKey = source(of: key)
        return ImportReport.App(
            key: key, source: source, staysStopped: draft.findings.stopped.contains(source),
            stoppedServices: (draft.findings.stoppedServices[source] ?? []).sorted(), volumes: volumes.map(\.name),
            databases: databases.map(\.key.name), images: images, node: specs.first?.standalone?.node)
    }
}
