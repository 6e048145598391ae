// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Deploys
internal import Model

struct ModelServePromote: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "promote", abstract: "Promote a model's canary to all replicas.",
        discussion: """
            Completes a rollout started with `model apply --canary`. To roll back instead,
            run `hivemind rollout abort NAME`.

            With --strategy blue-green, the canary is removed, all replicas of the new
            version start next to the old ones, and all traffic switches when they are
            ready. The old replicas stay for 5 minutes, for an instant `app rollback`.
            Without a canary, it replaces the replicas of the current version in the same
            way, or activates a deactivated model.
            """,
        examples: "model promote chat", "model promote chat --strategy blue-green")

    @OptionGroup var model: NameArgument
    @Option(help: "How to replace the running version; blue-green switches all traffic in one step.")
    var strategy: ModelStrategy = .rolling
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let started = Terminal.current.elapsed()
        let name = try model.required("model")
        let (client, output) = try global.connect(scope)
        let app: AppView = try await ModelServeApp.find(name, client).app
        let outcome = RolloutOutcome(client: client, output: output, app: name, verb: "promotion")
        let answer: Answer<AppView>
        if strategy == .rolling {
            answer = try await client.call(AppAPI.rollout, name, body: RolloutRequest(.promote))
        } else if let rollout = app.rollout, rollout.state == .running, rollout.canary != nil || rollout.rest != nil {
            let promotion: BlueGreenPromotion = BlueGreenPromotion(app, request: try blueGreenRequest(app))
            let sender: ManifestSender = ManifestSender(output: output) { _ in client }
            try await sender.run(.promote(promotion: promotion), wait: try wait.settings())
            var promoted: Answer<AppView> = try await client.call(AppAPI.get, name)
            promoted.operation = promoted.value.rollout?.id
            answer = promoted
        } else if app.status == .stopped {
            answer = try await client.call(AppAPI.start, name)
        } else if app.rollout?.state != .running {
            var request: PutAppRequest = try blueGreenRequest(app)
            request.recreate = request.services.map(\.name)
            output.note("note: `\(name)` has no canary, so its current version starts on new replicas")
            answer = try await client.call(AppAPI.put, name, body: request, headers: ["If-Match": "\"\(app.version)\""])
        } else {
            answer = try await client.call(AppAPI.get, name)
            output.note(
                "note: no version of `\(name)` is waiting for promotion; to deploy a changed definition, run "
                    + "`\(Output.program) model apply -f FILE --strategy blue-green`")
        }
        try await outcome.finish(answer, wait: wait, started: started)
    }

    private func blueGreenRequest(_ app: AppView) throws -> PutAppRequest {
        PutAppRequest(services: try CurrentApp.specs(of: app).map { try strategy.applied(to: $0) })
    }
}
