// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import ArgumentParser

/// Every secret has the flags `--NAME-file` and `--NAME-stdin`.
package enum SecretFlags {
    /// The path that the two flags name, where `-` is standard input.
    package static func path(_ name: String, file: String?, stdin: Bool) throws -> String? {
        guard stdin else { return file }
        guard file == nil || file == "-" else {
            throw ValidationError("cannot use both --\(name)-file and --\(name)-stdin")
        }
        return "-"
    }
}

extension InputSource {
    /// A path on the command line, where `-` is standard input.
    package init(argument: String) { self = argument == "-" ? .standardInput : .file(argument) }
}

extension Terminal {
    /// Reads the input of `--NAME-file` or `--NAME-stdin`. If a user types it, the terminal does not show it.
    package func readSecret(_ name: String, from source: InputSource, isMultiline: Bool = false) throws -> [UInt8] {
        guard canAsk, source == .standardInput else { return try readFile(source) }
        return Array(try promptForSecret(name, isMultiline: isMultiline).utf8)
    }

    /// Ends the command if the user cancels.
    package func promptForSecret(_ prompt: String, isMultiline: Bool = false) throws(CLIError) -> String {
        writeError(Array("\(prompt)\(isMultiline ? " (end with Ctrl-D)" : ""): ".utf8))
        let text = readHidden(isMultiline)
        writeError(Array("\n".utf8))
        guard let text else { throw CLIError(.interrupted, "interrupted; nothing was changed") }
        guard isMultiline || !text.utf8.contains(UInt8(ascii: "\n")) else {
            throw .usage(
                "the prompt takes one line, but several were pasted; nothing was changed",
                hint: "paste one line, or pass the value in a file")
        }
        return text
    }
}
