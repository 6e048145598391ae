// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import Model

/// On verbs that ask a hub of models.
struct HubOptions: ParsableArguments {
    @Option("URL of the model hub (default: HF_ENDPOINT, or https://huggingface.co).", valueName: "url")
    var endpoint: String?

    /// Nil leaves it to the daemon.
    /// - Throws: before anything is sent to an address that is none.
    func address(_ terminal: Terminal) throws(CLIError) -> String? {
        guard let text = endpoint ?? terminal.setting("HF_ENDPOINT") else { return nil }
        do throws(Problem) { return try HubAddress(text).description } catch {
            throw .usage(error.detail, hint: error.hint ?? Hints.generic)
        }
    }

    /// Never a word of the command line, which others on this machine can see.
    func token(_ terminal: Terminal) -> Secret? {
        terminal.setting("HF_TOKEN").map { Secret(String($0.filter { !$0.isWhitespace })) }
    }
}

/// Which files of a model are meant.
struct FileOptions: ParsableArguments {
    @Option("Include only files that match this pattern, such as `*.safetensors`. Repeatable.", valueName: "glob")
    var include: [String] = []

    @Option("Exclude files that match this pattern. Repeatable.", valueName: "glob") var exclude: [String] = []

    var included: [String]? { include.nilIfEmpty }
    var excluded: [String]? { exclude.nilIfEmpty }
}
