// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct ClusterSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Change cluster-wide settings.",
        discussion: """
            A node that stops responding gets no traffic after two seconds. After
            --down-after, its tasks are started on other nodes. Use a longer time for
            unreliable networks and for machines that reboot quickly.

            Containers on different nodes communicate over VXLAN. If another program uses
            the VXLAN port, choose a different one with --overlay-port. All nodes switch at
            the same time, and connections between them pause briefly.

            With --domain, a route can name just a host: `shop` means shop.DOMAIN. No app
            becomes public until it gets a route. Existing routes keep their names.

            Examples:
              hivemind cluster set --domain apps.example.com --serve-ui
              hivemind cluster set --down-after 30s
              hivemind cluster set --overlay-port 4790
            """)

    @Option(
        help: ArgumentHelp(
            "Time that a node may be unreachable before its tasks are replaced, from 3s to 1h (default: 5s).",
            valueName: "duration"))
    var downAfter: String?
    @Option(help: ArgumentHelp("UDP port for container traffic between nodes (default: 4789).", valueName: "port"))
    var overlayPort: Int?
    @OptionGroup var domain: DomainOptions
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        guard !domain.isEmpty || downAfter != nil || overlayPort != nil else {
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
        let answer = try await global.client().call(ClusterAPI.patch, body: patch)
        try output.show(json: answer.body, names: [answer.value.id]) { _ in
            let silence = downAfter.map {
                "a node is now marked down after \(answer.value.downAfter ?? $0) without a response\n"
            }
            let port = overlayPort.map { "container traffic between nodes now uses UDP port \($0)\n" }
            return [silence, port].compactMap { $0 }.joined() + domain.text(answer.value)
        }
        if !domain.isEmpty { output.warn(answer.value.uiWarning) }
        output.next("cluster status")
    }
}
