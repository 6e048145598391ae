// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import Databases
internal import FeatureAPI
internal import Model
internal import Store

/// Turns the report of an import into the parts of a restore. Pure.
struct RestoreInventory: Sendable {
    /// What the old state says beyond the report. All keys are those of the old cluster.
    struct History: Sendable {
        var excluded: Set<ObjectKey> = []
        /// The volumes with a backup target of their own.
        var withOwnBackups: Set<ObjectKey> = []
        /// The volumes of which each replica has one. They go to different nodes.
        var ofReplicas: Set<ObjectKey> = []
        /// For the databases that are backed up as volumes: the data of their replicas.
        var copiedDatabases: [ObjectKey: [DataID]] = [:]
        var databasesWithOwnBuckets: Set<ObjectKey> = []
        var failingApps: Set<ObjectKey> = []
        /// Apps that look stopped only because an earlier restore had not started them yet.
        var heldApps: [ObjectKey: RestorePart.App] = [:]
        var appsCreatedAt: [ObjectKey: Timestamp] = [:]
        /// The end of the oldest base backup of each database in the cluster's target.
        var firstDatabaseBackups: [ObjectKey: Timestamp] = [:]
    }

    var history: History
    /// The images in the backup, and those that this cluster has already.
    var images: [ClusterBackupImage]
    var presentImages: [ClusterBackupImage]
    var isCopy: Bool
    var now: Timestamp
    var directories: [DirectoryBackup] = []
    var isUndelete: Bool = false
    /// The times of the kept backups of the state.
    var stateTimes: [Timestamp] = []

    func parts(of report: ImportReport) -> [RestorePart] {
        let images: [RestorePart] = imageParts(report)
        var volumes: [RestorePart] = volumeParts(report)
        let apps: [ObjectKey: ImportReport.App] = Dictionary(report.apps.map { ($0.key, $0) }) { first, _ in first }
        func imageNeeds(_ app: ImportReport.App?) -> [String] {
            images.filter { image in app?.images.contains { $0.digest == image.digest } == true }.map(\.id)
        }
        var databases: [RestorePart] = []
        for database in report.databases {
            var part: RestorePart = RestorePart(.database, database.key, at: now)
            let copied: [DataID]? = history.copiedDatabases[database.source]
            // A copy does not get the database's own backup settings.
            let hasOwnBucket: Bool = !isCopy && history.databasesWithOwnBuckets.contains(database.source)
            part.database = RestorePart.Database(
                app: database.app, service: database.service, sourceNamespace: database.source.namespace,
                sourceId: database.sourceId, isVolumeCopy: copied != nil, hasOwnBucket: hasOwnBucket)
            part.needs = imageNeeds(apps[database.key.sibling(database.app)])
            if let copied {
                let name: String = ReplicaVolumes.name(database.volume, of: 1)
                var copy: RestorePart = RestorePart(
                    .volume, database.key.sibling(name), at: now)
                copy.volume = RestorePart.Volume(
                    sourceNamespace: database.source.namespace, data: copied, group: copy.id)
                copy.volume?.database = database.key.name
                copy.volume?.withoutBackup = hasOwnBucket ? .skip : .stayLost
                volumes.append(copy)
                part.needs.append(copy.id)
            }
            databases.append(part)
        }
        let known: Set<String> = Set((volumes + databases).map(\.id))
        return images + volumes + report.directories.map(directoryPart) + databases
            + report.apps.map { app in
                func id(_ kind: ClusterRestoreView.Item.Kind, _ name: String) -> String {
                    RestorePart.id(kind, app.key.sibling(name))
                }
                var part: RestorePart = RestorePart(.app, app.key, at: now)
                let data: [String] = app.volumes.map { id(.volume, $0) } + app.databases.map { id(.database, $0) }
                part.needs = imageNeeds(app) + data.filter(known.contains)
                part.needs += report.directories.filter { $0.apps.contains(app.key) }.map {
                    RestorePart.id(directory: $0.path)
                }
                part.app =
                    history.heldApps[app.source]
                    ?? RestorePart.App(
                        staysStopped: app.staysStopped, stoppedServices: app.stoppedServices,
                        wasRunning: !history.failingApps.contains(app.source))
                part.app?.earliestAt = earliestTime(of: app)
                return part
            }
    }

    private func earliestTime(of app: ImportReport.App) -> Timestamp? {
        let state: Timestamp? = stateTimes.filter { $0 >= history.appsCreatedAt[app.source] ?? $0 }.min()
        let databases: [Timestamp?] = app.databases.map {
            history.firstDatabaseBackups[app.source.sibling($0)]
        }
        return ([state] + databases).compactMap(\.self).max()
    }

    private func directoryPart(_ directory: ImportReport.Directory) -> RestorePart {
        var part = RestorePart(
            .volume, ObjectKey(namespace: directory.apps[0].namespace, name: directory.path), at: now)
        let backup = directories.first { $0.path == directory.path }
        part.directory = RestorePart.Directory(
            apps: directory.apps, node: directory.node, parents: backup?.parents ?? [],
            isReadOnly: directory.isReadOnly, isFile: backup?.isFile)
        part.item.hostPath = true
        return part
    }

