// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// The names and balancing rules every node derives from the applied state.
public enum Tables {
    /// A task gets traffic while it is wanted and its container is up, unless another release has it.
    static func isEndpoint(_ task: TaskRow) -> Bool {
        // A standalone container has its names and ports from before its start until its exit, whatever its health.
        if task.spec.standalone != nil {
            return task.spec.isInCluster && (task.status.state < .stopping || task.status.pid != nil)
        }
        return task.goal == .run && task.status.ready && !task.isPaused && !task.isQuiet && task.spec.isInCluster
    }

    /// - Parameter node: whose own ports are part of it.
    public static func make(
        _ state: StateView, index: UInt64, node: NodeID? = nil
    ) throws -> (names: NameTable, balancing: BalancingTable) {
        let tasks = try state.tasks(), services = try state.services()
        let rules: Reachability.Rules = try Reachability.Rules(state)
        var tables = make(
            index: index, node: node, services: services, tasks: tasks, ailing: try ailing(tasks, state),
            ports: try state.ports(), aliases: try state.aliases(),
            silent: Dictionary(
                try state.nodes().filter { $0.liveness != .ready }.map { ($0.id, $0.liveness) },
                uniquingKeysWith: { first, _ in first }),
            canaries: try CanaryWeight.all(services, tasks, state), roles: try state.roles(of: services), rules: rules)
        tables.balancing.guards = Reachability.guards(members(services, tasks), rules)
        tables.names.externals = try externals(state)
        tables.names.tenants = try tenants(state)
        tables.names.ranges = try state.meta().ranges
        tables.names.clients = NameForwarding.permitted(tables.names.clients, tables.balancing)
        return tables
    }

    static func tenants(_ state: StateView) throws -> [String]? {
        let namespaces = try state.tenantNamespaces()
        return namespaces.isEmpty ? nil : namespaces
    }

    /// Names that lead out of the cluster.
    static func externals(_ state: StateView) throws -> [ExternalName] {
        try state.externalServices().map { ExternalName(key: $0.key, place: $0.place) }
    }

    /// Services with all containers that may be there, ready or not, as they call others while they start; without those that
    /// have none.
    static func members(_ services: [ServiceRow], _ tasks: [TaskRow]) -> [Reachability.Member] {
        var addresses: [ObjectKey: [String: [IPv4Address]]] = [:]
        for task in tasks where !task.status.state.isTerminal && task.spec.isInCluster {
            // A command before a release may call whom its service may.
            let service = ReleaseCommand.service(ofTask: task.service) ?? task.service
            addresses[task.app, default: [:]][service, default: []].append(task.address)
        }
        return services.compactMap { service in
            addresses[service.app]?[service.name].map { Reachability.Member(service, addresses: $0.sorted()) }
        }
    }

    /// Those that run, were well before and fail their check now.
    static func ailing(_ tasks: [TaskRow], _ state: StateView) throws -> Set<TaskID> {
        let down = tasks.filter {
            $0.goal == .run && !$0.status.ready && !$0.isPaused && !$0.isQuiet && $0.status.pid != nil
                // A failing readiness probe means no traffic, even when no other replica is left.
                && $0.spec.health?.separate == nil
        }
        // Most of the time there are none.
        guard let app = down.first?.app else { return [] }
        let health = try state.health(app: down.allSatisfy { $0.app == app } ? app : nil)
        return Set(down.map(\.id).filter { health[$0]?.state == .unhealthy })
    }

