// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// A schedule that its grant has paused still shows its next run, so it needs a warning.
enum PausedSchedules {
    static func warn(of crons: [CronView], _ client: Client, _ output: Output) async {
        // Nodes before 0.4.0 have no such route.
        guard !crons.isEmpty, let grants = try? await client.call(GrantAPI.list).value.items else { return }
        for grant in grants where grant.kind == "schedule" && grant.state == .paused {
            guard let reason = grant.reason,
                crons.contains(where: { $0.name == grant.name && $0.namespace == grant.namespace })
            else { continue }
            output.note("warning: \(reason.message.printable)")
            if let hint = reason.hint { output.note("hint: \(hint.printable)") }
        }
    }
}
