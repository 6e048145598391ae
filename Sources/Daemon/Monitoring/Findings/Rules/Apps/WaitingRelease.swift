// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports what a release waits for, and the commands that continue or undo it.
enum WaitingRelease {
    static func find(_ facts: Facts) throws -> [Finding] {
        facts.apps.flatMap { (app: AppPicture) -> [Finding] in
            guard let rollout: RolloutView = facts.observed.rollouts[app.app.key] else { return [] }
            // Display only: a task that is not ready has a finding of its own, whose reason `waitsFor` quotes.
            let told: [String] = app.tasks.filter { $0.goal == .run }.compactMap(\.status.reason?.message)
            let waitsFor: Reason? = rollout.waitsFor.flatMap { told.contains(where: $0.message.hasSuffix) ? nil : $0 }
            return [waitsFor, rollout.standing(of: app.app.key)].compactMap(\.self).map {
                Finding($0, app.object(), code: "release_waiting", about: "release \(rollout.release)", severity: .note)
            }
        }
    }
}
