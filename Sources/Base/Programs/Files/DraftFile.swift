// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Replaces a file so that a crash leaves either the old or the new content. The new file is for its owner only.
/// - Parameter directory: an open directory that `path` is relative to.
package func replaceFile(_ path: String, with bytes: some Sequence<UInt8>, in directory: Int32? = nil) throws(FileFault)
{
    let draft = try DraftFile(for: path, at: path + ".new", in: directory)
    do throws(FileFault) {
        try draft.write(Array(bytes))
        try draft.sync()
        try draft.rename()
    } catch {
        draft.discard()
        throw error
    }
    try draft.syncDirectory()
}

/// The steps of `replaceFile`, for a caller that streams the content or works between the steps. All calls block.
package final class DraftFile: Sendable {
    package let descriptor: Int32
    private let target: String
    private let path: String
    private let directory: Int32

    package init(for target: String, at path: String, in directory: Int32? = nil, mode: UInt32 = 0o600)
        throws(FileFault)
    {
        let directory = directory ?? AT_FDCWD
        // A crash may have left a draft. O_EXCL then ensures a new file with this mode, and follows no link.
        unlinkat(directory, path, 0)
        let descriptor = openat(directory, path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        guard descriptor >= 0 else { throw FileFault("create", path) }
        (self.descriptor, self.target, self.path, self.directory) = (descriptor, target, path, directory)
    }

    deinit { close(descriptor) }

    package func write(_ bytes: [UInt8]) throws(FileFault) {
        guard writeAll(bytes, to: descriptor) else { throw FileFault("write", path) }
    }

    package func sync() throws(FileFault) {
        guard fsync(descriptor) == 0 else { throw FileFault("sync", path) }
    }

    package func rename() throws(FileFault) {
        guard renameat(directory, path, directory, target) == 0 else { throw FileFault("rename", target) }
    }

    /// Makes the rename survive a crash.
    package func syncDirectory() throws(FileFault) {
        let parent = target.utf8.lastIndex(of: UInt8(ascii: "/")).map { String(target[..<$0]) } ?? "."
        try syncToDisk(parent.isEmpty ? "/" : parent, in: directory)
    }

    package func discard() { unlinkat(directory, path, 0) }
}

/// Syncs a file, or the entries of a directory.
package func syncToDisk(_ path: String, in directory: Int32? = nil) throws(FileFault) {
    let descriptor = openat(directory ?? AT_FDCWD, path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw FileFault("open", path) }
    defer { close(descriptor) }
    // Some file systems cannot sync a directory.
    guard fsync(descriptor) == 0 || errno == EINVAL else { throw FileFault("sync", path) }
}

/// Writes to a blocking descriptor, and continues after signals and partial writes.
/// - Returns: false on failure, with `errno` set.
package func writeAll(_ bytes: [UInt8], to descriptor: Int32) -> Bool {
    var rest = bytes[...]
    while !rest.isEmpty {
        let count = rest.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
        if count < 0, errno == EINTR { continue }
        if count == 0 { errno = ENOSPC }
        guard count > 0 else { return false }
        rest = rest.dropFirst(count)
    }
    return true
}
