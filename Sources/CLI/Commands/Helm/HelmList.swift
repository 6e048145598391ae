// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

struct HelmList: WatchableVerb {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "list", abstract: "List releases.", discussion: "Example:\n  hivemind helm list", aliases: ["ls"])

    @Flag("Include uninstalled releases whose history is kept.", short: "a")
    var all: Bool = false
    /// Helm's flag for what happens anyway.
    @Flag(name: [.customShort("A"), .long], help: .hidden) var allNamespaces: Bool = false
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output: Output = try global.result(scope)
        var client: Client = global.client(scope)
        if allNamespaces { client = Terminal.client(transport: client.transport, namespace: nil) }
        var list: ItemList<HelmRelease> = try await client.call(HelmAPI.list, query: read.query).value
        list.items.removeAll { !all && $0.status == .uninstalled }
        let rows: [[Cell]] = list.items.map { release in
            [
                Cell(release.name), Cell(release.namespace), Cell(release.revision),
                .age(release.updatedAt, now: output.terminal.now()),
                Cell(release.status.rawValue, HelmText.paint(release.status)), Cell(release.chart),
                Cell(release.appVersion),
            ]
        }
        let table: Table = Table(["NAME", "NAMESPACE", "REVISION", "UPDATED", "STATUS", "CHART", "APP VERSION"], rows)
        try output.show(encoding: list, names: list.items.map(\.name)) { table.rendered($0) }
        if rows.isEmpty { output.next("helm install NAME CHART", afterReading: true) }
    }
}

struct HelmStatus: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "status", abstract: "Show a release with its objects and notes.",
        discussion: "Example:\n  hivemind helm status shop", aliases: ["info", "inspect"])

    @Argument(help: .release)
    var name: String
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let cluster: HelmCluster = try HelmCluster(name, global, scope)
        let release: HelmRelease = try await cluster.release()
        var notes: Secret?
        if !cluster.output.format.isForPrograms {
            do { notes = try await cluster.content(release.revision).notes } catch  where error.hasExit(.permission) {
                cluster.output.note("note: the chart's notes may contain secrets, and this token may not read them")
            }
        }
        try HelmText.show(release, notes: notes, cluster.output)
    }
}

struct HelmHistory: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "history", abstract: "List the revisions of a release.", example: "helm history shop")

    @Argument(help: .release)
    var name: String
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let cluster: HelmCluster = try HelmCluster(name, global, scope)
        let history: [HelmRelease.Revision] = try await cluster.release().history
        let table = Table(
            ["REVISION", "UPDATED", "STATUS", "CHART", "APP VERSION", "BY", "DESCRIPTION"], of: history
        ) { revision in
            [
                Cell(revision.revision), .age(revision.updatedAt, now: cluster.terminal.now()),
                Cell(revision.status.rawValue, HelmText.paint(revision.status)), Cell(revision.chart.text),
                Cell(revision.chart.appVersion), Cell(revision.updatedBy), Cell(HelmText.description(revision)),
            ]
        }
        try cluster.output.show(encoding: ["items": history], names: history.map { String($0.revision) }) {
            table.rendered($0)
        }
    }
}

struct HelmGet: AsyncParsableCommand {
    enum Part: String, CaseIterable, ExpressibleByArgument { case values, manifest, notes }

    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "get", abstract: "Print the values, manifest or notes of a release.",
        discussion: """
            They may contain secrets, so this needs an operator and appears in the audit
            log. The manifest includes the hooks.
            """,
        examples: "helm get values shop --revision 2")

    @Argument(help: "Part to print.")
    var part: Part
    @Argument(help: .release)
    var name: String
    @Option("Revision to read (default: the latest).", valueName: "n") var revision: Int?
    @Flag("Include the chart's default values.", short: "a")
    var all: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let cluster: HelmCluster = try HelmCluster(name, global, scope)
        let release: HelmRelease = try await cluster.release()
        let content: HelmContent = try await cluster.content(
            try cluster.revision(revision ?? release.revision, of: release).revision)
        guard part == .values else {
            let text: String = (part == .notes ? content.notes : content.manifest).text
            return try cluster.output.show(encoding: [part.rawValue: text], names: [name]) { _ in
                cluster.terminal.isOutputTTY ? HelmText.lines(text) : text
            }
        }
        let format: OutputFormat = cluster.output.format.isForPrograms ? cluster.output.format : .yaml
        try Output(format: format, terminal: cluster.terminal).show(
            json: Array((all ? content.allValues : content.values).text.utf8), names: [name]
        ) { _ in "" }
    }
}
