// SPDX-License-Identifier: Apache-2.0
public import Model
internal import Store

extension Rollout {
    /// Milliseconds until the rollout succeeds, if its tasks stay healthy.
    /// - Returns: nil unless every replica runs the new release and receives traffic.
    public static func remainingWatch(_ picture: AppPicture, now: Timestamp) -> Int64? {
        Rollout(picture: picture, now: now).remainingWatch
    }

    private var remainingWatch: Int64? {
        guard let rollout = runningRollout, !rollout.rollingBack, !picture.isStopped,
            !isPaused, !isHeld, !isPreparing, !isSwitching
        else { return nil }
        var end = now
        for service in picture.services where !service.removed && !picture.stoppedServices.contains(service.name) {
            let wanted = tasks(of: service).filter { $0.goal == .run && !picture.down.contains($0.node) }
            guard wanted.count >= service.replicas, wanted.allSatisfy({ $0.generation == service.generation }) else {
                return nil
            }
            for task in wanted where !task.isCompleted {
                guard let proved = provedAt(task), let started = task.runsSince else { return nil }
                end = max(end, proved, started + monitorMilliseconds(task.spec))
            }
        }
        return end - now
    }
}
