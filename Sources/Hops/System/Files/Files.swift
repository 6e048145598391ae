// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
public import HopsModel
package import Programs

/// File operations that throw `HopsError`.
public enum Files {
    /// - Parameter action: completes "cannot ...".
    public static func error(_ action: String, number: Int32? = nil) -> HopsError {
        let number = number ?? errno
        let message = "cannot \(action): \(strerror(number).map { String(cString: $0) } ?? "error \(number)")"
        switch number {
        case ENOSPC, EDQUOT, EFBIG: return HopsError(.diskFull, message, hint: "free some disk space and try again")
        case ENOENT: return HopsError(.notFound, message)
        case EISDIR: return HopsError(.failed, message, hint: "give a file; a file connector reads a folder as a table")
        case EACCES, EPERM, EROFS: return HopsError(.denied, message)
        default: return HopsError(.failed, message)
        }
    }

    /// 32 random hexadecimal digits.
    public static func randomName() -> String {
        String((0..<32).compactMap { _ in "0123456789abcdef".randomElement() })
    }
    public static func isRandomName(_ name: String) -> Bool {
        name.utf8.count == 32 && name.utf8.allSatisfy("0123456789abcdef".utf8.contains)
    }

    public static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }
    public static func isExecutable(_ path: String) -> Bool { isRegular(path) && access(path, X_OK) == 0 }
    public static func isRegular(_ path: String) -> Bool {
        status(path).map { $0.st_mode & S_IFMT == S_IFREG } ?? false
    }
    public static func isDirectory(_ path: String) -> Bool {
        status(path).map { $0.st_mode & S_IFMT == S_IFDIR } ?? false
    }
    public static func size(_ path: String) -> Int64 { Int64(status(path)?.st_size ?? 0) }
    /// Seconds since the file was last written, renamed or linked.
    public static func age(_ path: String) -> Int { status(path).map { time(nil) - $0.st_ctim.tv_sec } ?? 0 }
    /// Empty if the directory cannot be read.
    public static func list(_ path: String) -> [String] {
        (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
    }
    /// Removes a file or a tree as far as possible. It is for clean-up, where a later sweep removes what is left.
    public static func remove(_ path: String) { try? FileManager.default.removeItem(atPath: path) }

    public static func parent(_ path: String) -> String {
        guard let slash = path.utf8.lastIndex(of: 47) else { return "." }
        return slash == path.startIndex ? "/" : String(decoding: path.utf8[..<slash], as: UTF8.self)
    }

    /// The absolute path without symbolic links.
    public static func resolve(_ path: String) throws(HopsError) -> String {
        guard let resolved = realpath(path, nil) else { throw error("open `\(path)`") }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    /// Creates a directory and its parents, by default for the owner only.
    public static func ensureDirectory(_ path: String, mode: UInt32 = 0o700) throws(HopsError) {
        guard !isDirectory(path) else { return }
        if !exists(parent(path)), parent(path) != path { try ensureDirectory(parent(path), mode: mode) }
        guard mkdir(path, mode) == 0 || (errno == EEXIST && isDirectory(path)) else {
            throw error("create the directory `\(path)`")
        }
    }

    /// Writes a file or a tree to the disk.
    public static func sync(_ path: String, recursively: Bool = true) throws(HopsError) {
        if recursively, isDirectory(path) { for name in list(path) { try sync("\(path)/\(name)") } }
        do { try syncToDisk(path) } catch {
            throw Self.error("\(error.verb == "open" ? "open" : "write") `\(path)`", number: error.number)
        }
    }

    /// Renames, and writes the new name to the disk.
    public static func move(_ source: String, to target: String) throws(HopsError) {
        guard rename(source, target) == 0 else { throw error("write `\(target)`") }
        try sync(parent(target), recursively: false)
    }

    /// - Returns: nil if `waits` is false and the lock is taken.
    package static func lock(_ path: String, shared: Bool = false, waits: Bool = true) throws -> FileLock? {
        do { return try FileLock(path, isShared: shared, within: waits ? nil : .zero) } catch {
            if error.isTaken { return nil }
            throw Self.error("lock `\(path)`", number: error.number)
        }
    }

    /// Reads a file in chunks.
    /// - Parameters:
    ///   - path: nil for standard input.
    ///   - removing: removes the file as soon as it is open.
    public static func read(_ path: String?, removing: Bool = false, each receive: ([UInt8]) throws -> Void) throws {
        let name = displayName(path)
        let descriptor = path.map { open($0, O_RDONLY | O_CLOEXEC) } ?? dup(0)
        guard descriptor >= 0 else { throw error("read \(name)") }
        defer { close(descriptor) }
        if removing, let path { unlink(path) }
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        while case let count = Glibc.read(descriptor, &buffer, 1 << 16), count != 0 {
            if count > 0 { try receive(Array(buffer[..<count])) } else if errno != EINTR { throw error("read \(name)") }
        }
    }

    /// Reads a file that a program wrote. `userText` reads the files that people write.
    public static func text(_ path: String, bytesMax: Int = 1 << 20) throws -> String {
        String(decoding: try bytes(path, max: bytesMax), as: UTF8.self)
    }

    static func displayName(_ path: String?) -> String { path.map { "`\($0)`" } ?? "standard input" }

    static func bytes(_ path: String?, max bytesMax: Int) throws -> [UInt8] {
        var bytes: [UInt8] = []
        try read(path) { chunk in
            bytes += chunk
            guard bytes.count <= bytesMax else {
                throw HopsError(.invalid, "\(displayName(path)) is larger than \(bytesMax) bytes")
            }
        }
        return bytes
    }

    /// Writes a file completely or not at all. A device or a pipe is written directly.
    ///
    /// It does not sync the directory, because most of these files are results or caches.
    public static func write(_ path: String, mode: UInt32 = 0o666, _ fill: (FileWriter) throws -> Void) throws {
        if exists(path), !isRegular(path) || path == "/dev/stdout" {
            return try writeDirectly(path, flags: O_APPEND, fill)
        }
        let target = (try? resolve(path)) ?? path
        let permissions = status(target).map { $0.st_mode & 0o777 } ?? mode
        do {
            let draft = try DraftFile(for: target, at: "\(parent(target))/.hops-\(randomName())", mode: permissions)
            defer { draft.discard() }
            let writer = FileWriter(draft.descriptor, name: "`\(path)`")
            try fill(writer)
            try writer.flush()
            try draft.sync()
            try draft.rename()
        } catch let fault as FileFault { throw error("write `\(path)`", number: fault.number) }
    }

    /// Writes a temporary file, which need not survive a crash.
    public static func writeScratch(_ path: String, _ fill: (FileWriter) throws -> Void) throws {
        try writeDirectly(path, flags: O_CREAT | O_TRUNC, fill)
    }

    private static func writeDirectly(_ path: String, flags: Int32, _ fill: (FileWriter) throws -> Void) throws {
        let descriptor = open(path, O_WRONLY | O_CLOEXEC | flags, 0o600)
        guard descriptor >= 0 else { throw error("write `\(path)`") }
        defer { close(descriptor) }
        let writer = FileWriter(descriptor, name: "`\(path)`")
        try fill(writer)
        try writer.flush()
    }

    private static func status(_ path: String) -> stat? {
        var status = stat()
        return stat(path, &status) == 0 ? status : nil
    }
}

/// An environment variable. An empty one counts as unset.
public func environmentValue(_ name: String) -> String? {
    getenv(name).flatMap { String(cString: $0).nonEmpty }
}

extension Timestamp {
    /// The current time, in whole milliseconds.
    public static var now: Timestamp { Timestamp(microseconds: Int64(Date().timeIntervalSince1970 * 1000) * 1000) }
}

extension StoreClient {
    /// Saves a result. If that fails, an existing file stays as it was.
    public func download(_ file: FileReference, to path: String) throws {
        try Files.write(path) { writer in try stream(file) { try writer.write($0) } }
    }
}
