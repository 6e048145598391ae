// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct ClusterTokenCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create a join token, which is shown only once.",
        discussion: """
            Examples:
              hivemind cluster token create
              hivemind cluster token create --uses 1 --ttl 1h
              hivemind cluster token create --role observer
            """)

    @Option(help: "Role of the nodes that join: voter or observer (default: chosen by the cluster).") var role: String?
    @Option(help: "Time until the token expires (default: 24h).") var ttl: String?
    @Option(help: "Number of machines that can join with the token (default: unlimited).") var uses: Int?
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        if let ttl { _ = try DurationParser.milliseconds(ttl, flag: "--ttl") }
        let made = try await global.client().call(
            JoinTokenAPI.create, body: JoinTokenRequest(role: role, ttl: ttl, uses: uses))
        try output.report(made, name: made.value.id, "hivemind cluster join \(made.value.token ?? "")")
        output.next("cluster token ls")
    }
}