    /// A tag that this cluster has given to another image stays there. Services find their images by digest.
    private func imageParts(_ report: ImportReport) -> [RestorePart] {
        var wanted: [(name: String, digest: String)] = images.map { ($0.name, $0.digest) }
        if isCopy || isUndelete {
            wanted = report.apps.flatMap(\.images).compactMap { image in
                guard let digest = image.digest, images.contains(where: { $0.digest == digest }) else { return nil }
                return ((try? ImageReference(image.name))?.description ?? image.name, digest)
            }
        }
        var seen: Set<String> = []
        return wanted.compactMap { name, digest in
            let isTaken: Bool = presentImages.contains { $0.name == name && $0.digest != digest }
            let stored: String = isTaken ? "\((try? ImageReference(name))?.name ?? name)@\(digest)" : name
            guard !presentImages.contains(where: { $0.name == stored && $0.digest == digest }) else { return nil }
            var part: RestorePart = RestorePart(image: stored, digest: digest, at: now)
            part.isTrusted = images.first { $0.name == name && $0.digest == digest }?.isTrusted
            return seen.insert(part.id).inserted ? part : nil
        }
    }

    private func volumeParts(_ report: ImportReport) -> [RestorePart] {
        let replicas: Set<ObjectKey> = Set(report.volumes.filter { history.ofReplicas.contains($0.source) }.map(\.key))
        // Apps that share a volume form one group.
        var groups: [ObjectKey: String] = [:]
        var pinned: [ObjectKey: NodeID] = [:]
        for app in report.apps {
            let own: [ObjectKey] = app.volumes.map { app.key.sibling($0) }
            let joined: Set<String> = Set(own.compactMap { groups[$0] })
            let others: [ObjectKey] = joined.isEmpty ? [] : groups.filter { joined.contains($0.value) }.map(\.key)
            for key in own + others where !replicas.contains(key) { groups[key] = RestorePart.id(.app, app.key) }
            if let node = app.node { for key in own { pinned[key] = node } }
        }
        return report.volumes.compactMap { volume in
            let isDatabase: Bool = report.databases.contains {
                $0.key.namespace == volume.key.namespace && ReplicaVolumes.stands($0.volume, for: volume.key.name)
            }
            guard !isDatabase, volume.hasData else { return nil }
            var part: RestorePart = RestorePart(.volume, volume.key, at: now)
            var facts: RestorePart.Volume = RestorePart.Volume(
                sourceNamespace: volume.source.namespace, data: volume.sourceData.map { [$0] } ?? [],
                group: groups[volume.key] ?? part.id, pinnedNode: pinned[volume.key])
            facts.isExcluded = history.excluded.contains(volume.source)
            if history.withOwnBackups.contains(volume.source) {
                // A copy has neither the volume's own targets nor their keys.
                facts.withoutBackup = isCopy ? .stayLost : .useOwnBackups
            } else if facts.isExcluded {
                facts.withoutBackup = .startEmpty
            } else if volume.isOfRemovedDatabase {
                facts.withoutBackup = .rebuild
            }
            part.volume = facts
            return part
        }
    }
}

extension RestoreInventory.History {
    init(_ old: StateView, target: ClusterTarget) throws {
        self.init()
        excluded = Set(try old.volumesLeftOut().keys)
        let rules: [VolumeBackupRow] = try old.volumeBackups()
        for volume in try old.volumes() {
            let places: [BackupPlaceRow] = try old.backupPlaces(
                namespace: volume.key.namespace, volume: volume.key.name)
            if places.contains(where: { $0.bucket?.isOfCluster != true }) { withOwnBackups.insert(volume.key) }
        }
        withOwnBackups.formUnion(rules.filter { !$0.rule.isOfCluster }.map(\.volume))
        let copied: Set<ObjectKey> = Set(rules.filter(\.rule.isOfCluster).map(\.volume))
        let databases: [DatabaseSummary] = try DatabaseSummary.all(old)
        databasesWithOwnBuckets = Set(databases.filter { $0.ownRule != nil }.map(\.key))
        for app in try old.apps() { appsCreatedAt[app.key] = app.createdAt }
        for database in databases { firstDatabaseBackups[database.key] = database.clusterBackups.first?.finishedAt }
        for database in databases where database.clusterRule == nil {
            guard !target.takes(database) || database.volumes.contains(where: copied.contains) else { continue }
            copiedDatabases[database.key] = try database.volumes.compactMap { try old.volume($0)?.data?.id }
        }
        for service in try old.services() where !service.removed {
            let all: [String] = service.spec.volumes(of: ReplicaVolumes.numbers(of: service.replicas))
            for name in Set(all).subtracting(service.spec.volumes(of: [Int]())) {
                ofReplicas.insert(service.app.sibling(name))
            }
            guard service.replicas > 0, try !old.stoppedServices(of: service.app).contains(service.name) else {
                continue
            }
            let works: Bool = try old.tasks(app: service.app).contains {
                $0.service == service.name && $0.goal == .run && ($0.status.ready || $0.status.state == .stopped)
            }
            if !works { failingApps.insert(service.app) }
        }
        for part in try old.list(RestorePart.records).map(\.value) where !part.isOver {
            if let app = part.app, !app.isStarted { heldApps[part.key] = app }
        }
    }
}
