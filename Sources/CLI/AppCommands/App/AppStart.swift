// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Model

struct AppStart: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "start", abstract: "Run stopped apps again.",
        discussion: """
            They have the replicas, address, ports and volumes they had. Where a release
            was stopped before it had shown that it works, its rollout goes on: it ends
            like a deploy.

            Examples:
              hivemind app start web
              hivemind app start shop/db
            """)

    @OptionGroup var apps: AppNamesArgument
    @OptionGroup var part: ServiceChoice
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let words = try apps.requiredOrLocal(terminal)
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let given = try await AppWords.resolve(words, .start, client, terminal)
        if let parts = try part.parts(given) {
            let life = ServiceLife(client: client, output: output, action: .start)
            return try await life.run(parts, wait: wait, started: started)
        }
        let known = given.count > 1 ? try await KnownApps(given, client) : nil
        let names = known?.names ?? given
        var answers: [Answer<AppView>] = []
        try await DryRun.each(names) { name in
            let action = await ServiceAction.starting(name, client)
            answers.append(
                try await client.call(AppAPI.endpoint(for: action), name))
        }
        for (name, answer) in zip(names, answers) {
            let outcome = RolloutOutcome(client: client, output: output, app: name, verb: "start")
            try await outcome.finish(answer, wait: wait, started: started)
        }
        try known?.end()
    }
}

extension ServiceAction {
    /// What makes an app run, or one service of it. Nobody stopped what ended by itself, so only new tasks run it again.
    static func starting(_ app: String, service: String? = nil, _ client: Client) async -> ServiceAction {
        // A name that is wrong is told when it is started.
        let view: Answer<AppView>? = try? await client.call(AppAPI.get, app)
        guard let view = view?.value else { return .start }
        guard let service else { return view.hasEnded ? .restart : .start }
        return view.services.contains { $0.name == service && $0.hasEnded(in: view) } ? .restart : .start
    }
}

// Whether nothing of it runs, and nothing will by itself.

extension AppView {
    fileprivate var hasEnded: Bool {
        switch status {
        case .completed: true
        case .failed, .degraded: replicas.running == 0 && services.allSatisfy { $0.spec.restart == .no }
        case .deploying, .running, .deleting, .stopped, .asleep: false
        }
    }
}

extension ServiceView {
    fileprivate func hasEnded(in app: AppView) -> Bool {
        switch app.status {
        case .completed: return true
        case .deploying, .deleting, .stopped, .asleep: return false
        case .failed, .degraded, .running: break
        }
        guard stopped != true, replicas.desired > 0, replicas.running == 0 else { return false }
        switch spec.restart {
        case .no: return true
        // Any other reason is that of a failure, after which it is tried again.
        case .onFailure: return reason?.code == .completed
        case .always: return false
        }
    }
}
