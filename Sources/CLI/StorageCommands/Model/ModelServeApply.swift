// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelServeApply: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply", abstract: "Serve a model as its definition says.",
        discussion: """
            A changed model comes in beside the one that answers, and takes its place once
            it is ready; with --canary it gets a share of the requests first, until
            `hivemind model promote`. One that was deactivated is active again.

            Loading takes as long as it takes: --timeout only ends the waiting.

            Examples:
              hivemind model apply -f chat.yaml
              hivemind model apply -f chat.yaml --canary 1 --timeout 30m
            """)

    @OptionGroup var source: ModelServeFileOption
    @Option(
        help: ArgumentHelp(
            "So many replicas get the new version until it is promoted: 10% or 2.", valueName: "share"))
    var canary: String?
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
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
        let request = PutAppRequest(services: [try model.service()], canary: canary)
        // Nobody's change of the meantime is undone unseen.
        let headers = current.map { ["If-Match": "\"\($0.version)\""] } ?? [:]
        let answer: Answer<AppView>
        do {
            answer = try await LoginHandover(client: client, terminal: terminal).retrying {
                try await client.call(AppAPI.put, model.name, body: request, headers: headers, timeout: timeout)
            }
        } catch var error as CLIError {
            // The API advises verbs of apps; what a model has its definition says, and would say again at the next change.
            if canary != nil, model.replicas < 2, error.hint?.contains("app scale") == true {
                error.hint = "leave --canary out, or write `replicas: 2` into the definition"
            }
            throw await ImageProblem.deployError(error, app: model.name, client: client)
        }
        let outcome = RolloutOutcome(client: client, output: output, app: model.name, verb: "deploy")
        try await outcome.finish(answer, wait: wait, started: started)
        if !wait.isNotWaiting { output.note("ask it: hivemind model call \(model.name) TEXT\(output.context)") }
    }
}
