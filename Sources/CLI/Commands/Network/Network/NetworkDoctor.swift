// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct NetworkDoctor: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "doctor",
        abstract: "Diagnose container networking on and between nodes.",
        discussion: """
            Each node tests DNS, connections to other containers and outbound connections
            from its own containers. It also sends small and full-size packets to all other
            nodes, both directly and through the overlay network. Exits with code 1 if a
            check fails.
            """,
        examples: "network doctor")

    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let answer = try await global.client().call(NetworkAPI.doctor)
        let view = answer.value
        let table = Self.table(view.paths, now: output.terminal.now())
        let nodes = view.nodes ?? []
        let findings = nodes.flatMap { node in node.findings.map { (node.node, $0) } }
        let own = Table(["NODE", "WHY", "WHAT HELPS"], of: findings) {
            [Cell($0.0), Cell($0.1.message, .bad), Cell($0.1.hint)]
        }
        try output.show(json: answer.body, names: view.paths.map { "\($0.from) \($0.to)" }) { style in
            [view.paths.isEmpty ? "" : table.rendered(style), findings.isEmpty ? "" : own.rendered(style)]
                .filter { !$0.isEmpty }.joined(separator: "\n")
        }
        for node in view.silent { output.note("note: cannot query node `\(node.node)`: \(node.why)") }
        let wrong = view.paths.filter { $0.finding != .healthy }
        // A fault at one end is reported from both: these two findings name its cause.
        let cause = wrong.first { [.missingRoute, .duplicateAddress].contains($0.finding) } ?? wrong.first
        if let hint = cause?.reason?.hint {
            throw CLIError(.general, "\(wrong.count) of \(plural(view.paths.count, "network path")) failed", hint: hint)
        }
        if let (node, reason) = findings.first {
            throw CLIError(.general, "node `\(node)`: \(reason.message)", hint: reason.hint)
        }
        guard view.healthy else {
            throw CLIError(
                .general, "cannot query \(plural(view.silent.count, "node"))",
                hint: "check that the daemon is running on each node: hivemind node ls")
        }
        for node in nodes where node.tried.isEmpty {
            output.note(
                "note: node `\(node.node)` has no containers to test from; only its firewall rules were checked")
        }
        output.note(
            view.paths.isEmpty
                ? "no container network problems found; the cluster has no other node to test"
                : "all \(view.paths.count) network paths are healthy"
                    + (view.paths.allSatisfy { $0.lastHandshake != nil } ? " and encrypted" : ""))
    }

    /// With a column more where something is encrypted.
    private static func table(_ paths: [NetworkDoctorView.Path], now: Timestamp) -> Table {
        let isEncrypted = paths.contains { $0.lastHandshake != nil }
        return Table(["FROM", "TO", "FINDING", .init("KEYS AGREED ON", shown: isEncrypted), "WHY"], of: paths) { path in
            [
                Cell(path.from), Cell(path.to),
                Cell(path.finding.rawValue, path.finding == .healthy ? .good : .bad),
                Cell(Format.age(path.lastHandshake, now: now).map { "\($0) ago" }), Cell(path.reason?.message),
            ]
        }
    }
}
