// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
package import Model

package struct DeltaError: ReasonError {
    package var reason: Reason

    init(_ code: Reason.Code, _ message: String, hint: String? = nil) { reason = Reason(code, message, hint: hint) }

    init(_ reason: Reason) { self.reason = reason }

    init(_ action: String, number: Int32) {
        let isFull: Bool = number == ENOSPC || number == EDQUOT
        self.init(
            isFull ? .noSpace : .volumeFailed, "cannot \(action): \(String(cString: strerror(number)))",
            hint: isFull ? Self.spaceHint : nil)
    }

    static let spaceHint: String = "free space on that node; `hivemind system df` shows the disk usage"
    static let damaged: DeltaError = DeltaError(
        .volumeFailed, "the standby copy is damaged", hint: "turn the standby off and on to create a new copy")
}

/// Throws the `errno` of a system call that returned a negative number.
@discardableResult
func checked<Number: SignedInteger>(_ result: Number, _ action: @autoclosure () -> String) throws -> Number {
    if result >= 0 { return result }
    let number: Int32 = errno
    throw DeltaError(action(), number: number)
}

/// A file or directory that is closed with its last reference. All calls block, and none follows a symbolic link.
final class OpenFile: Sendable {
    let raw: Int32

    init(owning raw: Int32) { self.raw = raw }

    convenience init(directory path: String) throws {
        self.init(owning: try checked(Glibc.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), "open `\(path)`"))
    }

    deinit { close(raw) }

    /// Nil if the name is missing or is not of the requested type.
    func open(_ name: [UInt8], _ flags: Int32) throws -> OpenFile? {
        let found: Int32 = openat(raw, name.terminated, flags | O_NOFOLLOW | O_CLOEXEC, 0o600)
        if found < 0, errno == ENOENT || errno == ENOTDIR || errno == ELOOP { return nil }
        return OpenFile(owning: try checked(found, "open a file"))
    }

    func open(_ name: String) throws -> OpenFile? { try open(Array(name.utf8), O_RDONLY) }

    /// Nil if the name no longer leads to this regular file.
    func openRegular(_ name: [UInt8], _ inode: Inode) throws -> OpenFile? {
        // O_PATH first, because the app could have put a device in the file's place.
        guard let handle = try open(name, HM_O_PATH), case let status = try handle.status(), status.isRegular,
            status.inode == inode
        else { return nil }
        return try withExtendedLifetime(handle) {
            OpenFile(
                owning: try checked(Glibc.open("/proc/self/fd/\(handle.raw)", O_RDONLY | O_CLOEXEC), "open a file"))
        }
    }

    func create(_ name: String, _ flags: Int32 = O_TRUNC) throws -> OpenFile {
        guard let file = try open(Array(name.utf8), O_RDWR | O_CREAT | flags) else { throw DeltaError.damaged }
        return file
    }

    /// A file without a name, which a crash cannot leave behind.
    func createTemporary() throws -> OpenFile {
        let file: OpenFile = try create("temporary")
        try remove("temporary")
        return file
    }

    func ensureDirectory(_ name: String) throws -> OpenFile {
        if let present = try open(name) { return present }
        if mkdirat(raw, name, 0o700) != 0, errno != EEXIST { try checked(-1, "create a directory") }
        try sync()
        guard let created = try open(name) else { throw DeltaError.damaged }
        return created
    }

    /// Replaces a file atomically and durably.
    func replace(_ name: String, with bytes: [UInt8]) throws {
        let file: OpenFile = try create("\(name).new")
        try file.write(bytes[...], at: 0)
        try file.sync()
        try checked(renameat(raw, "\(name).new", raw, name), "rename `\(name)`")
        try sync()
    }

    func remove(_ name: String) throws { try remove(Array(name.utf8)) }

    /// Removes a directory with its contents. A missing name is no error.
    func remove(_ name: [UInt8]) throws {
        if unlinkat(raw, name.terminated, 0) == 0 || errno == ENOENT { return }
        try open(name, O_RDONLY | O_DIRECTORY)?.removeAll()
        try checked(unlinkat(raw, name.terminated, AT_REMOVEDIR), "delete a directory")
    }

    func removeAll() throws {
        // Some file systems skip names while others are being deleted.
        while try forEachName(countMax: .max, { try remove($0) }) > 0 {}
    }

    func names(countMax: Int = .max) throws -> [[UInt8]] {
        var names: [[UInt8]] = []
        _ = try forEachName(countMax: countMax) { names.append($0) }
        return names
    }

    /// - Returns: the number of names.
    private func forEachName(countMax: Int, _ body: ([UInt8]) throws -> Void) throws -> Int {
        let copy: Int32 = try checked(fcntl(raw, F_DUPFD_CLOEXEC, 0), "read a directory")
        guard let stream = fdopendir(copy) else {
            defer { close(copy) }
            throw DeltaError("read a directory", number: errno)
        }
        defer { closedir(stream) }
        rewinddir(stream)
        var count = 0
        while true {
            errno = 0
            guard count < countMax, let entry = readdir(stream) else {
                try checked(-errno, "read a directory")
                return count
            }
            let name: [UInt8] = withUnsafeBytes(of: &entry.pointee.d_name) { Array($0.prefix { $0 != 0 }) }
            guard name.count > 2 || name.contains(where: { $0 != UInt8(ascii: ".") }) else { continue }
            try body(name)
            count += 1
        }
    }

    func status() throws -> FileStatus {
        var found: stat = stat()
        try checked(fstat(raw, &found), "inspect a file")
        return FileStatus(raw: found)
    }

    /// Nil if the name is missing.
    func status(of name: [CChar]) throws -> FileStatus? {
        var found: stat = stat()
        if fstatat(raw, name, &found, AT_SYMLINK_NOFOLLOW) == 0 { return FileStatus(raw: found) }
        if errno != ENOENT { try checked(-1, "inspect a file") }
        return nil
    }

    /// Returns fewer bytes only at the end of the file.
    func read(_ count: Int, at offset: Int) throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            while filled < count {
                let done: Int = pread(raw, buffer.baseAddress?.advanced(by: filled), count - filled, offset + filled)
                if done < 0, errno == EINTR { continue }
                if try checked(done, "read a file") == 0 { return }
                filled += done
            }
        }
    }

    func contents() throws -> [UInt8] { try read(try status().size, at: 0) }

    func forEachChunk(_ body: ([UInt8]) throws -> Void) throws {
        for offset in stride(from: 0, to: try status().size, by: DeltaWriter.chunkBytes) {
            try body(try read(DeltaWriter.chunkBytes, at: offset))
        }
    }

    func write(_ bytes: ArraySlice<UInt8>, at offset: Int) throws {
        var written: Int = 0
        while written < bytes.count {
            let done: Int = bytes.dropFirst(written).withUnsafeBytes {
                pwrite(raw, $0.baseAddress, $0.count, offset + written)
            }
            if done < 0, errno == EINTR { continue }
            written += try checked(done, "write a file")
        }
    }

    func sync() throws { try checked(fsync(raw), "sync a file") }

    func syncFileSystem() throws { try checked(hm_sync_filesystem(raw), "sync the file system") }

    /// Keeps a reserve free, so that a copy never takes the space of the Raft log and of the node's own apps.
    func requireSpace(_ bytes: Int) throws {
        var disk: statvfs = statvfs()
        try checked(fstatvfs(raw, &disk), "measure the disk")
        let free: Int = Int(clamping: disk.f_bavail * disk.f_frsize)
        let reserve: Int = min(1 << 30, Int(clamping: disk.f_blocks * disk.f_frsize) / 10)
        guard free >= reserve + bytes else {
            throw DeltaError(.noSpace, "the disk is full: no space is left for the copy", hint: DeltaError.spaceHint)
        }
    }
}