    /// Pure. What runs on a node that does not answer gets no traffic; while it is only suspect, that holds as long as
    /// something else can serve. The same goes for what fails its check: a service that is overloaded as a whole still serves
    /// what it can. `services` sorted by namespace, app, name; `tasks` in any order; `aliases` are former names of apps.
    public static func make(
        index: UInt64, node: NodeID? = nil, services: [ServiceRow], tasks: [TaskRow],
        ailing: Set<TaskID> = [], ports: [PortRow], aliases: [ObjectKey: [String]] = [:],
        silent: [NodeID: NodeRow.Liveness] = [:], canaries: [ObjectKey: [String: CanaryWeight]] = [:],
        roles: [ObjectKey: [String: ServiceRoles]] = [:], rules: Reachability.Rules = Reachability.Rules()
    ) -> (names: NameTable, balancing: BalancingTable) {
        struct ServiceKey: Hashable {
            var app: ObjectKey
            var service: String
        }
        let tasksOf: [ServiceKey: [TaskRow]] = Dictionary(grouping: tasks) {
            ServiceKey(app: $0.app, service: $0.service)
        }
        var endpoints: [ServiceKey: [IPv4Address]] = [:]
        var doubtful: [ServiceKey: [IPv4Address]] = [:]
        for task in tasks where isEndpoint(task) || ailing.contains(task.id) {
            let key = ServiceKey(app: task.app, service: task.service)
            switch silent[task.node] ?? .ready {
            case .ready where isEndpoint(task): endpoints[key, default: []].append(task.address)
            case .ready: doubtful[key, default: []].append(task.address)
            case .suspect: doubtful[key, default: []].append(task.address)
            case .down: break
            }
        }
        endpoints.merge(doubtful) { serving, _ in serving }
        let unpublished: Set<ServiceKey> = Set(
            services.filter { !rules.publishesPorts(of: $0) }.map { ServiceKey(app: $0.app, service: $0.name) })
        let published: [ObjectKey: [PortRow]] = Dictionary(grouping: ports, by: \.app)
        var ownNames: [TaskID: OwnNames] = [:]
        for service in services where roles[service.app]?[service.name] == nil {
            let own: [TaskRow] = tasksOf[ServiceKey(app: service.app, service: service.name)] ?? []
            ownNames.merge(StartingTasks.ownNames(of: service, among: own, silent: silent)) { $1 }
        }
        // A service that left the app keeps its name as long as something of it serves.
        let services = services.filter {
            !$0.removed || endpoints[ServiceKey(app: $0.app, service: $0.name)] != nil
        }
        let perApp = Dictionary(grouping: services.filter { !$0.removed }, by: \.app)

        var named: [NamedService] = []
        var balanced: [BalancedService] = []
        for service in services {
            let key = ServiceKey(app: service.app, service: service.name)
            let own: [TaskRow] = tasksOf[key] ?? []
            let assigned: ServiceRoles? = roles[service.app]?[service.name]
            // A primary keeps its traffic while its node's daemon restarts: the operator decides when it is lost.
            let ready: [IPv4Address] =
                assigned.map { roles in own.filter { $0.id == roles.primary && $0.goal == .run }.map(\.address) }
                ?? (endpoints[key] ?? []).sorted()
            let starting: [IPv4Address] =
                ready.isEmpty && assigned == nil ? StartingTasks.endpoints(of: service, among: own, silent: silent) : []
            // Only for Compose services does DNS list tasks that are not ready.
            let listed: [IPv4Address] = starting.isEmpty || own.allSatisfy { ownNames[$0.id] == nil } ? ready : starting
            let siblings = perApp[service.app] ?? []
            let isDefault = service.name == service.app.name || (siblings.count == 1 && !service.removed)
            var name = NamedService(
                app: service.app, service: service.name, isAppDefault: isDefault,
                vip: service.spec.endpointMode == .vip ? service.vip : nil, endpoints: listed,
                aliases: service.removed ? [] : service.spec.aliases ?? [], ports: listening(service.spec))
            name.replicas = replicas(own, silent: silent)
            name.hosts = hosts(service.spec, name.replicas)
            name.domainName = service.spec.options?.domainName
            name.discovery = service.removed ? nil : service.spec.discovery
            name.networks = service.spec.joinedNetworks
            name.standalone = namedEndpoints(of: service.spec)
            if name.standalone != nil, ready.isEmpty { continue }
            named.append(name)
            if let assigned, !siblings.contains(where: { $0.name == ServiceSpec.readerName(of: service.name) }) {
                let serving: [TaskRow] = own.filter {
                    assigned.readers.contains($0.id) && $0.goal == .run && silent[$0.node] == nil
                }
                named.append(readers(serving.map(\.address), of: name))
            }
            for former in aliases[service.app] ?? [] where name.standalone == nil {
                named += formerly(former, name, siblings: Set(siblings.map(\.name)))
            }
            if let vip = service.vip {
                let canary: CanaryWeight? = assigned == nil ? canaries[service.app]?[service.name] : nil
                balanced.append(
                    BalancedService(
                        vip: vip, endpoints: starting.isEmpty ? canary?.slots(ready, of: own) ?? ready : starting,
                        ports: unpublished.contains(key)
                            ? [] : publishedPorts(of: service, published[service.app] ?? []),
                        balance: service.spec.balance, forwarded: service.spec.discovery?.forwarded))
                if assigned != nil { balanced[balanced.count - 1].isExclusive = true }
                if !starting.isEmpty { balanced[balanced.count - 1].isStarting = true }
            }
        }
        let pinned = tasks.filter {
            $0.node == node && isEndpoint($0) && !unpublished.contains(ServiceKey(app: $0.app, service: $0.service))
        }.flatMap { task in
            task.spec.hostPorts.map { PinnedPort(port: $0, endpoint: task.address) }
        }
        let specs: [ServiceKey: ServiceSpec] = Dictionary(
            services.map { (ServiceKey(app: $0.app, service: $0.name), $0.spec) }
        ) { first, _ in first }
        let clients = tasks.filter { !$0.status.state.isTerminal && $0.spec.isInCluster }
            .map { task in
                // What is run by hand beside a service asks as that does.
                let app = RunOf(task.spec).map { task.app.sibling($0.app) }
                var client: NameClient = NameClient(
                    address: task.address, app: app ?? task.app, servers: NameForwarding.named(by: task.spec))
                // A change of networks replaces no task.
                let spec: ServiceSpec = specs[ServiceKey(app: task.app, service: task.service)] ?? task.spec
                client.networks = task.spec.standalone?.endpoints.map(\.network) ?? spec.joinedNetworks
                client.links = task.spec.standalone.map { $0.links ?? [:] }
                client.own = ownNames[task.id]
                return client
            }
            .sorted { $0.address < $1.address }
        return (
            NameTable(index: index, services: named, clients: clients),
            BalancingTable(
                index: index, services: balanced.sorted { $0.vip < $1.vip },
                pinned: pinned.sorted { ($0.port, $0.endpoint) < ($1.port, $1.endpoint) })
        )
    }

