// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

extension StateView {
    /// Visits the specs of apps, kept releases, tasks, cron jobs and queued jobs one by one, because together they can be large.
    /// - Parameter words: skips the specs whose text has neither, so that thousands need not be decoded for one image or volume.
    public func forEachKeptSpec(having words: (String, String)? = nil, _ visit: (ObjectKey, ServiceSpec) -> Void) throws
    {
        let rows = try RowCursor(
            db,
            """
            SELECT namespace, app, 0 AS is_release, spec FROM specs
            WHERE ?1 IS NULL OR instr(spec, ?1) > 0 OR instr(spec, ?2) > 0
            UNION ALL SELECT namespace, app, 1, services FROM releases
            WHERE ?1 IS NULL OR instr(services, ?1) > 0 OR instr(services, ?2) > 0
            """, [words?.0, words?.1])
        while let row = try rows.next() {
            let app = ObjectKey(namespace: row.text("namespace"), name: row.text("app")), text = row.text("spec")
            let specs = try row.flag("is_release") ? ReleaseService.all(text).map(\.spec) : [decodeSpec(text)]
            for spec in specs { visit(app, spec) }
        }
        for job in try comingJobs(having: words) { visit(job.key, job.spec) }
    }
}
