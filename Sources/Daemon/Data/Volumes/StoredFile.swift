// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model

/// Reads a backup or an upload on this node, on threads that may wait for its disk.
package final class StoredFile: Sendable {
    private static let pieceBytes = 1 << 20

    private let path: String
    private let descriptor: Int32

    /// - Throws: `Problem` when it is not there, or no file.
    package static func open(_ path: String) async throws -> StoredFile {
        try await VolumeFile.threads.run { () throws(Problem) in try StoredFile(path) }
    }

    private init(_ path: String) throws(Problem) {
        // A pipe would keep whoever opens it waiting.
        let descriptor = Glibc.open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { throw VolumeFile.failure("read", path) }
        var info = stat()
        guard fstat(descriptor, &info) == 0, info.st_mode & S_IFMT == S_IFREG else {
            close(descriptor)
            throw Problem(
                .badRequest, "`\(path)` is not a file", hint: "run `hivemind volume backup ls NAME` to list the backups"
            )
        }
        (self.path, self.descriptor) = (path, descriptor)
    }

    deinit { close(descriptor) }

    /// Nil at the end.
    package func next() async throws -> [UInt8]? {
        try await VolumeFile.threads.run { [self] () throws(Problem) in
            while true {
                var count = 0
                let bytes = [UInt8](unsafeUninitializedCapacity: Self.pieceBytes) { buffer, initialized in
                    count = read(descriptor, buffer.baseAddress, buffer.count)
                    initialized = max(0, count)
                }
                if count < 0, errno == EINTR { continue }
                guard count >= 0 else { throw VolumeFile.failure("read", path) }
                return count == 0 ? nil : bytes
            }
        }
    }
}
