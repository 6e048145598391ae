// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Releases that go to a share of the replicas, or rest on the way: two releases run side by side until somebody decides.
///
/// Each makes up for what it loses, and both grow and shrink with the service. A service whose tasks belong to nodes has no share, and
/// one with volumes for its replicas only as a canary: else it goes no further while its release is paused.
extension Rollout {
    /// What a service has while its release is not for all of its replicas.
    struct Share {
        /// So many have the release.
        var replicas: Int
        /// The others have this one.
        var former: ServiceRow
    }

    var isPaused: Bool { picture.guide?.pausedAt != nil }

    /// No task is replaced for the sake of a release.
    var isHalted: Bool { isPaused || picture.rollout.map { $0.state == .failed && !$0.rollingBack } ?? false }

    /// The release is not for all replicas yet.
    var isHeld: Bool {
        isSwitching || picture.guide != nil && (isPaused || picture.services.contains { share(of: $0) != nil })
    }

    /// The release before makes up for what it loses, also where the new one has yet to begin.
    func isPausedBetween(_ service: ServiceRow) -> Bool { isPaused && share(of: service) != nil }

    /// Nil where all replicas are to have the release.
    func share(of service: ServiceRow) -> Share? {
        guard let guide = picture.guide, !service.removed, let former = picture.former[service.name],
            former.generation != service.generation,
            !service.spec.isGlobal, !former.spec.isGlobal, service.spec.hasVolumes(of: former.spec),
            !service.spec.hasReplicaVolumes || guide.canary != nil
        else { return nil }
        guard isPaused else {
            return guide.canary.map { Share(replicas: $0.count(of: service.replicas), former: former) }
        }
        // As far as it has come. What it loses now, the release before makes up for: that one is known to work.
        let count = staying(service).filter { $0.generation == service.generation }.count
        return Share(replicas: min(count, service.replicas), former: former)
    }

    /// Wanted tasks that nobody is to move.
    private func staying(_ service: ServiceRow) -> [TaskRow] {
        tasks(of: service).filter { task in
            guard task.goal == .run else { return false }
            if task.isOver || service.spec.isBoundToNodes { return true }
            return !picture.down.contains(task.node) && !picture.mustLeave(task) && !picture.moving.contains(task.id)
        }
    }

    func hasConverged(_ service: ServiceRow, at share: Share) -> Bool {
        let serving = tasks(of: service).filter { $0.goal == .run }
        let new = serving.filter { $0.generation == service.generation }
        // Volumes on nodes that take no tasks hold up nothing.
        let missing = service.spec.hasReplicaVolumes ? picture.missingReplicas(of: service) : []
        return serving.count + missing.count == service.replicas && isAway(missing, service)
            && new.count == share.replicas && new.allSatisfy(isStable)
            && serving.allSatisfy { [service.generation, share.former.generation].contains($0.generation) }
    }

    /// The next step towards both numbers.
    func hold(_ service: ServiceRow, at share: Share, without lost: Set<TaskID>, _ step: inout Step) {
        let mine = tasks(of: service).filter { !lost.contains($0.id) }
        let running = mine.filter { $0.goal == .run }
        let staying = staying(service).filter { !lost.contains($0.id) }
        let new = staying.filter { $0.generation == service.generation }
        let former = staying.filter { $0.generation == share.former.generation }
        let kept = Set((new + former).map(\.id))
        let missing = max(0, share.replicas - new.count)
        let missingFormer = max(0, service.replicas - share.replicas - former.count)

        let isExclusive = service.spec.hasWritableVolume || share.former.spec.hasWritableVolume
        let handsOver =
            isExclusive || service.spec.mustStopFirst || share.former.spec.mustStopFirst
            || stopsFirst(service)
        let isLeaving = mine.contains {
            $0.goal == .stop && !$0.status.state.isTerminal && (isExclusive || !picture.down.contains($0.node))
        }
        func create(_ count: Int) {
            guard !(handsOver && isLeaving), !isHeldBack(service) else { return }
            let first = min(count, missing), second = min(count - first, missingFormer)
            if first > 0 { step.create.append(Creation(service: service, count: first)) }
            if second > 0 { step.create.append(Creation(service: share.former, count: second)) }
        }
        // What the service lacks waits for nothing.
        if running.count < service.replicas { return create(service.replicas - running.count) }

        guard new.allSatisfy(isStable), hasSettled(former) else { return }
        // First those that have to go anyway, then what one of both releases has too many of.
        let going =
            leastUseful(running.filter { !kept.contains($0.id) }, running.count)
            + leastUseful(
                former, max(0, former.count - (service.replicas - share.replicas)), Set(new.compactMap(\.replica)))
            + leastUseful(new, max(0, new.count - share.replicas))
        func stop(_ count: Int) {
            let tasks = going.prefix(count).map(\.id)
            guard !tasks.isEmpty else { return }
            let reason = Reason(
                .replaced, "replaced by another task while the rollout of release \(picture.app.release) is paused")
            step.changes.append(.stopTasks(StopTasks(tasks: tasks, reason: reason)))
        }
        if running.count > service.replicas { return stop(running.count - service.replicas) }
        let count = min(batch(service), missing + missingFormer)
        guard count > 0, pauseEnd(service) == nil else { return }
        if !handsOver { create(count) } else if !isLeaving { stop(count) }
    }

    /// Those of the release before that were made meanwhile. Older ones may be what the new release is to mend.
    func hasSettled(_ former: [TaskRow]) -> Bool {
        former.allSatisfy { task in runningRollout.map { task.createdAt < $0.startedAt } ?? true || isStable(task) }
    }
}
