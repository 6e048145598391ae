// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Model

// Secrets and configs are measured before they are sent: a request has a limit of its own, and would be refused with that.

extension Terminal {
    /// All of a source whose content has a limit below that of `InputSource`: the one to name.
    /// - Parameter what: `a secret`.
    package func readFile(_ source: InputSource, for what: String, bytesMax: Int) throws -> [UInt8] {
        do { return try readFile(source) } catch let error as CLIError where error.code == InputSource.tooLong {
            throw CLIError(
                error.exit, "\(source.name) is larger than \(Format.bytes(Int64(bytesMax))), the limit for \(what)",
                hint: "store large data in a volume", code: error.code)
        }
    }
}

extension CLIError {
    /// - Parameter problem: found here, with the words of the API.
    /// - Parameter object: to stand before them, when there are several.
    package init(_ problem: Problem, of object: String? = nil) {
        self.init(
            Client.exitStatus(code: problem.code, status: 0),
            object.map { "\($0): \(problem.detail)" } ?? problem.detail, hint: problem.hint)
    }

    /// A problem that was found without the API ends the command as the same problem from the API would.
    package static func local(_ problem: Problem) -> CLIError {
        CLIError(
            Client.exitStatus(code: problem.code, status: problem.status), problem.detail,
            hint: problem.hint ?? Hints.problem(problem.code), code: problem.code.rawValue)
    }
}
