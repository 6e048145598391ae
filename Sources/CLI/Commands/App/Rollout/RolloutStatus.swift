// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct RolloutStatus: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "status", abstract: "Wait until a rollout has finished, and show its result.",
        discussion: """
            Returns when the app's latest rollout has ended, is paused or waits as a
            canary. Exits with code 8 if it was rolled back, and with 9 if it failed.
            Without a name, waits for all rollouts that are in progress.
            """,
        examples: "rollout status web --timeout 10m")

    @Argument(help: "Name of the app or served model.", completion: .custom(completeAppNames))
    var names: [String] = []
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let started: Duration = Terminal.current.elapsed()
        let output: Output = try global.result(scope)
        // kubectl has the kind first: `deployment/web` or `deployment web`.
        if let name = names.last?.split(separator: "/").last {
            guard names.count == 1 || names.count == 2 && Self.kinds.contains(names[0]) else {
                throw CLIError.usage("more than one app specified", hint: "specify one app, or none for all")
            }
            return try await follow(String(name), global.client(scope), output, started)
        }
        let all: ItemList<AppView> = try await global.client(scope).call(AppAPI.list).value
        let running: [AppView] = all.items.filter { $0.rollout?.state == .running }
        if running.isEmpty {
            try output.show(encoding: ItemList(items: running, index: all.index), names: []) { _ in
                "no rollout is in progress\n"
            }
        }
        for app in running { try await follow(app.name, global.client(namespace: app.namespace), output, started) }
    }

    private static let kinds: Set<String> = [
        "deployment", "deployments", "deploy", "statefulset", "statefulsets", "sts", "daemonset", "daemonsets", "ds",
    ]

    private func follow(_ name: String, _ client: Client, _ output: Output, _ started: Duration) async throws {
        let watch: RolloutWatch = RolloutWatch(
            client: client, app: name, terminal: output.terminal, timeout: try wait.limit(), started: started)
        var app: Answer<AppView> = try await client.call(AppAPI.get, name)
        // A newer deploy may supersede the rollout during the wait.
        while !wait.isNotWaiting, let rollout = app.value.rollout, rollout.state == .running, rollout.rest == nil {
            _ = try await output.terminal.wait(interrupted: "stopped waiting; the rollout of `\(name)` continues") {
                try await watch.operation(rollout.id)
            }
            app = try await client.call(AppAPI.get, name)
        }
        try output.show(app, names: [name], as: AppText.summary(app.value))
        guard let rollout = app.value.rollout else { return }
        let outcome: RolloutOutcome = RolloutOutcome(client: client, output: output, app: name, verb: "rollout")
        if app.value.status != .stopped { try await outcome.verdict.check(rollout) }
        if rollout.state == .succeeded { output.note("release \(rollout.release) of `\(name)` was rolled out") }
        _ = outcome.tellRest(app.value)
    }
}
