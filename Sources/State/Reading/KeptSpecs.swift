// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

extension StateView {
    /// What apps are made from, and were: of every release they can go back to, and of tasks that may still run. And what jobs
    /// are made from when their time comes.
    /// - Parameter words: only what has one of both in its text, so that thousands need not be decoded for one image or volume. What
    ///   is left may still need another: look at its spec. Nil for all.
    public func keptSpecs(having words: (String, String)? = nil) throws -> [(app: ObjectKey, spec: ServiceSpec)] {
        let specs = try db.rows(
            """
            SELECT namespace, app, spec FROM specs
            WHERE ?1 IS NULL OR instr(spec, ?1) > 0 OR instr(spec, ?2) > 0
            """, [words?.0, words?.1]
        ).map { row in
            (
                app: ObjectKey(namespace: row.text("namespace"), name: row.text("app")),
                spec: try decodeSpec(row.text("spec"))
            )
        }
        let releases = try db.rows(
            """
            SELECT namespace, app, services FROM releases
            WHERE ?1 IS NULL OR instr(services, ?1) > 0 OR instr(services, ?2) > 0
            """, [words?.0, words?.1]
        ).flatMap { row in
            let app = ObjectKey(namespace: row.text("namespace"), name: row.text("app"))
            return try JSON.decode([ReleaseService].self, from: Data(row.text("services").utf8)).map {
                (app: app, spec: $0.spec)
            }
        }
        return specs + releases + (try comingJobs(having: words).map { (app: $0.key, spec: $0.spec) })
    }
}
