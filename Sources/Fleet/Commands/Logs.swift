// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import FleetProtocol
internal import FleetServer
internal import Model

struct Logs: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Print the last log lines of an app on some clusters.",
        discussion: "Example:\n  hivemind-fleet logs web --label env=prod --tail 20")

    private struct Part: Codable, Sendable {
        var cluster: String
        var output: String?
        var error: String?
        var expired = false
    }

    @OptionGroup var app: AppOptions
    @OptionGroup var selection: Selection
    @Option("Print only this service of the app.", valueName: "name") var service: String?
    @Option("Number of lines.", valueName: "n") var tail = 100
    @Option("Time that each cluster has to respond.", valueName: "duration") var timeout = "30s"
    @OptionGroup(title: "Hub") var hub: HubOptions

    func run() async throws {
        try requireRange(tail, 1...10_000, "--tail")
        let limit = try seconds(timeout, flag: "--timeout")
        var payload = LogsPayload(app: app.name, namespace: app.namespace, service: service, lines: Int64(tail))
        payload.timeout = Int64(limit) * 1_000_000_000
        let request = try CommandRequest(.command, payload, timeoutSeconds: limit)
        let client = try hub.client()
        let parts = try await client.forEach(selection.recipients(client)) { try await Self.fetch(request, $0, client) }
        try client.show(Items(parts), names: parts.map(\.cluster)) { _ in
            parts.flatMap { part in
                var lines = (part.output ?? "").split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
                if lines.last == "" { lines.removeLast() }
                return lines.map { ((parts.count > 1 ? "\(part.cluster) | " : "") + $0).printable + "\n" }
            }.joined()
        }
        let failed = parts.filter { $0.error != nil }
        guard !failed.isEmpty else { return }
        let reasons = failed.map { "\n\($0.cluster): \(($0.error ?? "").printable)" }.joined()
        throw CLIError(
            failed.allSatisfy(\.expired) ? .timeout : .general,
            "cannot read the logs on \(plural(failed.count, "cluster")):\(reasons)",
            hint: "check the cluster with `hivemind-fleet info NAME`")
    }

    private static func fetch(_ request: CommandRequest, _ cluster: AgentView, _ client: HubClient) async throws -> Part
    {
        guard !cluster.revoked else { return Part(cluster: cluster.name, error: "its token is revoked") }
        guard cluster.status != .disconnected else { return Part(cluster: cluster.name, error: "it is disconnected") }
        let command: CommandView = try await client.run(request, on: cluster)
        return Part(
            cluster: cluster.name, output: command.result?.output, error: command.error,
            expired: command.state == .expired)
    }
}
