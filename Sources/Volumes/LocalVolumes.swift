// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
public import Model
internal import Synchronization

/// Volumes as directories of this node: `<directory>/<namespace>/<name>/data`, next to it `volume.json`.
///
/// Every step may be the last one before a crash: `volume.json` is written when the rest is there, and a deleted volume
/// moves to `<directory>/.trash` in one step before its files go. What is left in the trash is removed after the next
/// `ensure`, `list` or `delete`. One process may use a directory at a time. Errors are `VolumeError`.
public final class LocalVolumes: VolumeDriver, Sendable {
    struct Limits: Sendable {
        var usageEntriesMax = 1_000_000
        var usageTime = Duration.seconds(5)
        var removalTime = Duration.seconds(60)
    }

    /// Absolute.
    public let directory: String
    private let limits: Limits
    /// Held by threads of our own while they change which volumes there are, never while they walk a tree.
    private let names = Mutex(())
    private let isSweeping = Mutex(false)

    /// Beside `data`: what is to replace it.
    private static let staged = "data.new"

    /// - Parameter directory: absolute; made with mode 0700 at first use. All volumes are on its file system, unless the
    ///   operator mounts another one at the `data` of a volume.
    public convenience init(directory: String) { self.init(directory: directory, limits: Limits()) }

    init(directory: String, limits: Limits) {
        var path = directory[...]
        while path.count > 1, path.hasSuffix("/") { path = path.dropLast() }
        self.directory = String(path)
        self.limits = limits
    }

    /// Makes the volume when it is absent; its data directory is then empty, mode 0755, owned by the daemon's user.
    /// A volume without `volume.json` that holds files counts as seeded: nothing may be copied over them.
    public func ensure(_ key: ObjectKey) async throws -> VolumeState {
        try Self.check(key)
        return try await perform { [self] () throws(VolumeError) in
            try locked { () throws(VolumeError) in try makeVolume(key) }
        }
    }

    /// - Throws: `volumeFailed` when the volume is absent.
    public func markSeeded(_ key: ObjectKey) async throws {
        try Self.check(key)
        try await perform { [self] () throws(VolumeError) in
            try locked { () throws(VolumeError) in
                guard let volume = try openVolume(key) else { throw absent(key) }
                var record = try VolumeRecord.read(in: volume) ?? .now(seeded: false)
                guard !record.seeded else { return }
                record.seeded = true
                try record.write(in: volume)
            }
        }
    }

    public func inspect(_ key: ObjectKey) async throws -> StoredData? {
        try Self.check(key)
        return try await perform(sweeping: false) { [self] () throws(VolumeError) in
            try locked { () throws(VolumeError) in try storedData(key) }
        }
    }

    public func label(_ key: ObjectKey, as label: DataLabel) async throws {
        try Self.check(key)
        try await perform { [self] () throws(VolumeError) in
            try locked { () throws(VolumeError) in try write(label, of: key) }
        }
    }

    public func stage(_ key: ObjectKey) async throws -> String {
        try Self.check(key)
        return try await perform { [self] () throws(VolumeError) in
            // Data that is missing beside its record must stay missing until the staged files are complete.
            try locked { () throws(VolumeError) in
                if try record(of: key) == nil { _ = try makeVolume(key) }
            }
            guard let volume = try openVolume(key) else { throw absent(key) }
            if try volume.open(Self.staged) != nil { try dropStaged(key, volume) }
            _ = try volume.ensure(Self.staged, mode: 0o755)
            return "\(path(key))/\(Self.staged)"
        }
    }

    /// - Throws: `volumeFailed` with EBUSY when something is mounted at its data.
    public func replaceByStaged(_ key: ObjectKey, as label: DataLabel?) async throws {
        try Self.check(key)
        try await perform { [self] () throws(VolumeError) in
            // Other volumes wait for what is left to write after this, not for all of it.
            if let volume = try openVolume(key), let staged = try volume.open(Self.staged) { try sync(staged) }
            try locked { () throws(VolumeError) in try exchange(key, as: label) }
        }
    }

    public func discardStaged(_ key: ObjectKey) async throws {
        try Self.check(key)
        try await perform { [self] () throws(VolumeError) in try discardStagedFiles(of: key) }
    }

    /// Deletes the files that a killed process has staged, because no restore or move continues with them.
    /// Call it before the first `stage`.
    /// - Throws: the first failure, after it has tried every volume.
    package func discardAllStaged() async throws {
        try await perform { [self] () throws(VolumeError) in
            var failure: VolumeError?
            for key in try storedKeys() {
                do throws(VolumeError) { try discardStagedFiles(of: key) } catch { failure = failure ?? error }
            }
            if let failure { throw failure }
        }
    }

