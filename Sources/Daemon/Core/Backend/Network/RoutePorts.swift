// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Orchestrator
internal import Replication
internal import Store
internal import Synchronization

/// A port of a task that a route sends requests to.
struct TaskPort: Hashable, Codable, Sendable {
    var task: TaskID
    var port: UInt16
}

/// A port of a service.
struct ServicePort: Hashable, Sendable {
    var app: ObjectKey
    var service: String
    var port: UInt16
}

// Finds routes to ports on which nothing listens. It reads the containers' socket tables, so apps see no connection.
extension NodeBackend {
    /// For one request. Ports that are known to be open do not count.
    private static let portQuestionsMax: Int = 200
    private static let openPortsMax: Int = 50_000

    /// Looks at one ready task behind each route. A node that does not answer in time reports nothing.
    /// - Returns: what each task with a closed port does instead.
    func closedPorts(of routes: @escaping @Sendable (StateView) throws -> [WebRouteRow]) async throws
        -> [ServicePort: String]
    {
        let (targets, nodes): ([ServicePort: TaskRow], [NodeRow]) = try await state.read { view in
            (try Self.readyTasks(behind: try routes(view), view), try view.nodes())
        }
        let open: Set<TaskPort> = releaseChecks.openPorts.withLock { $0 }
        let unknown = targets.filter { !open.contains(TaskPort(task: $1.id, port: $0.port)) }.shuffled()
            .prefix(Self.portQuestionsMax)
        guard !unknown.isEmpty else { return [:] }
        let homes: Set<NodeID> = Set(unknown.map(\.value.node))
        let answers = await calls.answers(
            to: ReleaseCall.listening(unknown.map { TaskPort(task: $1.id, port: $0.port) }),
            of: nodes.filter { homes.contains($0.id) && $0.liveness == .ready }, deadline: .seconds(2))
        var faults: [TaskPort: String] = [:]
        for case (_, .success(let answer)) in answers {
            faults.merge(answer.closed ?? [:]) { first, _ in first }
            releaseChecks.openPorts.withLock { all in
                if all.count > Self.openPortsMax { all = [] }
                all.formUnion(answer.open ?? [])
            }
        }
        var closed: [ServicePort: String] = [:]
        for (target, task) in unknown { closed[target] = faults[TaskPort(task: task.id, port: target.port)] }
        return closed
    }

    private static func readyTasks(behind routes: [WebRouteRow], _ view: StateView) throws -> [ServicePort: TaskRow] {
        var apps: [ObjectKey: (services: [ServiceRow], tasks: [TaskRow])] = [:]
        var found: [ServicePort: TaskRow] = [:]
        for route in routes where route.spec.redirect == nil && route.spec.maintenance != true {
            for goal in route.spec.goals where goal.weight > 0 {
                let app: ObjectKey = ObjectKey(namespace: route.namespace, name: goal.app)
                let known = try apps[app] ?? (services: view.services(of: app), tasks: view.tasks(app: app))
                apps[app] = known
                guard let service = WebPlan.service(named: goal.service, of: goal.app, known.services) else { continue }
                let port: UInt16 = WebPlan.port(goal.port, service) ?? 80
                found[ServicePort(app: app, service: service.name, port: port)] = known.tasks.first {
                    $0.service == service.name && $0.goal == .run && $0.status.ready && !$0.isQuiet
                }
            }
        }
        return found
    }

    /// Answers for the tasks of this node.
    func findListeners(_ ports: [TaskPort]) async throws -> ReleaseCall.Answer {
        let own: NodeID = identity.id
        let requests: [(TaskPort, ProbeRequest)] = try await state.read { view in
            try ports.prefix(Self.portQuestionsMax).compactMap { (asked: TaskPort) -> (TaskPort, ProbeRequest)? in
                guard let task = try view.task(asked.task), task.node == own, let pid = task.status.pid,
                    let container = task.status.container
                else { return nil }
                let request: ProbeRequest = ProbeRequest(
                    container: container, pid: pid, address: task.address,
                    question: .listening([Listening.Port(asked.port)]), timeoutMilliseconds: 300,
                    namespace: task.app.namespace)
                return (asked, request)
            }
        }
        return await withTaskGroup(of: (TaskPort, ProbeResult?).self) { [runtime = effects.runtime] group in
            for (asked, request) in requests { group.addTask { (asked, try? await runtime.probe(request)) } }
            var (open, closed): ([TaskPort], [TaskPort: String]) = ([], [:])
            for await (asked, result) in group {
                if result?.outcome == .passed { open.append(asked) }
                if result?.outcome == .failed || result?.outcome == .elsewhere { closed[asked] = result?.detail }
            }
            return ReleaseCall.Answer(open: open, closed: closed)
        }
    }
}
