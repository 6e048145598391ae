// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
package import Console
package import Deploys
internal import FeatureAPI
internal import FoundationEssentials
package import Kubernetes
internal import Model

/// Sends an import, a Helm operation or a promotion to the daemon in one request, and prints the progress.
package struct ManifestSender: Sendable {
    private let output: Output
    private let client: @Sendable (_ namespace: String?) -> Client

    package init(output: Output, client: @escaping @Sendable (_ namespace: String?) -> Client) {
        self.output = output
        self.client = client
    }

    private var terminal: Terminal { output.terminal }

    /// Gives the cluster the logins that the plan's images need. The daemon cannot ask for them once it has started.
    package func offerLogins(for plan: KubePlan) async {
        var workloads = plan.apps.map { ($0.namespace, $0.name, $0.services) }
        workloads += plan.jobs.map { ($0.namespace, $0.name, [$0.spec.service]) }
        workloads += plan.crons.map { ($0.namespace, $0.name, [$0.request.spec.service]) }
        var seen: Set<[String]> = []
        for (namespace, name, services) in workloads {
            var login = LoginHandover(client: client(namespace), terminal: terminal)
            login.pullSecrets = plan.pullSecrets
            guard login.hasSources else { return }
            guard seen.insert([namespace ?? ""] + services.flatMap(\.containers).map(\.image)).inserted else {
                continue
            }
            let question = DeployPlan(app: name, request: PutAppRequest(services: services)).strict
            // The run reports every rejection.
            _ = try? await login.retrying { try await question.ask(client(namespace)) }
        }
    }

    package func run(_ work: ManifestRun.Work, wait: WaitSettings) async throws {
        let run = ManifestRun(id: UUID().uuidString, work, wait: wait, output: output.status)
        try await client(nil).requireSupportedCluster()
        if case .promote = work, await client(nil).featureLevel() == .previous {
            // A daemon of 0.5.0 cannot promote, so this process takes the same steps.
            return try await run.perform(on: ManifestHost(output: output.status, client: client))
        }
        var request = client(nil).request(ManifestAPI.apply.description, body: try .json(run), timeout: nil)
        // The daemon sends an empty line every 30 s.
        request.silence = .seconds(90)
        do { try await follow(request, id: run.id) } catch let refused as RefusedReply {
            throw Client.error(refused.reply, request)
        }
    }

    /// Passes each Ctrl-C on. If the daemon cannot interrupt its work at that moment, only the wait ends.
    private func follow(_ request: APIRequest, id: String) async throws {
        let signals = terminal.interrupts()
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await printEvents(of: request) }
            group.addTask {
                for await _ in signals {
                    do { _ = try await client(nil).send(ManifestAPI.interrupt, id, timeout: .seconds(5)) } catch {
                        throw CLIError(
                            .interrupted, "stopped waiting; the daemon continues",
                            hint: "run `hivemind ps\(output.context)` to see its progress")
                    }
                }
                throw CancellationError()
            }
            try await group.next()
        }
    }

    private func printEvents(of request: APIRequest) async throws {
        var progress = Progress(terminal: terminal)
        defer { progress.clear() }
        var lines = client(nil).transport.lines(request).makeAsyncIterator()
        // The first event carries nothing. After it, an error means that the connection is lost.
        _ = try await lines.next()
        while let line = try? await lines.next() {
            switch try? JSON.decode(ManifestEvent.self, from: Data(line)) {
            case .output(let text): terminal.print(text)
            case .note(let text): terminal.note(text)
            case .progress(let shown) where shown.isEmpty:
                progress.clear()
                progress = Progress(terminal: terminal)
            case .progress(let shown): progress.update(shown.map { ($0.key, $0.text) })
            case .succeeded: return
            case .failed(let exit, let message, let hint):
                throw CLIError(CLIExitStatus(rawValue: exit) ?? .general, message, hint: hint)
            // An empty line, or an event of a newer daemon.
            case nil: continue
            }
        }
        throw CLIError(
            .connection, "lost the connection to the daemon, which continues unless it has stopped",
            hint: "run the command again to complete what is missing")
    }
}
