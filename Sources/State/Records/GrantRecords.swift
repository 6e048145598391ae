// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import GRDB
public import Model

/// The kinds of stored work that are rows of the state. A feature's record keeps its grant in its own value instead.
public enum WorkKind: String, Sendable, CaseIterable {
    case autoscale, backup, hook, schedule, update

    /// The key of a grant includes what the work does. A rollback therefore finds the grant of the author of the old
    /// content, and a grant can be written before its work without affecting the work that it replaces.
    public func grantKey(of object: ObjectKey, content: [String]) -> ObjectPart {
        // A caller chooses the content, and must not find another with the same key.
        let text: String = content.map { "\($0.utf8.count):\($0)" }.joined()
        let hash: String = Hexadecimal.text(Array(SHA256.hash(data: Array(text.utf8))))
        return ObjectPart(object, "\(rawValue)/\(hash)")
    }
}

extension StoredGrant {
    /// By `WorkKind.grantKey`. The leader deletes those that no work and no release uses.
    public static let records: RecordType<ObjectPart, StoredGrant> = RecordType(
        "grant", coding: .snakeCase, limits: RecordLimits(perNamespace: 20_000, perCluster: 200_000))
}

extension Applier {
    /// Work without a grant has all permissions, so a rename must not lose one. The old records stay, because a
    /// concurrent request may be about to store work for them.
    func copyGrants(_ kinds: [WorkKind], from old: ObjectKey, to new: ObjectKey) throws {
        let type = StoredGrant.records
        for kind in kinds {
            for key in try StateView(db: db).keys(type, prefix: ObjectPart.prefix(old) + kind.rawValue + "/") {
                let copy = type.id(ObjectPart(new, key.part))
                try db.run(
                    """
                    INSERT OR REPLACE INTO feature_records
                    SELECT kind, ?, ?, updated_at, sealed, value, namespace, owner, format FROM feature_records
                    WHERE kind = ? AND name = ?
                    """, [copy.name, version, type.kind, key.recordName])
                touched.records.insert(copy)
            }
        }
    }
}
