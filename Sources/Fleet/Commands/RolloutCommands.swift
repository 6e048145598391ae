// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import FleetProtocol
internal import FleetServer
internal import Model

/// The options of the commands that start a rollout.
struct RolloutOptions: ParsableArguments {
    @OptionGroup var selection: Selection
    @Option("Number of clusters in a stage.", valueName: "n") var parallel = 1
    @Option("Pause between two stages.", valueName: "duration") var delay = "0s"
    @Option("Time that each cluster has to report its result.", valueName: "duration")
    var timeout = "10m"
    @Flag(help: "Return when the rollout has started.") var noWait = false
    @Flag(help: "Print the stages, and for a deploy each cluster's plan, and change nothing.") var dryRun = false

    /// - Parameter confirm: gets the number of clusters before anything changes.
    func run(
        _ type: CommandType, _ payload: some Encodable, _ client: HubClient, confirm: (Int) throws -> Void = { _ in }
    ) async throws {
        var request = FleetRolloutRequest(
            command: try CommandRequest(type, payload, timeoutSeconds: seconds(timeout, flag: "--timeout")),
            clusters: [],
            parallel: parallel, delaySeconds: try seconds(delay, flag: "--delay"))
        try request.validate()
        let clusters = try await selection.recipients(client)
        request.clusters = clusters.map(\.id)
        if dryRun { return try await RolloutPreview(request: request, client: client).show(clusters) }
        if type == .deploy, let old = clusters.first(where: { $0.version?.hasPrefix("0.3.") == true }) {
            throw CLIError(
                .conflict,
                "\(old.name.printable) runs version 0.3, which removes the settings that these flags cannot "
                    + "describe, such as the user and the health check", hint: "upgrade that cluster first")
        }
        for cluster in clusters where cluster.status == .disconnected && !cluster.revoked {
            client.output.terminal.note(
                "warning: \(cluster.name.printable) is disconnected; the rollout waits up to \(timeout) for it")
        }
        try confirm(clusters.count)
        let rollout: FleetRollout = try await client.post("rollouts", body: request)
        guard noWait else { return try await client.follow(rollout) }
        try client.show(rollout)
        client.output.next("rollout status \(rollout.id) --wait")
    }
}

struct RolloutCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rollout", abstract: "List, follow and cancel rollouts.",
        subcommands: [List.self, Status.self, Cancel.self])

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "ls", abstract: "List rollouts, newest first.", aliases: ["list"])

        @OptionGroup(title: "Hub") var hub: HubOptions

        func run() async throws {
            let client = try hub.client()
            let rollouts: Items<FleetRollout> = try await client.get("rollouts")
            let rows = rollouts.items.map {
                [
                    Cell($0.id), Cell($0.type), Cell($0.app), Cell($0.state.rawValue, $0.paint),
                    Cell("\($0.succeeded)/\($0.total)"), Cell(Format.age($0.createdAt, now: .now)),
                ]
            }
            let table = Table(["ID", "ACTION", "APP", "STATE", "DONE", "AGE"], rows)
            try client.show(rollouts, names: rollouts.items.map(\.id), text: table.rendered)
        }
    }

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Show a rollout with the state of each cluster.")

        @Argument(help: "Id of the rollout.") var id: String
        @Flag(help: "Wait until it ends, and exit as the command that started it would.") var wait = false
        @OptionGroup(title: "Hub") var hub: HubOptions

        func run() async throws {
            let client = try hub.client()
            let rollout: FleetRollout = try await client.get("rollouts", id)
            if wait { try await client.follow(rollout) } else { try client.show(rollout) }
        }
    }

    struct Cancel: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stop a rollout. Clusters that already fetched the command still run it.")

        @Argument(help: "Id of the rollout.") var id: String
        @OptionGroup(title: "Hub") var hub: HubOptions

        func run() async throws {
            let client = try hub.client()
            try client.show(await client.post("rollouts", id, "cancel", body: [String: String]()))
        }
    }
}

