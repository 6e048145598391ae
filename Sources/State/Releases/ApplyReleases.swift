// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// Brings an earlier release again, as a new one.
public struct RollBackApp: Hashable, Codable, Sendable {
    public var app: ObjectKey
    /// One of those that are kept.
    public var release: Int

    public init(app: ObjectKey, release: Int) {
        self.app = app
        self.release = release
    }
}

/// What a release consists of: enough to go back to it.
struct ReleaseService: Codable, Hashable {
    var name: String
    var generation: Int
    var replicas: Int
    /// With ports and endpoint mode, which are not part of a generation's identity.
    var spec: ServiceSpec

    /// As the table has them.
    static func all(_ text: String) throws -> [ReleaseService] {
        try JSON.decode([ReleaseService].self, from: Data(text.utf8))
    }
}

enum ReleaseAuthorTable {
    static let statements = """
        CREATE TABLE IF NOT EXISTS release_authors (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            release INTEGER NOT NULL,
            author TEXT NOT NULL,
            PRIMARY KEY (namespace, app, release)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("release_authors", "namespace, app, release")]
}

// What the releases that are kept consist of.
extension Applier {
    static let releasesKept = 10

    func recordRelease(_ key: ObjectKey, release: Int) throws {
        let services = try serviceRows(key).filter { !$0.removed }.map {
            ReleaseService(name: $0.name, generation: $0.generation, replicas: $0.replicas, spec: $0.spec)
        }
        try db.run(
            """
            INSERT INTO releases VALUES (?, ?, ?, ?, ?)
            ON CONFLICT (namespace, app, release) DO UPDATE SET services = excluded.services
            """,
            [key.namespace, key.name, release, try encodeText(services), now.milliseconds])
        // However many came after it.
        let good = try lastGoodRelease(key, before: release)
        try db.run(
            "DELETE FROM releases WHERE namespace = ? AND app = ? AND release <= ? AND release IS NOT ?",
            [key.namespace, key.name, release - Self.releasesKept, good])
        try forgetReleaseNotes(key)
        try dropUnusedFiles(of: key)
        if release > Self.releasesKept { try forgetOldGenerations(of: key) }
    }

    /// The last one known to have worked, to go back to. One that was rolled back holds what it went back to.
    func lastGoodRelease(_ key: ObjectKey, before release: Int) throws -> Int? {
        try db.row(
            """
            SELECT max(r.release) AS good FROM rollouts r
            JOIN releases e ON e.namespace = r.namespace AND e.app = r.app AND e.release = r.release
            WHERE r.namespace = ? AND r.app = ? AND r.state IN ('succeeded', 'rolled_back') AND r.release < ?
            """,
            [key.namespace, key.name, release])?.optionalInteger("good")
    }

    /// What a kept release consists of; empty when it is not kept.
    func releaseServices(_ key: ObjectKey, _ release: Int) throws -> [ReleaseService] {
        guard
            let row = try db.row(
                "SELECT services FROM releases WHERE namespace = ? AND app = ? AND release = ?",
                [key.namespace, key.name, release])
        else { return [] }
        return try ReleaseService.all(row.text("services"))
    }
}

// Going to an earlier release on purpose, and what is noted of releases for people.
extension Applier {
    /// As deploying what that release was: same images, and refused where its ports or volumes are not to be had. The number
    /// of replicas is what the app needs now, not what it needed then: that stays, and so do secrets and configs that the app
    /// does not own.
    func rollBackApp(_ change: RollBackApp) throws -> Applied.Outcome {
        let key = change.app
        guard let app = try appRow(key), !app.deleting else { return .refused(unknownApp(key)) }
        guard let release = try StateView(db: db).releases(of: key, number: change.release).first else {
            return .refused(
                Problem(
                    .notFound, "app `\(key)` has no release \(change.release)",
                    hint: "run `hivemind app history \(key.argument)` to list the available releases"))
        }
        if try keptRelease(of: key) == change.release,
            try StateView(db: db).replacedSecrets(of: key).outdated(in: release.inForce).isEmpty
        {
            return try switchBack(app, to: change.release)
        }
        let present = try serviceRows(key).filter { !$0.removed }
        var services: [ServiceSpec] = try withFiles(of: key, in: release.services, present: present.map(\.spec)).map {
            service in
            var spec = try newerDatabase(than: service, in: release, of: key)?.spec ?? service
            // Without a list, the service would keep its present routes.
            spec.routes = spec.routes ?? []
            if !spec.isGlobal,
                let replicas = present.first(where: { $0.name == spec.name && !$0.spec.isGlobal })?.replicas
            {
                spec.replicas = replicas
            }
            return spec
        }
        _ = try StateView(db: db).keepAccess(in: &services, of: key)
        let deadline = try currentRollout(key)?.progressDeadlineMilliseconds
        var deploy = PutApp(spec: AppSpec(key: key, services: services))
        deploy.progressDeadlineMilliseconds = deadline ?? deploy.progressDeadlineMilliseconds
        let outcome = try putApp(deploy, former: release.generations)
        if case .done(.rollout) = outcome {
            try db.run(
                "INSERT INTO release_notes VALUES (?, ?, ?, ?, NULL)",
                [key.namespace, key.name, app.release + 1, change.release])
            try restoreOwnFiles(of: key)
        }
        return outcome
    }

    /// What a release was before its app went back: from then on its row says what runs in its place.
    func noteGivenUp(_ rollout: RolloutRow) throws {
        try forgetProject(of: rollout.app, release: rollout.release)
        try db.run(
            """
            INSERT INTO release_notes SELECT namespace, app, release, NULL, services FROM releases
                WHERE namespace = ? AND app = ? AND release = ?
            ON CONFLICT (namespace, app, release) DO UPDATE SET given_up = excluded.given_up
            """, [rollout.app.namespace, rollout.app.name, rollout.release])
    }

    /// Those of releases that are no longer kept.
    func forgetReleaseNotes(_ key: ObjectKey) throws {
        try forgetOldProjects(of: key)
        for table in ["release_notes", "release_authors"] {
            try db.run(
                """
                DELETE FROM \(table) WHERE namespace = ? AND app = ? AND release NOT IN (
                    SELECT release FROM releases r WHERE r.namespace = \(table).namespace AND r.app = \(table).app)
                """, [key.namespace, key.name])
        }
    }

    /// Of the releases that a command made: one, or that of each app with a secret or config it wrote. A start brings one again that
    /// is there, which is another's.
    func noteAuthor(_ author: String, ofCommand index: UInt64) throws {
        // A range of the key, up to the character after the dash. With a pattern SQLite compiles the statement at every run.
        try db.run(
            """
            INSERT INTO release_authors SELECT r.namespace, r.app, r.release, ? FROM rollouts r
            JOIN releases e ON e.namespace = r.namespace AND e.app = r.app AND e.release = r.release
                AND e.created_at = r.started_at
            WHERE r.id = ? OR (r.id >= ? AND r.id < ?) ON CONFLICT DO NOTHING
            """, [author, "deploy-\(index)", "deploy-\(index)-", "deploy-\(index)."])
    }
}
