// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// Replaces the indexes of the old log in a draft. They are usually far above those of the new log, so a later write
/// would count as older.
///
/// Most rows get the index of the commit. Where the order matters, rows get the indexes of earlier entries of the
/// same import, which no other write can have. They are stored as negative numbers, to tell them from the old ones.
struct ImportIndexes {
    let db: Database
    let indexes: [UInt64]
    /// A secret or config that the draft lacks is the cluster's own, so the specs keep their versions of it.
    var usesLiveFiles: Bool = false

    private static let secrets: String = "SELECT namespace, name, version FROM secret_versions"
    private static let configs: String =
        "SELECT namespace, name, version FROM config_versions UNION SELECT namespace, name, version FROM configs"

    static func needed(_ db: Database) throws -> Int {
        let counts: [Int] = try [secrets, configs, "SELECT namespace, app AS name FROM rollouts"].map { rows in
            try db.row("SELECT count(*) AS n FROM (\(rows)) GROUP BY namespace, name ORDER BY n DESC")?.integer("n")
                ?? 0
        }
        return 1 + (counts.max() ?? 0)
    }

    func renumber(attempt: UInt64, olderKind: String) throws {
        guard indexes.count >= (try Self.needed(db)) else { throw Problem(.internal, "too few versions were reserved") }
        let secrets = try renumber(Self.secrets, in: ["secret_versions"])
        let configs = try renumber(Self.configs, in: ["config_versions", "configs"])
        try db.rewriteSpecs { app, spec in
            spec.setVersions { file, version in
                let key: ObjectKey = ObjectKey(namespace: app.namespace, name: file.name)
                let versions: [UInt64: UInt64]? = (file.kind == .secret ? secrets : configs)[key]
                if versions == nil, usesLiveFiles { return version }
                // No version is 0, so one that is no longer kept stays missing.
                return version.map { versions?[$0] ?? 0 }
            }
        }
        let rollouts: [Row] = try db.rows(
            "SELECT id, row_number() OVER (PARTITION BY namespace, app ORDER BY sequence, id) AS place FROM rollouts")
        for (number, row) in rollouts.enumerated() {
            // Unlike `deploy-INDEX`, this form cannot be the ID of a later rollout.
            try db.run(
                "UPDATE rollouts SET id = ?, sequence = ? WHERE id = ?",
                ["deploy-\(attempt)-restored.\(number + 1)", stored(row.integer("place")), row.text("id")])
        }
        try db.run(
            """
            UPDATE web_routes SET version = ?1 WHERE version <= (
                SELECT max(r.version) FROM feature_records r WHERE r.kind = ?2 AND r.namespace = web_routes.namespace)
            """, [stored(0), olderKind])
        try db.run("UPDATE feature_records SET version = ? WHERE kind = ?", [stored(0), olderKind])
    }

    /// - Returns: the new version by the file and its old version.
    private func renumber(_ rows: String, in tables: [String]) throws -> [ObjectKey: [UInt64: UInt64]] {
        var versions: [ObjectKey: [UInt64: UInt64]] = [:]
        for row in try db.rows("\(rows) ORDER BY 1, 2, 3") {
            let key: ObjectKey = ObjectKey(namespace: row.text("namespace"), name: row.text("name"))
            let place: Int = 1 + (versions[key]?.count ?? 0)
            versions[key, default: [:]][row.index("version")] = indexes[place]
            for table in tables {
                try db.run(
                    "UPDATE \(table) SET version = ? WHERE namespace = ? AND name = ? AND version = ?",
                    [stored(place), key.namespace, key.name, Int64(bitPattern: row.index("version"))])
            }
        }
        return versions
    }

    private func stored(_ place: Int) -> Int64 { -Int64(bitPattern: indexes[place]) }
}
