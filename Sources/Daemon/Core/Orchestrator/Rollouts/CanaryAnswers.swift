// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Whether a canary answers web requests clearly worse than the release before does: that its tasks run says nothing of that. Pure.
public struct CanaryAnswers: Sendable {
    /// One request that a task was to answer.
    public struct Answer: Hashable, Sendable {
        public var task: TaskID
        public var status: Int
        public var milliseconds: Int64

        public init(task: TaskID, status: Int, milliseconds: Int64) {
            self.task = task
            self.status = status
            self.milliseconds = milliseconds
        }
    }

    /// Fewer say nothing, of either release.
    static let requestsMin = 50
    /// What the share of errors may be above that of the release before.
    static let errorShareMax = 0.05
    /// Whoever is quicker is quick enough.
    static let slowMilliseconds: Int64 = 100
    /// What was asked earlier does not count any more.
    static let windowMilliseconds: Int64 = 3_600_000

    private let rollout: Rollout
    private let running: RolloutRow
    /// Those of which two releases are asked.
    public let services: [ServiceRow]
    /// Only requests from then on count.
    public let since: Timestamp

    /// Nil where no canary is out, or none is to be judged.
    public init?(_ picture: AppPicture, now: Timestamp) {
        let rollout = Rollout(picture: picture, now: now)
        guard let running = rollout.runningRollout, !running.rollingBack, !rollout.isPaused, !picture.isStopped else {
            return nil
        }
        let services = picture.services.filter { service in
            rollout.share(of: service) != nil && service.spec.update?.failureAction != .continue
        }
        guard !services.isEmpty else { return nil }
        self.rollout = rollout
        self.running = running
        self.services = services
        // Who had it go on after a failure knows of what came before.
        since = max(running.startedAt, picture.guide?.retryAt ?? running.startedAt, now + -Self.windowMilliseconds)
    }

    /// What becomes of the release; nil while there is nothing to say against it.
    public func change(after answers: [Answer], of service: ServiceRow) -> Change? {
        guard let share = rollout.share(of: service) else { return nil }
        var generations: [TaskID: Int] = [:]
        for task in rollout.tasks(of: service) { generations[task.id] = task.generation }
        let new = answers.filter { generations[$0.task] == service.generation }
        let old = answers.filter { generations[$0.task] == share.former.generation }
        guard let fault = Self.fault(of: new, besides: old) else { return nil }
        let reason = Reason(
            .rolledBack, "the canary of service `\(service.name)` \(fault)",
            hint: "check its requests: hivemind route logs\(service.app.namespaceFlag)")
        return rollout.end(running, reason, rollout.fresh(service).first)
    }

    static func fault(of new: [Answer], besides old: [Answer]) -> String? {
        guard new.count >= requestsMin, old.count >= requestsMin else { return nil }
        let (errors, errorsBefore) = (errorShare(new), errorShare(old))
        if errors > errorsBefore + errorShareMax {
            return "returned a server error for \(percent(errors)) of \(new.count) requests, compared with "
                + "\(percent(errorsBefore)) for the previous release"
        }
        let (time, timeBefore) = (median(new), median(old))
        if time > slowMilliseconds, time > 2 * timeBefore {
            return "takes \(time) ms to respond, compared with \(timeBefore) ms for the previous release"
        }
        return nil
    }

    private static func errorShare(_ answers: [Answer]) -> Double {
        Double(answers.count { $0.status >= 500 }) / Double(answers.count)
    }

    private static func percent(_ share: Double) -> String { "\(Int((share * 100).rounded())) %" }

    private static func median(_ answers: [Answer]) -> Int64 {
        answers.map(\.milliseconds).sorted()[answers.count / 2]
    }
}
