// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import HopsFiles
public import HopsModel

extension FeatureStore {
    /// The newest run of each job, sorted by name.
    public func jobs() throws -> [JobRun] {
        try runs("id IN (SELECT max(id) FROM jobs GROUP BY name) ORDER BY name", [])
    }
    /// The runs of one job, newest first.
    public func jobRuns(name: String) throws -> [JobRun] { try runs("name = ? ORDER BY id DESC", [name]) }

    /// - Parameter scratch: the name of the scratch directory that the run keeps locked while it lives.
    func startJob(_ run: JobRun, scratch: String) throws -> Int64 {
        try catalog.write { db in
            try db.execute(
                sql: "INSERT INTO jobs (name, scratch, json) VALUES (?, ?, ?)",
                arguments: [run.name, scratch, try Value(encoding: run).json])
            let id = db.lastInsertedRowID
            try db.execute(sql: "DELETE FROM jobs WHERE id <= ?", arguments: [id - 10000])
            return id
        }
    }

    func saveJob(_ run: JobRun) throws {
        let json = try Value(encoding: run).json
        try catalog.write { try $0.execute(sql: "UPDATE jobs SET json = ? WHERE id = ?", arguments: [json, run.id]) }
    }

    private func runs(_ condition: String, _ arguments: StatementArguments) throws -> [JobRun] {
        try catalog.read { db in
            try Row.fetchAll(db, sql: "SELECT * FROM jobs WHERE \(condition)", arguments: arguments).map { row in
                var run: JobRun = try Value(json: row["json"] as String).decode()
                if run.state == .running, isLocked("\(directory)/scratch/\(row["scratch"] as String)") {
                    run.duration = (Timestamp.now.microseconds - run.submissionTime.microseconds) / 1000
                } else if run.state == .running {
                    // The run may have ended normally since the first query.
                    let json = try String.fetchOne(
                        db, sql: "SELECT json FROM jobs WHERE id = ?", arguments: [row["id"] as Int64])
                    run = try json.map { try Value(json: $0).decode() } ?? run
                    if run.state == .running {
                        (run.state, run.finalStatus, run.message) = (
                            .failed, .failed,
                            "the process of the job ended unexpectedly; a change that it had committed is kept (see `hops fg commits`)"
                        )
                    }
                }
                run.id = row["id"]
                return run
            }
        }
    }

    private func isLocked(_ path: String) -> Bool {
        do { return try Files.lock(path, shared: true, waits: false) == nil } catch { return false }
    }
}
