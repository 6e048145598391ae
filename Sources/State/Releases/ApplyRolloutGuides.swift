// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Has a rollout rest, go on, go to all replicas or go back.
public struct GuideRollout: Hashable, Codable, Sendable {
    public enum Step: Hashable, Codable, Sendable {
        case take(RolloutRequest.Step)
        /// The leader saw that the canary runs well.
        case stand
        /// The leader saw a failure after which a service's rules want a pause.
        case rest(Reason)
    }

    public var app: ObjectKey
    public var step: Step
    /// The one that was judged; nil for the one under way.
    public var rollout: String?

    public init(app: ObjectKey, step: Step, rollout: String? = nil) {
        self.app = app
        self.step = step
        self.rollout = rollout
    }
}

extension Applier {
    func guideRollout(_ change: GuideRollout) throws -> Applied.Outcome {
        let key = change.app
        guard let app = try appRow(key), !app.deleting else { return .refused(unknownApp(key)) }
        if let problem = try refusal(ofChanging: key) { return .refused(problem) }
        let rollout = try currentRollout(key).flatMap { $0.state == .running ? $0 : nil }
        guard let rollout, change.rollout ?? rollout.id == rollout.id else {
            if change.rollout != nil { return .done(.unchanged) }
            // The one before is there still, and only has to be asked.
            if change.step == .take(.abort), let kept = try keptRelease(of: key) {
                return try switchBack(app, to: kept)
            }
            return .refused(
                Problem(
                    .conflict,
                    "app `\(key)` has no rollout in progress: the rollout of release \(app.release) has "
                        + "finished or was abandoned",
                    hint: "run `hivemind app history \(key.argument)` to list the releases, or `hivemind app "
                        + "rollback\(key.namespaceFlag)` to roll back"))
        }
        let known = try guide(of: rollout)
        var guide = known ?? RolloutGuideRow(app: key, rollout: rollout.id)
        switch change.step {
        case .take(let step):
            if let answer = try answer(to: step, rollout, known) { return answer }
            return try take(step, rollout, &guide)
        case .stand:
            guard guide.canary != nil, guide.stoodAt == nil, !rollout.rollingBack else { return .done(.unchanged) }
            guide.stoodAt = now
            try happened(.app, key, "canary_well", detail: "release \(rollout.release), \(guide.canaryText)")
        case .rest(let reason):
            guard guide.pausedAt == nil, !rollout.rollingBack else { return .done(.unchanged) }
            (guide.pausedAt, guide.reason) = (now, reason)
            try happened(.app, key, "release_paused", detail: reason.message)
        }
        try put(guide)
        return .done(.changed)
    }

    /// Where a step changes nothing, or cannot be taken.
    private func answer(
        to step: RolloutRequest.Step, _ rollout: RolloutRow, _ guide: RolloutGuideRow?
    ) throws -> Applied.Outcome? {
        let key = rollout.app
        if rollout.rollingBack {
            if step == .abort { return .done(.rollout(id: rollout.id, created: false)) }
            return .refused(
                Problem(
                    .conflict,
                    "release \(rollout.release) of app `\(key)` failed and is being rolled back",
                    hint: "wait for the rollback to finish, then deploy a fixed version"))
        }
        if rollout.previousRelease == nil, step == .pause || step == .abort {
            return .refused(
                Problem(
                    .conflict,
                    "app `\(key)` has no earlier successful release to \(step.need)",
                    advice: "run `\(FixAction(.appStop, key))` to stop the app and keep its configuration"))
        }
        switch step {
        case .pause: return guide?.pausedAt == nil ? nil : .done(.unchanged)
        case .resume where guide?.pausedAt == nil: return .done(.rollout(id: rollout.id, created: false))
        case .promote where guide?.canary == nil && guide?.pausedAt == nil:
            return .done(.rollout(id: rollout.id, created: false))
        case .resume, .promote, .abort: return nil
        }
    }

    private func take(
        _ step: RolloutRequest.Step, _ rollout: RolloutRow, _ guide: inout RolloutGuideRow
    ) throws -> Applied.Outcome {
        switch step {
        case .pause:
            guide.pausedAt = now
            try put(guide)
            return .done(.changed)
        case .abort:
            let reason = Reason(
                .stopped,
                "release \(rollout.release) was aborted manually",
                hint: "run `hivemind app history \(rollout.app.argument)` to see the changes in each release")
            _ = try endRollout(EndRollout(id: rollout.id, outcome: .failed(reason, task: nil)))
        case .resume, .promote:
            if guide.reason != nil { guide.retryAt = now }
            (guide.pausedAt, guide.reason) = (nil, nil)
            if step == .promote { (guide.canary, guide.stoodAt) = (nil, nil) }
            try put(guide)
            try noteProgress(rollout)
        }
        return .done(.rollout(id: rollout.id, created: false))
    }

