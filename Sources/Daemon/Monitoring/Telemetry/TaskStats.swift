// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
package import Model
internal import NodeAgent
internal import Orchestrator
internal import Programs
internal import Replication
internal import Store

/// What tasks use, wherever they run. Measured when it is asked for.
package struct TaskStats: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// For the answer of another node, its measuring included.
    static let usageDeadline = TaskCall.usageInterval + .seconds(3)
    private static let measurements: FairSlots = FairSlots(of: "measurements of tasks", slots: 256, perShare: 8)

    /// What running tasks use, measured now, for about a second.
    /// - Parameter ids: of tasks, or how they begin; nil for all.
    package func stats(namespace: String?, app: String?, tasks ids: [String]?) async throws -> NodesList<TaskStatsView>
    {
        let slot = try await CPUShare.takeSlot(of: Self.measurements)
        defer { slot?.release() }
        let (tasks, nodes, index) = try await backend.state.read { view in
            let running = try view.tasks(namespace: namespace).filter { task in
                task.status.state == .running && (app == nil || task.app.name == app)
                    && ids?.contains { task.id.raw.hasPrefix($0) } ?? true
            }
            return (running, try view.nodes(), try view.meta().appliedIndex)
        }
        let wanted = Dictionary(grouping: tasks, by: \.node)
        let call = TaskCall.usage(Set(tasks.map(\.id)))
        let own = Set((wanted[backend.identity.id] ?? []).map(\.id))
        async let here = own.isEmpty ? [] : backend.effects.runtime.usage(of: own, over: TaskCall.usageInterval)
        let elsewhere = Set(wanted.keys).subtracting([backend.identity.id])
        let answers =
            elsewhere.isEmpty
            ? [] : try await backend.calls.askOthers(call, among: elsewhere, deadline: Self.usageDeadline)
        // What a silent node still has of tasks that were replaced is not missing.
        let needed = Set(tasks.filter { $0.goal == .run }.map(\.node))
        let expected = nodes.filter { node in
            elsewhere.contains(node.id) && (needed.contains(node.id) || node.liveness == .ready)
        }
        let (others, silent) = NodeCalls.gathered(answers, from: expected, \.usage)
        let usages: [TaskUsage]
        do { usages = try await here + others.flatMap(\.self) } catch { throw backend.problem(for: error) }
        let used = Dictionary(keepingFirst: usages.map { ($0.task, $0) })
        let names = Dictionary(keepingFirst: nodes.map { ($0.id, $0.name) })
        let items = tasks.compactMap { task in
            used[task.id].map {
                TaskStatsView(
                    $0, app: task.app, service: task.service, replica: task.replica,
                    node: names[task.node] ?? task.node.raw)
            }
        }
        return NodesList(items: items, index: index, silent: silent)
    }

    /// - Throws: `conflict` when it does not run, `runtimeUnavailable` when its node does not answer.
    package func processes(of task: TaskID) async throws -> ItemList<TaskProcess> {
        let (row, nodes, index) = try await backend.state.read {
            (try $0.task(task), try $0.nodes(), try $0.meta().appliedIndex)
        }
        guard let row else {
            throw Problem(.notFound, "no task `\(task)`", hint: "run `hivemind ps --all` to list the tasks")
        }
        var found: [TaskProcess] = []
        if row.node == backend.identity.id {
            do { found = try await TaskCall.processes(of: task, backend.effects.runtime, backend.seal) } catch {
                throw backend.problem(for: error)
            }
        } else {
            let answers = try await backend.calls.askOthers(
                TaskCall.processes(task), among: [row.node], deadline: .seconds(4))
            let (lists, silent) = NodeCalls.gathered(answers, from: nodes.filter { $0.id == row.node }, \.processes)
            if let node = silent.first {
                throw Problem(
                    .runtimeUnavailable,
                    "cannot get the processes of task `\(task)` from node `\(node.node)`: \(node.why)",
                    hint: "run `hivemind why node \(node.node)` to see the cause")
            }
            found = lists.flatMap(\.self)
        }
        guard !found.isEmpty else {
            throw Problem(
                .conflict,
                "task `\(task)` of app `\(row.app.name)` has no processes: its state is "
                    + "\(row.status.state.rawValue)",
                hint: "run `hivemind why task \(task)` to see the cause")
        }
        return ItemList(items: found, index: index)
    }
}
