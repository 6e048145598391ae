// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FoundationEssentials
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

    private static let kind: String = "resize_failures"
    private static let entriesMax: Int = 100

    private var entries: [Entry]

    package init(_ entries: [Entry]) {
        self.entries = Array(entries.sorted { $0.task < $1.task }.prefix(Self.entriesMax))
    }

    package static func stored(for node: NodeID, _ view: StateView) throws -> ResizeFailures? {
        try view.record(kind, node.raw).map(decode)
    }

    package func change(for node: NodeID) throws -> Change {
        guard !entries.isEmpty else { return .changeRecords(ChangeRecords([.delete(Self.kind, node.raw)])) }
        let value: String = String(decoding: try JSON.encode(self), as: UTF8.self)
        // A removed node leaves its record behind.
        return .changeRecords(ChangeRecords([.put(Self.kind, node.raw, value: value)], keepNewest: [Self.kind: 1000]))
    }

    static func items(of app: ObjectKey, _ view: StateView) throws -> [WhyView.Item] {
        let hint: String = "to replace the container, run `hivemind app restart \(app.name)\(WhyApp.context(of: app))`"
        var items: [WhyView.Item] = []
        for entry in try view.records(kind).flatMap({ try decode($0).entries }) {
            guard let task = try view.task(entry.task), task.app == app, task.goal == .run,
                !task.status.state.isTerminal
            else { continue }
            let reason: Reason = Reason(.waiting, "the container still has its old limits: \(entry.reason)", hint: hint)
            items.append(WhyView.Item(about: "size of task \(task.id)", reason: reason))
        }
        return items
    }

    private static func decode(_ record: FeatureRecord) throws -> ResizeFailures {
        try JSON.decode(ResizeFailures.self, from: Data(record.value.utf8))
    }
}
