// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
internal import Idioms
package import Model
internal import NIOPosix
internal import Synchronization

/// Volumes as plain directories `<directory>/<namespace>/<name>`, without mounts and without ownership, so that no
/// root is needed. The directories outlive the process; which of them were seeded does not.
package final class SimulatedVolumes: VolumeDriver {
    private struct State {
        var faults = Faults()
        var seeded: Set<ObjectKey> = []
    }

    package let directory: String
    private let state = Mutex(State())
    private let pool = NIOThreadPool.singleton
    /// Files counted by one `usedBytes`.
    private static let filesMax = 100_000

    /// - Parameter directory: absolute; made at first use.
    package init(directory: String, faults: Faults = Faults()) {
        self.directory = directory
        state.withLock { $0.faults = faults }
    }

    func setFaults(_ faults: Faults) { state.withLock { $0.faults = faults } }

    package func ensure(_ key: ObjectKey) async throws -> VolumeState {
        try state.withLock { try $0.faults.take(.ensureVolume) }
        let path = try path(key)
        try await pool.runIfActive {
            try Self.attempt("create", key) {
                try createDirectories(path)
            }
        }
        return VolumeState(path: path, isSeeded: state.withLock { $0.seeded.contains(key) })
    }

    package func markSeeded(_ key: ObjectKey) async throws { state.withLock { _ = $0.seeded.insert(key) } }

    package func inspect(_ key: ObjectKey) async throws -> StoredData? {
        let path = try path(key)
        return try await pool.runIfActive { [self] in
            try state.withLock { _ in
                guard pathExists(path) else { return nil }
                let stored: Data? = fileContents(Self.labelPath(of: path))
                return StoredData(
                    label: try stored.map { try JSON.decode(DataLabel.self, from: $0) },
                    hasFiles: try !FileManager.default.contentsOfDirectory(atPath: path).isEmpty)
            }
        }
    }

    package func label(_ key: ObjectKey, as label: DataLabel) async throws {
        let path = try path(key)
        try await pool.runIfActive { [self] in
            try state.withLock { _ in
                try Self.attempt("label", key) {
                    try createDirectories(path)
                    try Self.write(label, of: path)
                }
            }
        }
    }

    private static func write(_ label: DataLabel, of path: String) throws {
        try JSON.encode(label).write(to: URL(filePath: labelPath(of: path)), options: .atomic)
    }

    /// A hidden file beside the directory, which holds only the volume's files.
    private static func labelPath(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else { return path }
        return "\(path[...slash]).\(path[slash...].dropFirst()).label"
    }

    private static func moveLabel(of old: String, to new: String) {
        unlink(labelPath(of: new))
        _ = Glibc.rename(labelPath(of: old), labelPath(of: new))
    }

    package func stage(_ key: ObjectKey) async throws -> String {
        _ = try path(key)
        let staged = "\(directory)/\(key.namespace)/.\(key.name)"
        try await pool.runIfActive {
            try Self.attempt("prepare", key) {
                if pathExists(staged) { try FileManager.default.removeItem(atPath: staged) }
                try createDirectories(staged)
            }
        }
        return staged
    }

    package func replaceByStaged(_ key: ObjectKey, as label: DataLabel?) async throws {
        let path = try path(key)
        let staged = "\(directory)/\(key.namespace)/.\(key.name)"
        try await pool.runIfActive { [self] in
            try state.withLock { _ in
                try Self.attempt("replace", key) {
                    if pathExists(path) { try FileManager.default.removeItem(atPath: path) }
                    try FileManager.default.moveItem(atPath: staged, toPath: path)
                    if let label { try Self.write(label, of: path) }
                }
            }
        }
        state.withLock { _ = $0.seeded.insert(key) }
    }

    package func discardStaged(_ key: ObjectKey) async throws {
        _ = try path(key)
        let staged = "\(directory)/\(key.namespace)/.\(key.name)"
        try await pool.runIfActive {
            guard pathExists(staged) else { return }
            try Self.attempt("clear", key) { try FileManager.default.removeItem(atPath: staged) }
        }
    }

    package func delete(_ key: ObjectKey) async throws {
        try state.withLock { try $0.faults.take(.deleteVolume) }
        let path = try path(key)
        try await pool.runIfActive {
            unlink(Self.labelPath(of: path))
            guard pathExists(path) else { return }
            try Self.attempt("delete", key) { try FileManager.default.removeItem(atPath: path) }
        }
        state.withLock { _ = $0.seeded.remove(key) }
    }

    package func rename(_ key: ObjectKey, to name: String) async throws {
        let new = ObjectKey(namespace: key.namespace, name: name)
        let (old, target) = (try path(key), try path(new))
        try await pool.runIfActive { [self] in
            try state.withLock { _ in
                guard pathExists(old) else { return }
                try Self.attempt("rename", key) {
                    if pathExists(target) {
                        if try FileManager.default.contentsOfDirectory(atPath: old).isEmpty { return }
                        // Only an empty one gives way.
                        guard rmdir(target) == 0 else { throw SimulatedError(.volumeFailed, "\(target) is not empty") }
                    }
                    try FileManager.default.moveItem(atPath: old, toPath: target)
                    Self.moveLabel(of: old, to: target)
                }
            }
        }
        state.withLock { state in
            if state.seeded.remove(key) != nil { state.seeded.insert(new) }
        }
    }

    package func setAside(_ key: ObjectKey, as name: String) async throws {
        let (old, target) = (try path(key), try path(ObjectKey(namespace: key.namespace, name: name)))
        try await pool.runIfActive { [self] in
            try state.withLock { state in
                guard !pathExists(target) else { return }
                try Self.attempt("set aside", key) {
                    try createDirectories(old)
                    try FileManager.default.moveItem(atPath: old, toPath: target)
                    Self.moveLabel(of: old, to: target)
                }
                state.seeded.remove(key)
            }
        }
    }

    package func list() async throws -> [ObjectKey] {
        try await pool.runIfActive { [directory] in
            guard pathExists(directory) else { return [] }
            var keys: [ObjectKey] = []
            for namespace in try FileManager.default.contentsOfDirectory(atPath: directory)
            where !namespace.hasPrefix(".") {
                for name in try FileManager.default.contentsOfDirectory(atPath: "\(directory)/\(namespace)")
                where !name.hasPrefix(".") {
                    keys.append(ObjectKey(namespace: namespace, name: name))
                }
            }
            return keys.sorted()
        }
    }

    package func usedBytes(_ key: ObjectKey) async throws -> Int64? {
        let path = try path(key)
        return try await pool.runIfActive {
            guard access(path, F_OK) == 0 else { return nil }
            var bytes: Int64 = 0
            var count = 0
            var directories = [path]
            while let directory = directories.popLast() {
                for name in try FileManager.default.contentsOfDirectory(atPath: directory) {
                    count += 1
                    guard count <= Self.filesMax else {
                        throw SimulatedError(.deadlineExceeded, "volume \(key) has more than \(Self.filesMax) files")
                    }
                    var status = stat()
                    guard lstat("\(directory)/\(name)", &status) == 0 else { continue }
                    bytes += Int64(status.st_blocks) * 512
                    if status.st_mode & S_IFMT == S_IFDIR { directories.append("\(directory)/\(name)") }
                }
            }
            return bytes
        }
    }

    /// Names are checked again here: a path is made of them.
    private func path(_ key: ObjectKey) throws(SimulatedError) -> String {
        do { try Validation.key(key, kind: "volume") } catch { throw SimulatedError(.volumeFailed, error.detail) }
        return "\(directory)/\(key.namespace)/\(key.name)"
    }

    private static func attempt(_ verb: String, _ key: ObjectKey, _ work: () throws -> Void) throws {
        do { try work() } catch { throw SimulatedError(.volumeFailed, "cannot \(verb) volume \(key): \(error)") }
    }
}
