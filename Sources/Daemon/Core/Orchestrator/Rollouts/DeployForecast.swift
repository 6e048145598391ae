// SPDX-License-Identifier: Apache-2.0
public import Model
internal import Raft
public import Store

/// Where the tasks of a release would be, and what its clients would notice, before there is one.
///
/// Pure: made of the app as it would be right after the deploy, with the tasks it has now, and of the scheduler that places tasks.
/// Tasks follow one another as in a rollout, so that what has no room beside its predecessor finds none here either.
/// - Complexity: for each task that would start, one look at every node.
public struct DeployForecast: Hashable, Sendable {
    public struct Service: Hashable, Sendable {
        public var name: String
        /// New tasks.
        public var starts: [NodeID: Int] = [:]
        /// Tasks that are there and need not be replaced.
        public var stays: [NodeID: Int] = [:]
        /// Replicas without a node, and why.
        public var unplaced = 0
        public var refusal: Reason?
        /// Tasks of now are replaced.
        public var isReplaced = false
        public var interruption = ServicePlanView.Interruption.none
        public var interruptionReason: String?
    }

    /// Sorted by name; without those that leave the app.
    public private(set) var services: [Service] = []

    /// - Parameter addresses: of a node; called once for a node that is to get a task.
    public init(
        _ picture: AppPicture, _ scheduler: Scheduler, addresses: (NodeRow) throws -> Scheduler.Addresses
    ) rethrows {
        let isShared = picture.services.contains(where: { !$0.removed && $0.spec.options?.hostService != nil })
        var maker = Maker(picture: picture, scheduler: scheduler, isShared: isShared)
        let services = picture.services.filter { !$0.removed }.sorted { $0.name < $1.name }
        // Where a service has the network of another one, that one's tasks come first.
        for isGuest in [false, true] {
            for service in services where (service.spec.options?.hostService != nil) == isGuest {
                let made = try maker.forecast(service, addresses)
                self.services.append(made)
            }
        }
        self.services.sort { $0.name < $1.name }
    }
}

/// One picture and scheduler for all services: what one gets is gone for the next.
private struct Maker {
    typealias Read = (NodeRow) throws -> Scheduler.Addresses

    /// Where some service has the network of another one, its tasks are those there would be by now: where they are decides where
    /// others go.
    var picture: AppPicture
    var scheduler: Scheduler
    let isShared: Bool
    /// Nodes of tasks that have ended by now, by service. Only where some service has the network of another one.
    var ended: [String: [NodeID]] = [:]
    /// Of tasks that never are: they only have to differ.
    var random = SplitMix64(seed: 1)

