// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

package struct RolloutCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "rollout", abstract: "Wait for, pause, resume, promote or abort a rollout.",
        subcommands: [
            RolloutStatus.self, RolloutPause.self, RolloutResume.self, RolloutPromote.self, RolloutAbort.self,
        ])
}

/// What all verbs do that say how a release goes on.
struct RolloutSteps {
    var apps: NamesArgument
    var global: GlobalOptions
    var scope: NamespaceOption

    /// - Parameter wait: nil for a step that is done at once.
    func take(_ step: RolloutRequest.Step, verb: String, _ wait: WaitOptions? = nil) async throws {
        let names = try apps.required("app")
        let output = try global.result(scope)
        try await EachOf.run(names) { try await take(step, of: $0, verb: verb, wait, output) }
    }

    private func take(
        _ step: RolloutRequest.Step, of name: String, verb: String, _ wait: WaitOptions?, _ output: Output
    ) async throws {
        let started = Terminal.current.elapsed()
        let client = global.client(scope)
        let answer = try await client.call(AppAPI.rollout, name, body: RolloutRequest(step))
        let outcome = RolloutOutcome(
            client: client, output: output, app: name, verb: verb, isWayBack: step == .abort)
        if let wait { return try await outcome.finish(answer, wait: wait, started: started) }
        try output.show(answer, names: [name], as: AppText.summary(answer.value))
        _ = outcome.tellRest(answer.value)
    }
}
