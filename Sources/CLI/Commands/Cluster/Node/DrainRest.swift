// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

/// The tasks that are still on a drained node, by what the daemon says of each.
struct DrainRest {
    /// Those that cannot move.
    let kept: [WhyView.Item]
    /// Those that go on to their end, perhaps for hours: jobs, and what runs once.
    private let ending: [WhyView.Item]
    private let count: Int

    init(_ items: [WhyView.Item]) {
        let tasks = items.filter { $0.task != nil }
        kept = tasks.filter { item in item.reason.map { $0.code != .nodeDrained } ?? false }
        ending = tasks.filter { $0.reason?.code == .nodeDrained && $0.reason?.hint != nil }
        count = tasks.count
    }

    var isAllKept: Bool { count > 0 && kept.count == count }

    /// A job is waited for. What runs once is not: a service of a Compose file without `restart` counts as such, and never ends.
    var canMoveVolumes: Bool {
        isSettled && ending.allSatisfy { $0.runsOnce == true } && kept.contains { $0.reason?.code == .volumeElsewhere }
    }

    /// What the drain waits for, once nothing is on its way.
    var notes: [String] {
        guard isSettled else { return [] }
        return (Array(kept.prefix(8)) + Array(ending.prefix(8))).map { item -> String in
            let message: String = item.reason?.message ?? ""
            return "\(item.about) \(message)" + (item.reason?.hint.map { "; \($0)" } ?? "")
        }
    }

    private var isSettled: Bool { !ending.isEmpty && kept.count + ending.count == count }
}
