// SPDX-License-Identifier: Apache-2.0
/// The memory of this node. In a system container, that is the limit of its cgroup.
package struct NodeMemory: Hashable, Sendable {
    package var totalBytes: Int64
    /// Includes the page cache that the kernel can drop.
    package var availableBytes: Int64

    /// With less, a builder or a scanner cannot even start.
    private static let spareBytesMin: Int64 = 256 << 20

    package static func read() -> NodeMemory { NodeMemory { readText($0) } }

    /// - Parameter text: returns the content of a file.
    package init(_ text: (String) -> String?) {
        let machine: String? = text("/proc/meminfo")
        totalBytes = (number(after: "MemTotal:", in: machine) ?? 0) << 10
        availableBytes = (number(after: "MemAvailable:", in: machine) ?? 0) << 10
        let layouts: [(folder: String, limit: String, usage: String, prefix: String)] = [
            ("/sys/fs/cgroup", "memory.max", "memory.current", ""),
            ("/sys/fs/cgroup/memory", "memory.limit_in_bytes", "memory.usage_in_bytes", "total_"),
        ]
        for layout in layouts {
            func value(_ name: String) -> Int64? { text("\(layout.folder)/\(name)").flatMap { Int64($0.dropLast()) } }
            guard let limit = value(layout.limit), limit < totalBytes else { continue }
            let counts: String? = text("\(layout.folder)/memory.stat")
            let cached: [Int64] = ["active_file", "inactive_file", "slab_reclaimable"].compactMap {
                number(after: layout.prefix + $0, in: counts)
            }
            totalBytes = limit
            availableBytes = min(availableBytes, cached.reduce(limit - (value(layout.usage) ?? 0), +))
        }
    }

    /// The limit for background work such as a build. A tenth of the node stays free for the apps and their cached files.
    /// - Parameter usedBytes: what that work uses already.
    package func spareBytes(using usedBytes: Int64 = 0) -> Int64 {
        max(Self.spareBytesMin, availableBytes + usedBytes - totalBytes / 10)
    }
}