    // MARK: - Rows

    func guide(of rollout: RolloutRow) throws -> RolloutGuideRow? {
        try StateView(db: db).rolloutGuide(of: rollout.app).flatMap { $0.rollout == rollout.id ? $0 : nil }
    }

    private func put(_ guide: RolloutGuideRow) throws {
        let key = guide.app
        try db.run(
            """
            INSERT OR REPLACE INTO rollout_guides (namespace, app, rollout, canary, stood_at, paused_at, reason_code,
                reason_message, reason_hint, retry_at)
            VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
            """,
            [
                key.namespace, key.name, guide.rollout, guide.canary?.description, guide.stoodAt?.milliseconds,
                guide.pausedAt?.milliseconds, guide.reason?.code.rawValue, guide.reason?.message, guide.reason?.hint,
                guide.retryAt?.milliseconds,
            ])
        try store(
            guide.reason?.actions, in: "rollout_guides", where: "namespace = ? AND app = ?", [key.namespace, key.name])
        // What is shown of the app changes, its version does not.
        if let app = try appRow(key) { note(.app, key.namespace, key.name, .updated, version: app.version) }
        touched.apps.insert(key)
    }

    /// The time it rested is none without progress.
    func noteProgress(_ rollout: RolloutRow) throws {
        try db.run("UPDATE rollouts SET progress_at = ? WHERE id = ?", [now.milliseconds, rollout.id])
    }

    func forgetGuide(of key: ObjectKey) throws {
        try db.run("DELETE FROM rollout_guides WHERE namespace = ? AND app = ?", [key.namespace, key.name])
    }

    // MARK: - Canaries

    /// Has only a share of the replicas get the release of a rollout that begins.
    func setCanary(_ canary: CanaryShare?, of key: ObjectKey, rollout id: String) throws {
        guard let canary else { return }
        try put(RolloutGuideRow(app: key, rollout: id, canary: canary))
    }

    /// Who stops an app, or changes a file of it, says nothing about how far its release is to go.
    func carry(_ guide: RolloutGuideRow?, to id: String) throws {
        guard var guide else { return }
        (guide.rollout, guide.stoodAt) = (id, nil)
        try put(guide)
    }

    /// What is deployed while a canary is out is one as well: whoever mends it does not mean to bring it to all. A guide
    /// outlives its rollout only where the app was stopped on the way.
    func inheritedCanary(from rollout: RolloutRow?) throws -> CanaryShare? {
        try rollout.flatMap { try guide(of: $0) }?.canary
    }

    /// The same release again with another share: more replicas get it, or fewer.
    func changeCanary(to canary: CanaryShare?, of rollout: RolloutRow?) throws -> Applied.Outcome? {
        guard let canary, let rollout, rollout.state == .running, !rollout.rollingBack,
            var guide = try guide(of: rollout), let present = guide.canary, present != canary
        else { return nil }
        (guide.canary, guide.stoodAt) = (canary, nil)
        try put(guide)
        try noteProgress(rollout)
        return .done(.rollout(id: rollout.id, created: false))
    }

    /// A restart replaces all tasks by those of the newest release: while that rests, nobody has said that all are to get it.
    func refusal(ofRestarting key: ObjectKey) throws -> Problem? {
        guard let rollout = try currentRollout(key), rollout.state == .running else { return nil }
        let guide = try guide(of: rollout)
        guard try guide?.canary != nil || guide?.pausedAt != nil || hasYetToBegin(key) else { return nil }
        return Problem(
            .conflict,
            "cannot restart app `\(key)`: a restart would roll out release \(rollout.release), "
                + "which is not on all replicas yet",
            advice: "finish the rollout first: \(Self.promoteOrAbort(key))")
    }

    static func promoteOrAbort(_ app: ObjectKey) -> Hint {
        "`hivemind rollout promote \(app.argument)` or `\(FixAction(.rolloutAbort, app))`"
    }

    /// Its commands have yet to end, or its tasks to get traffic.
    private func hasYetToBegin(_ key: ObjectKey) throws -> Bool {
        try !StateView(db: db).openCommands(of: key).isEmpty || hasComing(key)
    }

    /// A release that is coming in has tasks of the one before beside its own.
    func isBetweenReleases(_ rollout: RolloutRow) throws -> Bool {
        try guide(of: rollout) != nil || hasYetToBegin(rollout.app)
    }

