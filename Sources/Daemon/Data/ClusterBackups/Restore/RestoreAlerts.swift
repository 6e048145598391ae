// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FeatureAPI
internal import Model
package import Store

/// Data counts as lost until its restore has finished. An alert about it would advise a second restore.
package enum RestoreAlerts {
    package static func isExempt(_ alert: Alert, in state: StateView) throws -> Bool {
        let key = ObjectKey(namespace: alert.namespace, name: alert.name)
        switch AlertRule(rawValue: alert.rule) {
        case .volumeLost: return try isPending(.volume, key, in: state)
        case .databaseDegraded: return try isPending(.database, key, in: state)
        default: return false
        }
    }

    /// Whether a restore is copying this data, or will do so. A restore that has failed for it does not count.
    static func isPending(_ kind: ClusterRestoreView.Item.Kind, _ key: ObjectKey, in state: StateView) throws -> Bool {
        try state.keys(RestoreRecord.records).contains { name in
            let part = try state.get(RestorePart.records, "\(name)/\(RestorePart.id(kind, key))")?.value
            return part?.item.state == .waiting || part?.item.state == .running
        }
    }
}
