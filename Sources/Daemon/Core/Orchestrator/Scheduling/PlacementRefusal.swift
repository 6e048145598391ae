// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Words for tasks that find no node.
enum PlacementRefusal {
    /// So many nodes are named one by one; more are told in groups.
    static let namedMax = 4

    /// Has an action for the web UI's button. Its command is not printed, because it is only one way to join.
    static let addNode: Hint = Hint(
        text: "add a node", actions: [FixAction(.nodeAdd, ["root@ADDRESS"], needsInput: true)])

    static func cpu(want: Int, free: Int, of total: Int) -> Reason {
        Reason(
            .cpuShort, "not enough CPU: \(cores(want)) requested, \(cores(max(0, free))) of \(cores(total)) free",
            advice: "reserve less (--reserve-cpu), scale something down, or \(addNode)")
    }

    static func memory(want: Int64, free: Int64, of total: Int64) -> Reason {
        Reason(
            .memoryShort,
            "not enough memory: \(mebibytes(want)) requested, \(mebibytes(max(0, free))) of \(mebibytes(total)) free",
            advice: "reserve less (--reserve-memory), scale something down, or \(addNode)")
    }

    /// One sentence for all nodes; its code is that of the only kind of refusal, else `no_node`.
    static func summary(_ refusals: [Scheduler.Refusal]) -> Reason {
        guard let first = refusals.first else { return Reason(.noNode, "the cluster has no nodes") }
        // It waits for that one, whatever the others lack.
        if let lent = refusals.first(where: { $0.reason.code == .deviceLent }) { return lent.reason }
        if refusals.count == 1 {
            return first.reason.prefixed("node `\(first.name)`: ")
        }
        let codes = Set(refusals.map(\.reason.code))
        let told =
            refusals.count <= namedMax
            ? refusals.map { "`\($0.name)`: \($0.reason.message)" }
            : Dictionary(grouping: refusals, by: \.reason.message).values.sorted {
                ($1.count, $0[0].name) < ($0.count, $1[0].name)
            }.map(group)
        let shown = told.prefix(8).joined(separator: "; ")
        let rest = told.count > 8 ? "; and \(plural(told.count - 8, "more reason"))" : ""
        // The user has ruled out the nodes that fail a constraint, so the fix is that of another node.
        let chosen: [Scheduler.Refusal] =
            codes.contains(.volumeElsewhere) ? [] : refusals.filter { $0.reason.code != .constraintUnmet }
        return Reason(
            codes.count == 1 ? first.reason.code : .noNode,
            "none of the \(refusals.count) nodes can run it: \(shown)\(rest)",
            advice: (chosen + refusals).lazy.compactMap(\.reason.advice).first
        ).quoting(refusals.first { $0.reason.code == .volumeElsewhere }?.reason)
    }

    /// Nodes that say the same.
    private static func group(_ refusals: [Scheduler.Refusal]) -> String {
        let names = refusals.prefix(2).map { "`\($0.name)`" }.joined(separator: ", ")
        let more = refusals.count > 2 ? " and \(refusals.count - 2) more" : ""
        return "\(names)\(more): \(refusals[0].reason.message)"
    }

    /// 1500 → `1.5`
    private static func cores(_ millis: Int) -> String {
        let rest = "\(1000 + millis % 1000)".dropFirst()
        var text = "\(millis / 1000).\(rest)"
        while text.hasSuffix("0") { text.removeLast() }
        return text.hasSuffix(".") ? String(text.dropLast()) : text
    }

    private static func mebibytes(_ bytes: Int64) -> String { "\(bytes >> 20) MiB" }
}
