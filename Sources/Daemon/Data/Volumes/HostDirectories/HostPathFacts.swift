// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import Programs
internal import Synchronization

/// The kind, real path and parent directories of a host path on one node.
package struct HostPathFacts: Hashable, Codable, Sendable {
    package enum Kind: String, Hashable, Codable, Sendable {
        case directory, file, missing
        /// A socket, pipe or device.
        case special
    }

    /// The owner and mode of a directory.
    package struct Parent: Hashable, Codable, Sendable {
        var path: String
        var user: UInt32
        var group: UInt32
        var mode: UInt32
    }

    package var path: String
    package var kind: Kind
    /// The path without symbolic links.
    package var resolved: String
    package var hasFiles: Bool = false
    /// The directories above it.
    package var parents: [Parent] = []

    package init(_ path: String, _ kind: Kind) { (self.path, self.kind, resolved) = (path, kind, path) }

    private static let limit: Duration = .seconds(2)
    /// The number of unfinished reads of each path that have exceeded the limit.
    private static let overdue: Mutex<[String: Int]> = Mutex([:])

    /// Leaves out the paths that cannot be read in time, such as those on a share whose server is down.
    package static func read(_ paths: [String]) async -> [HostPathFacts] {
        await Set(paths).concurrentMap { await readInTime($0) }.compactMap { $0 }
    }

    private static func readInTime(_ path: String) async -> HostPathFacts? {
        // Each read that hangs keeps a thread.
        guard overdue.withLock({ $0[path] == nil }) else { return nil }
        let (results, first) = AsyncStream<HostPathFacts?>.makeStream(bufferingPolicy: .bufferingOldest(1))
        let work = Task { first.yield(await DaemonSupport.Thread.value { HostPathFacts(at: path) }) }
        let timer = Task {
            do { try await Timeout.sleep(for: limit) } catch { return }
            overdue.withLock { $0[path, default: 0] += 1 }
            first.yield(nil)
            _ = await work.value
            overdue.withLock { $0[path] = $0[path].flatMap { $0 > 1 ? $0 - 1 : nil } }
        }
        defer { timer.cancel() }
        for await result in results { return result }
        return nil
    }

    /// Follows symbolic links, as a bind mount does. It blocks, and fails if the disk does.
    init?(at path: String) {
        guard let real = realPath(path) else {
            guard errno == ENOENT || errno == ENOTDIR else { return nil }
            self.init(path, .missing)
            return
        }
        var status = stat()
        guard stat(real, &status) == 0 else { return nil }
        let type = status.st_mode & S_IFMT
        self.init(path, type == S_IFDIR ? .directory : type == S_IFREG ? .file : .special)
        resolved = real
        hasFiles = kind != .directory || !Self.isEmpty(resolved)
        for parent in Self.parents(of: path) where stat(parent, &status) == 0 {
            parents.append(
                Parent(path: parent, user: status.st_uid, group: status.st_gid, mode: status.st_mode & 0o7777))
        }
    }

    /// The outermost comes first. The root is left out.
    static func parents(of path: String) -> [String] {
        let parts = path.split(separator: "/")
        return parts.indices.dropFirst().map { "/" + parts[..<$0].joined(separator: "/") }
    }

    private static func isEmpty(_ path: String) -> Bool {
        guard let directory = opendir(path) else { return false }
        defer { closedir(directory) }
        while let entry = readdir(directory) {
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { Array($0.prefix { $0 != 0 }) }
            if name != Array(".".utf8), name != Array("..".utf8) { return false }
        }
        return true
    }
}
