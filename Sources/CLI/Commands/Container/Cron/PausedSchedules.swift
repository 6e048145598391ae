// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// The schedules that their grants have paused. `CronView.paused` reports only `cron pause`.
struct PausedSchedules {
    private let grants: [GrantView]

    static func among(_ crons: [CronView], _ client: Client) async -> PausedSchedules {
        // The list of schedules is useful without it.
        guard !crons.isEmpty, let all = try? await client.call(GrantAPI.list).value.items else {
            return PausedSchedules(grants: [])
        }
        return PausedSchedules(grants: all.filter { grant in crons.contains { pauses(grant, $0) } })
    }

    private static func pauses(_ grant: GrantView, _ cron: CronView) -> Bool {
        grant.state == .paused && grant.kind == "schedule" && grant.name == cron.name
            && grant.namespace == cron.namespace
    }

    /// Marks the schedule as paused and removes its next run, if its grant has paused it.
    func marked(_ cron: CronView) -> CronView {
        guard grants.contains(where: { Self.pauses($0, cron) }) else { return cron }
        var shown: CronView = cron
        shown.paused = true
        shown.nextAt = nil
        return shown
    }

    func warn(_ output: Output) {
        for reason in grants.compactMap(\.reason) {
            output.note("warning: \(reason.message.printable)")
            if let hint = reason.hint { output.note("hint: \(hint.printable)") }
        }
    }
}
