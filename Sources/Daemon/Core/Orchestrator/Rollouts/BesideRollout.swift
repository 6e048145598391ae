// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Releases that run whole beside the one before, without traffic, until all of it goes over in one step.
///
/// What had it before is kept for a while, to go back to: nobody looks at those tasks until their time is over.
extension Rollout {
    /// Some service has tasks that wait for the traffic.
    var isSwitching: Bool {
        runningRollout.map { !$0.rollingBack } ?? false && picture.services.contains(where: picture.isComing)
    }

    /// All of the new ones are well. How the old ones are does not matter any more.
    func hasConvergedBeside(_ service: ServiceRow) -> Bool {
        let new = tasks(of: service).filter { $0.goal == .run && $0.generation == service.generation }
        return new.count == service.replicas && new.allSatisfy(isStable)
    }

    /// Each release goes on as if there were no other.
    func runBeside(_ service: ServiceRow, _ step: inout Step) {
        func alone(_ isIts: (TaskRow) -> Bool) -> Rollout {
            var view = picture
            view.tasks = picture.tasks.filter { $0.service != service.name || isIts($0) }.map { task in
                guard task.service == service.name, task.generation != service.generation,
                    !service.spec.hasReplicaVolumes
                else { return task }
                // The state numbers tasks for the new release, so those of the previous one can share a number.
                // Replacing such a task would repeat for ever, because its successor gets that number again.
                var unnumbered = task
                unnumbered.replica = nil
                return unnumbered
            }
            (view.quiet, view.guide, view.former) = ([], nil, [:])
            return Rollout(picture: view, now: now)
        }
        alone { $0.generation == service.generation }.converge(service, &step)
        if let former = picture.former[service.name] {
            alone { $0.generation != service.generation }.converge(former, &step)
        }
    }
}

extension AppPicture {
    /// The release gives this service tasks that get no traffic before all are well.
    public func isComing(_ service: ServiceRow) -> Bool {
        !service.removed
            && quiet.contains {
                $0.keptUntil == nil && $0.service == service.name && $0.generation == service.generation
            }
    }

    /// Tasks that are there to go back to, and otherwise none of the app's. A node that is to be empty, or a service that is
    /// stopped, does not wait for them.
    func isKept(_ task: TaskRow, at now: Timestamp) -> Bool {
        task.isQuiet && !drained.contains(task.node) && !stoppedServices.contains(task.service)
            && quiet.contains {
                $0.service == task.service && $0.generation == task.generation
                    && $0.keptUntil.map { $0 > now } ?? false
            }
    }

    /// Until when the release before can have the traffic back at once; nil when it cannot.
    public var keptUntil: Timestamp? {
        guard rollout?.state == .succeeded, !isStopped else { return nil }
        return quiet.filter { quiet in
            tasks.contains { $0.service == quiet.service && $0.generation == quiet.generation && $0.goal == .run }
        }.compactMap(\.keptUntil).max()
    }
}