    mutating func forecast(_ service: ServiceRow, _ read: Read) rethrows -> DeployForecast.Service {
        var result = DeployForecast.Service(name: service.name)
        let there = picture.tasks.filter { task in
            task.service == service.name && task.goal == .run
                && (!picture.down.contains(task.node) || task.spec.isBoundToNodes || task.isOver)
        }
        // Guests of a service without tasks have no network: none of them runs.
        if isShared, picture.stoppedServices.contains(service.name) {
            for task in there { end(task) }
            addInterruption(ofGuest: service, among: there, to: &result)
            return result
        }
        let mayReload = !picture.hasGuests(service) && !picture.isComing(service)
        let down = picture.down
        func stays(_ task: TaskRow) -> Bool {
            task.generation == service.generation
                || mayReload && !down.contains(task.node) && task.takesFiles(of: service.spec)
        }
        let old = there.filter { !stays($0) }
        var current = there.filter(stays)
        result.isReplaced = !old.isEmpty
        (result.interruption, result.interruptionReason) = interruption(
            of: service, replacing: old.filter { !$0.status.state.isTerminal },
            among: there.count { !$0.status.state.isTerminal })
        if let nodes = picture.globals[service.name] {
            current.removeAll { !nodes.keep.contains($0.node) }
            let missing = nodes.take.subtracting(current.map(\.node))
            for task in old { end(task) }
            let creation = Rollout.Creation(service: service, count: missing.count, nodes: missing)
            try place(creation, &result, read)
        } else if picture.isComing(service) {
            // Beside all old ones, but for what they have outlived.
            let former = picture.former[service.name]?.generation
            for task in old where task.generation != former { end(task) }
            let creation = Rollout.Creation(service: service, count: max(0, service.replicas - current.count))
            try place(creation, &result, read)
        } else if service.spec.hasReplicaVolumes {
            current.removeAll { ($0.replica ?? .max) > service.replicas }
            let kept = Set(current.compactMap(\.replica))
            let missing = ReplicaVolumes.numbers(of: service.replicas).filter { !kept.contains($0) }
            for task in old { end(task) }
            let creation = Rollout.Creation(service: service, count: missing.count, replicas: missing)
            try place(creation, &result, read)
        } else {
            // What writes a volume stays where that is.
            let apart: Set<TaskID> = service.spec.hasWritableVolume ? [] : picture.apart(service)
            let moving = current.filter { apart.contains($0.id) && !$0.isOver }
            if !moving.isEmpty { current.removeAll { apart.contains($0.id) && !$0.isOver } }
            // Those that answer stay first, then the lowest numbers.
            current.sort { ($0.status.ready ? 0 : 1, $0.replica ?? 0) < ($1.status.ready ? 0 : 1, $1.replica ?? 0) }
            for task in current.dropFirst(service.replicas) { forget(task) }
            current = Array(current.prefix(service.replicas))
            try follow(service, old + moving, service.replicas - current.count, &result, read)
        }
        for task in current { result.stays[task.node, default: 0] += 1 }
        addInterruption(ofGuest: service, among: there, to: &result)
        return result
    }

    /// One by one, each before or after the task whose place it takes.
    private mutating func follow(
        _ service: ServiceRow, _ old: [TaskRow], _ count: Int, _ result: inout DeployForecast.Service, _ read: Read
    ) rethrows {
        var leaving = old.sorted { ($0.replica ?? 0, $0.sequence) < ($1.replica ?? 0, $1.sequence) }
        // What only moves finds what it needs on its next node.
        let endsFirst = cause(of: service) != nil && leaving.contains { $0.generation != service.generation }
        while leaving.count > max(0, count) { end(leaving.removeLast()) }
        for done in 0..<max(0, count) {
            // More of them than before: nothing ends for those.
            let hasPredecessor = !leaving.isEmpty && leaving.count >= count - done
            if endsFirst, hasPredecessor { end(leaving.removeFirst()) }
            try place(Rollout.Creation(service: service, count: 1), &result, read)
            guard result.unplaced == 0 else {
                result.unplaced = count - done
                return
            }
            if !endsFirst, hasPredecessor { end(leaving.remove(at: followed(among: leaving, service))) }
        }
    }

    /// Whose place a new task has taken: that of the oldest one of another release, which gives its number away first; of those
    /// that only move, that with the highest number; of those without numbers, the youngest.
    /// - Parameter leaving: not empty.
    private func followed(among leaving: [TaskRow], _ service: ServiceRow) -> Int {
        func rank(_ place: Int) -> (Int, UInt64) { (leaving[place].status.ready ? 1 : 0, leaving[place].sequence) }
        let givers = leaving.indices.filter {
            leaving[$0].generation != service.generation && leaving[$0].replica != nil
        }
        return givers.min { rank($0) < rank($1) } ?? leaving.count - 1
    }

