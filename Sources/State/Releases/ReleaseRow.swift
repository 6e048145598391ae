// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// One of the last releases of an app.
public struct ReleaseRow: Hashable, Sendable {
    public var number: Int
    public var createdAt: Timestamp
    /// As they were deployed, by name; with the replicas of the last scaling.
    public var services: [ServiceSpec]
    /// What has run since its app went back; the same as `services` for any other release.
    public var inForce: [ServiceSpec]
    /// By service: another one means new tasks.
    public var generations: [String: Int]
    /// The release it brought again.
    public var rollbackTo: Int?
    /// How it was brought; nil when that is no longer known.
    public var rollout: RolloutRow?
    /// Who asked for it; nil when that is not known, or not yet.
    public var author: String?
}

extension StateView {
    /// When the app was stopped; nil for one that is to run.
    public func stopTime(of key: ObjectKey) throws -> Timestamp? {
        return try db.row("SELECT since FROM stopped_apps WHERE namespace = ? AND app = ?", [key.namespace, key.name])?
            .time("since")
    }

    /// The newest first.
    /// - Parameter number: only that one; nil for all.
    public func releases(of key: ObjectKey, number: Int? = nil) throws -> [ReleaseRow] {
        var releases: [ReleaseRow] = []
        try forEachRelease(of: key, number: number) { releases.append($0) }
        return releases
    }

    /// Like `releases`, but only one release is in memory at a time.
    /// `body` must not read releases, because the cached statement is in use.
    public func forEachRelease(of key: ObjectKey, number: Int? = nil, _ body: (ReleaseRow) throws -> Void) throws {
        let rows = try releaseRows(of: key, number: number)
        // A release that was stopped half way has several: what worked counts, then the last one.
        let rollouts = try db.rows(
            """
            SELECT * FROM rollouts WHERE namespace = ? AND app = ? ORDER BY state = 'succeeded' DESC, sequence DESC
            """, [key.namespace, key.name]
        ).map(RolloutRow.init)
        let authors = try authors(ofReleasesOf: key)
        while let row = try rows.next() {
            let inForce = try ReleaseService.all(row.text("services"))
            let asked = try row.optionalText("given_up").map(ReleaseService.all)
            let number = row.integer("release")
            let release = ReleaseRow(
                number: number, createdAt: row.time("created_at"), services: (asked ?? inForce).map(\.deployed),
                inForce: inForce.map(\.deployed),
                generations: Dictionary(
                    (asked ?? inForce).map { ($0.name, $0.generation) }, uniquingKeysWith: { first, _ in first }),
                rollbackTo: row.optionalInteger("rollback_to"), rollout: rollouts.first { $0.release == number },
                author: authors[number])
            try body(release)
        }
    }

    func releaseRows(of key: ObjectKey, number: Int?) throws -> RowCursor {
        return try RowCursor(
            db,
            """
            SELECT r.release, r.services, r.created_at, n.rollback_to, n.given_up FROM releases r
            LEFT JOIN release_notes n ON n.namespace = r.namespace AND n.app = r.app AND n.release = r.release
            WHERE r.namespace = ? AND r.app = ? AND r.release = coalesce(?, r.release) ORDER BY r.release DESC
            """, [key.namespace, key.name, number])
    }

    /// Whether a kept release of the app has this word in the JSON of its services. Much cheaper than decoding them.
    public func releases(of key: ObjectKey, mention word: String) throws -> Bool {
        try db.row(
            "SELECT 1 FROM releases WHERE namespace = ? AND app = ? AND instr(services, ?) > 0",
            [key.namespace, key.name, word]) != nil
    }

    private func authors(ofReleasesOf key: ObjectKey) throws -> [Int: String] {
        var authors: [Int: String] = [:]
        for row in try db.rows(
            "SELECT release, author FROM release_authors WHERE namespace = ? AND app = ?", [key.namespace, key.name])
        {
            authors[row.integer("release")] = row.text("author")
        }
        return authors
    }
}

extension ReleaseService {
    fileprivate var deployed: ServiceSpec {
        var spec = spec
        spec.replicas = replicas
        return spec
    }
}
