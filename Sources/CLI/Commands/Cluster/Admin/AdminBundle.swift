// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Glibc
internal import Model
internal import MonitoringCommands

struct AdminBundle: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "bundle", abstract: "Create a support bundle for troubleshooting.",
        discussion: """
            The bundle contains the `doctor` report, the cluster status, nodes, apps,
            alerts and recent events. When run on a node, it also contains the daemon's
            last log lines. It includes only the names of environment variables, labels,
            secrets and configs, and omits the commands of apps. Items that cannot be
            collected are reported and skipped.
            """,
        examples: "admin bundle fault.tar.gz")

    @Argument(help: "File to write (default: hivemind-TIME.tar.gz).", completion: .file())
    var file: String?
    @Flag(help: "Overwrite the file if it exists.")
    var force = false
    @OptionGroup var global: GlobalOptions

    private static let happeningsMax = "1000"

    func run() async throws {
        let output = try global.result()
        let terminal = output.terminal
        let isHere = try global.isSocket(terminal)
        let time = terminal.now().description.filter(\.isNumber).prefix(14)
        let path = terminal.absolutePath(file ?? "hivemind-\(time).tar.gz")
        guard force || access(path, F_OK) != 0 else { throw CLIError.fileExists(path) }
        // Of all namespaces.
        let client = Terminal.client(transport: global.client().transport, namespace: nil)
        var bundle = SupportBundle()
        await Self.ask(client, into: &bundle)
        if isHere {
            do throws(CLIError) { bundle.add("daemon.log", try terminal.daemonLog()) } catch {
                bundle.miss("daemon.log", error)
            }
        }
        let bytes = try bundle.packed()
        let fault = NewFile.fault(hint: "check that the directory exists, is writable and has free space")
        try NewFile(path, fault: fault).finish(with: bytes)
        for gap in bundle.gaps { output.note("skipped \(gap.printable)") }
        try output.show(encoding: ["path": path], names: [path]) { _ in "\(path)\n" }
    }

    private static func ask(_ client: Client, into bundle: inout SupportBundle) async {
        await bundle.add("status.json") { try await client.call(SystemAPI.status).value }
        await bundle.add("version.json") {
            let answer = try await client.call(SystemAPI.version)
            return ["program": BuildInfo.version, "daemon": answer.value.version, "api": answer.value.api]
        }
        await bundle.add("doctor.json") { try await Checkup(client).withoutLogs }
        await bundle.add("nodes.json") {
            let answer = try await client.call(NodeAPI.list, query: [("consistency", "local")])
            var nodes = answer.value.items
            for index in nodes.indices { nodes[index].labels = nodes[index].labels.mapValues { _ in "" } }
            return nodes
        }
        await bundle.add("apps.json") { try await client.call(AppAPI.list).value.items.map { BundledApp($0) } }
        await bundle.add("timeline.json") {
            try await client.call(EventAPI.timeline, query: [("limit", Self.happeningsMax)]).value.items
        }
        await bundle.add("alerts.json") { try await client.call(AlertAPI.list, query: [("all", "true")]).value.items }
    }
}