    /// - Throws: `deadlineExceeded` after 60 s: the volume is gone, the rest of its files is removed later. `volumeFailed`
    ///   with EBUSY when something is mounted in it.
    public func delete(_ key: ObjectKey) async throws {
        try Self.check(key)
        try await perform { [self] () throws(VolumeError) in
            guard let root = try Directory.open(directory) else { return }
            try locked { () throws(VolumeError) in try moveToTrash(key) }
            let prefix = Trash.prefix(key)
            try Trash.empty(in: root, deadline: Deadline(limits.removalTime)) { $0.hasPrefix(prefix) }
        }
    }

    public func rename(_ key: ObjectKey, to name: String) async throws {
        try Self.check(key)
        try Self.check(ObjectKey(namespace: key.namespace, name: name))
        try await perform { [self] () throws(VolumeError) in
            try locked { () throws(VolumeError) in
                guard let root = try Directory.open(directory), let namespace = try root.open(key.namespace),
                    let old = try namespace.open(key.name)
                else { return }
                if let other = try namespace.open(name) {
                    if try Self.isEmpty(old) { return }
                    guard try Self.isEmpty(other) else {
                        throw VolumeError(
                            .volumeFailed, "cannot rename volume \(key) to `\(name)`: `\(other.path)` is not empty",
                            hint: "move that directory to another location", errno: EEXIST, path: other.path)
                    }
                    try moveToTrash(ObjectKey(namespace: key.namespace, name: name))
                }
                guard renameat(namespace.raw, key.name, namespace.raw, name) == 0 else {
                    throw .system("rename", path(key), errno: errno)
                }
                try namespace.sync()
            }
        }
    }

    public func setAside(_ key: ObjectKey, as name: String) async throws {
        let copy = ObjectKey(namespace: key.namespace, name: name)
        try Self.check(key)
        try Self.check(copy)
        try await perform { [self] () throws(VolumeError) in
            try locked { () throws(VolumeError) in
                let namespace = try Directory.make(directory, mode: 0o700).ensure(key.namespace, mode: 0o700)
                guard try namespace.open(name) == nil else { return }
                if renameat(namespace.raw, key.name, namespace.raw, name) == 0 { return try namespace.sync() }
                guard errno == ENOENT else { throw .system("rename", path(key), errno: errno) }
                _ = try makeVolume(copy)
            }
        }
    }

    /// Also those that a crash left unfinished. Entries whose names no volume can have are left out.
    public func list() async throws -> [ObjectKey] {
        try await perform { [self] () throws(VolumeError) in try storedKeys() }
    }

    /// Leaves out directories that were only prepared for a volume, such as an empty mount point.
    public func listWithData() async throws -> Set<ObjectKey> {
        let keys = try await list()
        return try await perform(sweeping: false) { [self] () throws(VolumeError) in
            var found: Set<ObjectKey> = []
            for key in keys {
                guard let volume = try openVolume(key), try volume.open("data") != nil else { continue }
                let hasRecord = faccessat(volume.raw, VolumeRecord.fileName, F_OK, 0) == 0
                let hasFiles = try !Self.isEmpty(volume)
                if hasRecord || hasFiles { found.insert(key) }
            }
            return found
        }
    }

    /// Blocks of the files and directories in the volume, in bytes; an empty volume has 0. A file with several names
    /// counts once, other mounts inside do not count.
    /// - Throws: `deadlineExceeded` after 5 s, 1,000,000 entries or 200 directories inside each other.
    public func usedBytes(_ key: ObjectKey) async throws -> Int64? {
        try Self.check(key)
        return try await perform(sweeping: false) { [self] () throws(VolumeError) in
            guard let volume = try openVolume(key) else { return nil }
            guard let data = try volume.open("data") else { return 0 }
            var usage = Usage(key: key, entriesMax: limits.usageEntriesMax, deadline: Deadline(limits.usageTime))
            try usage.add(data)
            return usage.bytes
        }
    }
}

// MARK: Steps, on a thread of their own

extension LocalVolumes {
    private func storedKeys() throws(VolumeError) -> [ObjectKey] {
        guard let root = try Directory.open(directory) else { return [] }
        var keys: [ObjectKey] = []
        for namespace in try Self.folders(in: root, isName: { Self.isValid(ObjectKey(namespace: $0, name: "x")) }) {
            guard let folder = try root.open(namespace) else { continue }
            keys += try Self.folders(in: folder, isName: { Self.isValid(ObjectKey(name: $0)) })
                .map { ObjectKey(namespace: namespace, name: $0) }
        }
        return keys.sorted()
    }

    private func discardStagedFiles(of key: ObjectKey) throws(VolumeError) {
        guard let volume = try openVolume(key), try volume.open(Self.staged) != nil else { return }
        try dropStaged(key, volume)
    }

