// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// The last attempt to copy a volume at one instant has failed. A backup that a script starts has no other witness.
public struct SnapshotFailure: Codable, Sendable {
    /// By volume. Its node writes the record, and deletes it after the next good copy.
    public static let records: RecordType<ObjectKey, SnapshotFailure> = RecordType(
        "volume_snapshot_failure", coding: .snakeCase, level: .level9, owner: { .volume($0) })

    private static let alertMilliseconds: Int64 = 86_400_000

    var at: Timestamp
    var reason: Reason

    public init(at: Timestamp, reason: Reason) { (self.at, self.reason) = (at, reason) }

    static func alerts(_ state: StateView, now: Timestamp) throws -> [Alert] {
        try state.list(records).filter { now - $0.value.at < alertMilliseconds }.map { record in
            Alert(
                rule: "backup_failed", kind: "volume", namespace: record.key.namespace, name: record.key.name,
                message: record.value.reason.message, advice: record.value.reason.advice)
        }
    }
}
