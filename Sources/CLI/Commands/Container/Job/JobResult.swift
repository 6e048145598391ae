// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct JobResult: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "result", abstract: "Print the result of a job.",
        discussion: """
            The result is the last `::result TEXT` line in the output of each copy of the
            job, up to 4096 bytes. With several copies, each line has the copy's number, a
            tab and its result. Exits with code 1 if a result is missing or truncated.
            -o json shows the available results and the exit code of each copy.

            Example:
              hivemind job result count-512
            """, aliases: ["results"])

    @OptionGroup var job: NameArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try job.required("job")
        let output = try global.result(scope)
        let answer = try await global.client(scope).call(JobAPI.results, name)
        let results = answer.value
        try output.show(json: answer.body, names: [results.job]) { _ in
            var text = ""
            for item in results.items {
                guard let result = item.result else { continue }
                if results.copies > 1 { text += "\(item.copy)\t" }
                text += "\(output.terminal.isOutputTTY ? result.printable : result)\n"
            }
            return text
        }
        guard !output.format.isForPrograms else { return }
        for notice in results.notices { output.terminal.note("note: \(notice.printable)") }
        try requireWhole(results)
    }

    /// So that a script does not go on with a part.
    private func requireWhole(_ results: JobResults) throws {
        if let cut = results.items.first(where: \.truncated) {
            throw CLIError(
                .general, "the result of copy \(cut.copy) is too long and was truncated",
                hint:
                    "run `hivemind job logs \(results.job)\(scope.flag)` to see the full line; store larger "
                    + "results in a "
                    + "volume")
        }
        let missing = results.copies - results.items.count(where: { $0.result != nil })
        guard missing > 0 else { return }
        let whose = results.copies > 1 ? " from \(missing) of its \(results.copies) copies" : ""
        throw CLIError(
            .general, "job `\(results.job)` is \(results.state.rawValue) and has no result\(whose)",
            hint: results.state.isEnded
                ? "to return a result, make the job print a line `::result TEXT`"
                : "hivemind job wait \(results.job)\(scope.flag)")
    }
}
