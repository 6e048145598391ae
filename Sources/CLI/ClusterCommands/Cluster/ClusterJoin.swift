// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ClusterJoin: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "join", abstract: "Make this machine a node of the cluster a token is from.",
        discussion: """
            The machine must be alone and without apps. It shows the token's secret only to
            a cluster whose authority the token names. Repeating it is harmless.

            Examples:
              hivemind cluster join hmj_0123…
              hivemind cluster join hmj_0123… --advertise 10.0.0.2
              hivemind cluster join hmj_0123… --check
            """)

    @Argument(help: "What `hivemind cluster token create` printed.")
    var token: String
    @Option(help: "voter or observer; without it the cluster chooses.")
    var role: String?
    @Flag(help: "Only tell what is in the way: ports, MTU, clock, version, addresses, name.")
    var check = false
    @OptionGroup var address: AdvertiseOptions
    @OptionGroup(title: "Common") var global: GlobalOptions

    private func look(_ output: Output, _ client: Client) async throws {
        let answer = try await client.call(
            ClusterAPI.checkJoin,
            body: ClusterJoinRequest(
                token: token, advertise: address.advertise, role: role, peerPort: address.peerPort,
                apiPort: address.apiPort))
        let view = answer.value
        try output.show(json: answer.body, names: view.findings.map(\.check.rawValue)) { style in
            guard !view.ready else {
                return "this machine can join; ways to and from \(view.nodes.joined(separator: ", ")) are open\n"
            }
            return Table(
                ["CHECK", "WHY", "WHAT HELPS"],
                view.findings.map { [Cell($0.check.rawValue, .bad), Cell($0.message), Cell($0.hint)] }
            ).rendered(style)
        }
        guard view.ready else {
            throw CLIError(
                .general, "\(view.findings.count) things keep this machine from joining; nothing was changed",
                hint: "put them right, then ask again")
        }
        output.next("cluster join TOKEN")
    }

    func run() async throws {
        let output = try global.result()
        let client = global.localClient()
        if check { return try await look(output, client) }
        let joined = try await client.call(
            ClusterAPI.join,
            body: ClusterJoinRequest(
                token: token, advertise: address.advertise, role: role, peerPort: address.peerPort,
                apiPort: address.apiPort))
        try await Membership.wait(client) { $0.id == joined.value.id && $0.isReady }
        try output.show(json: joined.body, names: [joined.value.node]) { _ in
            "`\(joined.value.node)` is a node of cluster \(joined.value.id)\n"
        }
        output.next("node ls", "cluster status")
    }
}
