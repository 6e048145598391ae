// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
package import Model
internal import Programs
internal import Raft
internal import Store

/// A data directory in the hands of an offline verb: no daemon can start on it meanwhile.
package final class NodeDirectory {
    package let path: String
    private let lock: AnyObject

    /// Written durably before an offline verb changes anything, removed when all of it is done. Run again, the verb goes
    /// on with what is in it; a daemon refuses to start beside it.
    package struct Plan: Codable, Hashable {
        package enum Verb: String, Codable { case recover, restore }

        package var verb: Verb
        /// Of the new cluster.
        package var clusterId: String
        /// Copy of the directory as it was; empty when nothing was there.
        package var backup: String

        package init(verb: Verb, clusterId: String, backup: String) {
            self.verb = verb
            self.clusterId = clusterId
            self.backup = backup
        }
    }

    static let planName = "offline.json"
    /// What a node writes into its directory, besides volumes, containers and the lock.
    package static let stateNames = [
        "log", "snapshots", "state.sqlite", "state.sqlite-wal", "state.sqlite-shm", "node.json",
    ]

    package static let scheduledName = "snapshots-scheduled"
    package static let manualName = "snapshots-manual"
    package static let logCopiesName = "log-copies"

    /// - Throws: `Problem` `not_found` when there is no directory, `conflict` when a daemon uses it.
    package init(_ path: String) throws(Problem) {
        self.path = path
        guard access(path, F_OK) == 0 else {
            throw Problem(
                .notFound, "data directory `\(path)` does not exist",
                hint: "specify the daemon's data directory with --data-dir DIR")
        }
        do { lock = try FileLock(path + "/lock", creates: true) } catch {
            guard error.isTaken else { throw Problem(.internal, "\(error)", hint: "run as root") }
            throw Problem(
                .conflict, "a running daemon is using `\(path)`", hint: "stop the daemon first")
        }
    }

    /// For the daemon that has the lock.
    package init(_ path: String, lock: DirectoryLock) {
        self.path = path
        self.lock = lock
    }

    package static func text(_ status: Int32) -> String { errorText(status) }

    // MARK: - Plan

    package func plan() throws(Problem) -> Plan? { try Self.plan(in: path) }

    private static func plan(in path: String) throws(Problem) -> Plan? {
        guard let data = fileContents("\(path)/\(planName)") else { return nil }
        do {
            return try JSON.decode(Plan.self, from: data)
        } catch {
            throw Problem(.internal, "cannot read `\(path)/\(planName)`: \(error)", hint: "restore it from a backup")
        }
    }

    package func begin(_ plan: Plan) throws {
        try replaceFile("\(path)/\(Self.planName)", with: try JSON.encode(plan, pretty: true))
    }

    package func finish() throws(Problem) {
        guard unlink("\(path)/\(Self.planName)") == 0 || errno == ENOENT else {
            throw Problem(.internal, "cannot remove `\(path)/\(Self.planName)`: \(Self.text(errno))")
        }
        try Self.syncDirectory(path)
    }

    /// What a daemon asks before it starts.
    /// - Throws: `DaemonError` when an offline verb was interrupted half way.
    static func refuseUnfinished(_ path: String) throws(DaemonError) {
        let plan: Plan?
        do { plan = try Self.plan(in: path) } catch { throw DaemonError(error.detail, hint: error.hint) }
        guard let plan else { return }
        let command =
            switch plan.verb {
            case .recover: "hivemind cluster recover"
            case .restore: "hivemind admin restore` or `hivemind cluster backup snapshot restore"
            }
        throw DaemonError(
            "`\(command)` was interrupted in `\(path)`: the cluster state and the Raft log are inconsistent",
            hint: "run the command again; it continues where it stopped")
    }

    // MARK: - Files

    package static func syncDirectory(_ path: String) throws(Problem) {
        do { try syncToDisk(path) } catch { throw Problem(.internal, "\(error)") }
    }

    /// Of all files below the names given, in bytes.
    package func bytes(of names: [String]) -> Int64 {
        names.reduce(0) { $0 + Self.bytes(at: "\(path)/\($1)") }
    }

    /// Of a file, or of all files below a directory; 0 for what is not there.
    package static func bytes(at path: String) -> Int64 {
        var status = stat()
        guard lstat(path, &status) == 0 else { return 0 }
        guard status.st_mode & S_IFMT == S_IFDIR else { return Int64(status.st_size) }
        // A directory that vanishes meanwhile has no bytes.
        let names = directoryEntries(path)
        return names.reduce(0) { $0 + bytes(at: "\(path)/\($1)") }
    }

    package func requireFree(_ bytes: Int64, to what: String) throws(Problem) {
        guard let free = DiskRoom(at: path)?.freeBytes else {
            throw Problem(.internal, "cannot determine the free space of `\(path)`: \(Self.text(errno))")
        }
        // A little more than the copy: state and log are written to afterwards.
        guard free > bytes + (64 << 20) else {
            throw Problem(
                .noSpace,
                "not enough disk space to \(what): \(bytes) bytes plus 64 MiB are needed, but only \(free) "
                    + "are free at `\(path)`",
                hint: "free up space on that disk first; nothing was changed")
        }
    }

    /// Copies what is there of `names` into a new directory beside them, durably: it is whole, or it does not exist under
    /// its name.
    package func copy(_ names: [String], to target: String) throws {
        let files = FileManager.default
        let unfinished = "\(path)/\(target).unfinished", finished = "\(path)/\(target)"
        try removeTree(unfinished)
        guard mkdir(unfinished, 0o700) == 0 else {
            throw Problem(.internal, "cannot create `\(unfinished)`: \(Self.text(errno))")
        }
        for name in names where files.fileExists(atPath: "\(path)/\(name)") {
            try Self.copyTree("\(path)/\(name)", to: "\(unfinished)/\(name)")
        }
        try Self.syncDirectory(unfinished)
        guard rename(unfinished, finished) == 0 else {
            throw Problem(.internal, "cannot rename `\(unfinished)`: \(Self.text(errno))")
        }
        try Self.syncDirectory(path)
    }

    package func removeTree(_ path: String) throws {
        if pathExists(path) { try FileManager.default.removeItem(atPath: path) }
    }

    private static func copyTree(_ source: String, to target: String) throws {
        var status = stat()
        guard lstat(source, &status) == 0 else {
            throw Problem(.internal, "cannot read `\(source)`: \(text(errno))")
        }
        guard status.st_mode & S_IFMT == S_IFDIR else { return try copyFile(source, to: target) }
        guard mkdir(target, 0o700) == 0 else { throw Problem(.internal, "cannot create `\(target)`: \(text(errno))") }
        for name in try FileManager.default.contentsOfDirectory(atPath: source).sorted() {
            try copyTree("\(source)/\(name)", to: "\(target)/\(name)")
        }
        try syncDirectory(target)
    }

    /// A file in pieces, from a place on.
    package static func read(
        _ path: String, from offset: UInt64 = 0, _ body: (ArraySlice<UInt8>) throws -> Void
    ) throws {
        let input = open(path, O_RDONLY | O_CLOEXEC)
        guard input >= 0, lseek(input, off_t(clamping: offset), SEEK_SET) >= 0 else {
            let status = errno
            if input >= 0 { close(input) }
            throw Problem(
                status == ENOENT ? .notFound : .internal, "cannot read `\(path)`: \(text(status))",
                hint: "check the path and its permissions")
        }
        defer { close(input) }
        var buffer = [UInt8](repeating: 0, count: 1 << 20)
        while true {
            let count = Glibc.read(input, &buffer, buffer.count)
            guard count >= 0 else { throw Problem(.internal, "cannot read `\(path)`: \(text(errno))") }
            guard count > 0 else { return }
            try body(buffer[..<count])
        }
    }

    /// Byte for byte, in pieces, and durable.
    /// - Parameters:
    ///   - offset: where in the source it begins.
    ///   - bytes: how many, at most; what is missing is found by whoever verifies the copy.
    package static func copyFile(
        _ source: String, from offset: UInt64 = 0, bytes: UInt64 = .max, to target: String
    ) throws {
        let output = open(target, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard output >= 0 else { throw Problem(.internal, "cannot write `\(target)`: \(text(errno))") }
        defer { close(output) }
        var left = bytes
        try read(source, from: offset) { piece in
            let part = Array(piece.prefix(Int(clamping: left)))
            left -= UInt64(part.count)
            guard writeAll(part, to: output) else {
                throw Problem(
                    errno == ENOSPC ? .noSpace : .internal, "cannot write `\(target)`: \(text(errno))",
                    hint: "free up space on that disk first")
            }
        }
        guard fsync(output) == 0 else { throw Problem(.internal, "cannot sync `\(target)`: \(text(errno))") }
    }
}
