// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Kubernetes

/// The body of `ManifestAPI.apply`: a whole import, Helm operation or promotion, prepared by the CLI.
package struct ManifestRun: Codable, Sendable {
    package enum Work: Codable, Sendable {
        case `import`(plan: KubePlan, hooks: KubeHookRunner.Choice)
        case deploy(change: HelmChange)
        case uninstall(removal: HelmRemoval)
        case promote(promotion: BlueGreenPromotion)
    }

    /// The client chooses it at random, and needs it to interrupt the run.
    package let id: String
    package let work: Work
    private let wait: WaitSettings
    /// These three describe the client's output, as in `StatusOutput`.
    package let isQuiet: Bool
    package let context: String
    package let isTerminal: Bool

    package init(id: String, _ work: Work, wait: WaitSettings, output: StatusOutput) {
        self.id = id
        self.work = work
        self.wait = wait
        isQuiet = output.isQuiet
        context = output.context
        isTerminal = output.terminal.isErrorTTY
    }

    package func perform(on host: ManifestHost) async throws {
        switch work {
        case .import(let plan, let hooks): try await KubeWriter(host, wait: wait).write(plan, hooks: hooks)
        case .deploy(let change): try await HelmDeploy(change, host, wait: wait).run()
        case .uninstall(let removal): try await removal.run(host, limit: wait.timeout)
        case .promote(let promotion): try await promotion.run(host, wait: wait)
        }
    }
}

/// The process that performs a run. It is the daemon, unless the run is a dry run or the daemon does not know its work.
package struct ManifestHost: Sendable {
    let output: StatusOutput
    var client: @Sendable (_ namespace: String?) -> Client
    package var isDaemon: Bool = false
    /// Whether the client that asked for the run has gone.
    package var isDetached: @Sendable () -> Bool = { false }

    package init(output: StatusOutput, client: @escaping @Sendable (_ namespace: String?) -> Client) {
        self.output = output
        self.client = client
    }
}

/// The values of `--timeout` and `--no-wait`.
package struct WaitSettings: Codable, Sendable {
    var timeoutMilliseconds: Int64?
    let isNotWaiting: Bool

    package init(timeoutMilliseconds: Int64?, isNotWaiting: Bool = false) {
        self.timeoutMilliseconds = timeoutMilliseconds
        self.isNotWaiting = isNotWaiting
    }

    package var timeout: WaitTimeout {
        timeoutMilliseconds.map { .exactly(.milliseconds($0)) } ?? .byDefault(.seconds(300))
    }
}