struct FileStatus {
    let raw: stat

    var size: Int { raw.st_size }
    var isRegular: Bool { raw.st_mode & S_IFMT == S_IFREG }
    var inode: Inode { Inode(device: raw.st_dev, number: raw.st_ino) }
    /// The ctime in nanoseconds. Programs cannot set it.
    var stamp: Int { raw.st_ctim.tv_sec &* 1_000_000_000 &+ raw.st_ctim.tv_nsec }

    /// Zero if the stamp is so recent that another change could get the same one. Some file systems count whole seconds.
    var settledStamp: Int { (Self.now &- stamp).magnitude > Self.settleNanoseconds ? stamp : 0 }

    static let settleNanoseconds: Int = 1_100_000_000

    static var now: Int {
        var now: timespec = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        return now.tv_sec * 1_000_000_000 + now.tv_nsec
    }
}

struct Inode: Hashable, BitwiseCopyable {
    var device: UInt
    var number: UInt
}

extension [UInt8] {
    /// File names are bytes, and need not be UTF-8.
    var terminated: [CChar] {
        [CChar](unsafeUninitializedCapacity: count + 1) { buffer, filled in
            UnsafeMutableRawBufferPointer(buffer).copyBytes(from: self)
            buffer[count] = 0
            filled = count + 1
        }
    }
}

/// Opens the parents of paths below a root, one component at a time. Paths look like `./a/b`.
struct PathCursor {
    private let root: OpenFile
    private var last: (path: ArraySlice<UInt8>, directory: OpenFile)?

    init(_ root: OpenFile) { self.root = root }

    /// Nil if a component is missing or is not a directory.
    mutating func parent(of path: [UInt8]) throws -> (directory: OpenFile, name: [UInt8])? {
        let parts: [ArraySlice<UInt8>] = path.split(separator: UInt8(ascii: "/"))
        guard let name = parts.last, !path.contains(0), !parts.contains(ArraySlice("..".utf8)) else {
            throw DeltaError.damaged
        }
        let start: ArraySlice<UInt8> = path[..<name.startIndex]
        if let last, last.path == start { return (last.directory, Array(name)) }
        var directory: OpenFile = root
        for part in parts.dropLast() {
            guard let next = try directory.open(Array(part), O_RDONLY | O_DIRECTORY) else { return nil }
            directory = next
        }
        last = (start, directory)
        return (directory, Array(name))
    }
}
