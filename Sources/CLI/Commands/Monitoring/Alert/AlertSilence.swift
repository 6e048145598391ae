// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct AlertSilence: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "silence", abstract: "Silence an alert for a limited time.",
        example: "alert silence app_short/default/web --for 2h")

    @Argument(help: "One or more alert IDs, as shown by `hivemind alert ls`.", completion: .custom(completeNames))
    var ids: [String]
    @Option(
        name: [.customLong("for"), .long],
        help: ArgumentHelp("Duration of the silence.", valueName: "duration"))
    var duration: String = "1h"
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let (client, output) = try global.connect()
        let time = try DurationParser.milliseconds(duration, flag: "--for")
        try await EachOf.run(ids) { id in
            let request = AlertAnswerRequest(id: id, silenceMilliseconds: time)
            let alert = try await client.call(AlertAPI.answer, body: request)
            try output.report(alert, name: id, "alert `\(id)` silenced for \(duration)")
        }
        output.next("alert ls")
    }
}
