// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Idioms
internal import Model
internal import Programs
internal import Synchronization

/// Secrets and configs of containers, in memory alone: one tmpfs of the node, a directory in it for each container, whose files
/// are mounted into it one by one.
///
/// Outlives the daemon, as containers do, and not the machine. Mounted when the first file is needed.
final class MemoryFiles: Sendable {
    /// `<data-dir>/memory`
    let root: String
    /// A second mount would hide what is in the first.
    private let mounting = Mutex(())

    init(root: String) { self.root = root }

    func directory(_ id: ContainerID) -> String { "\(root)/\(id.raw)" }

    /// Named by their places in `container.files`. As in Docker every user of the container may read them: many programs give
    /// up their rights before they do. Secrets belong to `user`, as some ask for that, and so does what has a mode of its own.
    func write(_ container: ContainerSpec, for user: OCIDocument.User) throws(RuntimeError) {
        let files = container.files.enumerated().filter {
            $0.element.spec.target != nil && $0.element.spec.copied != true
        }
        guard !files.isEmpty else { return }
        try mounting.withLock { _ throws(RuntimeError) in try mount() }
        // Left by a start that a crash interrupted.
        try remove(container.id)
        let directory = directory(container.id)
        guard mkdir(directory, 0o700) == 0 else { throw TaskFiles.failure("create directory", directory) }
        for (place, file) in files {
            let isOfUser = file.kind == .secret || file.spec.mode != nil
            try Self.write(
                file.content.bytes, to: "\(directory)/\(place)", mode: mode_t(file.spec.permissions),
                owner: file.spec.ownerIDs ?? (isOfUser ? (user.uid, user.gid) : (0, 0)))
        }
    }

    /// In one write over the old content, so that it is never empty: a container sees this very file and no other one.
    func rewrite(_ place: Int, of id: ContainerID, _ bytes: [UInt8]) throws(RuntimeError) {
        let path = "\(directory(id))/\(place)"
        let file = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC)
        guard file >= 0 else { throw TaskFiles.failure("open", path) }
        defer { close(file) }
        let count = bytes.withUnsafeBytes { pwrite(file, $0.baseAddress, $0.count, 0) }
        guard count == bytes.count, ftruncate(file, off_t(count)) == 0 else { throw TaskFiles.failure("write", path) }
    }

    /// No error when there is nothing.
    func remove(_ id: ContainerID) throws(RuntimeError) {
        let directory = directory(id)
        for name in directoryEntries(directory) { unlink("\(directory)/\(name)") }
        if rmdir(directory) != 0 && errno != ENOENT { throw TaskFiles.failure("remove", directory) }
    }

    /// Containers that have files here.
    func all() -> [ContainerID] { directoryEntries(root).map { ContainerID($0) }.filter { $0.parts != nil }.sorted() }

    private func mount() throws(RuntimeError) {
        try TaskFiles.makeDirectories(root)
        var (own, parent) = (stat(), stat())
        guard stat(root, &own) == 0, stat("\(root)/..", &parent) == 0 else { throw TaskFiles.failure("inspect", root) }
        // It is mounted: a directory is on the device of its parent.
        if own.st_dev != parent.st_dev { return }
        let flags = UInt(MS_NOSUID | MS_NODEV | MS_NOEXEC)
        // Kernels before 6.4 do not know how to keep it from being swapped out.
        for options in ["mode=700,noswap", "mode=700"] where Glibc.mount("tmpfs", root, "tmpfs", flags, options) == 0 {
            return
        }
        throw TaskFiles.failure("mount a tmpfs on", root)
    }

    private static func write(
        _ bytes: [UInt8], to path: String, mode: mode_t, owner: (user: UInt32, group: UInt32)
    ) throws(RuntimeError) {
        let file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw TaskFiles.failure("write", path) }
        defer { close(file) }
        guard writeAll(bytes, to: file) else { throw TaskFiles.failure("write", path) }
        guard fchown(file, owner.user, owner.group) == 0, fchmod(file, mode) == 0 else {
            throw TaskFiles.failure("set the owner and permissions of", path)
        }
    }
}
