// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelServeApply: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "apply", abstract: "Create or update a served model from a definition.",
        discussion: """
            A new version starts next to the running one and replaces it when it is ready.
            With --canary, it gets only a share of the requests until you run
            `hivemind model promote`. A deactivated model is activated again.

            --timeout limits only how long the command waits; the model continues to load.
            """,
        examples: "model apply -f chat.yaml", "model apply -f chat.yaml --canary 1 --timeout 30m")

    @OptionGroup var source: ModelServeFileOption
    @Option(
        "Deploy the new version as a canary to this many replicas, such as 10% or 2, until it is promoted.",
        valueName: "share")
    var canary: String?
    @Option(help: "How to replace the running version; blue-green switches all traffic in one step.")
    var strategy: ModelStrategy = .rolling
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let (client, output) = try global.connect(scope)
        let timeout = try wait.deadline()
        let model = try source.definition(terminal)
        let current = try await CurrentApp.find(model.name, client)
        if let current, !current.services.contains(where: { ServedModelLabel($0) != nil }) {
            throw ModelServeApp.noModel(model.name)
        }
        // A volume that is not there would be made, and be empty.
        let check = ModelServeCheck(client: client, isSocket: false)
        for item in try await check.weights(of: model) where item.verdict != .pass {
            guard item.verdict == .warn else { throw CLIError(.notFound, item.detail, hint: item.hint) }
            output.note("warning: \(item.detail.printable)")
        }
        let request = PutAppRequest(services: [try strategy.applied(to: try model.service())], canary: canary)
        // Nobody's change of the meantime is undone unseen.
        let headers = current.map { ["If-Match": "\"\($0.version)\""] } ?? [:]
        let answer: Answer<AppView>
        do {
            answer = try await LoginHandover(client: client, terminal: terminal).retrying {
                try await client.call(AppAPI.put, model.name, body: request, headers: headers, timeout: timeout)
            }
        } catch var error as CLIError {
            // The API advises verbs of apps; what a model has its definition says, and would say again at the next change.
            if canary != nil, model.replicas < 2, error.cause == .tooFewReplicas {
                error.hint = "remove --canary, or set `replicas: 2` in the definition"
            }
            throw await ImageProblem.deployError(error, app: model.name, client: client)
        }
        let outcome = RolloutOutcome(client: client, output: output, app: model.name, verb: "deploy")
        try await outcome.finish(answer, wait: wait, started: started)
        if !wait.isNotWaiting {
            output.note("to send a prompt: hivemind model call \(model.name) TEXT\(output.context)")
        }
    }
}
