// SPDX-License-Identifier: Apache-2.0

extension NamespaceUse {
    /// Tasks of one size.
    public struct Group: Hashable, Sendable {
        public var tasks: Int
        /// Per task: the reservation, or else the limit; nil when the spec has neither.
        public var cpuMillis: Int?
        public var memoryBytes: Int64?

        public init(tasks: Int, cpuMillis: Int? = nil, memoryBytes: Int64? = nil) {
            self.tasks = tasks
            self.cpuMillis = cpuMillis
            self.memoryBytes = memoryBytes
        }

        public init(tasks: Int, of spec: ServiceSpec) {
            let resources = spec.totalResources
            self.init(
                tasks: tasks,
                cpuMillis: resources.reservedCpuMillis.flatMap { $0 > 0 ? $0 : nil } ?? resources.cpuMillis,
                memoryBytes: resources.reservedMemoryBytes.flatMap { $0 > 0 ? $0 : nil } ?? resources.memoryBytes)
        }
    }

    /// The release that comes back if a rollout is aborted or fails. A rollback is never refused, so it stays counted.
    public struct PreviousRelease: Hashable, Sendable {
        public enum Overlap: Hashable, Sendable {
            /// New tasks replace its tasks.
            case replaced
            /// It runs all replicas that the new release does not have yet: a canary, or a paused rollout.
            case fillsIn
            /// Both releases run in full: blue-green.
            case beside
        }

        public var group: Group
        public var overlap: Overlap

        public init(_ group: Group, overlap: Overlap) {
            self.group = group
            self.overlap = overlap
        }
    }
}

extension NamespaceUse.Service {
    /// The amount of one task.
    typealias Size = (NamespaceUse.Group) -> Int64

    private var wanted: NamespaceUse.Group {
        NamespaceUse.Group(tasks: tasks, cpuMillis: cpuMillis, memoryBytes: memoryBytes)
    }

    /// The most that the service needs without another command, whichever way its rollout ends.
    func planned(_ size: Size) -> Int64 {
        guard let previous else { return Self.sum([wanted], size) }
        var group = previous.group
        if previous.overlap == .beside { return Self.sum([wanted, group], size) }
        if previous.overlap == .fillsIn { group.tasks = max(group.tasks, tasks) }
        return max(Self.sum([wanted], size), Self.sum([group], size))
    }

    /// The amount of the tasks that have not ended.
    func occupied(_ size: Size) -> Int64 { Self.sum(running, size) }

    /// The amount that counts against the quota. The one extra task of a rolling update is free, so that a namespace at its limit
    /// can still be updated without downtime.
    func counted(_ size: Size) -> Int64 {
        let hasExtra = isReplacing && tasks > 0 && occupied { _ in 1 } > planned { _ in 1 }
        return max(planned(size), occupied(size) - (hasExtra ? running.map(size).min() ?? 0 : 0))
    }

    private static func sum(_ groups: [NamespaceUse.Group], _ size: Size) -> Int64 {
        groups.map { group in
            let (product, isTooLarge) = size(group).multipliedReportingOverflow(by: Int64(group.tasks))
            return isTooLarge ? .max : product
        }.saturatedSum
    }
}

extension [Int64] {
    /// Stops at the largest value instead of overflowing.
    var saturatedSum: Int64 {
        reduce(0) { sum, amount in
            let (next, isTooLarge) = sum.addingReportingOverflow(amount)
            return isTooLarge ? .max : next
        }
    }
}
