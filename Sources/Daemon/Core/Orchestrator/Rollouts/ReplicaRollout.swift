// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Raft
internal import Store

/// Services whose replicas have volumes of their own: each number seen by itself.
///
/// A task stays where its volume is. The next one with its number begins once it has ended, and not before its node takes new
/// tasks: until then it keeps the release it has, and nothing waits for it.
extension Rollout {
    /// Every number is there whose node takes tasks, and what could be replaced was.
    func hasConvergedByNumber(_ service: ServiceRow) -> Bool {
        let serving = tasks(of: service).filter { $0.goal == .run }
        let missing = picture.missingReplicas(of: service)
        guard serving.count + missing.count == service.replicas, isAway(missing, service) else { return false }
        let open = serving.filter { picture.closed[$0.node] == nil }
        return open.allSatisfy { $0.generation == service.generation && isStable($0) }
            && (!open.isEmpty || missing.isEmpty && serving.allSatisfy { $0.generation == service.generation })
    }

    /// The volumes of all these replicas are on nodes that take no tasks: nothing waits for them.
    func isAway(_ replicas: [Int], _ service: ServiceRow) -> Bool {
        Set(replicas).isSubset(of: picture.away[service.name] ?? [])
    }

    func convergeByNumber(_ service: ServiceRow, _ step: inout Step) {
        func stop(_ tasks: [TaskRow], _ reason: Reason) {
            if !tasks.isEmpty { step.changes.append(.stopTasks(StopTasks(tasks: tasks.map(\.id), reason: reason))) }
        }
        // Of a release without such volumes: nothing keeps them from being replaced elsewhere.
        func isLost(_ task: TaskRow) -> Bool {
            picture.down.contains(task.node) && !task.spec.isBoundToNodes && !task.isOver
        }
        /// Writes, by a plain name that an earlier release gave, what is another number's now.
        func isAstray(_ task: TaskRow) -> Bool {
            guard task.generation != service.generation, !task.status.state.isTerminal,
                !picture.down.contains(task.node)
            else { return false }
            let own = Set(service.spec.mounts.map(\.source))
            // No digit stands beside the placeholder, so a replica's number is a whole run of digits.
            return task.ownSpec.volumes(of: [Int]()).contains { (name: String) -> Bool in
                name.split(whereSeparator: { !$0.isNumber }).contains { (digits: Substring) -> Bool in
                    guard digits.first != "0", let number = Int(digits), number != task.replica else { return false }
                    let pattern =
                        "\(name[..<digits.startIndex])\(ReplicaVolumes.placeholder)\(name[digits.endIndex...])"
                    return own.contains(.volume(pattern))
                }
            }
        }
        func isSurplus(_ task: TaskRow) -> Bool { (task.replica ?? .max) > service.replicas || isAstray(task) }
        let wanted = tasks(of: service).filter { $0.goal == .run }
        stop(wanted.filter(isLost), Reason(.nodeDown, "its node is not responding"))
        let roles: ServiceRoles? = picture.roles[service.name]
        func mayStop(_ task: TaskRow) -> Bool { roles?.released.contains(task.id) ?? true }
        stop(
            wanted.filter { !isLost($0) && isSurplus($0) && mayStop($0) },
            Reason.scaledDown)
        let running = wanted.filter { !isLost($0) && !isSurplus($0) }

        // What ends on a node that is down keeps its number there, and its volume: no other node takes that.
        let leaving = Set(
            tasks(of: service).filter {
                $0.goal == .stop && !$0.status.state.isTerminal && !picture.down.contains($0.node)
            }.compactMap(\.replica))
        let there = Set(running.compactMap(\.replica))
        let missing = ReplicaVolumes.numbers(of: service.replicas).filter { !there.contains($0) }
        let next = missing.filter { !leaving.contains($0) || Planted.isActive(.replicaNotAwaited) }
        let share = share(of: service), new = running.filter { $0.generation == service.generation }
        if !next.isEmpty, !isHeldBack(service), !tasks(of: service).contains(where: isAstray) {
            // A canary has the highest numbers.
            let count = share.map { min(next.count, max(0, $0.replicas - new.count)) } ?? next.count
            for (service, numbers) in [(service, next.suffix(count)), (share?.former ?? service, next.dropLast(count))]
            where !numbers.isEmpty {
                step.create.append(Creation(service: service, count: numbers.count, replicas: Array(numbers)))
            }
        }

        if roles != nil {
            // The operator sets the order and the pace.
            let released: [TaskRow] = running.filter(mayStop)
            stop(released.filter { picture.drained.contains($0.node) }, Reason(.nodeDrained, "its node was drained"))
            guard !isHalted, pauseEnd(service) == nil, new.count < share?.replicas ?? .max else { return }
            return stop(
                released.filter { $0.generation != service.generation && picture.closed[$0.node] == nil },
                Reason.replaced(byRelease: picture.app.release))
        }
        // One number at a time goes to a new release unless its rules say otherwise, the highest first.
        let current = new.filter { picture.closed[$0.node] == nil }
        guard isAway(missing, service), leaving.isEmpty, !isHalted, current.allSatisfy(isStable),
            pauseEnd(service) == nil
        else { return }
        let old = running.filter {
            $0.generation != service.generation && picture.closed[$0.node] == nil && picture.silent[$0.node] == nil
        }
        let replaced = Reason.replaced(byRelease: picture.app.release)
        guard let share else { return stop(leastUseful(old, batch(service)), replaced) }
        guard hasSettled(old) else { return }
        if new.count < share.replicas {
            stop(leastUseful(old, min(batch(service), share.replicas - new.count)), replaced)
        } else {
            let surplus = min(batch(service), new.count - share.replicas)
            stop(
                leastUseful(current, surplus),
                Reason(
                    .replaced, "replaced by another task while the rollout of release \(picture.app.release) is paused")
            )
        }
    }

    /// Why a release does not get further where nothing went wrong with it.
    var closedNode: Reason? {
        for service in picture.services
        where service.spec.hasReplicaVolumes && !service.spec.isGlobal && !service.removed {
            let old = tasks(of: service).first {
                $0.goal == .run && $0.generation != service.generation && picture.closed[$0.node] != nil
            }
            guard let old, let node = picture.closed[old.node] else { continue }
            return Reason(
                .nodeCordoned,
                "node `\(node)` has the volume of replica \(old.replica ?? 0) but does not accept new tasks",
                hint: "hivemind why node \(node)")
        }
        return nil
    }
}
