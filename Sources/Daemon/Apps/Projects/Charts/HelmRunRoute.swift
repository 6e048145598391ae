// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import Builds
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
package import HTTPAPI
internal import Model

/// Runs `hivemind helm` in the runner for a client that cannot render charts, such as the web UI (docs/decisions/0026-helm.md).
package enum HelmRunRoute {
    struct Output: Codable, Sendable {
        /// The end of what the command printed.
        var output: String
    }

    private static let endpoint: Endpoint<HelmRunRequest, Output> = Endpoint(
        .post, "/v1/helm-releases/{name}/run", access: .write(.secret), group: .apps,
        summary: "Install, upgrade, roll back or uninstall a Helm release, and wait for the result")
    private static let runner: Runner = Runner(of: "Helm commands", slots: 8, perShare: 2, patience: .seconds(30))
    private static let limits: RunLimits = RunLimits(
        time: .seconds(1500), memoryBytes: 1 << 30, diskBytes: 256 << 20, outputBytes: 8 << 20, processes: 8)
    /// By the CLI's exit code. Any other failure is a conflict.
    private static let codes: [Int32: Problem.Code] = [2: .invalidSpec, 5: .forbidden, 6: .notFound]

    package static func route(_ backend: NodeBackend) -> Route {
        // The audit log has each write of the command.
        Route(endpoint, isImageWork: true, isAudited: false) { request in
            let body = try request.json(for: endpoint)
            let arguments = try body.arguments(for: try request.key("release"), by: request.caller)
            let relay = APIRelay(
                api: request.api, caller: request.caller, dataDirectory: backend.membership.dataDirectory)
            let outcome = try await ScratchDirectories.forRequests(in: relay.dataDirectory).withDirectory { directory in
                try await run(arguments, body, in: directory, relay)
            }
            let text = String(utf8: outcome.log)
            guard outcome.status == 0 else { throw Problem(codes[outcome.status] ?? .conflict, text) }
            return try .json(Output(output: text))
        }
    }

    private static func run(_ arguments: [String], _ body: HelmRunRequest, in directory: String, _ relay: APIRelay)
        async throws -> RunOutcome
    {
        var job = RunnerJob([try BuildDirectory.cli()] + arguments, in: directory, limits: limits)
        let folders = (job.environment["PATH"] ?? "").split(separator: ":")
        guard !body.rendersChart || folders.contains(where: { access("\($0)/helm", X_OK) == 0 }) else {
            throw Problem(
                .conflict, "cannot render the chart: `helm` is not installed on this node",
                hint: "install Helm 3 or 4 on it: https://helm.sh/docs/intro/install/")
        }
        if let archive = body.archive {
            guard let bytes = Data(base64Encoded: archive) else {
                throw Problem(.badRequest, "`archive` is not Base64")
            }
            try bytes.write(to: URL(filePath: "\(directory)/\(HelmRunRequest.archiveName)"))
        }
        job.input = Array((body.values?.text ?? "").utf8)
        job.logsOutput = true
        job.environment["HIVEMIND_SOCKET"] = "/proc/self/cwd/\(APIRelay.socketName)"
        do {
            return try await relay.serve(in: directory) { [job] in try await runner.run(job, for: relay.caller.share) }
        } catch let error as RunLimitError {
            throw Problem(
                error.limit == .freeSpace ? .noSpace : .badRequest, error.message(about: "the Helm command"),
                hint: "check the release's history: a change that has started continues")
        }
    }
}