    /// - Parameter rows: those of its app. A row reserves a port for the app; the specs say on which addresses it is published.
    private static func publishedPorts(of service: ServiceRow, _ rows: [PortRow]) -> [PublishedPort] {
        var bound: [HostPort: [PublishedPort]] = [:]
        for port in service.spec.ports where port.mode == .ingress && port.hostAddress != nil {
            guard let number = port.hostPort else { continue }
            bound[HostPort(number, protocol: port.protocol), default: []].append(
                PublishedPort(
                    hostPort: number, containerPort: port.containerPort, protocol: port.protocol,
                    hostAddress: port.hostAddress))
        }
        return rows.flatMap { (row: PortRow) -> [PublishedPort] in
            let own: [PublishedPort]? = bound.isEmpty ? nil : bound[HostPort(row.port)]
            if row.service == service.name { return own ?? [row.port] }
            return service.removed ? [] : own ?? []
        }.sorted()
    }

    /// The endpoints of a standalone container, with its name and host name among the aliases.
    private static func namedEndpoints(of spec: ServiceSpec) -> [StandaloneSpec.Endpoint]? {
        guard let own = spec.standalone else { return nil }
        return own.endpoints.map { endpoint in
            var named: StandaloneSpec.Endpoint = endpoint
            named.aliases += [own.name, spec.hostname ?? own.name]
            return named
        }
    }

    /// The reader name of a service. Without readers, the primary serves the reads.
    private static func readers(_ addresses: [IPv4Address], of primary: NamedService) -> NamedService {
        NamedService(
            app: primary.app, service: ServiceSpec.readerName(of: primary.service), isAppDefault: false, vip: nil,
            endpoints: addresses.isEmpty ? primary.endpoints : addresses.sorted(),
            aliases: primary.isAppDefault ? [ServiceSpec.readerName(of: primary.app.name)] : [], ports: primary.ports)
    }

    /// Who has each number among the tasks of one service. Of two, as during an update, the one that serves, then the newer.
    private static func replicas(_ tasks: [TaskRow], silent: [NodeID: NodeRow.Liveness]) -> [Int: IPv4Address] {
        var holders: [Int: TaskRow] = [:]
        for task in tasks where task.goal == .run && !task.status.state.isTerminal && task.spec.isInCluster {
            guard let number = task.replica, !task.isQuiet, silent[task.node] != NodeRow.Liveness.down else { continue }
            if let other = holders[number] {
                let isBetter: Bool =
                    isEndpoint(task) == isEndpoint(other) ? task.sequence > other.sequence : isEndpoint(task)
                if !isBetter { continue }
            }
            holders[number] = task
        }
        return holders.mapValues { (task: TaskRow) -> IPv4Address in task.address }
    }

    private static func hosts(_ spec: ServiceSpec, _ replicas: [Int: IPv4Address]) -> [String: IPv4Address] {
        guard let options = spec.options, options.ordinals != nil || options.domainName != nil else { return [:] }
        var hosts: [String: IPv4Address] = [:]
        for (number, address) in replicas.sorted(by: { $0.key > $1.key }) {
            if let name = options.ordinals?.hostname(of: number) ?? spec.hostname { hosts[name.lowercased()] = address }
        }
        return hosts
    }

    /// What is published of a service, and where its health is asked for. What its image declares the state does not tell.
    private static func listening(_ spec: ServiceSpec) -> [HostPort] {
        var ports: Set<HostPort> = []
        for port in spec.ports { ports.insert(HostPort(port.containerPort, protocol: port.protocol)) }
        if let port = spec.health?.probe.port { ports.insert(HostPort(port, protocol: .tcp)) }
        for port in spec.discovery?.ports ?? [] { ports.insert(port.inner) }
        return ports.sorted()
    }

    /// What a service is found by under a former name of its app.
    private static func formerly(_ former: String, _ name: NamedService, siblings: Set<String>) -> [NamedService] {
        var alias = name
        alias.app.name = former
        (alias.aliases, alias.discovery) = ([], nil)
        alias.isAppDefault = name.service == former || siblings == [name.service]
        // It was named like the app, and still is.
        guard name.service == name.app.name, !siblings.contains(former) else { return [alias] }
        alias.isAppDefault = true
        var own = alias
        own.service = former
        return [alias, own]
    }
}
