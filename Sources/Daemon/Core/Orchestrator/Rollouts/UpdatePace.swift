// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// How many tasks a release replaces at a time, and when the next ones follow.
extension Rollout {
    /// Nil for the standard way, and for all that is no release: tasks that move, or are made up for.
    func rules(of service: ServiceRow) -> UpdateRules? { rules(of: service.spec) }

    private func rules(of spec: ServiceSpec) -> UpdateRules? {
        runningRollout.flatMap { $0.rollingBack ? spec.rollback : spec.update }
    }

    /// Old tasks end before new ones begin: their rules say so, or nothing else, and they have devices that the next ones need, or
    /// the network of guests, who can only be with one of both, or are guests, who would listen at the same ports, or write an NFS
    /// export.
    func stopsFirst(_ service: ServiceRow) -> Bool {
        if awaitsFiles(service) { return true }
        return switch rules(of: service)?.order {
        case .stopFirst?: true
        case .startFirst?: false
        case nil:
            service.spec.resources.reservedDevices != nil || !picture.isAlone(service) || service.spec.writesExport
        }
    }

    /// The next task of a replica takes over the files of a task that has yet to stop.
    private func awaitsFiles(_ service: ServiceRow) -> Bool {
        tasks(of: service).contains { task in
            let isLeaving: Bool =
                task.goal == .run ? task.generation != service.generation : !task.status.state.isTerminal
            return isLeaving && picture.silent[task.node] == nil && task.passesFiles(to: service)
        }
    }

    /// Sends replicas back to the nodes that have their files. The state gives them their numbers again.
    func returningToFiles(_ creation: Creation) -> [Creation] {
        guard creation.nodes == nil, creation.near.isEmpty, creation.replicas.isEmpty else { return [creation] }
        let homes: [NodeID] = tasks(of: creation.service)
            .filter { $0.goal == .stop && $0.status.state.isTerminal && $0.passesFiles(to: creation.service) }
            .sorted { $0.replica ?? 0 < $1.replica ?? 0 }.prefix(creation.count).map(\.node)
        var rest: Creation = creation
        rest.count -= homes.count
        return homes.map { Creation(service: creation.service, count: 1, near: [$0]) } + (rest.count > 0 ? [rest] : [])
    }

    func batch(_ service: ServiceRow) -> Int {
        guard let count = rules(of: service)?.parallelism else { return 1 }
        return count == 0 ? max(1, service.replicas) : count
    }

    /// So long a task must have run before others follow it.
    func monitorMilliseconds(_ spec: ServiceSpec) -> Int64 {
        rules(of: spec)?.monitorMilliseconds ?? Self.monitorMilliseconds
    }

    /// When the next replicas may follow those that were replaced last; nil for now.
    ///
    /// Told from the tasks alone, so that a new leader goes on as the one before.
    func pauseEnd(_ service: ServiceRow) -> Timestamp? {
        guard let delay = rules(of: service)?.delayMilliseconds, delay > 0, let rollout = runningRollout else {
            return nil
        }
        let last = tasks(of: service).filter {
            $0.goal == .run && $0.generation == service.generation && $0.renewedAt >= rollout.startedAt
        }.compactMap(since).max()
        guard let last else { return nil }
        let end = last + (monitorMilliseconds(service.spec) + delay)
        return end > now ? end : nil
    }
}
