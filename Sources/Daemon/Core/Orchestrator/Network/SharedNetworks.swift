// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

// A guest joins the network, IPC or PID namespace of another service, its host. It runs where a task of its host runs.

extension AppPicture {
    /// Services that have the network of `service`.
    private func guests(of service: ServiceRow) -> [ServiceRow] {
        services.filter { !$0.removed && $0.spec.options?.hostService == service.name }
    }

    /// Others have its network.
    func hasGuests(_ service: ServiceRow) -> Bool { !guests(of: service).isEmpty }

    /// No task of it has to be where another one is.
    func isAlone(_ service: ServiceRow) -> Bool {
        service.spec.options?.hostService == nil && guests(of: service).isEmpty
    }

    /// Wanted tasks of a service as it is now.
    private func present(_ service: ServiceRow) -> [TaskRow] {
        tasks.filter { task in
            task.service == service.name && task.goal == .run && task.generation == service.generation
        }
    }

    /// Tasks with whose network a guest can be, of the present release and of the one before.
    private func hosts(named name: String) -> [TaskRow] {
        tasks.filter { task in
            task.service == name && task.goal == .run && !task.status.state.isTerminal && !down.contains(task.node)
        }
    }

    /// How many hosts have yet to be placed, or to go to another node. None where the leader found no node for what the app
    /// lacks: guests wait for nothing that may never come.
    private func hostsToCome(named name: String) -> Int {
        guard refusal == nil, let host = services.first(where: { $0.name == name && !$0.removed }), !host.spec.isGlobal
        else { return 0 }
        let staying = tasks.count { task in
            guard task.service == name, task.goal == .run else { return false }
            return task.isOver || task.spec.isBoundToNodes || !down.contains(task.node) && !mustLeave(task)
        }
        return max(0, host.replicas - staying)
    }

    /// How many of these are on each node.
    private static func perNode(_ tasks: [TaskRow]) -> [NodeID: Int] {
        Dictionary(tasks.map { ($0.node, 1) }, uniquingKeysWith: +)
    }

    /// Guests of a service that has no tasks have no network.
    func withoutHosts() -> [String] {
        var names: [String] = []
        for service in services where !service.removed {
            guard let name = service.spec.options?.hostService else { continue }
            let isEmpty = services.contains { $0.name == name && $0.replicas == 0 }
            if isEmpty || stoppedServices.contains(name) { names.append(service.name) }
        }
        return names
    }

    /// Tasks of the present release that are to go to another node: guests whose host went there, and a host that is not where its
    /// guest has its data.
    func apart(_ service: ServiceRow) -> Set<TaskID> {
        if service.spec.isGlobal || isAlone(service) { return [] }
        if let name = service.spec.options?.hostService { return apart(guest: service, from: name) }
        guard let home = home(forHost: service) else { return [] }
        let mine = present(service)
        let strangers = mine.filter { $0.node != home }
        guard mine.count > service.replicas || strangers.count == mine.count, let last = strangers.last else {
            return []
        }
        return [last.id]
    }

    /// Guests without a host on their node, and those that share one while another host has none. Where there are fewer hosts than
    /// guests, sharing is as it should be.
    ///
    /// As long as nothing else changes, one that was told to go is told so until it has gone: its replacement counts as one.
    private func apart(guest service: ServiceRow, from name: String) -> Set<TaskID> {
        let hosts = hosts(named: name)
        if hosts.isEmpty { return [] }
        let all = present(service)
        let staying = all.filter { !mustLeave($0) }
        let replaced = max(0, staying.count - service.replicas)
        var seats = Self.perNode(hosts)
        var cutOff: [TaskID] = [], crowded: [TaskID] = []
        for task in staying where !task.isOver {
            guard let left = seats[task.node] else {
                cutOff.append(task.id)
                continue
            }
            seats[task.node] = left - 1
            if left < 1, service.replicas <= hosts.count { crowded.append(task.id) }
        }
        // Of those that share a host, the youngest go first.
        let going = cutOff + crowded.reversed()
        // A host that is to come may come to their node.
        if hostsToCome(named: name) > 0 { return Set(going.prefix(replaced)) }
        // Nobody is moved for a better place while there is no room for what the app lacks.
        let free = refusal == nil ? seats.filter { !drained.contains($0.key) }.values.reduce(0) { $0 + max(0, $1) } : 0
        let others = cutOff.count + all.count - staying.count
        return Set(going.prefix(cutOff.count + max(0, free + replaced - others)))
    }

    /// Where a host has to be for the data of its guests; nil where it may be anywhere.
    private func home(forHost service: ServiceRow) -> NodeID? {
        for guest in guests(of: service) {
            for name in guest.spec.volumes(of: [Int]()) {
                let home = guestHomes[app.key.sibling(name)]
                if let home, !down.contains(home), !drained.contains(home) { return home }
            }
        }
        return nil
    }

    /// Puts those to create where they belong together; what has to wait for its host is left out.
    func keepingTogether(_ creations: [Rollout.Creation]) -> [Rollout.Creation] {
        guard services.contains(where: { $0.spec.options?.hostService != nil }) else { return creations }
        return creations.compactMap { creation -> Rollout.Creation? in
            if creation.service.spec.isGlobal { return creation }
            if let name = creation.service.spec.options?.hostService { return beside(name, creation) }
            return reachable(creation)
        }
    }

