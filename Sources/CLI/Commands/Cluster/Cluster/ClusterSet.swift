// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct ClusterSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "set", abstract: "Change cluster-wide settings.",
        discussion: """
            A node that stops responding gets no traffic after two seconds. After
            --down-after, its tasks are started on other nodes. Use a longer time for
            unreliable networks and for machines that reboot quickly.

            Containers on different nodes communicate over VXLAN. If another program uses
            the VXLAN port, choose a different one with --overlay-port. All nodes switch at
            the same time, and connections between them pause briefly.

            With --domain, a route can name just a host: `shop` means shop.DOMAIN. No app
            becomes public until it gets a route. Existing routes keep their names.

            --encrypt turns on WireGuard for that traffic while apps keep running. It
            tests all nodes and UDP port 4486 between them first, and changes nothing if a
            test fails. Encryption cannot be turned off.

            With --serve-dns, the nodes answer DNS queries for the cluster domain, and
            send visitors only to nodes that work. The command prints the records that
            delegate the domain to them.
            """,
        examples: "cluster set --domain apps.example.com --serve-ui", "cluster set --serve-dns",
        "cluster set --encrypt", "cluster set --down-after 30s", "cluster set --overlay-port 4790")

    @Option(
        "Time that a node may be unreachable before its tasks are replaced, from 3s to 1h (default: 5s).",
        valueName: "duration")
    var downAfter: String?
    @Option("UDP port for container traffic between nodes (default: 4789).", valueName: "port") var overlayPort: Int?
    @Flag(help: "Encrypt container traffic between nodes.")
    var encrypt: Bool = false
    @Flag(help: "Return once encryption has started, without waiting for it.")
    var noWait: Bool = false
    @OptionGroup var domain: DomainOptions
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        guard !domain.isEmpty || encrypt || downAfter != nil || overlayPort != nil else {
            throw CLIError.usage(
                "no setting specified", hint: "specify a setting, such as --down-after 30s or --overlay-port 4790")
        }
        if let downAfter { _ = try DurationParser.milliseconds(downAfter, flag: "--down-after") }
        if let overlayPort, !(1...65_535).contains(overlayPort) {
            throw CLIError.usage(
                "invalid --overlay-port \(overlayPort)", hint: "use a port from 1 to 65535, for example 4790")
        }
        var patch: ClusterPatch = ClusterPatch(downAfter: downAfter, overlayPort: overlayPort)
        try domain.add(to: &patch)
        if encrypt { patch.encrypt = true }
        let client = global.client()
        var answer = try await client.call(ClusterAPI.patch, body: patch)
        if encrypt, !noWait { answer = try await EncryptionWait.run(after: answer, client, output) }
        let records = domain.changesRecords ? answer.value.dnsRecords ?? [] : []
        try output.show(json: answer.body, names: [answer.value.id]) { _ in
            let silence = downAfter.map {
                "a node is now marked down after \(answer.value.downAfter ?? $0) without a response\n"
            }
            let port = overlayPort.map { "container traffic between nodes now uses UDP port \($0)\n" }
            let stage = answer.value.encryptionStage.map(EncryptionWait.text)
            let traffic = encrypt ? "\(stage ?? "container traffic between nodes is encrypted")\n" : nil
            return [silence, port, traffic].compactMap { $0 }.joined() + domain.text(answer.value)
                + DNSRecordText.instructions(records)
        }
        output.warn(DNSRecordText.warning(records))
        if !domain.isEmpty { output.warn(answer.value.uiWarning) }
        output.next("cluster status")
    }
}
