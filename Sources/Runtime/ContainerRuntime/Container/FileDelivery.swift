// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import CoreFoundation
internal import Crypto
internal import Glibc
internal import Idioms
internal import Model
internal import Programs
internal import Synchronization

/// Writes the `copied` files of a container into one of its volumes before it starts. Blocks.
///
/// The volume records which version of each file it got last. A file that still has that content follows the release, in an
/// update as in a rollback. A file that a container has changed stays, and the release's version is put beside it.
struct FileDelivery: Sendable {
    /// The name ending of the release's version of a file that a container has changed.
    static let conflictSuffix = ".hivemind-new"

    /// The volume's directory on the node.
    let directory: String
    private var isWritable = false
    /// By their paths in the volume.
    private var files: [String: ContainerFile] = [:]
    /// Paths in the volume that other mounts cover. The container has no files there, but another service may.
    private var covered: [String] = []

    /// An attribute of the volume's root goes with moves and backups, and containers do not see it.
    private static let recordAttribute = "trusted.hivemind.files"
    /// Holds a record that the file system does not accept as an attribute.
    private static let recordFile = ".hivemind-files"
    private static let temporaryFile = ".hivemind-writing"
    /// Larger than any config, secret or record.
    private static let bytesMax = 2 << 20
    /// A container can forge the record, and list any number of large files in it.
    private static let removedBytesMax: Int = 256 << 20
    /// The directories with a delivery in progress. Replicas and services that share a volume start at the same time.
    private static let busy: Mutex<Set<String>> = Mutex([])

    static func all(of container: ContainerSpec) -> [FileDelivery] {
        var all: [String: FileDelivery] = [:]
        let mounted = container.files.filter { $0.spec.copied != true }.compactMap(\.spec.target)
        let others = (container.mounts.map(\.target) + mounted).map { FileSpec(name: "", target: $0) }
        for mount in container.mounts {
            guard case .bind(let source) = mount.kind else { continue }
            let covered = others.compactMap { $0.path(below: mount.target) }
            for file in container.files where file.spec.copied == true {
                guard let path = file.spec.path(below: mount.target), !isBelow(path, covered) else { continue }
                var delivery = all[source] ?? FileDelivery(directory: source)
                delivery.files[path] = file
                delivery.covered = covered
                if !mount.readOnly { delivery.isWritable = true }
                all[source] = delivery
            }
        }
        return all.values.sorted(on: \.directory)
    }

    /// The files that are mounted alone. They must be written before their subpaths are mounted.
    static func alone(of container: ContainerSpec) -> [FileDelivery] {
        var all: [String: FileDelivery] = [:]
        for (file, mount, source) in writableFiles(of: container) {
            all[source, default: FileDelivery(directory: source)].files[mount.subPath ?? ""] = file
        }
        return all.values.sorted(on: \.directory)
    }

    /// Gives the files that are mounted alone to the container's user, who could not write to them otherwise.
    /// - Parameter container: with its subpaths mounted.
    static func handOverFiles(of container: ContainerSpec, to user: OCIDocument.User) throws(RuntimeError) {
        for (_, mount, source) in writableFiles(of: container) where !mount.readOnly && user.uid != 0 {
            var info = stat()
            guard stat(source, &info) == 0, info.st_uid != 0 || chown(source, user.uid, user.gid) == 0 else {
                throw FileTree.failure("change the owner of", mount.target)
            }
        }
    }

    private static func writableFiles(of container: ContainerSpec) -> [(ContainerFile, MountSpec, source: String)] {
        container.files.compactMap { file in
            guard let mount = container.service.mount(ofWritable: file.spec),
                case .bind(let source)? = container.mounts.first(where: { $0.target == mount.target })?.kind
            else { return nil }
            return (file, mount, source)
        }
    }

    private init(directory: String) { self.directory = directory }

    private static func isBelow(_ path: String, _ places: [String]) -> Bool {
        places.contains { path == $0 || path.utf8.starts(with: "\($0)/".utf8) }
    }

    /// - Parameter user: nil if it is not known yet.
    /// - Returns: the paths of files that a container has changed, and that therefore did not get their new content.
    func run(for user: OCIDocument.User?) throws(RuntimeError) -> [String] {
        while !Self.busy.withLock({ $0.insert(directory).inserted }) { usleep(2_000) }
        defer { Self.busy.withLock { _ = $0.remove(directory) } }
        let root = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard root >= 0 else { throw FileTree.failure("open volume", directory) }
        defer { close(root) }
        return try update(root, for: user)
    }

