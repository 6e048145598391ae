// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports why the last release failed.
enum FailedRelease {
    static let code: String = "release_failed"

    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.apps.compactMap { (app: AppPicture) -> Finding? in
            // The reason `stopped` marks a rollback by a user.
            guard app.job == nil, !app.app.deleting, let rollout = app.rollout,
                rollout.state == .failed || rollout.state == .rolledBack && rollout.reason?.code != .stopped
            else { return nil }
            let task: TaskRow? = app.tasks.first { $0.id == rollout.failedTask }
            var reason: Reason = rollout.reason ?? Reason(.rolledBack, "no reason was recorded")
            if let task { reason = TaskFaults.explained(reason, of: task) }
            let isShort: Bool =
                !app.isStopped
                && app.services.contains { service in
                    let well: Int = app.tasks.count {
                        $0.service == service.name && $0.goal == .run && ($0.status.ready || $0.hasEndedWell)
                    }
                    return !service.removed && well < service.replicas
                }
            var finding = Finding(
                reason, app.object(service: task?.service), code: code,
                about: "release \(rollout.release) failed\(rollout.state == .rolledBack ? " and was rolled back" : "")",
                severity: rollout.state == .failed && isShort ? .error : .note)
            (finding.failedRelease, finding.at) = (rollout.release, rollout.endedAt)
            finding.affects = try changedFiles(in: rollout.release, of: app.app.key, facts.state)
            if !finding.affects.isEmpty {
                let names: String = finding.affects.prefix(4).map { "\($0.kind) `\($0.name)`" }.joined(separator: ", ")
                finding.evidence = ["release \(rollout.release) brought a new version of \(names)"]
            }
            guard let task else { return finding }
            // A task that still runs has its own finding, which tells the same with more detail.
            let isLooping: Bool = CrashLoop(task, in: app, now: facts.now) != nil
            if task.goal == .run, reason.code == .crashLoop ? isLooping : task.status.reason?.code == reason.code,
                app.silent[task.node] == nil
            {
                return nil
            }
            return TaskFaults.crash(finding, of: task, in: app, facts)
        }
    }

    /// The secrets and configs of which a release has another version than the one before it.
    private static func changedFiles(in number: Int, of key: ObjectKey, _ state: StateView) throws -> [Finding.Object] {
        let releases: [ReleaseRow] = Array(try state.releases(of: key).filter { $0.number <= number }.prefix(2))
        guard releases.count == 2, releases[0].number == number else { return [] }
        return [("secret", \ServiceSpec.secrets), ("config", \ServiceSpec.configs)].flatMap { kind, files in
            let uses = releases.map { $0.services.flatMap { $0[keyPath: files] ?? [] } }
            let changed = uses[0].filter { new in uses[1].contains { $0.name == new.name && $0.version != new.version }
            }
            return Set(changed.map(\.name)).sorted().map { Finding.Object(kind, namespace: key.namespace, name: $0) }
        }
    }
}
