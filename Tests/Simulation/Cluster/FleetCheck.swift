// SPDX-License-Identifier: Apache-2.0

internal import Model
internal import Store

/// What must hold of a fleet, whatever happens to it. Keeps its own books, from the rows as they are committed.
struct FleetCheck {
    private(set) var nodes: [NodeID: NodeRow] = [:]
    /// As they were before what is being committed: a task may come just before its node changes.
    private var nodesBefore: [NodeID: NodeRow] = [:]
    private(set) var hasJoined: Set<NodeID> = []
    private var living: [TaskID: TaskRow] = [:]
    private var places: [TaskID: NodeID] = [:]
    private var addresses: [IPv4Address: TaskID] = [:]
    private var cpu: [NodeID: Int] = [:]
    private var memory: [NodeID: Int64] = [:]
    /// Tasks that are wanted, per node, of each service and generation.
    private var wanted: [String: [NodeID: Int]] = [:]
    private var volumes: [String: [TaskID: NodeID]] = [:]
    /// What each task ever placed writes: its containers may outlive what the state knows of it.
    private var written: [TaskID: [String]] = [:]
    /// For each host path, the task that has written to it last.
    private var pathWriters: [String: (task: TaskID, node: NodeID)] = [:]
    /// Those of these tasks that the state still has. Without one, their app may have been deleted.
    private var knownWriters: Set<TaskID> = []
    private var shortSince: [ObjectKey: UInt64] = [:]
    private(set) var placed = 0
    /// The tenant's tasks that count against its quota. One whose node was down does not: it has been replaced.
    private var counted: Set<TaskID> = []

    static let tenantApp = ObjectKey(namespace: "team", name: "tenant")
    static let tenantTasks = 4

    func node(of task: TaskID) -> NodeID? { places[task] }
    func hasRunningTasks(of service: ServiceRow) -> Bool {
        let counts: [NodeID: Int] = wanted["\(service.app)/\(service.name)/\(service.generation)"] ?? [:]
        return counts.contains { $0.value > 0 && nodes[$0.key]?.liveness == .ready }
    }
    mutating func forget(_ task: TaskID) { places[task] = nil }

