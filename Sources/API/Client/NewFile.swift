// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs

/// A `DraftFile` that throws `CLIError`. The file appears complete or not at all, for its owner only.
package struct NewFile: Sendable {
    /// Creates the error from the verb that failed (`make`, `write`…), its path and `errno`.
    package typealias Fault = @Sendable (_ verb: String, _ path: String, _ number: Int32) -> CLIError

    private let path: String
    private let draft: DraftFile
    private let fault: Fault

    package init(_ path: String, fault: @escaping Fault = NewFile.fault(hint: nil)) throws(CLIError) {
        self.path = path
        self.fault = fault
        do { draft = try DraftFile(for: path, at: "\(path).\(getpid()).part") } catch {
            throw fault("make", path, error.number)
        }
    }

    package static func fault(hint: String?) -> Fault {
        { CLIError(.general, "cannot \($0) `\($1)`: \(ProgramFault(number: $2))", hint: hint) }
    }

    package func write(_ bytes: [UInt8]) throws(CLIError) {
        do { try draft.write(bytes) } catch { throw fault("write", path, error.number) }
    }

    /// Writes the last bytes and replaces the old file. It discards the draft if that fails.
    package func finish(with bytes: [UInt8] = []) throws(CLIError) {
        defer { discard() }
        try write(bytes)
        do { try draft.sync() } catch { throw fault("write", path, error.number) }
        do { try draft.rename() } catch { throw fault("make", path, error.number) }
        do { try draft.syncDirectory() } catch { throw fault(error.verb, error.path, error.number) }
    }

    package func discard() { draft.discard() }
}