    private func update(_ root: Int32, for user: OCIDocument.User?) throws(RuntimeError) -> [String] {
        let before = Self.record(in: root)
        var record = before
        var owner = stat()
        guard fstat(root, &owner) == 0 else { throw FileTree.failure("read", directory) }
        if isWritable, owner.st_uid == 0, let user, user.uid != 0 {
            // The container could not write otherwise. A service that only reads may have started first.
            (owner.st_uid, owner.st_gid) = (user.uid, user.gid)
            try Self.handOver(Array(before.keys), in: root, to: owner)
        }
        var readBytes = 0
        for (path, mark) in before where files[path] == nil && !Self.isBelow(path, covered) {
            let content = readBytes < Self.removedBytesMax ? Self.content(path, in: root) : nil
            readBytes += content?.count ?? 0
            if content.map(Self.digest) == mark.digest { try Self.remove(path, in: root) }
            record[path] = nil
        }
        var conflicts: [String] = []
        for (path, file) in files.sorted(on: \.key) {
            let mark = Mark(digest: Self.digest(file.content.bytes), isExecutable: file.spec.isExecutable)
            guard mark != before[path] else { continue }
            record[path] = mark
            let present = Self.content(path, in: root).map(Self.digest)
            // A file that was mounted here before leaves an empty one behind.
            let isUntouched = present.map { $0 == mark.digest || $0 == before[path]?.digest ?? Self.digest([]) }
            let isFree = isUntouched ?? Self.isMissing(path, in: root)
            let isWritten = try Self.write(
                file.content.bytes, to: isFree ? path : path + Self.conflictSuffix, in: root,
                isExecutable: mark.isExecutable, owner: owner)
            if !isFree || !isWritten { conflicts.append(path) }
        }
        if record != before { try Self.store(record, in: root, owner: owner) }
        return conflicts
    }

    // MARK: - The record

    private struct Mark: Hashable {
        var digest: UInt64
        var isExecutable: Bool
    }

