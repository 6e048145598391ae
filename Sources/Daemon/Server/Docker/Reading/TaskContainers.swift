// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model
internal import Orchestrator
internal import Store

/// Translates the tasks of one app into containers, with the names and labels that Docker Compose would give them.
struct TaskContainers {
    private struct Slot: Hashable {
        var service: String
        var replica: Int?
    }

    /// Newest first.
    let rows: [TaskRow]
    private let nodes: [NodeID: NodeRow]
    private let health: [TaskID: TaskHealthRow]
    private var incidents: [TaskID: [TaskIncident]] = [:]
    private let services: [String: ServiceRow]

    init(of app: ObjectKey, in view: StateView, nodes: [NodeID: NodeRow]) throws {
        self.nodes = nodes
        rows = try view.tasks(app: app).sorted { $0.sequence > $1.sequence }
        health = try view.health(app: app)
        services = Dictionary(try view.services(of: app).map { ($0.name, $0) }, uniquingKeysWith: { $1 })
        for row in rows where row.status.restarts > 0 { incidents[row.id] = try view.incidents(of: row.id)[row.id] }
    }

    /// A task that has ended counts as removed once it was replaced or scaled away.
    func containers() -> [DockerContainer] {
        var slots: Set<Slot> = []
        var found: [DockerContainer] = []
        // After a rollback, the task that stays is older than the one that ends.
        for row in rows.filter({ $0.goal == .run }) + rows.filter({ $0.goal != .run }) {
            let service: ServiceRow? = services[row.service]
            if let own = row.spec.standalone {
                found.append(container(row, standalone: own))
                continue
            }
            let isCurrent: Bool = slots.insert(Slot(service: row.service, replica: row.replica)).inserted
            let isWanted: Bool = service.map { !$0.removed && row.replica ?? 1 <= $0.replicas } ?? false
            if row.status.state.isTerminal, !(isCurrent && (isWanted || row.goal == .run)) { continue }
            found.append(container(row, current: service?.spec ?? row.spec))
        }
        return found
    }

    /// Copies the task's state, health, times and address into a container.
    private func apply(_ row: TaskRow, to container: inout DockerContainer) {
        let status: TaskStatus = row.status
        let lastExit: TaskIncident? = incidents[row.id]?.first { $0.exitCode != nil }
        container.task = row.id
        container.attempt = status.startedAt == nil ? nil : status.container?.parts?.attempt
        container.isStopping = row.goal == .stop
        container.state = state(of: row)
        container.startedAt = status.startedAt
        container.finishedAt = row.endedAt ?? lastExit?.at
        container.pid = container.isUp ? status.pid : nil
        // As in Docker, a process whose end was not seen has the exit code 255.
        let isLost: Bool = container.state == .dead || status.state.isTerminal && status.startedAt != nil
        let fallback: Int = isLost ? 255 : status.state == .failed ? 128 : 0
        container.exitCode = status.exitCode ?? lastExit?.exitCode ?? fallback
        container.restarts = status.restarts
        container.isOutOfMemory = status.reason?.code == .outOfMemory
        container.address = container.isUp && row.spec.isInCluster ? row.address : nil
        container.gateway = container.address == nil ? nil : nodes[row.node]?.subnet[1]
        container.health = container.isUp ? health[row.id]?.state ?? .none : .none
        if container.state == .dead {
            container.error = "its node is not responding"
        } else if status.state == .failed, status.exitCode == nil {
            container.error = status.reason?.message ?? ""
        }
    }

    private func state(of row: TaskRow) -> DockerContainer.State {
        if row.spec.standalone != nil, row.status.pid == nil {
            if row.status.startedAt == nil { return .created }
            if row.status.state != .running { return .exited }
        }
        if row.status.state.isTerminal { return .exited }
        if nodes[row.node]?.liveness != .ready { return .dead }
        if row.status.pid != nil { return row.status.reason?.code == .paused ? .paused : .running }
        if row.status.state < .running { return .created }
        return row.status.state == .running && row.goal == .run ? .restarting : .exited
    }

