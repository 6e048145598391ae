// SPDX-License-Identifier: Apache-2.0
internal import Model
package import Store

/// The last use of installed models. A record says whether its model is in use, and was written when that changed.
package enum WeightsUse {
    static let records: RecordType<ObjectKey, Bool> = RecordType("weights_use", coding: .exact)

    /// - Returns: `now` for a model that is in use, and no entry for one that was never used.
    static func times(of rows: [WeightsRow], in view: StateView, now: Timestamp) throws -> [ObjectKey: Timestamp] {
        let inUse: [ObjectKey: Bool] = try view.weightsInUse()
        let recorded = try view.list(records).byKey
        var times: [ObjectKey: Timestamp] = [:]
        for row in rows {
            if inUse[row.key] == true {
                times[row.key] = now
            } else if let record = recorded[row.key], record.updatedAt >= row.createdAt {
                times[row.key] = record.value ? now : record.updatedAt
            }
        }
        return times
    }

    /// Whether there is a model, or a record of a removed one.
    package static func isTracked(in view: StateView) throws -> Bool {
        try view.hasWeights() || view.span(records).count > 0
    }

    /// The changes that bring the records up to date.
    package static func changes(in view: StateView) throws -> [ChangeRecords.Item] {
        var recorded = try view.list(records).byKey
        var items: [ChangeRecords.Item] = []
        for (key, isUsed) in try view.weightsInUse() {
            let wasUsed: Bool = recorded.removeValue(forKey: key)?.value == true
            if isUsed != wasUsed { items.append(try records.put(key, isUsed)) }
        }
        return items + recorded.keys.map { records.delete($0) }
    }

}
