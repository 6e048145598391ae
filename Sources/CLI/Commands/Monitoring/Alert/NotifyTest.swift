// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NotifyTest: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "test", abstract: "Send a test message to a notification target.",
        discussion: "Prints the target's response.", examples: "notify test slack")

    @OptionGroup var target: NameArgument
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let name = try target.required("target")
        let output = try global.result()
        let answer = try await global.client().call(NotifyAPI.test, name)
        let said = answer.value.answer ?? "status \(answer.value.status)"
        try output.report(
            answer, name: name,
            "`\(name)` at \(answer.value.host) accepted the test message: \(said) after "
                + "\(answer.value.milliseconds) ms")
    }
}
