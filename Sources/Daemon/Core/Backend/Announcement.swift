// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import BaseText
internal import DaemonSupport
internal import Model
package import Store

/// An event that the state machine does not derive from a command, such as `model.activation.completed`.
///
/// It is stored in a feature record, whose version gives it a position in the event stream. So every node sends it
/// with the same ID, and a client that reconnects gets it too.
package struct Announcement: Hashable, Codable, Sendable {
    /// The events of one log entry, by a random name.
    static let records: RecordType<String, [Announcement]> = RecordType(
        "event", coding: .snakeCase, limits: RecordLimits(keepNewest: 1000))

    /// One of `EventView.kinds`.
    package var kind: String
    package var type: String
    package var namespace: String?
    package var name: String
    package var data: JSONValue

    package init(kind: String, type: String, namespace: String?, name: String, data: [String: JSONValue]) {
        self.kind = kind
        self.type = type
        self.namespace = namespace
        self.name = name
        self.data = .object(data)
    }

    /// The change that publishes the events, atomically with `items`.
    package static func change(_ events: [Announcement], with items: [ChangeRecords.Item] = []) throws -> Change {
        let own: [ChangeRecords.Item] =
            try events.first.map { [try records.put(newID(), events).counted(in: $0.namespace)] } ?? []
        return .records(items + own)
    }

    /// In no particular order.
    package static func events(after position: EventPosition, in view: StateView) throws -> [EventView] {
        var events: [EventView] = []
        let version: UInt64 = position.sub == nil ? position.index : max(position.index, 1) - 1
        for record in try view.list(records, after: version) {
            for (sub, one) in record.value.enumerated()
            where position < EventPosition(index: record.version, sub: sub) {
                var event: EventView = EventView(
                    index: record.version, sub: sub, kind: one.kind, namespace: one.namespace, name: one.name,
                    change: .updated, version: record.version, type: one.type)
                event.timestamp = record.updatedAt
                event.data = one.data
                events.append(event)
            }
        }
        return events
    }
}
