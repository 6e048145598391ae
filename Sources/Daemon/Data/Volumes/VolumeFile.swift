// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import Model
internal import Programs

/// A file with all that a volume has. It gets its name once all of it is on the disk; until then, and when that does not come to
/// pass, the directory has what it had.
final class VolumeFile: Sendable {
    /// A disk of the network may never answer: who waits for one keeps nobody else from working.
    static let threads = DiskThreads()

    let path: String
    private let directory: String
    private let partial: String
    private let descriptor: Int32

    /// - Throws: `Problem` that says what is wrong with the directory.
    static func make(_ name: String, in directory: String) async throws -> VolumeFile {
        try await threads.run { () throws(Problem) in try VolumeFile(name, in: directory) }
    }

    /// Whether files can be made in a directory of this node.
    static func check(_ directory: String) async throws {
        let file = try await make("hivemind-check", in: directory)
        await file.discard()
    }

    static func room(in directory: String) async throws -> DiskRoom? {
        try await threads.run { () throws(Problem) in DiskRoom(at: directory) }
    }

    /// No error when it is gone already.
    static func remove(_ path: String) async throws {
        try await threads.run { () throws(Problem) in
            guard unlink(path) == 0 || errno == ENOENT else { throw failure("delete", path) }
        }
    }

    /// Files whose names begin so.
    static func list(_ start: String, in directory: String) async throws -> [(name: String, bytes: Int64)] {
        try await threads.run { () throws(Problem) in
            guard let stream = opendir(directory) else { throw failure("list", directory) }
            defer { closedir(stream) }
            var files: [(name: String, bytes: Int64)] = []
            while let entry = readdir(stream) {
                let name = withUnsafeBytes(of: &entry.pointee.d_name) {
                    String(utf8: $0.prefix { $0 != 0 })
                }
                var info = stat()
                guard name.hasPrefix(start), stat("\(directory)/\(name)", &info) == 0, info.st_mode & S_IFMT == S_IFREG
                else { continue }
                files.append((name, Int64(info.st_size)))
            }
            return files
        }
    }

    static func isFile(_ path: String) async -> Bool {
        let isFile = try? await threads.run { () throws(Problem) in
            var info = stat()
            return stat(path, &info) == 0 && info.st_mode & S_IFMT == S_IFREG
        }
        return isFile ?? false
    }

    private init(_ name: String, in directory: String) throws(Problem) {
        var info = stat()
        guard stat(directory, &info) == 0 else { throw Self.failure("use", directory) }
        guard info.st_mode & S_IFMT == S_IFDIR else {
            throw Problem(.badRequest, "`\(directory)` is not a directory", hint: "specify an existing directory")
        }
        let partial = "\(directory)/.\(name)\(Self.suffix)"
        // What a crash left goes.
        unlink(partial)
        Self.removeRemains(of: name, in: directory)
        let descriptor = open(partial, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw Self.failure("write to", directory) }
        self.directory = directory
        self.partial = partial
        self.descriptor = descriptor
        path = "\(directory)/\(name)"
    }

    deinit { close(descriptor) }

    private static let suffix = ".part"
    /// What nobody has written to for so long is written by nobody: a command before a backup takes an hour at most.
    private static let remainSeconds = 7_200

    /// A backup that was broken off for another time of the same volume may be as large as this one will be.
    private static func removeRemains(of name: String, in directory: String) {
        // Namespace and volume; neither has a dot.
        let volume = name.split(separator: ".").prefix(2).map { "\($0)." }
        guard volume.count == 2, let stream = opendir(directory) else { return }
        defer { closedir(stream) }
        let own = "." + volume.joined()
        while let entry = readdir(stream) {
            let found = withUnsafeBytes(of: &entry.pointee.d_name) {
                String(utf8: $0.prefix { $0 != 0 })
            }
            guard found.hasPrefix(own), found.hasSuffix(suffix) else { continue }
            var info = stat()
            let path = "\(directory)/\(found)"
            guard lstat(path, &info) == 0, info.st_mtim.tv_sec < time(nil) - remainSeconds else { continue }
            unlink(path)
        }
    }

    /// False when somebody else makes a file of that name there.
    private var isOwn: Bool {
        var (there, own) = (stat(), stat())
        return lstat(partial, &there) == 0 && fstat(descriptor, &own) == 0 && there.st_dev == own.st_dev
            && there.st_ino == own.st_ino
    }

    func write(_ bytes: [UInt8]) async throws {
        try await Self.threads.run { [self] () throws(Problem) in
            guard writeAll(bytes, to: descriptor) else { throw Self.failure("write to", directory) }
        }
    }

    /// Forgets what was written.
    func restart() async throws {
        try await Self.threads.run { [self] () throws(Problem) in
            guard ftruncate(descriptor, 0) == 0, lseek(descriptor, 0, SEEK_SET) == 0 else {
                throw Self.failure("write to", directory)
            }
        }
    }

    func finish() async throws {
        try await Self.threads.run { [self] () throws(Problem) in
            guard fsync(descriptor) == 0 else { throw Self.failure("write to", directory) }
            // Else half a file of another cluster would get the name.
            guard isOwn else {
                throw Problem(
                    .conflict, "another cluster is also writing `\(path)`, or the file was deleted",
                    hint: "use a separate directory for each cluster")
            }
            guard rename(partial, path) == 0 else { throw Self.failure("write to", directory) }
            // Some network file systems cannot sync a directory. The file itself is safe.
            try? syncToDisk(directory)
        }
    }

    func discard() async {
        // What cannot be deleted now is replaced by the next file of that name.
        _ = try? await Self.threads.run { [self] () throws(Problem) in isOwn ? unlink(partial) : 0 }
    }

    static func failure(_ doing: String, _ path: String) -> Problem {
        let number = errno
        let text = "cannot \(doing) `\(path)`: \(errorText(number))"
        return switch number {
        case ENOSPC, EDQUOT:
            Problem(
                .noSpace, text,
                hint: "free disk space at the backup destination, or keep fewer backups; existing backups are not "
                    + "deleted")
        case ENOENT: Problem(.notFound, text, hint: "create the directory on the volume's node, or mount its disk")
        case EACCES, EPERM, EROFS:
            Problem(.forbidden, text, hint: "allow the node's root user to write to the directory")
        default: Problem(.conflict, text, hint: "check the disk of the backup directory")
        }
    }
}
