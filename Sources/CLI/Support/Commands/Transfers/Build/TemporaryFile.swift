// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import FoundationEssentials
internal import Glibc

/// The name of a file that does not exist yet, in a directory that nobody else can read.
package struct TemporaryFile: Sendable {
    package let directory: String
    package var path: String { "\(directory)/file" }

    package init(_ name: String) throws(CLIError) {
        let parent = getenv("TMPDIR").map { String(cString: $0) } ?? "/tmp"
        var template = Array("\(parent)/hivemind-\(name)-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw CLIError(
                .general, "cannot create a temporary directory in `\(parent)`: \(errorText(errno))",
                hint: "use another directory, such as TMPDIR=/var/tmp")
        }
        directory = String(utf8: template.dropLast().map { UInt8(truncatingIfNeeded: $0) })
    }

    package func remove() {
        removeIfPossible(directory)
    }
}
