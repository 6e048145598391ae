// SPDX-License-Identifier: Apache-2.0

/// Decides how the workers of a node share its CPUs and memory.
enum WorkerShares {
    struct Usage {
        var share: String
        var bytes: Int
    }

    /// Three steps halve a process's weight, so a share keeps about the same weight until its workers reach 19.
    static func niceness(workersInShare count: Int, areUrgent: Bool = false) -> Int32 {
        Int32(min(19, (areUrgent ? 0 : 5) + 3 * (Int.bitWidth - max(0, count - 1).leadingZeroBitCount)))
    }

    /// The indices of the workers to kill: each time, the largest one of the share that uses the most memory.
    static func victims(among workers: [Usage], bytesMax: Int) -> [Int] {
        var living = Array(workers.enumerated())
        var victims: [Int] = []
        while true {
            let totals = Dictionary(living.map { ($0.element.share, $0.element.bytes) }, uniquingKeysWith: +)
            func rank(_ usage: Usage) -> (Int, Int) { (totals[usage.share] ?? 0, usage.bytes) }
            guard totals.values.reduce(0, +) > bytesMax,
                let victim = living.max(by: { rank($0.element) < rank($1.element) })?.offset
            else { return victims }
            victims.append(victim)
            living.removeAll { $0.offset == victim }
        }
    }
}
