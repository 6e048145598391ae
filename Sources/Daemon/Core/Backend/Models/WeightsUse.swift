// SPDX-License-Identifier: Apache-2.0
internal import Model
package import Store

/// The last use of installed models. A record says whether its model is in use, and was written when that changed.
package enum WeightsUse {
    private static let recordKind: String = "weights_use"

    /// - Returns: `now` for a model that is in use, and no entry for one that was never used.
    static func times(of rows: [WeightsRow], in view: StateView, now: Timestamp) throws -> [ObjectKey: Timestamp] {
        let inUse: [ObjectKey: Bool] = try view.weightsInUse()
        var times: [ObjectKey: Timestamp] = [:]
        for row in rows {
            if inUse[row.key] == true {
                times[row.key] = now
            } else if let record = try view.record(recordKind, name(of: row.key)), record.updatedAt >= row.createdAt {
                times[row.key] = record.value == "true" ? now : record.updatedAt
            }
        }
        return times
    }

    /// The changes that bring the records up to date.
    package static func changes(in view: StateView) throws -> [ChangeRecords.Item] {
        var recorded: [String: String] = [:]
        for record in try view.records(recordKind) { recorded[record.name] = record.value }
        var items: [ChangeRecords.Item] = []
        for (key, isUsed) in try view.weightsInUse() {
            let wasUsed: Bool = recorded.removeValue(forKey: name(of: key)) == "true"
            if isUsed != wasUsed { items.append(.put(recordKind, name(of: key), value: "\(isUsed)")) }
        }
        return items + recorded.keys.map { .delete(recordKind, $0) }
    }

    private static func name(of key: ObjectKey) -> String { "\(key.namespace)/\(key.name)" }
}
