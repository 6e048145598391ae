// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Tasks that keep ending because others of their release are not there yet: a program that does not find its database ends, and is
/// started again until it does. On a busy machine that takes more tries.
extension Rollout {
    /// So long a service may lack others that it does not name: they may lack it as well.
    static let companyMilliseconds: Int64 = 30_000

    /// Whether its last try was without services that come with the same release.
    /// - Parameter isInherited: the task is older than the release, which may be the fix for it.
    func lacksCompany(_ task: TaskRow, isInherited: Bool = false) -> Bool {
        let needed = needs(of: task.service)
        let isYoung = isInherited || now - task.createdAt < Self.companyMilliseconds
        return picture.services.contains { service in
            let isNeeded = needed.contains(service.name)
            guard service.name != task.service, isNeeded || isYoung else { return false }
            // A service that depends on this one is not the cause.
            guard isNeeded || isInherited || !needs(of: service.name).contains(task.service) else { return false }
            if isInherited, service.replicas > 0, !isStopped(service), !isWaiting(service),
                !tasks(of: service).contains(where: { $0.generation == service.generation })
            {
                // Its old task is stopping, or its release command runs.
                return true
            }
            if !isInherited, isServingThroughout(service), let ready = firstReady(of: service) {
                return task.status.pid != nil || task.status.startedAt.map { $0 < ready } ?? true
            }
            return fresh(service).contains { other in
                // What keeps ending as well is judged itself: of two that are broken, neither excuses the other.
                if !isNeeded, other.status.restarts >= Self.restartsUntilCrashLoop { return false }
                guard hasProved(other) else { return true }
                // Nil for what has ended well.
                guard let proved = provedAt(other) else { return false }
                return task.status.pid != nil || task.status.startedAt.map { $0 < proved } ?? true
            }
        }
    }

    /// A rolling update starts each new task before it stops an old one, so the service is never missing.
    private func isServingThroughout(_ service: ServiceRow) -> Bool {
        guard let rollout = runningRollout, rollout.previousRelease != nil, !service.spec.hasWritableVolume,
            service.spec.hostPorts.isEmpty, !service.spec.runsOnce, !stopsFirst(service)
        else { return false }
        return tasks(of: service).contains { $0.generation != service.generation }
    }

    /// Since when the new version of a service is ready; nil while none of its tasks is.
    private func firstReady(of service: ServiceRow) -> Timestamp? {
        fresh(service).filter(\.status.ready).compactMap(since).min()
    }

    /// Names of the services that one waits for, and of those that these wait for.
    private func needs(of service: String) -> Set<String> {
        var (all, open) = (Set<String>(), [service])
        while let name = open.popLast() {
            let dependencies = picture.services.first { $0.name == name && !$0.removed }?.spec.dependsOn ?? []
            open += dependencies.map(\.service).filter { all.insert($0).inserted }
        }
        return all
    }
}
