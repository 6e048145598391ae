// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import GitSources
internal import Model
internal import Store

/// The apps in a backup of the state, and the deleted ones for which earlier backups are kept.
struct BackedUpApps: Hashable, Codable, Sendable {
    static let deletedMax: Int = 50
    static let keptMilliseconds: Int64 = 30 * 86_400_000

    var present: [ObjectKey] = []
    /// Newest first.
    var deleted: [DeletedApp] = []

    /// The list for the next backup.
    /// - Parameter last: the backup that this list describes.
    func next(present apps: Set<ObjectKey>, after last: ClusterBackupEntry?, now: Timestamp) -> BackedUpApps {
        let gone: [DeletedApp] = deleted(besides: apps, in: last, at: now).filter {
            now - ($0.deletedAt ?? now) < Self.keptMilliseconds
        }
        return BackedUpApps(present: apps.sorted(), deleted: Array(gone.prefix(Self.deletedMax)))
    }

    func deleted(besides apps: Set<ObjectKey>, in last: ClusterBackupEntry?, at time: Timestamp?) -> [DeletedApp] {
        let recent: [DeletedApp] = present.compactMap { key in
            last.map { DeletedApp(key, backup: $0, deletedAt: time) }
        }
        return (recent + deleted).filter { !apps.contains($0.key) }
    }
}

extension StateView {
    /// The apps that a user may want back. Jobs, previews and single containers come and go, and would push them out.
    func lastingApps() throws -> Set<ObjectKey> {
        let passing: [ServiceRow] = try services().filter { $0.spec.standalone != nil || RunOf($0.spec) != nil }
        let apps: [ObjectKey] = try apps().filter { try !$0.deleting && job($0.key) == nil }.map(\.key)
        let previews: Set<String> = try previewNamespaces()
        return Set(apps.filter { !previews.contains($0.namespace) }).subtracting(passing.map(\.app))
    }

    /// The names of the lasting apps, also those from before a rename.
    func namesOfLastingApps() throws -> Set<ObjectKey> {
        let apps: Set<ObjectKey> = try lastingApps()
        return try apps.union(
            apps.flatMap { app in try formerNames(of: app).map { app.sibling($0) } })
    }
}

extension ClusterBackupStatus {
    /// The deleted apps that a kept backup has.
    func restorableApps(in view: StateView) throws -> [DeletedApp] {
        let all: [DeletedApp] = apps?.deleted(besides: try view.namesOfLastingApps(), in: backups.first, at: nil) ?? []
        return all.filter { app in backups.contains { $0.id == app.backup } }
    }
}
