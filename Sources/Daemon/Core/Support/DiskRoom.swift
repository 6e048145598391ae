// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Bytes of the file system something is on.
package struct DiskRoom: Hashable, Sendable {
    /// For others than root.
    package var freeBytes: Int64
    package var totalBytes: Int64
}

extension DiskRoom {
    /// Blocking, for a moment.
    /// - Returns: nil where it cannot be read; errno says why.
    package init?(at path: String) {
        var status = statvfs()
        guard statvfs(path, &status) == 0 else { return nil }
        func bytes(_ blocks: UInt) -> Int64 {
            let (bytes, overflow) = Int64(clamping: blocks)
                .multipliedReportingOverflow(by: Int64(clamping: status.f_frsize))
            return overflow ? .max : bytes
        }
        freeBytes = bytes(UInt(status.f_bavail))
        totalBytes = bytes(UInt(status.f_blocks))
    }
}
