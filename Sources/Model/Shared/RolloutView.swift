// SPDX-License-Identifier: Apache-2.0

/// The last rollout of an app.
public struct RolloutView: Hashable, Codable, Sendable {
    public enum State: String, Codable, Sendable, CaseIterable {
        case running, succeeded
        /// Failed, the new release stays.
        case failed
        /// Failed, the previous release runs again.
        case rolledBack = "rolled_back"
        /// A newer deploy took over.
        case superseded
    }

    /// `/v1/operations/{id}`
    public var id: String
    public var state: State
    public var release: Int
    public var updated: Int
    public var total: Int
    @OrNull public var reason: Reason?
    /// The task that made it fail, for its logs.
    @OrNull public var failedTask: TaskID?
    public var startedAt: Timestamp
    @OrNull public var endedAt: Timestamp?
    /// Only so many replicas get the release for now: `10%` or `2`.
    public var canary: String?
    /// Set while it waits for a user.
    public var rest: Rest?
    /// The reason for the wait.
    public var waitsFor: Reason?
    /// The previous release's tasks are kept until then, for an instant rollback.
    public var keptUntil: Timestamp?

    public enum Rest: String, Codable, Sendable, CaseIterable {
        /// The canary runs well.
        case canary
        case paused
    }

    public init(
        id: String, state: State, release: Int, updated: Int, total: Int, reason: Reason?, failedTask: TaskID?,
        startedAt: Timestamp, endedAt: Timestamp?, canary: String? = nil, rest: Rest? = nil
    ) {
        self.canary = canary
        self.rest = rest
        self.id = id
        self.state = state
        self.release = release
        self.updated = updated
        self.total = total
        self.reason = reason
        self.failedTask = failedTask
        self.startedAt = startedAt
        self.endedAt = endedAt
    }
}

extension RolloutView {
    /// Somebody had the release go back; nothing of it failed.
    public var isTakenBack: Bool { reason?.code == .stopped }

    /// Why a release goes no further, or can still go back at once, and which commands do that; nil while it goes on by itself, or
    /// is over.
    /// - Parameter flags: follow each command in the text, such as the CLI's ` --context NAME`.
    public func standing(of app: ObjectKey, flags: String = "") -> Reason? {
        if let keptUntil {
            return Reason(
                .waiting,
                "release \(release) receives all traffic; the tasks of the previous release keep running "
                    + "until \(keptUntil)",
                advice: "run `\(FixAction(.appRollback, app))\(flags)` to switch traffic back immediately")
        }
        guard state == .running, let rest else { return nil }
        let abort: Hint = "`\(FixAction(.rolloutAbort, app))\(flags)` to roll back"
        switch rest {
        case .canary:
            return Reason(
                .waiting,
                "release \(release) is healthy on \(updated) of \(plural(total, "replica")) and is waiting as a "
                    + "canary",
                advice: "run `hivemind rollout promote \(app.argument)\(flags)` to update all replicas, or \(abort)")
        case .paused:
            let cause = reason.map { ": \($0.message)" } ?? ""
            return Reason(
                reason?.code ?? .waiting,
                "release \(release) is paused at \(updated) of \(plural(total, "replica"))\(cause)",
                advice: "run `\(FixAction(.rolloutResume, app))\(flags)` to continue, or \(abort)")
        }
    }
}
