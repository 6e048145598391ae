// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import CLinux
internal import Crypto
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Store
internal import Synchronization

/// Reads, replaces and deletes one file of a volume. Containers may change the volume meanwhile, so every path is resolved
/// inside the volume, and the last name is never followed.
struct VolumeEdit: Sendable {
    private let root: String
    private let volume: ObjectKey
    private let parents: [String]
    private let name: String

    init(root: String, volume: ObjectKey, path: String) throws(Problem) {
        let names: [String] = path.utf8.split(separator: UInt8(ascii: "/")).map { String(utf8: $0) }
        guard let last = names.last, names.count <= 64, !names.contains(".."), last != ".", !path.utf8.contains(0)
        else {
            throw Problem(
                .badRequest, "\(Validation.shown(path)) is not the path of a file",
                hint: "specify the path from the root of the volume, without `..`"
            ).at("path")
        }
        (self.root, self.volume, parents, name) = (root, volume, names.dropLast(), last)
    }

    func read() async throws -> VolumeFileContent {
        try await VolumeFolder.threads.run { () throws(Problem) in
            let folder: Int32 = try openFolder(creates: false)
            defer { close(folder) }
            let bytes: [UInt8] = try content(in: folder)
            return VolumeFileContent(data: Data(bytes).base64EncodedString(), version: Self.version(of: bytes))
        }
    }

    func delete() async throws {
        try await VolumeFolder.threads.run { () throws(Problem) in
            let folder: Int32 = try openFolder(creates: false)
            defer { close(folder) }
            guard unlinkat(folder, name, 0) == 0 || errno == EISDIR && unlinkat(folder, name, AT_REMOVEDIR) == 0 else {
                throw failure("delete", errno)
            }
        }
    }

    /// A session whose input becomes the file, in one step and only when all of it has come.
    /// - Parameter admit: runs again before that step.
    func replace(if condition: Precondition, admit: @escaping @Sendable () async throws -> Void) async throws
        -> any ContainerSession
    {
        try await admit()
        return try await VolumeFolder.threads.run { () throws(Problem) in try Upload(self, condition, admit) }
    }

