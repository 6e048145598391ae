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
        switch rules(of: service)?.order {
        case .stopFirst?: true
        case .startFirst?: false
        case nil:
            service.spec.resources.reservedDevices != nil || !picture.isAlone(service) || service.spec.writesExport
        }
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
