// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Programs
internal import Workers

extension ContainerGroups {
    /// With cgroup v2, a container's `memory.low` protects it only as far as each of its parents has that protection too.
    func protectReservations() {
        guard isUnified else { return }
        var parts: [Substring] = "hivemind/\(place.own)".split(separator: "/")
        while !parts.isEmpty {
            let directory: String = "\(root)/\(parts.joined(separator: "/"))"
            let reserved: [Int64] = Self.entries(directory).compactMap {
                readText("\(directory)/\($0)/memory.low").flatMap { Int64($0.dropLast()) }
            }
            writeText("\(reserved.reduce(0, +))", to: "\(directory)/memory.low")
            parts.removeLast()
        }
    }
}

extension ContainerdRuntime {
    /// Each change of a limit runs runc, so small ones are left out.
    private static let limitStepBytes: Int64 = 32 << 20

    /// Sets the memory limit of a task that `isBackground` to what the node has free now.
    /// - Parameter most: the limit in its spec.
    package func limitToFreeMemory(_ task: TaskID, most: Int64?) async throws {
        let found: (ContainerID, CgroupCounters)? = await Blocking.run { [groups] in
            groups.running([task]).first.map {
                ($0.container, groups.counters(of: $0.container, isBrief: true) { _ in false })
            }
        }
        guard let (container, counters) = found else { return }
        let used: Int64 =
            number(
                after: groups.isUnified ? "anon" : "total_rss", in: groups.text(of: container, "memory", "memory.stat"))
            ?? 0
        let limit: Int64 = min(most ?? .max, NodeMemory.read().spareBytes(using: used))
        guard abs(limit - (counters.memoryLimitBytes ?? 0)) >= max(Self.limitStepBytes, limit / 10) else { return }
        _ = try await ensureLimits(of: container, Resources(memoryBytes: limit))
    }
}
