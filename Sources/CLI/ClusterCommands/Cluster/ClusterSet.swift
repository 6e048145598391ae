// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct ClusterSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Set what holds for the whole cluster.",
        discussion: """
            A node that says nothing loses its traffic after two seconds, and after
            --down-after its tasks: they are started elsewhere. A longer time suits
            networks that stumble and machines that restart quickly.

            Containers of different nodes reach one another over VXLAN. Where another
            program has its port, the cluster takes another one; all nodes move to it at
            once, and connections between them stand still for a moment.

            Examples:
              hivemind cluster set --down-after 30s
              hivemind cluster set --overlay-port 4790
            """)

    @Option(
        help: ArgumentHelp(
            "How long a node may say nothing before its tasks are replaced; 3s to 1h (default 5s).",
            valueName: "duration"))
    var downAfter: String?
    @Option(help: ArgumentHelp("UDP port between nodes for containers (default 4789).", valueName: "port"))
    var overlayPort: Int?
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        guard downAfter != nil || overlayPort != nil else {
            throw CLIError.usage("nothing is to be set", hint: "give --down-after 30s or --overlay-port 4790")
        }
        if let downAfter { _ = try DurationParser.milliseconds(downAfter, flag: "--down-after") }
        if let overlayPort, !(1...65_535).contains(overlayPort) {
            throw CLIError.usage("--overlay-port \(overlayPort) is not a port", hint: "1 to 65535, for example 4790")
        }
        let answer = try await global.client().call(
            ClusterAPI.patch, body: ClusterPatch(downAfter: downAfter, overlayPort: overlayPort))
        try output.show(json: answer.body, names: [answer.value.id]) { _ in
            let silence = downAfter.map { "a node is down after \(answer.value.downAfter ?? $0) of silence\n" }
            let port = overlayPort.map { "containers of other nodes are reached over UDP port \($0)\n" }
            return [silence, port].compactMap { $0 }.joined()
        }
        output.next("cluster status")
    }
}
