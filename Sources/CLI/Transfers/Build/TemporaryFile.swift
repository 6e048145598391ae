// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// The name of a file that does not exist yet, in a directory that nobody else can read.
struct TemporaryFile {
    private let directory: String
    var path: String { "\(directory)/file" }

    init(_ name: String) throws(CLIError) {
        let parent = getenv("TMPDIR").map { String(cString: $0) } ?? "/tmp"
        var template = Array("\(parent)/hivemind-\(name)-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw CLIError(
                .general, "cannot make a directory in `\(parent)`: \(String(cString: strerror(errno)))",
                hint: "name another one: TMPDIR=/var/tmp")
        }
        directory = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    func remove() {
        unlink(path)
        rmdir(directory)
    }
}
