// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import ArgumentParser
internal import Model

extension Terminal {
    /// Runs a command, reports its failure and returns its exit code.
    /// - Throws: errors that have no exit code of their own, such as a request for help.
    package func exitCode(of command: () async throws -> Void) async throws -> Int32 {
        do {
            try await command()
            return CLIExitStatus.ok.rawValue
        } catch let error as CLIError {
            return report(error)
        } catch let error as ExitCode {
            // The command has already printed the reason.
            return error.rawValue
        } catch is CancellationError {
            return report(CLIError(.general, "the command was cancelled", hint: "run it again"))
        }
    }

    /// Prints the error with its hint and returns its exit code.
    package func report(_ given: CLIError) -> Int32 {
        let error: CLIError = explained(given)
        let color = usesErrorColor
        note("\(Paint.bad.applied(to: "error:", color)) \(indented(error.message))")
        if let hint = error.hint { note("\(Paint.dim.applied(to: "hint:", color)) \(indented(hint))") }
        return error.exit.rawValue
    }

    private func indented(_ text: String) -> String {
        text.split(separator: "\n").map { String($0).printable }.joined(separator: "\n  ")
    }
}