    /// One by one, each beside a host of its own as far as there are enough.
    private func beside(_ name: String, _ creation: Rollout.Creation) -> Rollout.Creation? {
        let hosts = hosts(named: name).filter { !drained.contains($0.node) }
        if hosts.isEmpty { return nil }
        let generation = services.first { $0.name == name }?.generation
        let guests = Self.perNode(present(creation.service).filter { !$0.isOver })
        var creation = creation
        creation.count = min(creation.count, 1)
        // Those of the present release stay: they come first.
        for some in [hosts.filter { $0.generation == generation }, hosts] {
            let free = Self.perNode(some).filter { node, count in count > guests[node] ?? 0 }
            if free.isEmpty { continue }
            creation.nodes = Set(free.keys)
            return creation
        }
        if hostsToCome(named: name) > 0 { return nil }
        creation.nodes = Set(hosts.map(\.node))
        return creation
    }

    /// A host is where its guests can follow.
    private func reachable(_ creation: Rollout.Creation) -> Rollout.Creation {
        let service = creation.service
        let guests = guests(of: service)
        if guests.isEmpty { return creation }
        var creation = creation
        if let home = home(forHost: service), !present(service).contains(where: { $0.node == home }) {
            creation.count = min(creation.count, 1)
            creation.nodes = [home]
        }
        // Guests that are there need not be moved, and have their images: first those that have no host, then those that are
        // about to lose it to this release.
        var homes: Set<NodeID> = []
        for task in tasks where task.goal == .run && guests.contains(where: { $0.name == task.service }) {
            if !task.isOver, !down.contains(task.node), !drained.contains(task.node) { homes.insert(task.node) }
        }
        let hosts = hosts(named: service.name)
        let cutOff = homes.subtracting(hosts.map(\.node))
        let current = hosts.filter { $0.generation == service.generation }
        creation.near = cutOff.isEmpty ? homes.subtracting(current.map(\.node)) : cutOff
        // Only the scheduler sees these mounts, which keep the host with the files of its guests.
        creation.service.spec.mounts += guests.filter { !$0.spec.sharesHostPaths }.flatMap(\.spec.mounts).filter {
            $0.hostPath != nil
        }
        let constraints: [String] = guests.flatMap { $0.spec.placement?.constraints ?? [] }
        if !constraints.isEmpty {
            var placement = service.spec.placement ?? Placement()
            placement.constraints += constraints
            creation.service.spec.placement = placement
        }
        for only in guests.compactMap(\.spec.architectures) {
            creation.service.spec.imageArchitectures =
                creation.service.spec.architectures?.filter(only.contains) ?? only
        }
        return creation
    }
}

// MARK: - On the node

extension NodeReconciler {
    /// The task whose network a container has.
    struct NetworkHost: Hashable, Sendable {
        var task: TaskID
        var address: IPv4Address
        /// Its container when the guest started.
        var container: ContainerID?
        var hostname: String?
    }

    /// Of the newest task of its host that runs here, one without such a guest before others; nil while there is none.
    func networkHost(for row: TaskRow) -> NetworkHost? {
        guard let name = row.spec.options?.hostService else { return nil }
        if row.spec.standalone != nil {
            guard let host = locals[TaskID(name)], host.row.goal == .run, case .up = host.phase else { return nil }
            return NetworkHost(task: host.row.id, address: host.row.address)
        }
        var taken: Set<TaskID> = []
        for local in locals.values where local.row.app == row.app && local.row.service == row.service {
            if local.row.goal == .run, local.row.id != row.id, let host = local.host { taken.insert(host.task) }
        }
        var best: TaskRow?
        for local in locals.values where local.row.app == row.app && local.row.service == name {
            guard local.row.goal == .run, case .up = local.phase else { continue }
            guard let other = best else {
                best = local.row
                continue
            }
            let isFree = !taken.contains(local.row.id), isOtherFree = !taken.contains(other.id)
            if isFree == isOtherFree ? local.row.sequence > other.sequence : isFree { best = local.row }
        }
        return best.map {
            NetworkHost(
                task: $0.id, address: $0.address, container: locals[$0.id]?.container, hostname: $0.spec.hostname)
        }
    }

    /// Why a container is to begin again: its network belongs to a task that ends, and another has taken that one's place.
    ///
    /// So does one that is not to be started again when it ends: a server may be like that, and without its network it can do
    /// nothing. A command before a release must not run twice.
    func lostNetwork(of local: Local) -> Reason? {
        guard let name = local.row.spec.options?.hostService, local.row.goal == .run,
            ReleaseCommand.service(ofTask: local.row.service) == nil
        else { return nil }
        if let id = local.host?.task, let host = locals[id], host.row.goal == .run {
            switch host.phase {
            // A container that begins again keeps its network.
            case .waiting, .starting, .up: return nil
            default: break
            }
        }
        guard networkHost(for: local.row) != nil else { return nil }
        return Reason(.replaced, "`\(name)`, whose \(local.row.spec.sharedPart) it shares, was replaced")
    }
}
