// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// All that decisions about one app are made from, read at one moment.
public struct AppPicture: Hashable, Sendable {
    public var app: AppRow
    public var services: [ServiceRow]
    /// Oldest first.
    public var tasks: [TaskRow]
    public var rollout: RolloutRow?
    /// What people say about the rollout while it is under way.
    public var guide: RolloutGuideRow?
    /// Services whose release waits for a command of theirs to end well.
    public var openCommands: Set<String> = []
    /// Tasks that run beside others and get no traffic.
    public var quiet: [QuietGeneration] = []
    /// While a rollout keeps two releases side by side: services as the one before has them, by name.
    public var former: [String: ServiceRow] = [:]
    /// The job whose copies its tasks are; nil for an app.
    public var job: JobRow?
    /// No tasks are wanted until it is started again.
    public var isStopped = false
    /// Services of which none are wanted while the others run.
    public var stoppedServices: Set<String> = []
    /// Nodes that are down: what they run counts as lost.
    public var down: Set<NodeID>
    /// Names of nodes that do not answer, those that are down among them: nobody knows what their tasks do.
    public var silent: [NodeID: String] = [:]
    /// Tasks whose turn it is to move to a better node.
    public var moving: Set<TaskID> = []
    /// Nodes that are to be empty.
    public var drained: Set<NodeID>
    /// Names of nodes that take no new tasks, those that are down among them. Only for services with a volume for each replica.
    public var closed: [NodeID: String] = [:]
    /// Per service with a volume for each replica, the numbers whose volumes are on such nodes.
    public var away: [String: Set<Int>] = [:]
    /// By name, for the services that have an operator.
    public var roles: [String: ServiceRoles] = [:]
    /// Per global service, the nodes that are to have a task of it, and those that may keep the one they have.
    public var globals: [String: GlobalNodes] = [:]
    /// Why tasks it lacks found no node when the leader last looked for one.
    public var refusal: Reason?
    /// Since when their nodes say of tasks that they cannot start them, as far as this leader has heard.
    public var startFaults: [TaskID: Timestamp] = [:]
    /// Since when the node that decides leads: what happened before, nodes may have yet to tell it.
    public var ledSince: Timestamp?
    /// Services that nobody asks for, by name.
    public var asleep: [String: SleepingService] = [:]
    /// Replicas, by service, that are not there as long as a job has their devices.
    public var lent: [String: Int] = [:]
    /// The last time such a job ended.
    public var lentUntil: Timestamp?
    /// Where volumes lie. Only where a service has the network of another one.
    var guestHomes: [ObjectKey: NodeID] = [:]
    /// Read while a rollout is under way.
    public var health: [TaskID: TaskHealthRow] = [:]
    /// The last failures of tasks that have restarted several times, newest first.
    public var incidents: [TaskID: [TaskIncident]] = [:]
    /// A task proves a release good once it has answered for so long.
    public var minHealthyMilliseconds: Int64 {
        get { isAutomaticUpdate ? max(configuredMinHealthy, Self.updateWatchMilliseconds) : configuredMinHealthy }
        set { configuredMinHealthy = newValue }
    }
    private var configuredMinHealthy: Int64 = Rollout.minHealthyMillisecondsStandard
    /// The running rollout is an automatic update of an app with routes.
    public var isAutomaticUpdate: Bool = false

    /// The start of the author of an automatic update.
    public static let updateAuthor: String = "auto_update ("
    /// No user watches an automatic update, so the leader needs this time to test the app's routes.
    public static let updateWatchMilliseconds: Int64 = 30_000

    public init(
        app: AppRow, services: [ServiceRow], tasks: [TaskRow], rollout: RolloutRow?, down: Set<NodeID> = [],
        drained: Set<NodeID> = []
    ) {
        self.app = app
        self.services = services
        self.tasks = tasks
        self.rollout = rollout
        self.down = down
        self.drained = drained
    }

    /// - Parameter nodes: those of `state`, where they are at hand already.
    public init?(_ state: StateView, _ key: ObjectKey, nodes: [NodeRow]? = nil) throws {
        var cluster: ClusterPicture?
        try self.init(state, key, nodes: nodes, cluster: &cluster)
    }

    /// All apps but those of jobs, by namespace and name. Much quicker than one by one.
    public static func all(_ state: StateView, namespace: String? = nil) throws -> [AppPicture] {
        let nodes = try state.nodes()
        var cluster: ClusterPicture?
        let sleepers = Dictionary(grouping: try SleepingService.all(state), by: \.app)
        return try state.facts(namespace: namespace).map {
            try AppPicture(state, $0, nodes: nodes, sleepers: sleepers[$0.app.key] ?? [], cluster: &cluster)
        }
    }

