// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import Model
internal import Programs

/// Temporary directories for the runner's children.
package struct ScratchDirectories: Sendable {
    package let root: String

    package init(root: String) { self.root = root }

    /// Those of requests. They are only cleaned when the daemon starts.
    package static func forRequests(in dataDirectory: String) -> ScratchDirectories {
        ScratchDirectories(root: "\(dataDirectory)/projects")
    }

    package static func names(in path: String) -> [String] {
        directoryEntries(path)
    }

    /// Deletes the directory when `body` ends.
    package func withDirectory<Value>(_ body: (String) async throws -> Value) async throws -> Value {
        let path: String = "\(root)/\(newID())"
        try ensureDirectory(root, mode: 0o700)
        try ensureDirectory(path, mode: 0o700)
        let result: Result<Value, any Error>
        do { result = .success(try await body(path)) } catch { result = .failure(error) }
        await Self.remove(path)
        return try result.get()
    }

    /// `rm` copes with trees of any depth. What it leaves is removed after the next start.
    package static func remove(_ path: String) async {
        guard rmdir(path) != 0, errno != ENOENT else { return }
        await Thread.value {
            _ = try? ProgramStart("rm", ["-rf", "--one-file-system", path]).run(bytesMax: 4_096, within: .seconds(300))
        }
    }
}
