// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import DaemonSupport
internal import FoundationEssentials
package import Model
internal import Programs
package import Store

/// The build caches of this node. Each is one directory, which is measured and deleted as a whole.
package struct BuildCaches: Sendable {
    package struct Entry: Hashable, Sendable {
        /// The name of the directory.
        package var name: String
        package var lastUse: Timestamp
        package var isBuilding: Bool = false

        /// Nil for an old cache whose name has no namespace, and for one whose deletion was interrupted.
        package var namespace: String? { name.firstIndex(of: "_").map { String(name[..<$0]) } }
        package var key: String { String(name.drop { $0 != "_" }.dropFirst()) }
    }

    /// Below the time that a node waits for the disk usage of another one.
    private static let measuringLimit: Duration = .seconds(25)
    private static let measuredAtOnce: Int = 4

    /// Nil for a node whose state is in memory.
    let root: String?

    package init(beside state: StateMachine) {
        root = state.path.flatMap { path in
            path.lastIndex(of: "/").map { BuildCache.root(in: String(path[..<$0])) }
        }
    }

    /// Sorted by name.
    package func entries() -> [Entry] {
        // The directory does not exist before the first build.
        guard let root, let names = try? FileManager.default.contentsOfDirectory(atPath: root) else { return [] }
        return names.sorted().compactMap { name in
            let path = "\(root)/\(name)"
            guard let seconds = BuildCache.lastUse(of: path) else { return nil }
            return Entry(
                name: name, lastUse: Timestamp(milliseconds: seconds * 1000), isBuilding: BuildCache.isBuilding(path))
        }
    }

    /// The bytes of each cache, by name; 0 for one that is too large to be measured in time.
    package func sizes(of entries: [Entry]) async -> [String: Int64] {
        guard let root else { return [:] }
        let end = ContinuousClock.now + Self.measuringLimit
        let sizes: [(String, Int64)] = await entries.concurrentMap(atOnce: Self.measuredAtOnce) { entry in
            (entry.name, await Thread.value { Self.bytes(in: "\(root)/\(entry.name)", by: end) })
        }
        return Dictionary(keepingFirst: sizes)
    }

    /// Ends the cache's builder if that is idle.
    /// - Returns: false if a build is using the cache.
    package func remove(_ entry: Entry) async -> Bool {
        guard let root else { return false }
        return await Thread.value { BuildCache.remove("\(root)/\(entry.name)") }
    }

    /// Blocks.
    private static func bytes(in path: String, by end: ContinuousClock.Instant) -> Int64 {
        let left = end - ContinuousClock.now
        guard left > .zero else { return 0 }
        // Files that a build deletes meanwhile cause errors, which come before the line with the sum.
        let outcome = try? ProgramStart("du", ["-sxk", path]).run(bytesMax: 1 << 20, within: left)
        let line = outcome?.text.split(separator: "\n").last ?? ""
        return (Int64(line.prefix { $0.isNumber }) ?? 0) * 1024
    }
}