    private func makeVolume(_ key: ObjectKey) throws(VolumeError) -> VolumeState {
        let root = try Directory.make(directory, mode: 0o700)
        let namespace = try root.ensure(key.namespace, mode: 0o700)
        let volume = try namespace.ensure(key.name, mode: 0o700)
        let path = dataPath(key)
        if let record = try VolumeRecord.read(in: volume) {
            if try volume.open("data") == nil {
                // The record is written after the directory: somebody removed it. Hiding lost data helps nobody.
                guard !record.seeded else {
                    throw VolumeError(
                        .volumeFailed, "the data of volume \(key) is missing: `\(path)` does not exist",
                        hint: "restore the data, or delete the volume to start with an empty one", errno: ENOENT,
                        path: path)
                }
                try volume.ensure("data", mode: 0o755).sync()
                try volume.sync()
            }
            return VolumeState(path: path, isSeeded: record.seeded)
        }
        let data = try volume.ensure("data", mode: 0o755)
        let isEmpty = try Self.isEmpty(volume)
        // A crash may have come between making the directory and setting its mode.
        if isEmpty { try data.setMode(0o755) }
        try data.sync()
        try VolumeRecord.now(seeded: !isEmpty).write(in: volume)
        try namespace.sync()
        try root.sync()
        return VolumeState(path: path, isSeeded: !isEmpty)
    }

    private func record(of key: ObjectKey) throws(VolumeError) -> VolumeRecord? {
        guard let volume = try openVolume(key) else { return nil }
        return try VolumeRecord.read(in: volume)
    }

    private func storedData(_ key: ObjectKey) throws(VolumeError) -> StoredData? {
        guard let volume = try openVolume(key), let data = try volume.open("data") else { return nil }
        let place: DataPlace = try DataPlace(of: data, in: volume)
        let unlabelled: StoredData = StoredData(label: nil, hasFiles: place.hasFiles)
        guard var record = try VolumeRecord.read(in: volume) else { return place.hasFiles ? unlabelled : nil }
        guard let label = record.label(at: place), label.id.isValid else {
            return place.hasFiles || record.label == nil ? unlabelled : nil
        }
        if record.place != place || record.pending != nil {
            (record.label, record.place, record.pending) = (label, place, nil)
            // A full disk must not keep the volume from its app. The next call tries again.
            try? record.write(in: volume)
        }
        return StoredData(label: label, hasFiles: place.hasFiles)
    }

    private func write(_ label: DataLabel, of key: ObjectKey) throws(VolumeError) {
        if try record(of: key) == nil { _ = try makeVolume(key) }
        guard let volume = try openVolume(key), var record = try VolumeRecord.read(in: volume) else {
            throw absent(key)
        }
        if try volume.open("data") == nil { record.seeded = false }
        let data = try volume.ensure("data", mode: 0o755)
        try data.sync()
        let place: DataPlace = try DataPlace(of: data, in: volume)
        (record.label, record.place, record.pending) = (label, place, nil)
        try record.write(in: volume)
    }

    /// A crash leaves the old data or the new, each with its label.
    private func exchange(_ key: ObjectKey, as label: DataLabel?) throws(VolumeError) {
        guard let volume = try openVolume(key), let staged = try volume.open(Self.staged) else { throw absent(key) }
        var old: DataPlace?
        if let data = try volume.open("data") { old = try DataPlace(of: data, in: volume) }
        let target: String = "\(volume.path)/data"
        guard old?.isMount != true else { throw .mounted(target) }
        // What the files of the second copy needed of it they hold themselves.
        if try staged.open(FilePurpose.firstCopy) != nil { try drop(FilePurpose.firstCopy, key, staged) }
        // What was written is on the disk before it counts.
        try sync(staged)
        var record = try VolumeRecord.read(in: volume) ?? .now(seeded: true)
        let place: DataPlace = try DataPlace(of: staged, in: volume)
        // An earlier exchange may have ended before its last step.
        if let pending = record.pending, pending.inode == old?.inode {
            (record.label, record.place) = (pending.label, old)
        }
        record.seeded = true
        record.pending = (label ?? record.label).map { VolumeRecord.Pending(label: $0, inode: place.inode) }
        try record.write(in: volume)
        if old == nil {
            guard renameat(volume.raw, Self.staged, volume.raw, "data") == 0 else {
                throw .system("replace", target, errno: errno)
            }
        } else {
            let exchanged = hm_exchange_names(volume.raw, Self.staged, "data")
            guard exchanged == 0 else { throw .system("replace", target, errno: -exchanged) }
        }
        try volume.sync()
        _ = try storedData(key)
        if old != nil { try dropStaged(key, volume) }
    }

    private func sync(_ staged: borrowing Directory) throws(VolumeError) {
        let synced = hm_sync_filesystem(staged.raw)
        guard synced == 0 else { throw .system("sync", staged.path, errno: -synced) }
    }