    /// Why a release of this cannot come to a share of the replicas first.
    func refusal(of canary: CanaryShare, for spec: AppSpec, release: Int) throws -> Problem? {
        guard try lastGoodRelease(spec.key, before: release + 1) != nil else {
            return Problem(
                .conflict,
                "cannot start a canary: app `\(spec.key)` has no successful release yet",
                hint: "deploy it without a canary first")
        }
        let present = try serviceRows(spec.key).filter { !$0.removed }
        for service in spec.services {
            guard let old = present.first(where: { $0.name == service.name }),
                old.spec.taskFields != service.taskFields
            else { continue }
            let name = "service `\(service.name)` of app `\(spec.key)`"
            if service.update?.mode == .blueGreen {
                return Problem(
                    .badRequest,
                    "\(name) cannot have a canary: a blue-green rollout switches all traffic in one step",
                    hint: "deploy without a canary, or add --update-mode rolling")
            }
            if service.isGlobal || old.spec.isGlobal || !service.hasVolumes(of: old.spec) {
                let why =
                    service.isGlobal || old.spec.isGlobal
                    ? "is tied to a node"
                    : "would use different volumes"
                return Problem(
                    .badRequest,
                    "\(name) cannot have a canary: each of its tasks \(why)",
                    hint: "deploy without a canary; run `hivemind rollout pause \(spec.key.argument)` to pause the "
                        + "rollout partway")
            }
            if service.replicas < 2 {
                return Problem(
                    .badRequest,
                    "\(name) has \(service.replicas == 1 ? "one replica" : "no replicas"): a canary "
                        + "needs at least two",
                    advice: Self.adviceOnReplicas(of: old, isAlone: present.count == 1)
                ).because(.tooFewReplicas)
            }
            if let (before, after) = Self.movedPort(old.spec, service) {
                return Problem(
                    .badRequest,
                    "\(name) changes its port from \(before) to \(after): requests go to the same port "
                        + "on all replicas, so a canary would receive none",
                    hint: "deploy without a canary, or keep port \(before)")
            }
            if case .replicas(let count) = canary, count >= service.replicas {
                return Problem(
                    .badRequest,
                    "a canary of \(count) would replace all \(service.replicas) replicas of \(name)",
                    hint: "specify a smaller canary, or deploy without one")
            }
        }
        return nil
    }

    /// Offers no command that would take replicas away, or start a second writer on the service's data.
    private static func adviceOnReplicas(of service: ServiceRow, isAlone: Bool) -> Hint {
        guard service.replicas < 2, !service.spec.mounts.contains(where: \.writesToNode) else {
            return "deploy without a canary, or with at least two replicas"
        }
        let scale: FixAction = FixAction(
            .appScale, service.app, "2", options: isAlone ? [] : [("service", service.name)])
        return "deploy without a canary, or scale up first: \(scale)"
    }

    /// Why this cannot take the place of a canary that is out, as one itself.
    func refusal(ofMending spec: AppSpec) throws -> Problem? {
        guard try inheritedCanary(from: try currentRollout(spec.key)) != nil else { return nil }
        let present = try serviceRows(spec.key).filter { !$0.removed }
        for service in spec.services {
            guard let old = present.first(where: { $0.name == service.name }) else { continue }
            // The orchestrator cannot hold such a change at the canary, so it would reach every replica.
            if service.isGlobal || old.spec.isGlobal || !service.hasVolumes(of: old.spec),
                old.spec.taskFields != service.taskFields
            {
                return Problem(
                    .conflict,
                    "cannot change service `\(service.name)` of app `\(spec.key)` while a canary is running: "
                        + "a change to a global service or to the volumes of replicas reaches all replicas",
                    advice: "promote or abort the canary first: \(Self.promoteOrAbort(spec.key))")
            }
            guard let (before, after) = Self.movedPort(old.spec, service) else { continue }
            return Problem(
                .conflict,
                "service `\(service.name)` of app `\(spec.key)` cannot change its port from "
                    + "\(before) to \(after) while a canary is running: requests go to the same port on "
                    + "all replicas",
                advice: "promote or abort the canary first: \(Self.promoteOrAbort(spec.key))")
        }
        return nil
    }

    /// Where clients that change nothing would find one release and not the other.
    private static func movedPort(_ old: ServiceSpec, _ new: ServiceSpec) -> (before: UInt16, after: UInt16)? {
        if let before = ServedModelLabel(old)?.port, let after = ServedModelLabel(new)?.port, before != after {
            return (before, after)
        }
        for port in new.ports where port.hostPort != nil {
            let same = old.ports.first {
                ($0.hostPort, $0.protocol, $0.hostAddress) == (port.hostPort, port.protocol, port.hostAddress)
            }
            if let same, same.containerPort != port.containerPort { return (same.containerPort, port.containerPort) }
        }
        return nil
    }
}

extension RolloutGuideRow {
    fileprivate var canaryText: String { canary.map { "canary of \($0)" } ?? "" }
}

extension RolloutRequest.Step {
    /// What it needs of the release before.
    fileprivate var need: String {
        self == .pause
            ? "keep running during a pause" : "roll back to"
    }
}