    /// - Parameter cluster: the one that is kept; few apps ask for it.
    init?(_ state: StateView, _ key: ObjectKey, nodes: [NodeRow]?, cluster: inout ClusterPicture?) throws {
        guard let facts = try state.facts(of: key) else { return nil }
        let maySleep = facts.services.contains { $0.replicas == 0 && !$0.removed }
        let sleepers: [SleepingService] = try maySleep ? SleepingService.all(state, of: key) : []
        try self.init(state, facts, nodes: try nodes ?? state.nodes(), sleepers: sleepers, cluster: &cluster)
    }

    private init(
        _ state: StateView, _ facts: AppFacts, nodes: [NodeRow], sleepers: [SleepingService],
        cluster: inout ClusterPicture?
    ) throws {
        let key = facts.app.key
        self.init(
            app: facts.app, services: facts.services, tasks: facts.tasks, rollout: facts.rollout,
            down: Set(nodes.filter { $0.liveness == .down }.map(\.id)),
            drained: Set(nodes.filter { $0.availability == .drained && $0.liveness != .down }.map(\.id)))
        silent = NodeRow.silent(nodes)
        // A restart cannot keep the files on a node that takes no new task, so the old task need not stop first.
        for (index, task) in facts.tasks.enumerated() where task.files?.generation ?? 0 > task.generation {
            let fits: Bool = nodes.contains {
                $0.id == task.node && $0.availability == .active && Scheduler.suits(task.spec, $0)
            }
            if !fits, task.goal == .run { tasks[index].files = nil }
        }
        isStopped = facts.isStopped
        stoppedServices = facts.stoppedServices
        if services.contains(where: { !$0.removed && $0.spec.options?.hostService != nil }) {
            stoppedServices.formUnion(withoutHosts())
            guestHomes = try state.volumeHomes()
        }
        for sleeper in sleepers { asleep[sleeper.service] = sleeper }
        openCommands = facts.openCommands
        quiet = facts.quiet
        job = facts.job
        for task in tasks where task.goal == .run && task.status.restarts >= CrashLoop.exitsMin {
            incidents[task.id] = try state.incidents(of: task.id)[task.id]
        }
        if services.contains(where: \.spec.hasReplicaVolumes) {
            let closed = nodes.filter { $0.availability != .active || $0.liveness == .down }
            self.closed = Dictionary(closed.map { ($0.id, $0.name) }, uniquingKeysWith: { first, _ in first })
            roles = try state.roles(of: services)[key] ?? [:]
            let homes = closed.isEmpty && roles.isEmpty ? [:] : try state.volumeHomes()
            for service in services where service.spec.hasReplicaVolumes && !service.removed {
                away[service.name] = Set(
                    ReplicaVolumes.numbers(of: service.replicas).filter { number in
                        service.spec.volumes(of: [number]).contains { name in
                            guard let home = homes[key.sibling(name)] else {
                                return false
                            }
                            // An operator replaces the volume of a removed node once there is another node.
                            return self.closed[home] != nil
                                || service.spec.operatorName != nil && !nodes.contains { $0.id == home }
                        }
                    })
            }
        }
        if let rollout, rollout.state == .running {
            health = try state.health(app: key)
            if !rollout.rollingBack {
                if services.contains(where: { $0.spec.automation?.autoUpdate != nil }),
                    try state.releases(of: key, number: rollout.release).first?.author?.hasPrefix(Self.updateAuthor)
                        == true
                {
                    isAutomaticUpdate = try services.contains { try WebPlan.hasRoute(to: $0, state) }
                }
                guide = try state.rolloutGuide(of: key).flatMap { $0.rollout == rollout.id ? $0 : nil }
                if guide != nil || !openCommands.isEmpty || quiet.contains(where: { $0.keptUntil == nil }) {
                    // What has given its traffic away is made up for no more.
                    former = try state.formerServices(of: rollout, now: services).filter { name, service in
                        !quiet.contains { $0.service == name && $0.generation == service.generation }
                    }
                }
            }
        }
        for task in tasks where task.status.reason?.code == .deviceLent {
            guard let id = task.status.reason?.borrowingJob,
                task.isLending(among: tasks.filter { $0.service == task.service }),
                let job = try state.job(key.sibling(id))
            else { continue }
            if let end = job.endedAt {
                lentUntil = max(lentUntil ?? end, end)
            } else {
                lent[task.service, default: 0] += 1
            }
        }
        if tasks.contains(where: \.isMoving) {
            moving = Set(try state.movingTasks(limit: Rebalance.movingMax).filter { $0.app == key }.map(\.id))
        }
        for index in services.indices where services[index].spec.isGlobal && !services[index].removed {
            let service = services[index]
            let fit = nodes.filter {
                $0.availability != .drained && $0.liveness != .down && Scheduler.suits(service.spec, $0)
            }
            let serving = Set(tasks.filter { $0.service == service.name && $0.goal == .run }.map(\.node))
            let able = try Self.withDevices(for: service, among: fit, tasks, state)
            var choice = GlobalNodes(
                take: Set(fit.filter { $0.availability == .active && able.take.contains($0.id) }.map(\.id)),
                keep: able.keep.union(kept(of: service, on: nodes)))
            if service.spec.totalResources.isReserving {
                let has = Set(
                    tasks.filter {
                        $0.service == service.name && $0.goal == .run && $0.generation == service.generation
                    }.map(\.node))
                let missing = choice.take.subtracting(has)
                if !missing.isEmpty {
                    // Of no consequence here: only what is free now is compared.
                    let current = try ClusterPicture.current(&cluster, state, nodes: nodes)
                    choice.full = Scheduler(current, now: app.updatedAt).full(for: service, among: missing)
                }
            }
            globals[service.name] = choice
            // What people see as wanted.
            services[index].replicas = choice.take.union(choice.keep.intersection(serving)).count
        }
    }

