// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsFeatures
internal import HopsFiles
internal import HopsModel
public import HopsStorage
internal import HopsViews

public let storageHandlers: [Handler] = [
    Handler(StorageOperations.status) { _, context in
        var disk = statvfs()
        guard statvfs(context.store.directory, &disk) == 0 else { throw Files.error("read the store's disk space") }
        let usage = try Node(at: "/", in: context.store).usage(in: context.store)
        return StorageStatus(
            project: context.store.project, capacity: Int64(clamping: disk.f_blocks &* disk.f_frsize), used: usage.size,
            remaining: Int64(clamping: disk.f_bavail &* disk.f_frsize), files: usage.files)
    },
    Handler(StorageOperations.list) { request, context in
        let node = try Node(at: request.path ?? "/", in: context.store)
        return try node.isDirectory ? node.children(in: context.store).map(\.entry) : [node.entry]
    },
    Handler(StorageOperations.usage) { request, context in
        try Node(at: request.path ?? "/", in: context.store).usage(in: context.store)
    },
]

/// A file or directory in the tree `/groups|datasets|models/NAME_VERSION/...`.
///
/// A path is resolved only by comparing its names with listed children, and links are not followed. So no request can
/// reach another project, the credentials, or anything else outside the directories of these records.
private struct Node {
    private let path: TreePath
    /// Nil above the directories of records.
    private var location: String?
    private var spaceConsumed: Int64 = 0
    private(set) var entry: FileEntry

    var isDirectory: Bool { entry.type == "directory" }

    init(at text: String, in store: FeatureStore) throws {
        let wanted = try TreePath(parsing: text)
        self.init(directory: try TreePath(parsing: "/"))
        for name in wanted.names {
            let children = try children(in: store)
            guard let child = children.first(where: { $0.entry.name.utf8.elementsEqual(name.utf8) }) else {
                var error = wanted.notFound
                error.hint = HopsError.hint(for: name, among: children.map(\.entry.name)) ?? error.hint
                throw error
            }
            self = child
        }
    }

    private init(directory path: TreePath) { (self.path, entry) = (path, FileEntry(path, type: "directory")) }

    /// Nil if there is no such file, as after a concurrent compaction.
    private init?(_ path: TreePath, location: String) {
        var status = stat()
        guard lstat(location, &status) == 0 else { return nil }
        let type = [S_IFDIR: "directory", S_IFLNK: "symlink"][status.st_mode & S_IFMT] ?? "file"
        let modified = Timestamp(microseconds: Int64(status.st_mtim.tv_sec) &* 1_000_000)
        entry = FileEntry(path, type: type, size: type == "file" ? Int64(status.st_size) : 0, modified: modified)
        (self.path, self.location, spaceConsumed) = (path, location, Int64(status.st_blocks) * 512)
    }

    func children(in store: FeatureStore) throws -> [Node] {
        func records(_ type: (some StoredRecord).Type) throws -> [Node] {
            try store.list(type).map { record in
                let child = path.appending("\(record.name)_\(record.version)")
                return Node(child, location: store.directory(of: record)) ?? Node(directory: child)
            }
        }
        guard isDirectory else { return [] }
        if let location {
            return Files.list(location).sorted().compactMap { Node(path.appending($0), location: "\(location)/\($0)") }
        }
        switch path.names {
        case []: return ["datasets", "groups", "models"].map { Node(directory: path.appending($0)) }
        case ["datasets"]: return try records(TrainingDataset.self)
        case ["groups"]: return try records(FeatureGroup.self)
        case ["models"]: return try records(RegisteredModel.self)
        default: return []
        }
    }

    func usage(in store: FeatureStore) throws -> FileUsage {
        var (usage, pending) = (FileUsage(path: entry.path), [self])
        while let node = pending.popLast() {
            if node.isDirectory { usage.directories += 1 } else { usage.files += 1 }
            usage.size += node.entry.size
            usage.spaceConsumed += node.spaceConsumed
            pending += try node.children(in: store)
        }
        return usage
    }
}