    private static func digest(_ bytes: [UInt8]) -> UInt64 {
        var hash = SHA256()
        bytes.withUnsafeBytes { hash.update(bufferPointer: $0) }
        return Array(hash.finalize()).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Each entry is `DIGEST x|- PATH` and a zero byte.
    private static func record(in root: Int32) -> [String: Mark] {
        var value = [UInt8](repeating: 0, count: 64 << 10)
        let count = hm_get_attribute(root, ".", recordAttribute, &value, value.count)
        let bytes = count > 0 ? Array(value[..<count]) : content(recordFile, in: root) ?? []
        var record: [String: Mark] = [:]
        for entry in bytes.split(separator: 0, maxSplits: 100_000) {
            let words = entry.split(separator: 32, maxSplits: 2).map { String(utf8: $0) }
            guard words.count == 3, let digest = UInt64(words[0], radix: 36) else { continue }
            record[words[2]] = Mark(digest: digest, isExecutable: words[1] == "x")
        }
        return record
    }

    private static func store(_ record: [String: Mark], in root: Int32, owner: stat) throws(RuntimeError) {
        var bytes: [UInt8] = []
        for (path, mark) in record.sorted(on: \.key) {
            bytes += "\(String(mark.digest, radix: 36)) \(mark.isExecutable ? "x" : "-") \(path)\0".utf8
        }
        if hm_set_attribute(root, ".", recordAttribute, bytes, bytes.count) == 0 {
            unlinkat(root, recordFile, 0)
        } else {
            _ = try write(bytes, to: recordFile, in: root, isExecutable: false, owner: owner)
            // An earlier record would hide the file. A file system without attributes has none.
            _ = hm_set_attribute(root, ".", recordAttribute, bytes, 0)
        }
        guard fsync(root) == 0 else { throw FileTree.failure("write", recordFile) }
    }

    // MARK: - Files

    // Containers control the volume, so every path is resolved inside it.

    /// Nil unless it is a small regular file.
    private static func content(_ path: String, in root: Int32) -> [UInt8]? {
        let handle = hm_open_in_root(root, path, HM_O_PATH | O_NOFOLLOW, 0)
        guard handle >= 0 else { return nil }
        defer { close(handle) }
        var info = stat()
        guard fstat(handle, &info) == 0, info.st_mode & S_IFMT == S_IFREG, info.st_size <= bytesMax else { return nil }
        let file = open("/proc/self/fd/\(handle)", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: info.st_size + 1)
        return read(file, &bytes, bytes.count) == info.st_size ? Array(bytes.dropLast()) : nil
    }

    private static func isMissing(_ path: String, in root: Int32) -> Bool {
        let handle = hm_open_in_root(root, path, HM_O_PATH | O_NOFOLLOW, 0)
        if handle >= 0 { close(handle) }
        return handle == -ENOENT
    }

    private static func parts(_ path: String) -> [String] {
        path.utf8.split(separator: UInt8(ascii: "/")).map { String(utf8: $0) }
    }

    private static func openDirectory(_ parts: ArraySlice<String>, in root: Int32) -> Int32 {
        hm_open_in_root(root, "/" + parts.joined(separator: "/"), O_RDONLY | O_DIRECTORY, 0)
    }

    /// Replaces the file in one step. It keeps the owner and mode that it had, except for the execute bits.
    /// - Returns: false when a container has put something else in the place of the file or of one of its directories.
    private static func write(
        _ bytes: [UInt8], to path: String, in root: Int32, isExecutable: Bool, owner: stat
    ) throws(RuntimeError) -> Bool {
        let parts = parts(path)
        guard let name = parts.last else { return false }
        var parent = openDirectory([], in: root)
        for index in parts.indices.dropLast() where parent >= 0 {
            if mkdirat(parent, parts[index], 0o755) == 0 {
                _ = fchownat(parent, parts[index], owner.st_uid, owner.st_gid, AT_SYMLINK_NOFOLLOW)
                let made = openat(parent, parts[index], O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
                // The daemon's umask must not keep other users of the container out.
                if made >= 0 { _ = (fchmod(made, 0o755), close(made)) }
            } else if errno != EEXIST {
                defer { close(parent) }
                throw FileTree.failure("create the directory of", path)
            }
            close(parent)
            parent = openDirectory(parts[...index], in: root)
        }
        if [ENOENT, ENOTDIR, ELOOP].contains(-parent) { return false }
        errno = max(0, -parent)
        guard parent >= 0 else { throw FileTree.failure("open the directory of", path) }
        defer { close(parent) }
        var old = stat()
        let isThere = fstatat(parent, name, &old, AT_SYMLINK_NOFOLLOW) == 0
        if isThere, old.st_mode & S_IFMT != S_IFREG { return false }
        let like = isThere ? old : owner
        let plain = isThere ? old.st_mode & 0o666 : 0o644
        let mode = isExecutable ? plain | (plain & 0o444) >> 2 : plain
        do throws(FileFault) {
            let draft = try DraftFile(for: name, at: temporaryFile, in: parent)
            defer { draft.discard() }
            try draft.write(bytes)
            guard fchown(draft.descriptor, like.st_uid, like.st_gid) == 0, fchmod(draft.descriptor, mode) == 0 else {
                throw FileFault("write", path)
            }
            try draft.sync()
            try draft.rename()
            try draft.syncDirectory()
        } catch { throw FileTree.failure("write", path, number: error.number) }
        return true
    }

    /// Also removes the directories that this leaves empty.
    private static func remove(_ path: String, in root: Int32) throws(RuntimeError) {
        let parts = parts(path)
        for index in parts.indices.reversed() {
            let parent = openDirectory(parts[..<index], in: root)
            guard parent >= 0 else { return }
            defer { close(parent) }
            let isFile = index == parts.count - 1
            if unlinkat(parent, parts[index], isFile ? 0 : AT_REMOVEDIR) == 0 { continue }
            if isFile, errno != ENOENT { throw FileTree.failure("remove", path) }
            return
        }
    }

    /// Gives these files, their directories and the volume's root to a user, as far as they belong to root.
    private static func handOver(_ paths: [String], in root: Int32, to owner: stat) throws(RuntimeError) {
        for path in paths {
            let parts = parts(path)
            for index in parts.indices where parts[index] != ".." {
                let parent = openDirectory(parts[..<index], in: root)
                guard parent >= 0 else { break }
                defer { close(parent) }
                var info = stat()
                guard fstatat(parent, parts[index], &info, AT_SYMLINK_NOFOLLOW) == 0, info.st_uid == 0 else { continue }
                guard fchownat(parent, parts[index], owner.st_uid, owner.st_gid, AT_SYMLINK_NOFOLLOW) == 0 else {
                    throw FileTree.failure("change the owner of", path)
                }
            }
        }
        guard fchown(root, owner.st_uid, owner.st_gid) == 0 else { throw FileTree.failure("change the owner of", "/") }
    }
}
