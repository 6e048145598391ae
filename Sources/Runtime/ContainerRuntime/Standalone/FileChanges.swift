// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import ContainerdAPI
internal import CoreFoundation
internal import Glibc
public import Model
internal import TaskLogs
internal import Workers

/// A difference between a container's files and its image.
public struct FileChange: Hashable, Sendable {
    public enum Kind: Int, Sendable { case modified, added, deleted }

    public var path: String
    public var kind: Kind
    public var bytes: Int64
}

extension ContainerdRuntime {
    /// Reads the writable layer of a task. Mount points are left out.
    public func changes(of task: TaskID, _ service: ServiceSpec) async throws -> [FileChange] {
        let (snapshot, _) = try await snapshot(of: task, service)
        guard let upper = snapshot.directories("upperdir").first else {
            throw RuntimeError(.runtimeUnavailable, "listing changed files requires the overlayfs snapshotter")
        }
        let hidden: [String] =
            ["/dev", "/proc", "/sys", DockerIdentity.markerPath] + TaskFiles.names.map { "/etc/\($0)" }
        let skipped: Set<String> = Set(hidden + service.mounts.map(\.target))
        return try await Blocking.runLong { () -> Result<[FileChange], any Error> in
            let layers: [Int32] = ([upper] + snapshot.directories("lowerdir")).map {
                Glibc.open($0, HM_O_PATH | O_DIRECTORY | O_CLOEXEC)
            }
            defer { for layer in layers { close(layer) } }
            var walk: LayerWalk = LayerWalk(layers: layers, skipped: skipped)
            return Result {
                try walk.visit("", depth: 0)
                return walk.changes
            }
        }.get()
    }
}

private struct LayerWalk {
    private static let changesMax: Int = 200_000
    private static let pathBytesMax: Int = 24 << 20
    private static let tooMany: RuntimeError = RuntimeError(
        .internal, "the container has too many changed files to list")
    private static let depthMax: Int = 100

    /// The writable layer, then those of the image from the top.
    let layers: [Int32]
    let skipped: Set<String>
    var changes: [FileChange] = []
    var pathBytes: Int = 0
    let deadline: ContinuousClock.Instant = .now + .seconds(60)

    mutating func visit(_ directory: String, depth: Int) throws(RuntimeError) {
        let file: Int32 = hm_open_in_root(layers[0], directory + "/", HM_O_PATH | O_DIRECTORY, 0)
        guard file >= 0 else { return }
        let names: [String] = TaskLogStore.entries(of: "/proc/self/fd/\(file)", countMax: Self.changesMax + 1) ?? []
        close(file)
        guard changes.count + names.count <= Self.changesMax, depth <= Self.depthMax else { throw Self.tooMany }
        pathBytes += names.reduce(0) { $0 + directory.utf8.count + $1.utf8.count }
        for name in names.sorted() {
            guard pathBytes <= Self.pathBytesMax, ContinuousClock.now < deadline else { throw Self.tooMany }
            let path = "\(directory)/\(name)"
            guard !skipped.contains(path), let own = facts(path, in: layers[0]) else { continue }
            let below: stat? = layers.dropFirst().compactMap { facts(path, in: $0) }.first
            let isNew: Bool = below.map(Self.isWhiteout) ?? true
            let kind: FileChange.Kind = Self.isWhiteout(own) ? .deleted : isNew ? .added : .modified
            let isDirectory: Bool = own.st_mode & S_IFMT == S_IFDIR
            changes.append(FileChange(path: path, kind: kind, bytes: isDirectory ? 0 : Int64(own.st_size)))
            guard isDirectory else { continue }
            try visit(path, depth: depth + 1)
            // The directory is in this layer only because of a mount point.
            if changes.last?.path == path, skipped.contains(where: { $0.hasPrefix(path + "/") }) {
                changes.removeLast()
            }
        }
    }

    private func facts(_ path: String, in layer: Int32) -> stat? {
        let file: Int32 = hm_open_in_root(layer, path, HM_O_PATH | O_NOFOLLOW, 0)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var found: stat = stat()
        return fstat(file, &found) == 0 ? found : nil
    }

    private static func isWhiteout(_ facts: stat) -> Bool { facts.st_mode & S_IFMT == S_IFCHR && facts.st_rdev == 0 }
}
