// SPDX-License-Identifier: Apache-2.0
internal import APIClient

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