    /// It has 48 bits, which JavaScript's numbers hold exactly.
    private static func version(of bytes: [UInt8]) -> UInt64 {
        SHA256.hash(data: bytes).prefix(6).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// - Parameter creates: creates missing directories, with the owner of their parent.
    private func openFolder(creates: Bool) throws(Problem) -> Int32 {
        let top: Int32 = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard top >= 0 else { throw failure("open", errno) }
        defer { close(top) }
        var folder: Int32 = hm_open_in_root(top, "/", O_RDONLY | O_DIRECTORY, 0)
        for (index, part) in parents.enumerated() where folder >= 0 {
            let (parent, path) = (folder, parents[...index].joined(separator: "/"))
            defer { close(parent) }
            let isNew: Bool = creates && mkdirat(parent, part, 0o755) == 0
            folder = hm_open_in_root(top, path, O_RDONLY | O_DIRECTORY | (isNew ? O_NOFOLLOW : 0), 0)
            var info = stat()
            guard isNew, folder >= 0, fstat(parent, &info) == 0 else { continue }
            // Some network file systems have no owners.
            _ = fchown(folder, info.st_uid, info.st_gid)
            fchmod(folder, 0o755)
        }
        guard folder >= 0 else { throw failure("open", -folder) }
        return folder
    }

    private func content(in folder: Int32) throws(Problem) -> [UInt8] {
        // Opening a device or a pipe has effects, so the kind is checked first.
        let found: Int32 = openat(folder, name, HM_O_PATH | O_NOFOLLOW | O_CLOEXEC)
        guard found >= 0 else { throw failure("read", errno) }
        defer { close(found) }
        var info = stat()
        guard fstat(found, &info) == 0, info.st_mode & S_IFMT == S_IFREG else { throw notRegular }
        let file: Int32 = open("/proc/self/fd/\(found)", O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else { throw failure("read", errno) }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: VolumeFileContent.bytesMax + 1)
        let count: Int = pread(file, &bytes, bytes.count, 0)
        guard count >= 0 else { throw failure("read", errno) }
        guard count <= VolumeFileContent.bytesMax else {
            throw Problem(.conflict, "\(title) is larger than 1 MiB", hint: "download the file, and upload it again")
        }
        return Array(bytes[..<count])
    }

    /// - Returns: the file that is there now.
    private func check(_ condition: Precondition, in folder: Int32) throws(Problem) -> stat? {
        var info = stat()
        let exists: Bool = fstatat(folder, name, &info, AT_SYMLINK_NOFOLLOW) == 0
        guard exists || errno == ENOENT else { throw failure("write", errno) }
        guard !exists || info.st_mode & S_IFMT == S_IFREG else { throw notRegular }
        switch condition {
        case .none: break
        case .absent:
            if exists { throw Problem(.preconditionFailed, "\(title) already exists", hint: "choose another name") }
        case .version(let version):
            guard exists, Self.version(of: try content(in: folder)) == version else {
                throw Problem(.preconditionFailed, "\(title) has changed since you read it", hint: "read it again")
            }
        }
        return exists ? info : nil
    }

    private var title: String { "\(Validation.shown((parents + [name]).joined(separator: "/"))) in volume `\(volume)`" }

    private var notRegular: Problem {
        Problem(
            .conflict, "\(title) is not a regular file", hint: "specify the path of a file, not of a link or directory")
    }

    private func failure(_ verb: String, _ number: Int32) -> Problem {
        Problem(
            number == ENOENT ? .notFound : [ENOSPC, EDQUOT].contains(number) ? .noSpace : .conflict,
            "cannot \(verb) \(title): \(errorText(number))",
            hint: "list the files of the volume: hivemind volume ls-files \(volume.argument)")
    }

    private final class Upload: ContainerSession {
        /// Makes the check of a condition and the replacement one step for all uploads of this node.
        private static let replacing = Mutex(())

        private let edit: VolumeEdit
        private let condition: Precondition
        private let admit: @Sendable () async throws -> Void
        private let folder: Int32
        private let file: Int32
        private let temporary: String = ".hivemind-upload-\(newID())"
        private let inputEnd = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingOldest(1))

        init(_ edit: VolumeEdit, _ condition: Precondition, _ admit: @escaping @Sendable () async throws -> Void)
            throws(Problem)
        {
            let folder: Int32 = try edit.openFolder(creates: true)
            do throws(Problem) {
                _ = try edit.check(condition, in: folder)
                let file: Int32 = openat(folder, temporary, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0o600)
                guard file >= 0 else { throw edit.failure("write", errno) }
                self.file = file
            } catch {
                Glibc.close(folder)
                throw error
            }
            (self.edit, self.condition, self.admit, self.folder) = (edit, condition, admit, folder)
        }

        deinit { for descriptor in [file, folder] { Glibc.close(descriptor) } }

        func write(_ bytes: [UInt8], within limit: Duration) async throws -> Int {
            try await VolumeFolder.threads.run { [self] () throws(Problem) in
                let count: Int = Glibc.write(file, bytes, bytes.count)
                guard count >= 0 else { throw edit.failure("write", errno) }
                return count
            }
        }

        func endInput() {
            inputEnd.continuation.yield()
            inputEnd.continuation.finish()
        }

        /// The replacement happens here, because only a read may take long for another node.
        func read() async throws -> SessionOutput? {
            guard await inputEnd.stream.contains(where: { _ in true }) else { return nil }
            try await VolumeFolder.threads.run { [self] () throws(Problem) in
                guard fsync(file) == 0 else { throw edit.failure("write", errno) }
            }
            try await admit()
            try await VolumeFolder.threads.run { [self] () throws(Problem) in
                try Self.replacing.withLock { _ throws(Problem) in try commit() }
                fsync(folder)
            }
            return .ended(code: 0)
        }

        /// The app must still be able to use the file, so it keeps its owner and mode, or gets its directory's owner.
        private func commit() throws(Problem) {
            let old: stat? = try edit.check(condition, in: folder)
            var parent = stat()
            guard fstat(folder, &parent) == 0 else { throw edit.failure("write", errno) }
            // Some network file systems have no owners.
            _ = fchown(file, (old ?? parent).st_uid, (old ?? parent).st_gid)
            fchmod(file, old.map { $0.st_mode & 0o777 } ?? 0o644)
            guard renameat(folder, temporary, folder, edit.name) == 0 else { throw edit.failure("write", errno) }
        }

        func resize(_ size: TerminalSize) {}
        func signal(_ signal: String) {}

        func close() async {
            inputEnd.continuation.finish()
            // After a replacement, no file has this name.
            _ = try? await VolumeFolder.threads.run { [self] () throws(Problem) in unlinkat(folder, temporary, 0) }
        }
    }
}
