// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AppScale: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scale", abstract: "Set the number of replicas.",
        discussion: """
            Examples:
              hivemind app scale web 5
              hivemind app scale web=5
              hivemind app scale shop/web 5
              hivemind app scale web --replicas 5 --no-wait
            """)

    @OptionGroup var app: AppNameArgument
    @Argument(help: ArgumentHelp("Number of replicas, 0 to 1000 (or use NAME=N or --replicas).", valueName: "n"))
    var count: String?
    @Option("Number of replicas, 0 to 1000.", valueName: "n") var replicas: Int?
    @Option(
        "Service to scale, same as APP/SERVICE (default: the only service, or the one with the app's name).",
        valueName: "name")
    var service: String?
    @Flag(name: .yes, help: "Do not ask for confirmation before putting data at risk.")
    var yes = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let (word, replicas) = try target()
        let output = try global.result(scope)
        let client = global.client(scope).confirmingSharedWrites(yes: yes)
        let (name, service) = try part(of: try await KindName.meant([word], client).first ?? word)
        let answer = try await client.call(AppAPI.scale, name, body: ScaleRequest(service: service, replicas: replicas))
        let outcome = RolloutOutcome(client: client, output: output, app: name, verb: "scaling")
        try await outcome.finish(answer, wait: wait, started: started)
    }

    /// The app, and its service where one is named.
    private func part(of word: String) throws -> (app: String, service: String?) {
        let part = try ServiceChoice.parts([word], service: service)?.first
        return (part?.app ?? word, part?.service)
    }

    /// One name and one number, however they were written.
    func target() throws -> (name: String, replicas: Int) {
        let form = "use NAME N, NAME=N or NAME --replicas N"
        var name = app.name ?? app.nameOption
        var number = count
        if number == nil, app.nameOption != nil, let only = app.name, Int(only) != nil {
            // `--name web 3`: the only word is the number.
            (name, number) = (app.nameOption, only)
        } else if let word = name, let equals = word.firstIndex(of: "=") {
            guard number == nil else { throw CLIError.usage("the replica count is specified twice", hint: form) }
            name = String(word[..<equals])
            number = String(word[word.index(after: equals)...])
        }
        guard let name, !name.isEmpty else { throw CLIError.usage("missing app name", hint: form) }
        if let number, let replicas, Int(number) != replicas {
            throw CLIError.usage("the replica count is specified twice: \(number) and \(replicas)", hint: form)
        }
        guard let text = number ?? replicas.map({ String($0) }) else {
            throw CLIError.usage("missing replica count", hint: form)
        }
        guard let value = Int(text), (0...1000).contains(value) else {
            throw CLIError.usage("invalid replica count `\(text)`: expected a number from 0 to 1000", hint: form)
        }
        return (name, value)
    }
}
