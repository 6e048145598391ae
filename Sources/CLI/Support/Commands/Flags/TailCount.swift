// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import ArgumentParser

/// How many of the last lines are wanted: a number, or `all`.
package struct TailCount: ExpressibleByArgument {
    /// Nil for all.
    package let lines: Int?

    init?(argument: String) {
        if argument == "all" {
            lines = nil
        } else if let count = Int(argument) {
            lines = count
        } else {
            return nil
        }
    }

    /// As the API takes it.
    /// - Throws: a usage error for a number below zero.
    package func query() throws(CLIError) -> String? {
        guard let lines else { return nil }
        guard lines >= 0 else { throw .usage("--tail \(lines) is less than 0", hint: "specify the number of lines") }
        return String(lines)
    }
}
