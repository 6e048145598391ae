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

    /// For a second copy in another process. That copy sends the files again whose entries did not fit on the disk.
    public func save(to file: Int32) {
        let entries = files.withLock { $0.map { ($0.key, $0.value) } }
        _ = entries.withUnsafeBytes { pwrite(file, $0.baseAddress, $0.count, 0) }
    }

    public func load(from file: Int32) {
        let size = MemoryLayout<(Int, Int)>.stride
        var entries = [(Int, Int)](repeating: (0, 0), count: max(0, lseek(file, 0, SEEK_END)) / size)
        let count = entries.withUnsafeMutableBytes { pread(file, $0.baseAddress, $0.count, 0) }
        files.withLock { $0 = Dictionary(entries.prefix(max(0, count) / size)) { $1 } }
    }

    /// FNV-1a, because `Hasher` differs between processes.
    private static func hash(_ bytes: some Sequence<UInt8>) -> Int {
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        for byte in bytes { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
        return Int(truncatingIfNeeded: hash)
    }

    private static func hash(_ info: stat) -> Int {
        let facts = (UInt64(info.st_dev), UInt64(info.st_ino), Int64(info.st_size), info.st_ctim)
        return withUnsafeBytes(of: facts) { hash($0) }
    }
}
