// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ClusterJoin: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "join", abstract: "Join this machine to a cluster.",
        discussion: """
            The machine must have no apps and must not belong to another cluster. It sends
            the token's secret only to a cluster whose certificate authority (CA) matches
            the token. It is safe to run the command again.

            If this machine or a node has a public address, the cluster must encrypt.

            With --discover, the machine finds the cluster by DNS SRV or mDNS, so the token
            still works after the cluster's addresses have changed.
            """,
        examples: "cluster join hmj_0123…", "cluster join hmj_0123… --advertise 10.0.0.2",
        "cluster join hmj_0123… --check", "cluster join hmj_0123… --discover --discover-domain example.com")

    @Argument(help: "Join token, as printed by `hivemind cluster token create`.")
    var token: String?
    @Option("Read the token from a file.", valueName: "file", completion: .file())
    var tokenFile: String?
    @Flag(help: "Read the token from standard input, which keeps it out of the process list.")
    var tokenStdin: Bool = false
    @Option(help: "Role of this node: voter or observer (default: chosen by the cluster).")
    var role: String?
    @Flag(help: "Check ports, MTU, clock, version, addresses and node name without joining.")
    var check = false
    @OptionGroup var address: AdvertiseOptions
    @OptionGroup var encryption: NoEncryptOption
    @OptionGroup(title: "Discovery") var discovery: DiscoverOptions
    @OptionGroup var global: GlobalOptions

    mutating func validate() throws {
        tokenFile = try SecretFlags.path("token", file: tokenFile, stdin: tokenStdin)
        guard (token == nil) != (tokenFile == nil) else {
            throw ValidationError("specify exactly one of <token>, --token-file and --token-stdin")
        }
    }

    private func look(_ request: ClusterJoinRequest, _ output: Output, _ client: Client) async throws {
        let answer = try await client.call(ClusterAPI.checkJoin, body: request, timeout: .seconds(600))
        let view = answer.value
        try output.show(json: answer.body, names: view.findings.map(\.check.rawValue)) { style in
            guard !view.ready else {
                return "this machine can join; connections to and from \(view.nodes.joined(separator: ", ")) work\n"
            }
            return Table(["CHECK", "WHY", "WHAT HELPS"], of: view.findings) {
                [Cell($0.check.rawValue, .bad), Cell($0.message), Cell($0.hint)]
            }.rendered(style)
        }
        guard view.ready else {
            throw CLIError(
                .general,
                "this machine cannot join: found \(plural(view.findings.count, "problem")); nothing was "
                    + "changed",
                hint: "fix the listed problems, then run the check again")
        }
        output.next("cluster join TOKEN")
    }

    func run() async throws {
        let output = try global.result()
        let client = global.localClient()
        let given: String = try self.token ?? output.terminal.secret("token", from: tokenFile ?? "-")
        let token: String = try await discovery.token(given, client, output)
        let request = ClusterJoinRequest(
            token: token, advertise: address.advertise, role: role, peerPort: address.peerPort,
            apiPort: address.apiPort, encrypt: encryption.encrypt)
        if check { return try await look(request, output, client) }
        let joined = try await client.call(ClusterAPI.join, body: request, timeout: .seconds(600))
        try await Membership.wait(client) { $0.id == joined.value.id && $0.isReady }
        try output.report(
            joined, name: joined.value.node, "node `\(joined.value.node)` joined cluster \(joined.value.id)")
        if address.advertise == nil, let chosen = joined.value.address {
            output.note("other nodes reach this machine at \(chosen)")
        }
        output.next("node ls", "cluster status")
    }
}
