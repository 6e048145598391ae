// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Compose
internal import Console
internal import FoundationEssentials
internal import Model
internal import Projects

struct AppCheck: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "check", abstract: "Check which keys of a Compose file are supported.",
        discussion: """
            Each key gets a verdict:
              honoured  works as written
              changed   works differently, as the output explains
              ignored   has no effect in Hivemind
              refused   is not supported, so `hivemind up` deploys nothing

            Exits with code 2 if any key is refused.
            """,
        examples: "app check")

    @OptionGroup(title: "Compose file") var project: ProjectOptions
    @Flag("Also show keys that are honoured or ignored.", short: "a")
    var all = false
    @OptionGroup var global: GlobalOptions

    private typealias Finding = ComposeCheckView.Finding
    private struct Report: Codable { var findings: [Finding] }

    func run() async throws {
        let output = try global.result()
        let request = try project.request(output.terminal)
        let read: Project
        do throws(ComposeError) { read = try request.load(request.localFiles) } catch {
            // People read its lines more easily than a table.
            guard output.format.isForPrograms, output.format != .name else { throw CLIError.faults(error) }
            return try show(error.faults.map { Finding($0) }, services: [], output)
        }
        let plan = ProjectPlan(read, on: try await ground(read, output))
        var findings = read.remarkFindings
        for finding in plan.findings { findings.append(Finding(finding)) }
        try show(findings, services: plan.services.map(\.name), output)
    }

    /// - Throws: the exit code where something is refused.
    private func show(_ findings: [Finding], services: [String], _ output: Output) throws {
        let shown = findings.filter { finding in
            all || [.changed, .refused].contains(finding.verdict) || finding.key.contains(RouteMapping.key)
        }
        let rows = shown.map { finding in
            [
                Cell(finding.service), Cell(finding.key.printable),
                Cell(finding.verdict.rawValue, finding.verdict == .refused ? .bad : .plain),
                Cell(finding.message.printable), Cell(Self.place(of: finding)),
            ]
        }
        let ignored = Set(findings.filter { $0.verdict == .ignored }.map(\.key)).sorted().joined(separator: ", ")
        let rest = ignored.isEmpty ? "" : ", except for these ignored keys: \(ignored.printable)"
        try output.show(encoding: Report(findings: findings), names: services) {
            rows.isEmpty
                ? "everything in the file is supported as written\(rest)\n"
                : Table(["SERVICE", "KEY", "VERDICT", "WHAT", "WHERE"], rows).rendered($0)
        }
        if !all, !rows.isEmpty, !ignored.isEmpty {
            output.note("note: ignored keys (use --all for details): \(ignored.printable)")
        }
        if findings.contains(where: { $0.verdict == .refused }) { throw ExitCode(CLIExitStatus.usage.rawValue) }
    }

    private static func place(of finding: Finding) -> String? {
        guard let file = finding.file?.split(separator: "/").last else { return nil }
        return finding.line.map { "\(file):\($0)" } ?? String(file)
    }

    /// Where it would run; without a daemon, this machine.
    private func ground(_ project: Project, _ output: Output) async throws -> ProjectPlan.Ground {
        let isSocket = try global.isSocket(output.terminal)
        do {
            let client: Client = global.client(namespace: project.origin.environment)
            let present = try await CurrentApp.find(ObjectName.make(project.name), client)
            return try await ProjectPlan.Ground.find(
                for: project, client, isSocket: isSocket, present: present)
        } catch  where error.hasExit(.connection, .permission) {
            return ProjectPlan.Ground(isThisMachine: isSocket, files: .real)
        }
    }
}
