// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import HTTPAPI
package import Model
internal import Orchestrator
package import Store

/// Completes the options of a backup target from the saved targets of the namespace.
///
/// A saved endpoint decides who receives a volume's data later. So one that a limited caller chose has that caller's grant,
/// and serves a caller with more permissions only where its author could have sent the data there too.
package struct TargetChoice: Sendable {
    /// Nil if the request names no credentials and none are saved.
    package var access: BucketAccess?
    /// Must be written before the target is saved.
    package var record: ChangeRecords.Item?

    /// The prefix makes a rename of the volume copy these records.
    private static let partPrefix: String = "\(WorkKind.backup.rawValue)/target-"

    static func isKey(_ key: ObjectPart) -> Bool { key.part.hasPrefix(partPrefix) }

    static func key(_ volume: ObjectKey, _ place: String, _ access: BucketAccess) -> ObjectPart {
        let texts: [String] = [place, access.endpoint ?? "", access.credentials]
        let part: String = WorkKind.backup.grantKey(of: volume, content: texts).part
        return ObjectPart(volume, partPrefix + String(part.dropFirst(WorkKind.backup.rawValue.count + 1)))
    }

    /// - Parameters:
    ///   - user: the grant of the caller that uses the target; nil for all permissions.
    ///   - isSchedule: the use outlasts the request, so the volume may gain privileges meanwhile.
    /// - Throws: `conflict` if only an endpoint would fit that the user must confirm.
    package init(
        _ place: String, given: BucketAccess?, for volume: ObjectKey, by user: StoredGrant?, isSchedule: Bool,
        _ grants: Grants, in view: StateView
    ) throws {
        let known = try view.backupPlaces(namespace: volume.namespace)
        let saved = VolumeRecovery.access(to: place, given: given, for: volume, known: known)
        access = saved
        guard place.hasPrefix(BucketPlace.scheme) else { return }

        func author(_ volume: ObjectKey, _ place: String, _ access: BucketAccess?) throws -> StoredGrant? {
            try access.flatMap { try view.get(StoredGrant.records, Self.key(volume, place, $0))?.value }
        }
        func hasLess(_ author: StoredGrant) -> Bool { user?.exceeds(author) ?? author.isRestricted }
        let scheduled = try view.volumeBackup(of: volume, to: place)?.rule.bucket
        let cache = WorkloadCache(view)
        func mayReceive(_ row: BackupPlaceRow, _ author: StoredGrant) throws -> Bool {
            if isSchedule { return row.bucket == scheduled }
            let caller = try grants.resolve(author, in: view, now: Clock.now()).caller
            let workloads = try cache.workloads(in: volume.namespace, for: caller)
            return (try? workloads.judge(volume: volume.name, "back it up")) != nil
        }
        var usable: [(row: BackupPlaceRow, limitedBy: StoredGrant?)] = []
        for row in known {
            let limit = try author(row.volume, row.place, row.bucket).flatMap { hasLess($0) ? $0 : nil }
            if try limit.map({ try mayReceive(row, $0) }) ?? true { usable.append((row, limit)) }
        }
        access = VolumeRecovery.access(to: place, given: given, for: volume, known: usable.map(\.row))
        guard let saved else { return }
        // Keys for another server must not go to Amazon instead.
        guard let chosen = access, chosen.endpoint != nil || saved.endpoint == nil else {
            throw Problem(
                .conflict,
                "a user with fewer permissions saved the server for \(Validation.shown(place)): "
                    + (saved.endpoint.map { Validation.shown($0) } ?? "Amazon S3"),
                hint: "name the server that you trust with volume `\(volume)`: add --credentials"
                    + (saved.endpoint == nil ? "" : " and --endpoint"))
        }

        // An inherited endpoint keeps its author, unless a caller with the user's permissions has chosen it too.
        let isNamed = given != nil && given?.endpoint == chosen.endpoint
        let sources = usable.filter {
            !isNamed && (given == nil ? $0.row.bucket == chosen : $0.row.bucket?.endpoint == chosen.endpoint)
        }.map(\.limitedBy)
        let new: StoredGrant? = sources.contains(nil) ? user : sources.compactMap(\.self).first ?? user
        let old = try author(volume, place, chosen)
        let isSaved = known.contains { $0.volume == volume && $0.place == place && $0.bucket == chosen }
        guard !isSaved || isNamed && old.map(hasLess) == true else { return }
        let key = Self.key(volume, place, chosen)
        if let new, new.isRestricted {
            record = try StoredGrant.records.put(key, new)
        } else if old != nil {
            record = StoredGrant.records.delete(key)
        }
    }
}

extension Grants {
    /// Fills in the endpoint and the region of a bucket from the saved targets of the namespace's volumes.
    package func completed(
        _ given: BucketAccess, at place: String, for volume: ObjectKey, by user: StoredGrant?, in view: StateView
    ) throws -> BucketAccess {
        try TargetChoice(place, given: given, for: volume, by: user, isSchedule: true, self, in: view).access ?? given
    }

    /// The grant of the user who deployed a declared backup.
    package func grant(ofDeclared rule: VolumeBackupRule, of volume: ObjectKey, in view: StateView) throws
        -> StoredGrant?
    {
        try view.get(StoredGrant.records, CoreWork(volume, .backup(rule)).ownKey)?.value
    }
}

extension StoredGrant {
    package var isRestricted: Bool { namespace != nil || without?.isEmpty == false }
}