    /// Nodes that are to be empty, but for what runs once: that ends by itself, and does not begin again when they take tasks again.
    private func kept(of service: ServiceRow, on nodes: [NodeRow]) -> Set<NodeID> {
        let drained = nodes.filter { $0.availability == .drained && $0.liveness != .down }.map(\.id)
        return Set(drained).intersection(
            tasks.filter { $0.service == service.name && $0.staysToItsEnd(among: services) }.map(\.node))
    }

    /// Nodes that have the devices a global service reserves, whoever uses them now, and those that may keep the task they have: it
    /// runs on when its device is gone.
    private static func withDevices(
        for service: ServiceRow, among nodes: [NodeRow], _ tasks: [TaskRow], _ state: StateView
    ) throws -> (take: Set<NodeID>, keep: Set<NodeID>) {
        let all = Set(nodes.map(\.id))
        guard let wanted = service.spec.resources.reservedDevices else { return (all, all) }
        let devices = try state.devices()
        let take = all.filter { DeviceChoice(devices: devices[$0] ?? [], held: [:]).lack(among: wanted) == nil }
        let kept = tasks.filter {
            $0.service == service.name && $0.goal == .run && $0.generation == service.generation
        }.map(\.node)
        return (take, take.union(all.intersection(kept)))
    }
}

extension AppPicture {
    /// Another is to take its place, since its node is to be empty.
    func mustLeave(_ task: TaskRow) -> Bool {
        drained.contains(task.node) && !task.staysToItsEnd(among: services)
    }
}

extension NodeRow {
    /// Names of those that do not answer.
    public static func silent(_ nodes: [NodeRow]) -> [NodeID: String] {
        Dictionary(nodes.filter { $0.liveness != .ready }.map { ($0.id, $0.name) }, uniquingKeysWith: { $1 })
    }
}

/// Where a global service belongs. `take` is part of `keep`; cordoned nodes are the difference.
public struct GlobalNodes: Hashable, Sendable {
    public var take: Set<NodeID>
    public var keep: Set<NodeID>
    /// Those of `take` that lack processor or memory for the task they are to get. They get it when there is room; nothing
    /// waits for that.
    public var full: Set<NodeID> = []
}

extension TaskRow {
    /// Ended by itself as it should: exit code 0 under a policy that does not start it again.
    public var isCompleted: Bool { goal == .run && status.state == .stopped }

    /// Its process has ended by itself, or never began, and no other will: what is left is to remove its container.
    public var hasEnded: Bool { goal == .run && status.state >= .stopping }

    /// The same, as it should. Its node tells the last state from the exit code, too.
    public var hasEndedWell: Bool { isCompleted || hasEnded && !status.state.isTerminal && status.exitCode == 0 }

    /// Ended by itself, well or not, and is not to be started again.
    public var isOver: Bool {
        if isCompleted { return true }
        guard goal == .run, status.state == .failed else { return false }
        return spec.restart == .no || status.restarts >= spec.options?.restartsMax ?? Int.max
    }

    /// No other begins because its node is to be empty: what runs once goes on to its end where it is.
    ///
    /// Tasks that share a network stay or leave together, so that none is left without it: they stay where all of them run once.
    /// - Parameter services: those of its app.
    public func staysToItsEnd(among services: [ServiceRow]) -> Bool {
        if isOver || spec.standalone != nil { return true }
        guard goal == .run, spec.runsOnce else { return false }
        let host = spec.options?.hostService ?? service
        return services.allSatisfy { other in
            let isBeside = other.name == host || other.spec.options?.hostService == host
            return other.removed || other.name == service || !isBeside || other.spec.runsOnce
        }
    }
}

extension ServiceSpec {
    /// It is expected to end, and not to begin again. What others call, by a published port or with a health check, has no end to
    /// wait for, also where nobody asked for restarts.
    public var runsOnce: Bool {
        restart == .no && ports.isEmpty && health.map { $0.probe == .disabled } ?? true
    }
}
