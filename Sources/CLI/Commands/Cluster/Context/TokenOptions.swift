// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

/// The flags that give the API token of a context.
struct TokenOptions: ParsableArguments {
    @Option("API token. Other users of this machine can see it while the command runs.", valueName: "hm_…")
    var token: String?
    @Flag(help: "Read the token from standard input.") var tokenStdin: Bool = false
    @Option("Read the token from a file.", valueName: "file", completion: .file())
    var tokenFile: String?

    var isGiven: Bool { token != nil || tokenFile != nil }

    mutating func validate() throws {
        tokenFile = try SecretFlags.path("token", file: tokenFile, stdin: tokenStdin)
    }

    func text(_ terminal: Terminal) throws -> String? {
        guard let tokenFile else { return token }
        guard token == nil else {
            throw CLIError.usage(
                "cannot use both --token and --token-\(tokenFile == "-" ? "stdin" : "file")",
                hint: "specify only one of them")
        }
        // Only the first line of a pipe is the token.
        if tokenFile == "-", !terminal.canAsk { return (terminal.readLine() ?? "").trimmed }
        return try terminal.secret("token", from: tokenFile)
    }
}

extension Terminal {
    /// The value of `--NAME-file` or `--NAME-stdin`, without surrounding spaces.
    /// - Parameter path: `-` for standard input.
    func secret(_ name: String, from path: String) throws -> String {
        let source: InputSource = InputSource(argument: path)
        return try TextFile.text(try readSecret(name, from: source), name: source.name).trimmed
    }
}
