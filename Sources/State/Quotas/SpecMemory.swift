// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
package import Model

/// Estimates the bytes that decoded specs take. A short variable takes several times the size of its text.
package enum SpecMemory {
    private static let bytesPerValue: Int = 48

    package static func of(_ services: [ServiceSpec]) throws -> Int {
        try services.reduce(0) { $0 + of(text: try encodeText($1).utf8) }
    }

    static func of(text: some Collection<UInt8>) -> Int {
        text.count + bytesPerValue * text.count { $0 == UInt8(ascii: ",") }
    }
}

extension StateView {
    /// `SpecMemory` of an app's releases, as they were deployed. It decodes none of them.
    package func specMemory(ofReleasesOf app: ObjectKey) throws -> Int {
        let rows = try releaseRows(of: app, number: nil)
        var total = 0
        while let row = try rows.next() {
            total += SpecMemory.of(text: (row.optionalText("given_up") ?? row.text("services")).utf8)
        }
        return total
    }

    /// `SpecMemory` of a namespace's current apps and cron jobs. Without `app` and `cron`, it adds the queued jobs and the
    /// large ended ones, so that a full queue rejects further jobs but no deploy.
    /// - Returns: the total, and the part of the named app or cron job.
    package func specMemory(in namespace: String, app: String?, cron: String?) throws -> (total: Int, named: Int) {
        let rows = try RowCursor(
            db,
            """
            SELECT g.spec, s.app IS ?2 AS is_named, 0 AS kept_runs,
                EXISTS (SELECT 1 FROM jobs j WHERE j.namespace = ?1 AND j.id = s.app) AS is_run
            FROM services s JOIN specs g
                ON g.namespace = s.namespace AND g.app = s.app AND g.service = s.name AND g.generation = s.generation
            WHERE s.namespace = ?1
            UNION ALL SELECT spec, name IS ?3, 3, 0 FROM crons WHERE namespace = ?1
            UNION ALL SELECT spec, 0, 0, 1 FROM jobs WHERE ?2 IS NULL AND ?3 IS NULL
                AND namespace = ?1 AND (state = 'queued' OR cron IS NULL AND length(spec) > 16384)
            """, [namespace, app, cron])
        var (total, named) = (0, 0)
        var runs: Set<Int> = []
        while let row = try rows.next() {
            let text = row.text("spec")
            // Equal runs of a job share their decoded spec, but a list repeats the text for each.
            if row.flag("is_run"), !runs.insert(text.hashValue).inserted {
                if app == nil, cron == nil { total += text.utf8.count }
                continue
            }
            let bytes = SpecMemory.of(text: text.utf8)
            total += bytes + row.integer("kept_runs") * text.utf8.count
            if row.flag("is_named") { named += bytes }
        }
        return (total, named)
    }
}