    /// Step by step where the rollout does so, as one task beside another.
    private mutating func place(
        _ creation: Rollout.Creation, _ result: inout DeployForecast.Service, _ read: Read
    ) rethrows {
        var missing = creation.count
        while missing > 0 {
            var next = creation
            next.count = missing
            guard let step = picture.keepingTogether([next]).first else {
                let host = creation.service.spec.options?.hostService ?? ""
                let reason = Reason(
                    .waiting, "waiting for `\(host)`, whose \(creation.service.spec.sharedPart) it shares")
                result.refusal = result.refusal ?? reason
                break
            }
            let assigned = try scheduler.assign(step, using: &random, addresses: read)
            for task in assigned.tasks {
                result.starts[task.node, default: 0] += 1
                if isShared { picture.tasks.append(TaskRow(foreseen: task, of: creation.service)) }
            }
            missing -= assigned.tasks.count
            guard let refusal = assigned.refusal else { continue }
            result.refusal = result.refusal ?? refusal
            break
        }
        result.unplaced += max(0, missing)
        // Guests do not wait for hosts that find no node.
        if missing > 0 { picture.refusal = picture.refusal ?? result.refusal }
    }

    /// What it took of its node is free for others.
    private mutating func end(_ task: TaskRow) {
        scheduler.free(task)
        forget(task)
    }

    /// No other can be beside it from here on.
    private mutating func forget(_ task: TaskRow) {
        guard isShared else { return }
        picture.tasks.removeAll { $0.id == task.id }
        if !task.status.state.isTerminal { ended[task.service, default: []].append(task.node) }
    }

    // MARK: - What clients notice

    private func interruption(
        of service: ServiceRow, replacing old: [TaskRow], among count: Int
    ) -> (ServicePlanView.Interruption, String?) {
        guard !old.isEmpty, service.replicas > 0 else { return (.none, nil) }
        var cause = cause(of: service)
        if cause == nil, let full = picture.globals[service.name]?.full, old.contains(where: { full.contains($0.node) })
        {
            cause = "its node does not have the resources for both the old and the new task"
        }
        guard let cause else { return (.none, nil) }
        let batch = service.spec.update?.parallelism ?? 1
        return (batch > 0 && count > batch ? .oneByOne : .stoppedFirst, cause)
    }

    /// The network of a task ends with it: who has it as well answers nobody until the next one is there.
    /// - Parameter tasks: those that the guest has now.
    private func addInterruption(
        ofGuest service: ServiceRow, among tasks: [TaskRow], to result: inout DeployForecast.Service
    ) {
        guard let name = service.spec.options?.hostService, let nodes = ended[name],
            result.interruption != .stoppedFirst
        else { return }
        let serving = tasks.filter { !$0.status.state.isTerminal }
        let cutOff = serving.filter { nodes.contains($0.node) }
        guard !cutOff.isEmpty else { return }
        let host = picture.services.first { $0.name == name && !$0.removed }
        let batch = host?.spec.update?.parallelism ?? 1
        let isInTurn = batch > 0 && min(nodes.count, serving.count) > batch
        result.interruption = isInTurn || cutOff.count < serving.count ? .oneByOne : .stoppedFirst
        result.interruptionReason = "it shares the network of `\(name)`, whose task is replaced"
    }

    private func cause(of service: ServiceRow) -> String? {
        if let cause = Self.cause(service.spec) { return cause }
        return service.spec.update?.order == nil && picture.hasGuests(service)
            ? "other services share its network and can be attached to only one of its tasks" : nil
    }

    /// Why a task can only start once the one before it has ended; nil where both may run.
    private static func cause(_ spec: ServiceSpec) -> String? {
        if spec.isBoundToNodes {
            let mount = spec.mounts.first(where: \.writesToNode)
            return "the old and the new task must not write to `\(mount?.target ?? "its volume")` at the same time"
        }
        if let port = spec.hostPorts.first { return "only one task on a node can use host port \(port.hostPort)" }
        switch spec.update?.order {
        case .stopFirst?: return "its update order is stop-first"
        case .startFirst?: return nil
        case nil where spec.writesExport:
            return "it writes to an NFS export or a shared host path, and has no update order set"
        case nil:
            if let host = spec.options?.networkOf {
                return "the old and the new task cannot listen on the same port in the network of `\(host)`"
            }
            return spec.resources.reservedDevices == nil ? nil : "only one task can use a reserved device"
        }
    }
}
