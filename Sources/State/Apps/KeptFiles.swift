// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// The files that a replica wrote outside its volumes. As in Docker, they outlast a restart and a stop: the next task of the
/// replica takes them over on the same node. One task holds them at a time, and a node deletes those that no task holds.
public struct KeptFiles: Hashable, Sendable {
    /// The first task that had them. The runtime stores them under this ID.
    public var origin: TaskID
    /// A later generation that has the same container, or else the task's own.
    public var generation: Int

    static let statements: String = """
        -- The task that holds a replica's files outside volumes. Its node stores them under the task ID `origin`.
        CREATE TABLE IF NOT EXISTS task_files (
            task TEXT PRIMARY KEY,
            origin TEXT NOT NULL,
            generation INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        """
    static let tables: [(name: String, key: String)] = [("task_files", "task")]
}

extension TaskRow {
    /// Whether the next task of its replica takes over its files.
    public func passesFiles(to service: ServiceRow) -> Bool {
        guard let files, !service.removed, service.spec.isGlobal || replica ?? 1 <= service.replicas else {
            return false
        }
        return service.generation == generation || service.generation == files.generation
    }
}

extension Applier {
    /// Removes and returns the ended task whose files a new task takes over.
    func takePredecessor(of task: NewTask, in service: ServiceRow, from holders: inout [TaskRow]) -> TaskRow? {
        let index: Int? = holders.firstIndex { old in
            old.node == task.node && old.service == task.service && old.goal == .stop && old.passesFiles(to: service)
                && old.replica == task.replica ?? old.replica
        }
        return index.map { holders.remove(at: $0) }
    }

    func holdFiles(_ task: TaskID, of service: ServiceRow, after predecessor: TaskRow?) throws {
        guard service.spec.keepsFiles, try StateMachine.level(db) >= .level9, try jobRow(service.app) == nil else {
            return
        }
        if let predecessor { try dropFiles(of: predecessor.id) }
        let origin: TaskID = predecessor?.files?.origin ?? task
        try db.run("INSERT INTO task_files VALUES (?, ?, ?)", [task.raw, origin.raw, service.generation])
        touched.tasks.insert(task)
    }

    /// Lets a generation with the same container go on with the files of the service's present one.
    func passFiles(of service: ServiceRow, to generation: Int) throws {
        guard try StateMachine.level(db) >= .level9 else { return }
        try db.run(
            """
            UPDATE task_files SET generation = ?1 WHERE task IN (
                SELECT t.id FROM tasks t JOIN task_files f ON f.task = t.id
                WHERE t.namespace = ?2 AND t.app = ?3 AND t.service = ?4 AND ?5 IN (t.generation, f.generation))
            """, [generation, service.app.namespace, service.app.name, service.name, service.generation])
    }

    /// Frees the files that no task will take over. This is final, so a node never deletes what a later task gets.
    func dropUnusedFiles(of app: ObjectKey) throws {
        let holders: [TaskRow] = try StateView(db: db).endedFileHolders(of: app)
        guard !holders.isEmpty else { return }
        let services: [ServiceRow] = try serviceRows(app)
        let replaced: [Row] = try db.rows(
            """
            SELECT id FROM tasks JOIN task_replicas ON task = id
            WHERE namespace = ?1 AND app = ?2 AND goal = 'stop' AND (service, replica) IN (
                SELECT service, replica FROM tasks JOIN task_replicas ON task = id
                WHERE namespace = ?1 AND app = ?2 AND goal = 'run')
            """, [app.namespace, app.name])
        let replacedIDs: Set<String> = Set(replaced.map { $0.text("id") })
        for task in holders {
            let hasFiles: Bool = task.status.startedAt != nil || task.files?.origin != task.id
            let isWanted: Bool = services.contains { $0.name == task.service && task.passesFiles(to: $0) }
            if !hasFiles || !isWanted || replacedIDs.contains(task.id.raw) { try dropFiles(of: task.id) }
        }
    }

    func dropFiles(of task: TaskID) throws {
        guard try StateMachine.level(db) >= .level9 else { return }
        try db.run("DELETE FROM task_files WHERE task = ?", [task.raw])
        touched.tasks.insert(task)
    }

    /// The containers that run during an upgrade keep their files too.
    func holdPresentFiles() throws {
        let view: StateView = StateView(db: db)
        for task in try view.tasks() where task.goal == .run && task.status.state < .stopping {
            let service: ServiceRow = ServiceRow(
                app: task.app, name: task.service, replicas: 1, generation: task.generation, spec: task.spec)
            try holdFiles(task.id, of: service, after: nil)
        }
    }
}
