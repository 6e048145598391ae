// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
internal import Synchronization

/// Which files of a tree were copied as they still are: by inode, length and the time of their last change, which the kernel sets
/// and programs cannot.
public final class TreeMemory: Sendable {
    /// Those beyond are copied twice.
    private static let filesMax = 2_000_000
    /// The kernel's time goes in steps. What changed so shortly before the copy began may change again within the same one.
    private let stepSeconds: Int

    /// Hashes of paths and of what was seen there: 16 bytes a file.
    private let files = Mutex<[Int: Int]>([:])
    /// Then all files are copied twice.
    private let isUseless = Atomic(false)
    /// Seconds since 1970.
    private let beganAt = Atomic(Int.min / 2)
    var isUsable: Bool { !isUseless.load(ordering: .relaxed) }

    public init(stepSeconds: Int = 2) { self.stepSeconds = stepSeconds }

    /// Writes out what programs have changed in memory: the next such change counts with its time.
    func begin(_ directory: Int32, at now: Int = time(nil)) {
        beganAt.store(now, ordering: .relaxed)
        // In memory, as tmpfs is, a file system does not say when a program has changed a file through its own. Such have no
        // device; nor do btrfs and ZFS, where all is copied twice for that.
        var info = stat()
        let hasDevice = fstat(directory, &info) == 0 && UInt64(info.st_dev) >> 8 & 0xfff != 0
        if !hasDevice || hm_sync_filesystem(directory) != 0 {
            isUseless.store(true, ordering: .relaxed)
        }
    }

    /// What changed after the beginning is not remembered, however long ago that is: a program that writes through its memory
    /// gets a new time with its first change, and none with the next ones until the kernel has written that page to the disk.
    func note(_ path: some Sequence<UInt8>, _ info: stat) {
        guard isUsable, beganAt.load(ordering: .relaxed) - info.st_ctim.tv_sec > stepSeconds else { return }
        files.withLock { files in
            if files.count < Self.filesMax { files[Self.hash(path)] = Self.hash(info) }
        }
    }

    func has(_ path: some Sequence<UInt8>, _ info: stat) -> Bool {
        files.withLock { $0[Self.hash(path)] == Self.hash(info) }
    }

    private static func hash(_ path: some Sequence<UInt8>) -> Int {
        var hasher = Hasher()
        for byte in path { hasher.combine(byte) }
        return hasher.finalize()
    }

    private static func hash(_ info: stat) -> Int {
        var hasher = Hasher()
        hasher.combine(UInt64(info.st_dev))
        hasher.combine(UInt64(info.st_ino))
        hasher.combine(Int64(info.st_size))
        hasher.combine(Int(info.st_ctim.tv_sec))
        hasher.combine(Int(info.st_ctim.tv_nsec))
        return hasher.finalize()
    }
}
