// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct LogTargetTest: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "test", abstract: "Send a test line to a log target from every node.",
        discussion: "Exits with code 1 if any node fails.", examples: "log-target test loki")

    @OptionGroup var target: NameArgument
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let name = try target.required("log target")
        let output = try global.result()
        let answer = try await global.client().call(LogTargetAPI.test, name)
        let trials = answer.value.items, silent = answer.value.silent ?? []
        try output.show(
            answer, names: trials.map(\.node),
            as: Table(["NODE", "TIME", "ANSWER"], of: trials) {
                [Cell($0.node), Cell("\($0.milliseconds) ms"), Cell($0.error ?? "accepted")]
            })
        for node in silent { output.note("note: cannot reach node `\(node.node)`: \(node.why)") }
        let failed = trials.count { $0.error != nil } + silent.count
        guard failed == 0 else {
            throw CLIError(
                .general,
                "cannot send a test line to `\(name)` from \(failed) of "
                    + "\(plural(trials.count + silent.count, "node"))",
                hint: "check that every node can reach the log target; each node sends its own logs")
        }
    }
}
