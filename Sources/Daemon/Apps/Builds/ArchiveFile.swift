// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import Model

/// A new file for an image archive of unknown size. It cannot fill the disk.
final class ArchiveFile {
    private let path: String
    private let descriptor: Int32
    private var remainingBytes: Int64

    /// - Parameter reserve: the bytes that stay free after the archive has also been imported.
    init(_ path: String, leaving reserve: Int64) throws {
        self.path = path
        descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw APIServerError.system("create", path, errno) }
        remainingBytes = DiskRoom(at: path).map { ($0.freeBytes - min(reserve, $0.totalBytes / 10)) / 3 } ?? 0
    }

    deinit { close(descriptor) }

    func append(_ bytes: [UInt8]) throws {
        remainingBytes -= Int64(bytes.count)
        guard remainingBytes >= 0 else {
            throw Problem(
                .runtimeUnavailable, "the image is too large for the free disk space of the node",
                advice: "free disk space with `\(FixAction(.systemPrune))`")
        }
        guard write(descriptor, bytes, bytes.count) == bytes.count else {
            throw APIServerError.system("write", path, errno)
        }
    }
}
