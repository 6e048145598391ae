// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

extension MetadataSource.Format: ExpressibleByArgument {}

struct ClusterDiscoveryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "discovery", abstract: "Manage mDNS, and node labels from cloud metadata.",
        subcommands: [ClusterDiscoverySet.self, ClusterDiscoveryStatus.self])
}

struct ClusterDiscoverySet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "set", abstract: "Turn mDNS on or off, or set the metadata service.",
        discussion: """
            With --mdns, every node answers `hivemind cluster join --discover` on its local
            network. A machine still needs a join token.

            With --metadata-url, every node reads its zone and region from that address and
            sets the labels `zone` and `region`. Labels that you set by hand stay
            unchanged.
            """,
        examples: "cluster discovery set --mdns",
        "cluster discovery set --metadata-url http://ADDRESS --metadata-format aws")

    @Flag(inversion: .prefixedNo, help: "Answer mDNS queries for _hivemind._tcp.local.")
    var mdns: Bool?
    @Option("Base URL of the instance metadata service.", valueName: "url") var metadataUrl: String?
    @Option("Format of the metadata service.", valueName: "format") var metadataFormat: MetadataSource.Format?
    @Flag(help: "Stop reading the metadata service. The labels stay.")
    var noMetadata: Bool = false
    @Flag(help: "Turn off both mDNS and the metadata service.")
    var off: Bool = false
    @Option("Set or remove a metadata service for this node only.", valueName: "name") var node: String?
    @Flag(help: "Do not wait until the nodes have applied the settings.")
    var noWait: Bool = false
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let (client, output) = try global.connect()
        var answer: Answer<DiscoveryView> = try await client.call(NodeDiscoveryAPI.patch, body: try patch())
        let end: Duration = output.terminal.elapsed() + Duration.seconds(noWait ? 0 : 20)
        while !answer.value.nodes.allSatisfy(\.isCurrent), output.terminal.elapsed() < end {
            try await output.terminal.sleep(Duration.milliseconds(300))
            answer = try await client.call(NodeDiscoveryAPI.get)
        }
        try ClusterDiscoveryStatus.show(answer, output)
        output.next("cluster discovery status")
    }

    private func patch() throws -> DiscoveryPatch {
        var patch: DiscoveryPatch = DiscoveryPatch()
        guard !off || mdns == nil && metadataUrl == nil && metadataFormat == nil && node == nil else {
            throw CLIError.usage("--off takes no other settings", hint: "remove them, or remove --off")
        }
        patch.mdns = off ? false : mdns
        patch.removeMetadata = noMetadata || off ? true : nil
        if let metadataUrl, let metadataFormat {
            patch.metadata = MetadataSource(url: metadataUrl, format: metadataFormat)
        } else if metadataUrl != nil || metadataFormat != nil {
            throw CLIError.usage(
                "--metadata-url and --metadata-format are required together",
                hint: "there is no default address: see the documentation of your cloud")
        }
        guard patch != DiscoveryPatch() else {
            throw CLIError.usage("nothing to change", hint: "add --mdns, --no-mdns, --metadata-url or --no-metadata")
        }
        patch.node = node
        return patch
    }
}

struct ClusterDiscoveryStatus: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "status", abstract: "Show which nodes answer mDNS, and their zones and regions.",
        example: "cluster discovery status")

    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func run() async throws {
        let output: Output = try global.result()
        try Self.show(try await global.client().call(NodeDiscoveryAPI.get, query: read.query), output)
    }

    static func show(_ answer: Answer<DiscoveryView>, _ output: Output) throws {
        let nodes: [DiscoveryView.Node] = answer.value.nodes
        let rows: [[Cell]] = nodes.map { (node: DiscoveryView.Node) -> [Cell] in
            let silence: String = node.isCurrent ? "no answer" : "pending"
            let mdns: String = node.answersMdns ? "answers" : answer.value.mdns ? silence : "off"
            let source: String? = node.metadata.map { "\($0.format.rawValue) at \($0.url)" }
            return [Cell(node.name), Cell(mdns), Cell(node.labels["zone"]), Cell(node.labels["region"]), Cell(source)]
        }
        try output.show(
            answer, names: nodes.map(\.name), as: Table(["NODE", "MDNS", "ZONE", "REGION", "METADATA"], rows))
        for node in nodes {
            var notes: [String] = [node.mdnsError, node.metadataError].compactMap { $0 }
            for (key, value) in node.reported.sorted(on: \.key) where node.labels[key] != value {
                notes.append("the label `\(key)` was set by hand; the metadata service reports `\(value)`")
            }
            if !node.isCurrent { notes = ["it has not applied the current settings yet"] }
            for note in notes { output.note("warning: node `\(node.name)`: \(note)") }
        }
    }
}
