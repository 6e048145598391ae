// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs
internal import ProjectDeploys

/// A node's files for sources: a temporary directory for each check and deploy.
struct Workspace: Sendable {
    let dataDirectory: String

    private var temporary: String { "\(dataDirectory)/git" }

    var checkouts: KeptCheckouts { KeptCheckouts(root: "\(dataDirectory)/checkouts") }
    var temporaryPaths: [String] { ScratchDirectories.names(in: temporary).map { "\(temporary)/\($0)" } }

    func withDirectory<Value>(_ body: (String) async throws -> Value) async throws -> Value {
        try await ScratchDirectories(root: temporary).withDirectory(body)
    }

    /// A child process may have put a link at the path, so this replaces whatever is there.
    static func write(_ text: String, to path: String) throws {
        unlink(path)
        let file: Int32 = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw SourceFailure("cannot create `\(path)`: \(ProgramFault(number: errno))") }
        defer { close(file) }
        guard Glibc.write(file, text, text.utf8.count) == text.utf8.count else { throw SourceFailure.diskFull }
    }

    /// Reads a file that a child process has written. It follows no link, and cuts the file at `bytesMax`.
    static func read(_ path: String, bytesMax: Int = 1 << 20) -> Data? {
        let file: Int32 = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: max(0, min(bytesMax, Int(lseek(file, 0, SEEK_END)))))
        let count: Int = pread(file, &bytes, bytes.count, 0)
        return count < 0 ? nil : Data(bytes[..<count])
    }
}
