// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// What ended as it was to, such as the migration of a database, has done its work in the release it came with: going back is no
// reason to do it again on what has changed since.
extension Applier {
    /// - Parameter generations: those of the services of a release.
    /// - Returns: the ones that have done their work then, and whose tasks are still known.
    func finishedGenerations(of key: ObjectKey, among generations: [String: Int]) throws -> [String: Int] {
        try generations.filter { service, generation in try !finishedTasks(of: service, generation, key).isEmpty }
    }

    /// Tasks that ended by themselves in an earlier release are the service's again, with their time and output.
    func takeFinished(of service: String, _ generation: Int, _ key: ObjectKey) throws {
        for id in try finishedTasks(of: service, generation, key) {
            try db.run("UPDATE tasks SET goal = 'run', version = ? WHERE id = ? AND goal = 'stop'", [version, id.raw])
            guard db.changesCount > 0 else { continue }
            note(.task, key.namespace, id.raw, .updated)
            touched.tasks.insert(id)
        }
    }

    /// What was stopped keeps the reason it was stopped for.
    private func finishedTasks(of service: String, _ generation: Int, _ key: ObjectKey) throws -> [TaskID] {
        try db.rows(
            """
            SELECT id FROM tasks WHERE namespace = ? AND app = ? AND service = ? AND generation = ?
                AND state = 'stopped' AND reason_code = 'completed' ORDER BY id
            """, [key.namespace, key.name, service, generation]
        ).map { TaskID($0.text("id")) }
    }
}
