// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct ClusterTokenCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Make a token; it is shown this once.",
        discussion: """
            Examples:
              hivemind cluster token create
              hivemind cluster token create --uses 1 --ttl 1h
              hivemind cluster token create --role observer
            """)

    @Option(help: "Role of the nodes: voter or observer; without it the cluster chooses.") var role: String?
    @Option(help: "How long it is good for (24h).") var ttl: String?
    @Option(help: "Machines it lets in; without it any number.") var uses: Int?
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        if let ttl { _ = try DurationParser.milliseconds(ttl, flag: "--ttl") }
        let made = try await global.client().call(
            JoinTokenAPI.create, body: JoinTokenRequest(role: role, ttl: ttl, uses: uses))
        try output.show(json: made.body, names: [made.value.id]) { _ in
            "hivemind cluster join \(made.value.token ?? "")\n"
        }
        output.next("cluster token ls")
    }
}