    /// Called for each commit, before its tasks are followed.
    /// - Parameter rows: nil when no node has changed.
    mutating func update(nodes rows: [NodeRow]?) {
        nodesBefore = nodes
        guard let rows else { return }
        let next = Dictionary(rows.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
        nodes = next
        hasJoined.formUnion(next.keys)
        counted = counted.filter { id in living[id].flatMap { next[$0.node] }.map { $0.liveness != .down } ?? false }
    }

    // MARK: - Task by task

    private static func service(_ row: TaskRow) -> String { "\(row.app)/\(row.service)/\(row.generation)" }

    mutating func follow(_ id: TaskID, _ row: TaskRow?) -> Violation? {
        let old = living[id]
        if let old { leave(old) }
        if let row { places[id] = row.node } else { knownWriters.remove(id) }
        if let row, !row.status.state.isTerminal, let path = row.spec.hostDataPaths.first {
            if let last = pathWriters[path], last.node != row.node, knownWriters.contains(last.task), old == nil {
                return Violation(.pathsStay, "task \(id) is on \(row.node), but \(path) was written on \(last.node)")
            }
            if row.status.startedAt != nil, old?.status.startedAt == nil {
                pathWriters[path] = (id, row.node)
                knownWriters.insert(id)
            }
        }
        guard let row, !row.status.state.isTerminal else {
            living[id] = nil
            counted.remove(id)
            return nil
        }
        living[id] = row
        if let other = addresses[row.address], other != id {
            return Violation(.addressesOnce, "\(row.address) is of \(other) and of \(id)")
        }
        addresses[row.address] = id
        cpu[row.node, default: 0] += row.spec.resources.reservedCpuMillis ?? 0
        memory[row.node, default: 0] += row.spec.resources.reservedMemoryBytes ?? 0
        if row.goal == .run { wanted[Self.service(row), default: [:]][row.node, default: 0] += 1 }
        let names = Self.written(by: row)
        for name in names {
            volumes[name, default: [:]][id] = row.node
            let writers = volumes[name] ?? [:]
            let homes = Set(writers.values)
            if homes.count > 1 {
                return Violation(.volumesOnce, "volume \(name) is written on \(homes.sorted())")
            }
            if row.spec.hasReplicaVolumes, writers.count > 1 {
                return Violation(
                    .volumesOnce, "volume \(name) of one replica is written by \(writers.keys.sorted())")
            }
        }
        guard old == nil else { return nil }
        if ReleaseCommand.service(ofTask: row.service) != nil {
            let others = living.values.filter { $0.app == row.app && ReleaseCommand.service(ofTask: $0.service) != nil }
            if others.count > 1 {
                return Violation(.jobsCounted, "\(row.app) runs the commands \(others.map(\.id).sorted()) at a time")
            }
        }
        placed += 1
        if row.app == Self.tenantApp, nodes[row.node]?.liveness != .down { counted.insert(id) }
        if !names.isEmpty { written[id] = names }
        if let fault = fault(of: row, on: nodes[row.node]), self.fault(of: row, on: nodesBefore[row.node]) != nil {
            return Violation(.placedWell, "task \(id) of \(row.app) on \(row.node): \(fault)")
        }
        return nil
    }

    private mutating func leave(_ row: TaskRow) {
        if addresses[row.address] == row.id { addresses[row.address] = nil }
        cpu[row.node, default: 0] -= row.spec.resources.reservedCpuMillis ?? 0
        memory[row.node, default: 0] -= row.spec.resources.reservedMemoryBytes ?? 0
        if row.goal == .run { wanted[Self.service(row)]?[row.node, default: 0] -= 1 }
        for name in Self.written(by: row) { volumes[name]?[row.id] = nil }
    }

    private static func written(by row: TaskRow) -> [String] {
        row.spec.mounts.isEmpty ? [] : row.ownSpec.writtenVolumes
    }

    /// Why a task may not be where it was put; nil when it may. Says by itself what the scheduler ought to know.
    private func fault(of row: TaskRow, on node: NodeRow?) -> String? {
        guard let node else { return "there is no such node" }
        if node.liveness != .ready { return "it is \(node.liveness.rawValue)" }
        if node.availability != .active { return "it is \(node.availability.rawValue)" }
        if cpu[node.id] ?? 0 > node.cpuMillis { return "\(cpu[node.id] ?? 0) of \(node.cpuMillis) are promised" }
        if memory[node.id] ?? 0 > node.memoryBytes { return "more memory is promised than it has" }
        if let fault = Self.fault(of: row.spec, on: node) { return fault }
        let most = row.spec.isGlobal ? 1 : row.spec.placement?.maxReplicasPerNode
        if let most, let has = wanted[Self.service(row)]?[node.id], has > most { return "it has \(has) of them" }
        return nil
    }

    /// Of what was asked for, not of what is going on.
    private static func fault(of spec: ServiceSpec, on node: NodeRow) -> String? {
        let placement = spec.placement ?? Placement()
        for taint in node.taints where !placement.tolerations.contains(taint) { return "it has the taint \(taint)" }
        for constraint in placement.constraints {
            let words = constraint.split(separator: " ").map(String.init)
            guard words.count == 3, words[0].hasPrefix("node.labels.") else { return "what is `\(constraint)`" }
            let label = node.labels[String(words[0].dropFirst("node.labels.".count))]
            if (label == words[2]) != (words[1] == "==") { return "it does not meet \(constraint)" }
        }
        return nil
    }

    // MARK: - All at once

    /// So long the leader may take to notice and to say.
    private static let saidMilliseconds: UInt64 = 5_000

    /// An app's domain always has a route, and after a rollout its routes are exactly those of the release.
    private static func routeFault(_ view: StateView) throws -> String? {
        for (app, rows) in Dictionary(grouping: try view.webRoutes(namespace: "default"), by: \.app) {
            guard try view.app(app)?.deleting == false else { return "\(app) is gone, but has routes" }
            guard rows.contains(where: { $0.address.path == "/" }) else { return "\(app) has lost its main route" }
            guard [.succeeded, .rolledBack].contains(try view.rollout(app: app)?.state) else { continue }
            let written = Dictionary(uniqueKeysWithValues: rows.map { ($0.address, $0.spec) })
            if try written != view.declaredRoutes(of: app) { return "\(app) has the routes \(rows.map(\.address))" }
        }
        return nil
    }

    /// Whoever is short of tasks is so with a reason; no volume is written by two containers of one machine.
    mutating func look(at fleet: Fleet) throws -> Violation? {
        // A rolling update may have one task more.
        if counted.count > Self.tenantTasks + 1 {
            return Violation(.quotasHold, "\(Self.tenantApp) has the tasks \(counted.sorted())")
        }
        guard fleet.now % 1_000 == 0 else { return nil }
        let gone = Set(try fleet.state.read { try $0.nodeKeys() }.keys).subtracting(nodes.keys)
        if let node = gone.min() { return Violation(.keysBelong, "the state has a key of \(node)") }
        var reserved: [NodeID: Int64] = [:]
        for row in living.values where row.goal == .run && nodes[row.node]?.liveness == .ready {
            reserved[row.node, default: 0] += row.spec.resources.reservedMemoryBytes ?? 0
        }
        if let node = reserved.filter({ $0.value > nodes[$0.key]?.memoryBytes ?? 0 }).keys.min() {
            return Violation(.sizesFit, "\(node) has reserved \(reserved[node] ?? 0) bytes")
        }
        if let fault = try fleet.state.read({ try Self.routeFault($0) }) { return Violation(.routesFollow, fault) }
        if let violation = try fleet.checkClaims() { return violation }
        if let violation = try fleet.checkSessions() { return violation }
        let (apps, services, jobKeys, running) = try fleet.state.read {
            (try $0.apps(), try $0.services(), try $0.jobKeys(), try $0.jobs(state: .running))
        }
        for job in running {
            if let fault = try Self.fault(of: job, fleet) { return Violation(.jobsCounted, fault) }
        }
        var mine: [ObjectKey: [TaskRow]] = [:]
        for row in living.values { mine[row.app, default: []].append(row) }
        let stopped = try fleet.stoppedApps()
        // They begin anew when they start.
        for key in stopped { shortSince[key] = nil }
        for key in apps.filter({ !$0.deleting && !stopped.contains($0.key) && !jobKeys.contains($0.key) }).map(\.key) {
            let tasks = mine[key] ?? []
            let short = services.filter { $0.app == key && !$0.removed && isShort($0, tasks) }
            guard !short.isEmpty, try !isExplained(key, tasks, fleet) else {
                shortSince[key] = nil
                continue
            }
            let since = shortSince[key] ?? fleet.now
            shortSince[key] = since
            if fleet.now - since > Self.saidMilliseconds {
                return Violation(
                    .reasonsGiven,
                    "app \(key) has too few tasks since \(since) ms and nobody says why: \(tasks.count) living of "
                        + "\(short.map(\.replicas)), rollout "
                        + "\(try fleet.state.read { try $0.rollout(app: key) }?.state.rawValue ?? "none")")
            }
        }
        // What runs on a machine that was removed writes data of its own: nobody reads it any more.
        for machine in fleet.machines.values.sorted(by: { $0.id < $1.id }) where !machine.isRemoved {
            var writers: [String: ContainerID] = [:]
            for container in machine.running {
                for name in written[container.task] ?? [] {
                    if let other = writers.updateValue(container.id, forKey: name) {
                        return Violation(.volumesOnce, "volume \(name) is written by \(other) and \(container.id)")
                    }
                }
            }
        }
        return nil
    }

    /// What is wrong with how often its copies were begun.
    static func fault(of job: JobRow, _ fleet: Fleet) throws -> String? {
        guard job.startedAt != nil else { return nil }
        // Whoever had to leave its node was not tried, it was moved.
        let all = try fleet.state.read { try $0.tasks(app: job.key) }
        let tries = all.filter { $0.status.reason?.code != .nodeDrained }
        let most = job.spec.service.replicas * (1 + job.spec.retries)
        // But for one that runs once: that has begun once, whatever becomes of its node.
        let begun = all.count { $0.status.startedAt != nil }
        if job.spec.retries == 0, begun > most { return "job \(job.key) began \(begun) times, not \(most)" }
        if tries.count > most { return "job \(job.key) was tried \(tries.count) times, not \(most)" }
        var counts: [Int: Int] = [:]
        for task in tries { counts[task.replica ?? 1, default: 0] += 1 }
        if job.spec.retries > 0, let times = counts.values.max(), times > 1 + job.spec.retries {
            return "a copy of job \(job.key) was tried \(times) times, not \(1 + job.spec.retries)"
        }
        // Its container may still have to be removed.
        let done = tries.count { (task: TaskRow) -> Bool in
            guard task.goal == .run else { return false }
            return task.status.state == .stopping ? task.status.exitCode == 0 : task.status.state == .stopped
        }
        guard job.state == .completed, done != job.spec.service.replicas else { return nil }
        return "job \(job.key) completed with \(done) of \(job.spec.service.replicas) copies"
    }

    private func isShort(_ service: ServiceRow, _ tasks: [TaskRow]) -> Bool {
        let wanted = tasks.filter { $0.service == service.name && $0.goal == .run }
        guard service.spec.isGlobal else { return wanted.count < service.replicas }
        return !fit(for: service).subtracting(wanted.map(\.node)).isEmpty
    }

    /// Nodes that are to have a task of a global service.
    private func fit(for service: ServiceRow) -> Set<NodeID> {
        Set(
            nodes.values.filter {
                $0.availability == .active && $0.liveness == .ready && Self.fault(of: service.spec, on: $0) == nil
            }.map(\.id))
    }

    /// The leader says why, or the app does: its release failed, or waits for what it has begun.
    private func isExplained(_ key: ObjectKey, _ tasks: [TaskRow], _ fleet: Fleet) throws -> Bool {
        if fleet.refusals[key] != nil { return true }
        // The next one with its number, and its volume, begins when it has ended.
        if tasks.contains(where: { $0.goal == .stop && $0.spec.hasReplicaVolumes }) { return true }
        // Its release waits for a command, and says so.
        if try !fleet.state.read({ try $0.openCommands(of: key) }).isEmpty { return true }
        guard let rollout = try fleet.state.read({ try $0.rollout(app: key) }) else { return false }
        if rollout.state == .failed { return rollout.reason != nil }
        return rollout.state == .running && tasks.contains { !$0.status.ready || $0.goal == .stop }
    }

    /// Whether no node may take one more task of a service, or one of those with a volume of their own that are missing, by
    /// the books kept here.
    private func isFull(for service: ServiceRow, _ homes: [ObjectKey: NodeID]) -> Bool {
        guard service.spec.hasReplicaVolumes else { return isFull(for: service, service.spec.writtenVolumes, homes) }
        let there = Set(
            living.values.filter { $0.app == service.app && $0.service == service.name && $0.goal == .run }
                .compactMap(\.replica))
        return ReplicaVolumes.numbers(of: service.replicas).contains { number in
            !there.contains(number) && isFull(for: service, service.spec.replica(number).writtenVolumes, homes)
        }
    }

    private func isFull(for service: ServiceRow, _ volumes: [String], _ homes: [ObjectKey: NodeID]) -> Bool {
        let resources = service.spec.resources
        let most = service.spec.isGlobal ? 1 : service.spec.placement?.maxReplicasPerNode
        let has = wanted["\(service.app)/\(service.name)/\(service.generation)"] ?? [:]
        return nodes.values.allSatisfy { node in
            if node.availability != .active || node.liveness != .ready { return true }
            if Self.fault(of: service.spec, on: node) != nil { return true }
            if let most, has[node.id] ?? 0 >= most { return true }
            if (cpu[node.id] ?? 0) + (resources.reservedCpuMillis ?? 0) > node.cpuMillis { return true }
            if (memory[node.id] ?? 0) + (resources.reservedMemoryBytes ?? 0) > node.memoryBytes { return true }
            let addressed: Int = living.values.count { $0.node == node.id }
            if addressed >= AddressPool.containerOffsets(of: node.subnet).count { return true }
            if service.spec.hostDataPaths.contains(where: { pathWriters[$0]?.node ?? node.id != node.id }) {
                return true
            }
            return volumes.contains { name in
                homes[ObjectKey(namespace: service.app.namespace, name: name)].map { $0 != node.id } ?? false
            }
        }
    }

    private func isKept(_ row: TaskRow) -> Bool {
        row.spec.isGlobal && nodes[row.node]?.availability == .cordoned
            || row.spec.hasReplicaVolumes && nodes[row.node]?.availability != .active
    }

    /// What still keeps a healed fleet from being as it is wanted; nil when nothing does.
    ///
    /// Only this may stay undone: what writes a volume stays on a drained node, where its data is. A node that takes nothing
    /// new keeps its task of a global service, and those with volumes of their own. And what finds no node, as the leader says
    /// and these books confirm, is missing, or keeps the task that was to be replaced.
    func difference(of fleet: Fleet) throws -> String? {
        // Schedules go on.
        if let job = fleet.books.unfinished(after: 30_000, now: fleet.time) { return job }
        let (all, homes, deleting, jobKeys) = try fleet.state.read { state in
            (
                try state.services(), try state.volumeHomes(), try state.apps().filter(\.deleting).map(\.key),
                try state.jobKeys()
            )
        }
        let services = all.filter { !jobKeys.contains($0.app) }
        let living = living.filter { !jobKeys.contains($0.value.app) }
        if let key = deleting.first(where: { !jobKeys.contains($0) }) { return "app \(key) is still being deleted" }
        let stopped = try fleet.stoppedApps()
        if let row = living.values.first(where: { stopped.contains($0.app) }) {
            return "task \(row.id) of the stopped app \(row.app) is still \(row.status.state)"
        }
        let full = Set(
            services.filter { !$0.removed && fleet.refusals[$0.app] != nil && isFull(for: $0, homes) }.map(\.app))
        let drained = Set(nodes.values.filter { $0.availability == .drained }.map(\.id))
        for row in living.values where drained.contains(row.node) {
            if row.goal == .run, row.spec.hasWritableVolume, !row.spec.isGlobal { continue }
            if row.goal == .run, full.contains(row.app) { continue }
            let rollout = try fleet.state.read { try $0.rollout(app: row.app) }
            return "task \(row.id) of \(row.app) is still on the drained \(row.node), rollout "
                + "\(rollout?.state.rawValue ?? "none") \(rollout?.reason?.message ?? ""), \(row.goal) \(row.status.state), "
                + "refused: \(fleet.refusals[row.app]?.message ?? "no")"
        }
        for row in living.values where row.goal == .stop { return "task \(row.id) of \(row.app) is still stopping" }
        for row in living.values where !row.status.ready { return "task \(row.id) of \(row.app) is not ready" }
        var have: [ObjectKey: [String: [TaskRow]]] = [:]
        for row in living.values { have[row.app, default: [:]][row.service, default: []].append(row) }
        for service in services where !service.removed && !stopped.contains(service.app) {
            let mine = have[service.app]?[service.name] ?? []
            if full.contains(service.app) { continue }
            if let old = mine.first(where: { $0.generation != service.generation && !isKept($0) }) {
                let rollout = try fleet.state.read { try $0.rollout(app: service.app) }
                let tasks = mine.map { "\($0.id) of generation \($0.generation) on \($0.node)" }.sorted()
                return "\(service.app) has the old task \(old.id) on \(old.node) \(nodes[old.node]?.state ?? "gone"), "
                    + "rollout \(rollout?.state.rawValue ?? "none") \(rollout?.reason?.message ?? ""), tasks \(tasks), "
                    + "refused: \(fleet.refusals[service.app]?.message ?? "no")"
            }
            let numbers = mine.compactMap(\.replica)
            if Set(numbers).count != mine.count { return "\(service.app) has the replicas \(numbers.sorted())" }
            if service.spec.isGlobal {
                if let first = fit(for: service).subtracting(mine.map(\.node)).min() {
                    return "\(service.app) is missing on \(first)"
                }
            } else if mine.count != service.replicas {
                return "\(service.app) has \(mine.count) of \(service.replicas): "
                    + (fleet.refusals[service.app]?.message ?? "no reason")
            }
        }
        var stray: Set<TaskID> = []
        for machine in fleet.machines.values where !machine.isRemoved {
            stray.formUnion(machine.containers.values.map(\.task.pod).filter { self.living[$0]?.node != machine.id })
        }
        return stray.min().map { "a container of \($0) is left over" }
    }
}

extension ServiceSpec {
    fileprivate var writtenVolumes: [String] {
        mounts.compactMap { mount in
            guard case .volume(let name) = mount.source, !mount.readOnly else { return nil }
            return name
        }
    }
}
