// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ClusterLeave: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "leave", abstract: "Remove this node from its cluster.",
        discussion: """
            The node becomes a standalone node. Its tasks are stopped and started on other
            nodes. Its IDs are never reused.
            """,
        examples: "cluster leave --yes")

    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let client = global.localClient()
        let before = try await client.call(ClusterAPI.get)
        try output.terminal.confirm("remove this node from cluster \(before.value.id)", yes: yes)
        _ = try await client.send(ClusterAPI.leave)
        try await Membership.wait(client, isLeaving: true) { $0.id != before.value.id && $0.isReady }
        try output.report(before, name: before.value.id, "this node left cluster \(before.value.id)")
        output.next("cluster join TOKEN", "status")
    }
}
