// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// The Compose project of a deploy.
public struct SealedProject: Hashable, Codable, Sendable {
    /// Encrypted with the cluster key; nil if the project is too large to keep.
    public var sealed: String?

    public init(sealed: String?) { self.sealed = sealed }
}

/// The services as the deploy of a project left them. The record's sealed part has the project.
public struct ReleaseProject: Hashable, Codable, Sendable {
    struct Service: Hashable, Codable, Sendable {
        var name: String
        var replicas: Int
        /// Hashes. The resources have their own, because vertical autoscaling changes them.
        var settings: String
        var resources: String
    }

    /// By app and release. A record also stands for the later releases that have none.
    public static let records: RecordType<ObjectPart, ReleaseProject> = RecordType(
        "app_project", coding: .exact, limits: RecordLimits(perNamespace: 50_000, perCluster: 200_000))

    var services: [Service]

    fileprivate init(_ rows: [ServiceRow]) throws {
        services = try rows.filter { !$0.removed }.map { row in
            var spec: ServiceSpec = row.spec
            // A rotated secret does not outdate the file.
            spec.setVersions { _, _ in nil }
            spec.forgetAutomaticUpdates()
            (spec.replicas, spec.resources) = (1, Resources())
            return Service(
                name: row.name, replicas: spec.isGlobal ? 0 : row.replicas,
                settings: StableHash.short(try encodeText(spec)),
                resources: StableHash.short(try encodeText(row.spec.resources)))
        }
    }
}

extension [ServiceRow] {
    /// Leaves out the digests that the automatic update of another service with the same image changes.
    public var withoutSharedUpdates: [ServiceRow] {
        let updated: [ServiceSpec] = filter { !$0.removed && $0.spec.automation?.autoUpdate != nil }.map(\.spec)
        let images: Set<String> = Set(updated.flatMap(\.containers).map(\.image))
        return map { row in
            var row: ServiceRow = row
            if row.spec.containers.contains(where: { images.contains($0.image) }) { row.spec.forgetImageDigests() }
            return row
        }
    }
}

extension StateView {
    /// - Returns: nil if no kept release comes from a Compose project.
    public func project(of app: ObjectKey, release: Int = .max) throws -> StoredRecord<ObjectPart, ReleaseProject>? {
        try projectReleases(of: app).last { $0 <= release }.flatMap {
            try get(ReleaseProject.records, ObjectPart(app, "\($0)"))
        }
    }

    /// Lists the changes to an app since its project was deployed. Autoscaling does not count.
    public func drift(of app: ObjectKey, from project: ReleaseProject) throws -> [String] {
        let rows: [ServiceRow] = try services(of: app)
        let present: [ReleaseProject.Service] = try ReleaseProject(rows).services
        // A project from before level 9 has the digests of the services that share an automatic update.
        let unpinned: Set<String> = Set(try ReleaseProject(rows.withoutSharedUpdates).services.map(\.settings))
        let scaled: Set<String> = Set(try autoscalers(of: app).map(\.service))
        let sized: Set<String> = Set(try serviceSizes(of: app).map(\.service))
        return Set((present + project.services).map(\.name)).sorted().compactMap { (name: String) -> String? in
            guard let old = project.services.first(where: { $0.name == name }) else {
                return "service `\(name)` was added"
            }
            guard let new = present.first(where: { $0.name == name }) else { return "service `\(name)` was removed" }
            let isSame: Bool = new.settings == old.settings || unpinned.contains(old.settings)
            if !isSame || new.resources != old.resources && !sized.contains(name) {
                return "service `\(name)` was changed"
            }
            guard new.replicas != old.replicas, !scaled.contains(name) else { return nil }
            return "service `\(name)` was scaled from \(old.replicas) to \(new.replicas)"
        }
    }

    /// Ascending.
    fileprivate func projectReleases(of app: ObjectKey) throws -> [Int] {
        try keys(ReleaseProject.records, prefix: ObjectPart.prefix(app)).compactMap { Int($0.part) }.sorted()
    }
}

extension Applier {
    static let projectBytesMaxPerNamespace: Int = 64 << 20

    /// A deploy that changes no service still replaces the project, which may have new comments.
    func putAppWithProject(_ change: PutApp) throws -> Applied.Outcome {
        guard let project: SealedProject = change.project else { return try putAppWithFiles(change) }
        let (key, level): (ObjectKey, FeatureLevel) = (change.spec.key, try StateMachine.level(db))
        let outcome: Applied.Outcome = try putAppWithFiles(change)
        guard case .done = outcome else { return outcome }
        let rows: [ServiceRow] = try serviceRows(key)
        try keep(
            try ReleaseProject(level >= .level9 ? rows.withoutSharedUpdates : rows), sealed: project.sealed, of: key)
        return outcome
    }

    /// Gives the release that a rollback creates the project of its target.
    func rollBackAppWithProject(_ change: RollBackApp) throws -> Applied.Outcome {
        // The new release can push the target out of the kept ones.
        let project = try StateView(db: db).project(of: change.app, release: change.release)
        let outcome: Applied.Outcome = try rollBackApp(change)
        if case .done = outcome, let project { try keep(project.value, sealed: project.sealed, of: change.app) }
        return outcome
    }

    /// No limit rejects a deploy. A record without a sealed part tells the user that the project was not kept.
    private func keep(_ project: ReleaseProject, sealed: String?, of app: ObjectKey) throws {
        guard let release: Int = try appRow(app)?.release else { return }
        try forgetProject(of: app, release: release)
        let used: Int? = try db.row(
            "SELECT coalesce(sum(length(sealed)), 0) AS n FROM feature_records WHERE kind = ? AND namespace = ?",
            [ReleaseProject.records.kind, app.namespace])?.integer("n")
        let fits: Bool = (used ?? 0) + (sealed?.utf8.count ?? 0) <= Self.projectBytesMaxPerNamespace
        let item = try ReleaseProject.records.put(ObjectPart(app, "\(release)"), project, sealed: fits ? sealed : nil)
        _ = try changeRecords(ChangeRecords([item]))
        try forgetOldProjects(of: app)
    }

    /// The project of the release before it then applies again.
    func forgetProject(of app: ObjectKey, release: Int) throws {
        try deleteRecord(ReleaseProject.records.id(ObjectPart(app, "\(release)")))
    }

    /// Deletes the projects that stand for no kept release, and so all those of a removed app.
    func forgetOldProjects(of app: ObjectKey) throws {
        let stored: [Int] = try StateView(db: db).projectReleases(of: app)
        guard !stored.isEmpty else { return }
        let rows: [Row] = try db.rows(
            "SELECT release FROM releases WHERE namespace = ? AND app = ?", [app.namespace, app.name])
        let needed: Set<Int> = Set(rows.compactMap { row in stored.last { $0 <= row.integer("release") } })
        for release in stored where !needed.contains(release) { try forgetProject(of: app, release: release) }
    }

    func renameProjects(of old: ObjectKey, to new: ObjectKey) throws {
        for release in try StateView(db: db).projectReleases(of: old) {
            let ids: [RecordID] = [old, new].map { ReleaseProject.records.id(ObjectPart($0, "\(release)")) }
            try db.run(
                "UPDATE OR REPLACE feature_records SET name = ? WHERE kind = ? AND name = ?",
                [ids[1].name, ids[0].kind, ids[0].name])
            touched.records.formUnion(ids)
        }
    }
}
