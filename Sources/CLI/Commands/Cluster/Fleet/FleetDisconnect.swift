// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

struct FleetDisconnect: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "disconnect", abstract: "Disconnect this cluster from its fleet hub.",
        discussion: """
            The cluster deletes the hub's token and stops calling the hub. Apps keep
            running. On a terminal, the command prompts for confirmation.
            """,
        examples: "fleet disconnect")

    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let (client, output) = try global.connect()
        let before: FleetView = try await client.call(FleetAPI.get).value
        if let url = before.url {
            try output.terminal.confirm("disconnect from \(url)", yes: yes || !output.terminal.canAsk)
            _ = try await client.send(FleetAPI.delete)
        }
        try output.show(encoding: FleetView(.disconnected), names: before.name.map { [$0] } ?? []) {
            _ in before.url.map { "disconnected from \($0)\n" } ?? "this cluster is not connected to a hub\n"
        }
    }
}
