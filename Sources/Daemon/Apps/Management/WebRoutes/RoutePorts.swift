// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Findings
internal import Model
internal import Orchestrator
internal import Replication
internal import Store
internal import Synchronization

/// A port of a task that a route sends requests to.
struct TaskPort: Hashable, Sendable {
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
extension WebRoutes {
    /// For one request. Ports that are known to be open do not count.
    private static let portQuestionsMax: Int = 200
    private static let openPortsMax: Int = 50_000

    /// Looks at one ready task behind each route. A node that does not answer in time reports nothing.
    /// - Returns: why each closed port cannot be reached.
    func closedPorts(of routes: @escaping @Sendable (StateView) throws -> [WebRouteRow]) async throws
        -> [ServicePort: String]
    {
        let (targets, nodes): ([ServicePort: TaskRow], [NodeRow]) = try await backend.state.read { view in
            (try Self.readyTasks(behind: try routes(view), view), try view.nodes())
        }
        let open: Set<TaskPort> = openPorts.withLock { $0 }
        let unknown = targets.filter { !open.contains(TaskPort(task: $1.id, port: $0.port)) }.shuffled()
            .prefix(Self.portQuestionsMax)
        guard !unknown.isEmpty else { return [:] }
        let homes: Set<NodeID> = Set(unknown.map(\.value.node))
        let request: ObservationRequest = ObservationRequest(tasks: [], callees: unknown.map(\.value.id), apps: [])
        let answers = await backend.calls.answers(
            to: ObservationCall.observe(request), of: nodes.filter { homes.contains($0.id) && $0.liveness == .ready },
            deadline: ObservationCall.deadline)
        var sockets: [TaskID: NetworkObservation.Sockets] = [:]
        for case (_, .success(let answer)) in answers {
            sockets.merge(answer.network?.sockets ?? [:]) { first, _ in first }
        }
        var closed: [ServicePort: String] = [:]
        for (target, task) in unknown {
            guard let own = sockets[task.id] else { continue }
            closed[target] = own.fault(on: HostPort(target.port, protocol: .tcp))
            guard closed[target] == nil else { continue }
            openPorts.withLock { all in
                if all.count > Self.openPortsMax { all = [] }
                all.insert(TaskPort(task: task.id, port: target.port))
            }
        }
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
}
