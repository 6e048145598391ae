// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Keeps the task rows of large apps. Each node reports its tasks separately, so reading all of an app's rows after each
/// report would take quadratic time.
struct KeptTasks: Sendable {
    /// Smaller apps are cheap to read. This also excludes standalone containers, whose rows change in other ways.
    static let tasksMin: Int = 8

    private var apps: [ObjectKey: (index: UInt64, tasks: [TaskRow])] = [:]
    /// The number of rows that were read from the state so far.
    private(set) var rowsRead: Int = 0

    /// To be called for `Touched.rewrittenApps`.
    mutating func forget(_ keys: Set<ObjectKey>) {
        for key in keys { apps[key] = nil }
    }

    /// Equals `StateView.tasks(app:)`, except that `TaskRow.reload` may be outdated.
    mutating func tasks(of key: ObjectKey, _ state: StateView) throws -> [TaskRow] {
        var tasks: [TaskRow]
        if let index = apps[key]?.index {
            let changed: [TaskRow] = try state.tasks(app: key, changedAfter: index)
            rowsRead += changed.count
            tasks = apps.removeValue(forKey: key)?.tasks ?? []
            Self.merge(changed, into: &tasks)
        } else {
            tasks = try state.tasks(app: key)
            rowsRead += tasks.count
        }
        if tasks.count >= Self.tasksMin { apps[key] = (try state.meta().appliedIndex, tasks) }
        return tasks
    }

    /// New tasks are the youngest, so they go to the end.
    private static func merge(_ changed: [TaskRow], into tasks: inout [TaskRow]) {
        guard !changed.isEmpty else { return }
        let positions: [TaskID: Int] = Dictionary(zip(tasks.map(\.id), tasks.indices)) { first, _ in first }
        for task in changed {
            if let position = positions[task.id] { tasks[position] = task } else { tasks.append(task) }
        }
    }
}
