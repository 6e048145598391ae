// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ClusterTransferLeader: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "transfer-leader", abstract: "Transfer leadership to another member.",
        discussion: """
            Without a name, the most up-to-date voter becomes the leader. Writes pause
            briefly and are not lost.
            """,
        examples: "cluster transfer-leader", "cluster transfer-leader beta")

    @Argument(help: "Name or ID of the new leader (or use --name).")
    var name: String?
    @Option(name: .customLong("name"), help: .hidden)
    var nameOption: String?
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        if let name, let nameOption, name != nameOption {
            throw CLIError.usage(
                "conflicting member names `\(name)` and `\(nameOption)`", hint: "specify the name only once")
        }
        let answer = try await global.client().call(
            ClusterAPI.transferLeader, body: TransferLeaderRequest(to: name ?? nameOption))
        let view = answer.value
        try output.report(
            answer, name: view.leader,
            view.leader == view.previous
                ? "`\(view.leader)` is already the leader"
                : "leadership transferred from `\(view.previous)` to `\(view.leader)` (Raft term \(view.term))")
        output.next("cluster status")
    }
}
