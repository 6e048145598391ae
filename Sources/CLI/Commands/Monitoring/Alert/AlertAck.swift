// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AlertAck: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "ack", abstract: "Acknowledge an alert.", example: "alert ack node_down/node-2")

    @Argument(help: "One or more alert IDs, as shown by `hivemind alert ls`.", completion: .custom(completeNames))
    var ids: [String]
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let (client, output) = try global.connect()
        try await EachOf.run(ids) { id in
            let request = AlertAnswerRequest(id: id)
            let alert = try await client.call(AlertAPI.answer, body: request)
            try output.report(alert, name: id, "alert `\(id)` acknowledged")
        }
        output.next("alert ls")
    }
}
