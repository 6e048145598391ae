// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Decides the next step of a rollout from its stored state and the time, so a restarted hub simply decides again.
enum RolloutPlan {
    /// A summary of the commands of a rollout, as input for the decision.
    struct Progress: Sendable {
        /// The open or failed states that at least one command is in.
        var states: Set<CommandState>
        /// The first stage that has not started.
        var nextStage: Int?
        var lastSuccessAt: Timestamp?
    }

    enum Action: Equatable, Sendable {
        case wait
        case start(stage: Int)
        /// Withdraws every command that its cluster has not fetched.
        case skipRest
        case end(FleetRolloutState)
    }

    static func next(_ progress: Progress, delaySeconds: Int, now: Timestamp) -> Action {
        func has(_ states: CommandState...) -> Bool { states.contains(where: progress.states.contains) }
        if has(.failed, .expired) {
            if has(.waiting, .queued) { return .skipRest }
            // A delivered command cannot be withdrawn, and its result belongs in the report.
            return has(.delivered) ? .wait : .end(.failed)
        }
        if has(.queued, .delivered) { return .wait }
        guard let stage = progress.nextStage else { return .end(.succeeded) }
        if delaySeconds > 0, let ended = progress.lastSuccessAt, now - ended < delaySeconds * 1000 { return .wait }
        return .start(stage: stage)
    }
}
