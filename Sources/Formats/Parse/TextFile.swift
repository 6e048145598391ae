// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import BaseText

/// Text files that users pass to the CLI.
package enum TextFile {
    /// - Parameter name: of the file, for errors.
    package static func text(_ bytes: [UInt8], name: String) throws(CLIError) -> String {
        do { return try String(userFile: bytes[...]) } catch {
            throw .usage("\(name):\(error.line): \(NotUTF8.message)", hint: NotUTF8.hint)
        }
    }
}
