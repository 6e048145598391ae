// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Which services of a release begin after others. It orders the beginning alone: what runs already waits for nobody.
extension Rollout {
    /// Nothing of this service's release was made yet, and another service is not as far as it has to be. What an earlier
    /// release left goes on meanwhile.
    func isWaiting(_ service: ServiceRow) -> Bool {
        !unmet(service).isEmpty
    }

    /// A service waits for one to end that runs: that takes as long as it takes.
    var isAwaitingEnd: Bool {
        picture.services.contains { service in
            !service.removed
                && unmet(service).contains { other in
                    other.condition == .completed
                        && current(other.service).contains { $0.status.pid != nil && !$0.isCompleted }
                }
        }
    }

    func unmet(_ service: ServiceRow) -> [ServiceDependency] {
        guard let dependencies = service.spec.dependsOn,
            !tasks(of: service).contains(where: { $0.generation == service.generation })
        else { return [] }
        return dependencies.filter { !isMet($0) }
    }

    /// - Parameter byAnswer: whether it has to answer, or to have ended well, whatever the condition.
    func isMet(_ dependency: ServiceDependency, byAnswer: Bool = false) -> Bool {
        guard let other = picture.services.first(where: { $0.name == dependency.service && !$0.removed }) else {
            return true
        }
        // Whoever stopped it knows that the others lack it.
        if isStopped(other) { return true }
        let tasks = current(other.name)
        if dependency.required == false, tasks.contains(where: hasFailed) { return true }
        if let roles = picture.roles[other.name], other.replicas > 0, dependency.condition != .completed {
            return tasks.contains { $0.id == roles.primary && $0.status.ready }
        }
        let wanted = other.spec.isGlobal ? min(1, tasks.count) : share(of: other)?.replicas ?? other.replicas
        guard tasks.count >= wanted else { return false }
        return tasks.allSatisfy { task in
            if byAnswer { return task.status.ready || task.isCompleted }
            return switch dependency.condition {
            // One that has ended well did start.
            case .started: task.status.pid != nil || task.isCompleted
            case .healthy: task.status.ready || task.isCompleted
            case .completed: task.isCompleted
            }
        }
    }

    /// The failed tasks of services that others need only with `required: false`. They do not fail the release, unless they
    /// replace a version that may have worked.
    var failedOptionalTasks: Set<TaskID> {
        let dependencies: [ServiceDependency] = picture.services.filter { !$0.removed }.flatMap {
            $0.spec.dependsOn ?? []
        }
        let optional: Set<String> = Set(dependencies.filter { $0.required == false }.map(\.service))
            .subtracting(dependencies.filter { $0.required != false }.map(\.service))
        var failed: Set<TaskID> = []
        for service in picture.services where optional.contains(service.name) {
            let before: TaskStatus? = tasks(of: service).last { $0.generation != service.generation }?.status
            let hasServed: Bool =
                before.map {
                    $0.state != .failed && $0.reason?.code != .completed && $0.restarts < Self.restartsUntilCrashLoop
                } ?? false
            for task in current(service.name) where hasFailed(task) {
                let isNew: Bool = runningRollout.map { !$0.rollingBack && task.renewedAt >= $0.startedAt } ?? false
                if !hasServed || !isNew { failed.insert(task.id) }
            }
        }
        return failed
    }

    /// Its tasks of the present release.
    private func current(_ name: String) -> [TaskRow] {
        guard let service = picture.services.first(where: { $0.name == name }) else { return [] }
        return tasks(of: service).filter { $0.goal == .run && $0.generation == service.generation }
    }
}