extension HubClient {
    fileprivate func show(_ rollout: FleetRollout) throws {
        var block = Block()
        block.add("Rollout", rollout.id)
        block.add("Action", "\(rollout.type) \(rollout.app)")
        block.add("State", rollout.state.rawValue, rollout.paint)
        let rows = (rollout.steps ?? []).map {
            [Cell($0.stage ?? 1), Cell($0.cluster), Cell.state($0.state.rawValue), Cell($0.error)]
        }
        block.add("Clusters", Table(["STAGE", "CLUSTER", "STATE", "ERROR"], rows))
        try show(rollout, names: [rollout.id], text: block.rendered)
    }

    /// The output of a cluster's deploy or rollback, which starts with the losses.
    private func remarks(of step: CommandView) async -> [String] {
        guard Self.releasing.contains(step.type), step.state == .succeeded || step.state == .failed else { return [] }
        do {
            let command: CommandView = try await persistently {
                try await $0.get("agents", step.agentId, "commands", step.id)
            }
            return (command.result?.output ?? "").split(separator: "\n").map(String.init)
        } catch { return ["warning: cannot read the result: \((error as? CLIError)?.message ?? "\(error)")"] }
    }

    /// - Parameter printed: the number of bytes of the step's output that were handled before.
    private func printOutput(of step: CommandView, after printed: inout Int) {
        guard let text = step.output?.utf8, let end = step.outputEnd, end > printed else { return }
        var lines = String(utf8: text.suffix(end - printed)).split(whereSeparator: \.isNewline)
        if end - printed > text.count { lines = ["[earlier output is skipped]"] + lines.dropFirst() }
        for line in lines { output.note("\(step.cluster) | \(line)".printable) }
        printed = end
    }

    private static let releasing: [String] = [CommandType.deploy, .project, .rollback].map(\.rawValue)

    /// Prints progress until the rollout ends. The hub drives it, so this process may end at any time.
    fileprivate func follow(_ start: FleetRollout) async throws {
        let resume =
            "the rollout continues on the hub; follow it with `hivemind-fleet rollout status \(start.id) --wait`"
        let ended = try await output.terminal.untilInterrupted {
            output.note("rollout \(start.id): \(start.type) \(start.app) on \(plural(start.total, "cluster"))")
        } _: { () async throws -> FleetRollout in
            var (rollout, reported) = (start, Set<String>())
            var printed: [String: Int] = [:]
            while true {
                for step in rollout.steps ?? [] { printOutput(of: step, after: &printed[step.id, default: 0]) }
                for step in rollout.steps ?? [] where step.state.hasEnded && reported.insert(step.id).inserted {
                    for line in await remarks(of: step) { output.terminal.note("\(step.cluster): \(line)".printable) }
                    output.note("\(step.cluster.printable): \(step.state.rawValue)")
                }
                guard rollout.state == .running else { return rollout }
                do {
                    rollout = try await persistently { try await $0.get("rollouts", start.id, wait: 1) }
                } catch let error as CLIError {
                    throw CLIError(error.exit, error.message, hint: resume)
                }
            }
        }
        guard let ended else { throw CLIError(.interrupted, "interrupted", hint: resume) }
        try show(ended)
        guard ended.state != .succeeded else { return }
        let hint =
            ended.succeeded == 0
            ? "no cluster succeeded"
            : "the change stays on the \(plural(ended.succeeded, "cluster")) that succeeded"
        guard ended.state == .failed, let step = ended.steps?.first(where: { $0.error != nil }) else {
            throw CLIError(.general, "rollout \(ended.id) was cancelled", hint: hint)
        }
        throw CLIError(
            step.state == .expired ? .timeout : Self.releasing.contains(ended.type) ? .deployFailed : .general,
            "rollout \(ended.id) stopped at cluster \(step.cluster): \(step.error ?? "")",
            hint: hint + "; fix the cause and run the command again")
    }
}

extension FleetRollout {
    fileprivate var paint: Paint { state == .running ? .busy : .state(state.rawValue) }
}
