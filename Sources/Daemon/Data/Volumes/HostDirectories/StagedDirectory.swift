// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import FoundationEssentials
internal import Glibc
internal import Idioms
internal import Model
internal import VolumeDelta

/// Collects the files of a host directory beside it, and gives them its name in one step. All methods block.
struct StagedDirectory: Sendable {
    private static let prefix: String = ".hivemind-restore-"

    let target: String
    let path: String

    /// Creates the missing directories above `target` with the owners and modes in `parents`.
    /// - Throws: `conflict` if `target` has files.
    init(for target: String, parents: [HostPathFacts.Parent]) throws {
        let facts = HostPathFacts(at: target)
        guard facts?.hasFiles != true else { throw Self.occupied(target) }
        self.target = facts?.resolved ?? target
        for parent in HostPathFacts.parents(of: self.target) {
            try Self.ensure(parent, parents.first { $0.path == parent })
        }
        let parent = HostPathFacts.parents(of: self.target).last ?? ""
        let start = "\(Self.prefix)\(StableHash.short(self.target))-"
        // An earlier attempt may have ended with a crash.
        for name in try FileManager.default.contentsOfDirectory(atPath: "\(parent)/") where name.hasPrefix(start) {
            try FileManager.default.removeItem(atPath: "\(parent)/\(name)")
        }
        path = "\(parent)/\(start)\(UInt32.random(in: 0...UInt32.max))"
        guard mkdir(path, 0o700) == 0 else { throw Self.failure("create", path) }
    }

    /// The kernel replaces only an empty directory, so files that have appeared meanwhile are safe.
    /// - Parameter isFile: the target is a single file, which a backup stores as the only entry of a directory.
    func commit(isFile: Bool) throws {
        let directory = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        guard directory >= 0 else { throw Self.failure("open", path) }
        defer { close(directory) }
        try sync(directory)
        // `up` creates an empty directory for a missing path.
        if isFile { rmdir(target) }
        guard (isFile ? link("\(path)/\(SnapshotMount.entry)", target) : rename(path, target)) == 0 else {
            throw errno == ENOTEMPTY || errno == EEXIST ? Self.occupied(target) : Self.failure("replace", target)
        }
        try sync(directory)
        if isFile { discard() }
    }

    /// The next attempt deletes what this cannot.
    func discard() { removeIfPossible(path) }

    private func sync(_ directory: Int32) throws {
        let result = hm_sync_filesystem(directory)
        guard result == 0 else { throw Self.failure("sync", target, number: -result) }
    }

    private static func ensure(_ path: String, _ access: HostPathFacts.Parent?) throws {
        guard mkdir(path, 0o700) == 0 else {
            if errno == EEXIST { return }
            throw failure("create", path)
        }
        if let access, lchown(path, access.user, access.group) != 0 { throw failure("set the owner of", path) }
        guard chmod(path, access?.mode ?? 0o755) == 0 else { throw failure("set the mode of", path) }
    }

    private static func occupied(_ path: String) -> Problem {
        Problem(.conflict, "`\(path)` already has files, and a restore does not overwrite them")
    }

    private static func failure(_ action: String, _ path: String, number: Int32 = errno) -> Problem {
        let cause = number == EBUSY ? "it is a mount point" : errorText(number)
        return Problem(.conflict, "cannot \(action) `\(path)`: \(cause)")
    }
}
