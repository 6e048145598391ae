// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Findings
package import Model
package import Store

/// The tasks of one node whose containers do not have the limits of their spec. Only that node writes the record.
package struct ResizeFailures: Hashable, Codable, Sendable {
    package struct Entry: Hashable, Codable, Sendable {
        var task: TaskID
        var reason: String

        package init(task: TaskID, reason: String) {
            self.task = task
            self.reason = String(reason.prefix(300))
        }
    }

    /// By node: the tasks that it could not resize.
    static let records: RecordType<NodeID, ResizeFailures> = RecordType(
        "resize_failures", coding: .snakeCase, limits: RecordLimits(keepNewest: 1000),
        owner: { .node($0) })
    private static let entriesMax: Int = 100

    private var entries: [Entry]

    package init(_ entries: [Entry]) {
        self.entries = Array(entries.sorted { $0.task < $1.task }.prefix(Self.entriesMax))
    }

    package static func stored(for node: NodeID, _ view: StateView) throws -> ResizeFailures? {
        try view.get(records, node)?.value
    }

    package func change(for node: NodeID) throws -> Change {
        .changeRecords(ChangeRecords([entries.isEmpty ? Self.records.delete(node) : try Self.records.put(node, self)]))
    }

    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.state.list(records).flatMap(\.value.entries).compactMap { (entry: Entry) -> Finding? in
            guard let task = try facts.state.task(entry.task), task.goal == .run, !task.status.state.isTerminal,
                try !facts.state.serviceSizes(of: task.app).isEmpty
            else { return nil }
            // Finding `resize_failed`: a container still has its old limits.
            return Finding(
                "resize_failed", .app(task.app, service: task.service),
                "the container of \(task.shownName) still has its old limits: \(entry.reason)", severity: .warning,
                fix: "replace the container", command: "\(FixAction(.appRestart, task.app))")
        }
    }
}
