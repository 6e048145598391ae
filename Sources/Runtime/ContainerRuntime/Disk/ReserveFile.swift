// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc

/// A file that holds disk space for the node's own work. All calls block.
struct ReserveFile: Sendable {
    static let bytesMax: Int64 = 48 << 20
    private static let stepBytes: Int64 = 1 << 20

    let directory: String

    private var path: String { "\(directory)/reserve" }

    var bytes: Int64 {
        var info = stat()
        return stat(path, &info) == 0 ? Int64(info.st_size) : 0
    }

    /// For other users than root.
    var freeBytes: Int64 {
        var info = statvfs()
        return statvfs(directory, &info) == 0 ? Int64(clamping: info.f_bavail) * Int64(info.f_frsize) : .max
    }

    /// Root may use blocks that count as not free, and the file system keeps others for itself. Only a try tells them apart.
    func hasRoom(for wanted: Int64) -> Bool {
        if freeBytes >= 2 * wanted { return true }
        let size: Int64 = bytes
        defer { shrink(to: size) }
        return grow(to: size + wanted)
    }

    /// Takes as much as the disk has.
    @discardableResult
    func grow(to wanted: Int64) -> Bool {
        let file: Int32 = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { return false }
        defer { close(file) }
        for start in stride(from: bytes, to: wanted, by: Int(Self.stepBytes)) {
            guard posix_fallocate(file, off_t(start), off_t(min(Self.stepBytes, wanted - start))) == 0 else {
                return false
            }
        }
        return true
    }

    func shrink(to size: Int64) {
        let file: Int32 = open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { return }
        // A file system hands out freed blocks only after their release is durable.
        if ftruncate(file, off_t(size)) == 0 { fsync(file) }
        close(file)
    }
}