    private func container(_ row: TaskRow, standalone own: StandaloneSpec) -> DockerContainer {
        var container: DockerContainer = DockerContainer(
            id: DockerID.of(row.id.raw), name: own.name, app: row.app, node: row.node, spec: row.spec,
            createdAt: row.createdAt)
        apply(row, to: &container)
        if container.state == .created { container.finishedAt = nil }
        if row.status.state == .failed, container.state == .created {
            container.error = row.status.reason?.message ?? ""
        }
        let sent: SentSettings = SentSettings(row.spec)
        let config: [String: JSONValue] = sent.config.merging(["Image": .text(sent.image(of: row.spec))]) { $1 }
        container.overrides = ["Config": .object(config), "HostConfig": .object(sent.hostConfig)]
        let endpoints: [StandaloneSpec.Endpoint] =
            row.spec.options?.network.map { [StandaloneSpec.Endpoint(network: $0.rawValue)] } ?? own.endpoints
        container.networks = endpoints.map { endpoint in
            DockerContainer.Network(
                name: endpoint.network, id: DockerID.network(endpoint.network, in: row.app.namespace),
                aliases: endpoint.aliases, settings: sent.endpoint(endpoint.network))
        }
        return container
    }

    /// - Parameter current: has the ports, aliases and networks, which change without new tasks.
    private func container(_ row: TaskRow, current: ServiceSpec) -> DockerContainer {
        let project: String = row.spec.labels["com.docker.compose.project"] ?? row.app.name
        let aliases: [String] = current.aliases ?? []
        // `my_db` runs as `my-db`, and only its aliases keep the spelling of the Compose file.
        let service: String = aliases.first { aliases.contains("\(project)_\($0)_1") } ?? row.service
        let number: Int = row.replica ?? 1
        let isOneOff: Bool = RunOf(row.spec) != nil || ReleaseCommand.service(ofTask: row.service) != nil
        let chosen: String? = number == 1 && !isOneOff ? row.spec.labels[ServiceSpec.containerNameLabel] : nil
        var container: DockerContainer = DockerContainer(
            id: DockerID.of(row.id.raw), name: chosen ?? "\(project)-\(service)-\(number)", app: row.app,
            node: row.node,
            spec: row.ownSpec.mainContainer, createdAt: row.createdAt)
        apply(row, to: &container)
        let common = row.spec.environment
        container.ownVariables = container.spec.environment.filter { common[$0.key] != $0.value }
        container.spec.environment = common
        container.ownLabels = [
            "com.docker.compose.project": project, "com.docker.compose.service": service,
            "com.docker.compose.container-number": String(number), "com.docker.compose.project.config_files": "",
            "com.docker.compose.oneoff": isOneOff ? "True" : "False",
            "com.docker.compose.config-hash": "hivemind-\(row.generation)", "hivemind.namespace": row.app.namespace,
            "hivemind.app": row.app.name, "hivemind.task": row.id.raw,
            "hivemind.node": nodes[row.node]?.name ?? row.node.raw,
        ]
        container.ports = current.ports
        let networks: [String] =
            row.spec.options?.network.map { [$0.rawValue] } ?? current.networks ?? ["\(project)_default"]
        container.networks = networks.map {
            DockerContainer.Network(
                name: $0, id: DockerID.network($0, in: row.app.namespace), aliases: [row.service] + aliases)
        }
        guard container.isUp else { return container }
        if let host = row.spec.options?.networkOf {
            container.address =
                rows.first { $0.service == host && $0.node == row.node && $0.goal == .run }?
                .address
        }
        if row.goal == .stop {
            container.isDraining = row.spec.isRoutedByLabels
            // A proxy that listed it a moment ago may not know its successor yet.
            container.health = .none
        } else if row.isQuiet || !row.status.ready, container.state == .running, container.health != .unhealthy {
            // Proxies skip a container until it is healthy, so readiness appears as health.
            container.health = .starting
        }
        return container
    }
}