    private func dropStaged(_ key: ObjectKey, _ volume: borrowing Directory) throws(VolumeError) {
        try drop(Self.staged, key, volume)
    }

    private func drop(_ name: String, _ key: ObjectKey, _ parent: borrowing Directory) throws(VolumeError) {
        let trash = try Directory.make(directory, mode: 0o700).ensure(Trash.name, mode: 0o700)
        guard renameat(parent.raw, name, trash.raw, Trash.prefix(key) + Trash.unique()) == 0 else {
            throw .system("delete", "\(parent.path)/\(name)", errno: errno)
        }
    }

    private func absent(_ key: ObjectKey) -> VolumeError {
        VolumeError(
            .volumeFailed, "volume \(key) does not exist", hint: "create the volume first", errno: ENOENT,
            path: path(key))
    }

    private static func isEmpty(_ volume: borrowing Directory) throws(VolumeError) -> Bool {
        guard let data = try volume.open("data") else { return true }
        var isEmpty = true
        try data.forEachName { _ throws(VolumeError) in
            isEmpty = false
            return false
        }
        return isEmpty
    }

    private func moveToTrash(_ key: ObjectKey) throws(VolumeError) {
        guard let root = try Directory.open(directory), let namespace = try root.open(key.namespace) else { return }
        // Looked at before anything moves: a volume with a disk mounted at its data stays whole.
        if let volume = try namespace.openEntry(key.name) {
            let mount = try root.mount()
            guard try volume.mount() == mount else { throw .mounted(volume.path) }
            if let data = try volume.openEntry("data"), try data.mount() != mount { throw .mounted(data.path) }
        }
        let trash = try root.ensure(Trash.name, mode: 0o700)
        let target = Trash.prefix(key) + Trash.unique()
        guard renameat(namespace.raw, key.name, trash.raw, target) == 0 else {
            if errno == ENOENT { return }
            throw .system("delete", path(key), errno: errno)
        }
        try trash.sync()
        try namespace.sync()
        guard unlinkat(root.raw, key.namespace, AT_REMOVEDIR) == 0 || [ENOTEMPTY, EEXIST].contains(errno) else {
            throw .system("remove", namespace.path, errno: errno)
        }
    }

    private func openVolume(_ key: ObjectKey) throws(VolumeError) -> Directory? {
        guard let root = try Directory.open(directory), let namespace = try root.open(key.namespace) else { return nil }
        return try namespace.open(key.name)
    }

    /// Where the volume's files are, if it exists.
    package func dataPath(_ key: ObjectKey) -> String { "\(path(key))/data" }

    private func path(_ key: ObjectKey) -> String { "\(directory)/\(key.namespace)/\(key.name)" }

    private static func folders(
        in directory: borrowing Directory, isName: (String) -> Bool
    ) throws(VolumeError) -> [String] {
        let raw = directory.raw
        var names: [String] = []
        try directory.forEachName { entry throws(VolumeError) in
            var status = stat()
            let name = String(cString: entry)
            if isName(name), fstatat(raw, entry, &status, AT_SYMLINK_NOFOLLOW) == 0, status.st_mode & S_IFMT == S_IFDIR
            {
                names.append(name)
            }
            return true
        }
        return names
    }
}

// MARK: Threads, locks, names

extension LocalVolumes {
    private func perform<Value: Sendable>(
        sweeping: Bool = true, _ work: @escaping @Sendable () throws(VolumeError) -> Value
    ) async throws(VolumeError) -> Value {
        try await BlockingThread.run(work) { [self] in if sweeping { sweepTrash() } }
    }

    private func locked<Value: Sendable>(_ work: () throws(VolumeError) -> Value) throws(VolumeError) -> Value {
        let result = names.withLock { _ in Result { () throws(VolumeError) in try work() } }
        return try result.get()
    }

    /// What a crash or a deadline left in the trash goes now, or with a later call; one thread at a time does it.
    private func sweepTrash() {
        let isFree = isSweeping.withLock { isSweeping in
            defer { isSweeping = true }
            return !isSweeping
        }
        guard isFree else { return }
        defer { isSweeping.withLock { $0 = false } }
        guard let root = try? Directory.open(directory) else { return }
        try? Trash.empty(in: root, deadline: Deadline(limits.removalTime)) { _ in true }
    }

    /// Checked again here: a path is made of them.
    private static func check(_ key: ObjectKey) throws(VolumeError) {
        do { try Validation.key(key, kind: "volume") } catch {
            throw VolumeError(.volumeFailed, error.detail, hint: error.hint, errno: EINVAL)
        }
    }

    private static func isValid(_ key: ObjectKey) -> Bool {
        do { try check(key) } catch { return false }
        return true
    }
}
