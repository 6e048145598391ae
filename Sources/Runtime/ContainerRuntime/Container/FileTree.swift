// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import CoreFoundation
internal import Glibc
internal import Model
internal import Programs
internal import TaskLogs
internal import Workers

/// Copies a directory of an image into an empty volume. Blocks; works below open directories only.
enum FileTree {
    /// In the volume while it is being filled, so that the next start repeats a fill that failed halfway.
    private static let marker = ".hivemind-filling"

    /// Opens a directory of the image, on the thread whose root is the image. Returns nil when the image has none.
    static func source(_ path: String) throws(RuntimeError) -> Int32? {
        let source = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard source >= 0 || errno == ENOENT || errno == ENOTDIR else { throw failure("read", path) }
        return source >= 0 ? source : nil
    }

    /// Fills `volume` with what `source` has, and gives it that directory's owner and mode. Does nothing when the volume is
    /// not empty.
    /// - Parameter user: owns it when the image has no such directory: nobody else could write to it.
    static func seed(
        _ volume: Int32, from source: Int32?, path: String, otherwise user: OCIDocument.User
    ) throws(RuntimeError) {
        guard try isUnfilled(volume) else { return }
        guard let source else {
            guard fchown(volume, user.uid, user.gid) == 0 else { throw failure("change the owner of", path) }
            return
        }
        // Replicas that share the volume start at the same time. Closing the descriptor releases the lock.
        // A container can hold the lock too, so the wait has a deadline.
        guard FileLock.acquire(volume, within: .seconds(600)) else { throw failure("lock", path) }
        guard try isUnfilled(volume) else { return }
        guard mknodat(volume, marker, S_IFREG | 0o600, 0) == 0 || errno == EEXIST else { throw failure("write", path) }
        do throws(ArchiveError) { try ArchiveJob.copyDirectory.perform(on: [source, volume], for: Worker.share) } catch
        {
            throw failure(error.message + " in `\(path)`", number: error.number)
        }
        var info = stat()
        guard fstat(source, &info) == 0, unlinkat(volume, marker, 0) == 0,
            futimens(volume, [info.st_atim, info.st_mtim]) == 0
        else { throw failure("set the timestamps of", path) }
    }

    /// `lost+found` of a fresh file system does not count.
    private static func isUnfilled(_ directory: Int32) throws(RuntimeError) -> Bool {
        guard let names = TaskLogStore.entries(of: "/proc/self/fd/\(directory)", countMax: 2) else {
            throw failure("list", "the volume")
        }
        // Look for the marker last, because another replica creates it before its first file.
        var info = stat()
        return names.allSatisfy { $0 == "lost+found" } || fstatat(directory, marker, &info, AT_SYMLINK_NOFOLLOW) == 0
    }

    static func failure(_ doing: String, _ path: String, number: Int32 = errno) -> RuntimeError {
        failure("\(doing) `\(path)`: \(String(cString: strerror(number)))", number: number)
    }

    static func failure(_ message: String, number: Int32) -> RuntimeError {
        let full = number == ENOSPC || number == EDQUOT
        return RuntimeError(
            full ? .noSpace : .volumeFailed, "cannot populate the volume: \(message)",
            hint: full ? "free up disk space on the node" : nil)
    }
}
