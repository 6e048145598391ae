// SPDX-License-Identifier: Apache-2.0
public import Model
internal import Store

/// What a release that is coming in waits for, in words.
extension Rollout {
    /// Nil for one that simply goes on, rests until somebody decides, or goes back.
    public static func awaited(_ picture: AppPicture) -> Reason? {
        guard picture.rollout?.state == .running else { return nil }
        // Nothing of it depends on the hour.
        return Rollout(picture: picture, now: picture.app.updatedAt).awaited
    }

    private var awaited: Reason? {
        guard let rollout = runningRollout, !rollout.rollingBack, picture.guide?.rest == nil, !picture.isStopped else {
            return nil
        }
        if isPreparing { return awaitedCommand(before: rollout) }
        let services = picture.services.filter { !$0.removed && !isStopped($0) }
        for service in services {
            guard let first = unmet(service).first else { continue }
            return Reason(
                .waiting, "service `\(service.name)` starts once `\(first.service)` \(first.condition.words)",
                hint: "hivemind why app \(picture.app.key.argument)")
        }
        let new = services.flatMap(fresh)
        if isSwitching {
            let coming = services.filter(picture.isComing)
            let wanted = coming.reduce(0) { $0 + $1.replicas }
            let well = new.count { task in task.status.ready && coming.contains { $0.name == task.service } }
            return Reason(
                .waiting,
                "release \(rollout.release) receives traffic once all its tasks have been healthy for a while: "
                    + "\(well) of \(wanted) ready")
        }
        guard let slow = new.first(where: { !$0.status.ready && !$0.isCompleted }) else { return nil }
        let cause = slow.status.reason.map { ": \($0.message)" } ?? ""
        return Reason(
            slow.status.reason?.code ?? .waiting,
            "task \(slow.id) of \(slow.owner) is not ready yet\(cause)", advice: slow.status.reason?.advice)
    }

    private func awaitedCommand(before rollout: RolloutRow) -> Reason {
        let open = picture.services.filter { !$0.removed && picture.openCommands.contains($0.name) }
        let present = rollout.previousRelease == nil ? "" : "; until then, the previous release keeps serving"
        guard let service = open.first(where: { task(of: $0) != nil }) ?? open.first else {
            return Reason(
                .waiting, "release \(rollout.release) is waiting for a --before-release command to succeed\(present)")
        }
        let command = "`\(service.spec.beforeRelease?.text ?? "")` of service `\(service.name)`"
        guard let task = task(of: service) else {
            return Reason(
                .waiting,
                "\(command) must run before release \(rollout.release) and is waiting for a node or for the "
                    + "service's dependencies to be ready\(present)",
                hint: "hivemind why app \(picture.app.key.argument)")
        }
        return Reason(
            .waiting,
            "\(command) must succeed before release \(rollout.release) starts; it is running in task "
                + "\(task.id)\(present)",
            hint: "hivemind logs \(picture.app.key.argument) -f")
    }
}

extension ServiceDependency.Condition {
    fileprivate var words: String {
        switch self {
        case .started: "has started"
        case .healthy: "is healthy"
        case .completed: "has completed successfully"
        }
    }
}
