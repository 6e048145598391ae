// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import Store
internal import VolumeData

/// A restore from a cluster backup. It is written in the log entry that imports the old state, so the rows never exist
/// without it. Until the restore has finished, its sealed part has the `RestoreSource`.
struct RestoreRecord: Hashable, Codable, Sendable {
    /// By the restore's name.
    static let records: RecordType<String, RestoreRecord> = RecordType(
        "cluster_restore", coding: .snakeCase, limits: RecordLimits(perNamespace: 100))
    static let wholeName: String = "cluster"

    /// The ID of its import.
    var id: String
    var target: ClusterTarget
    var backup: ClusterRestoreView.Backup
    /// No data that is newer is restored.
    var toTime: Timestamp?
    /// The app in the backup that is copied; nil for the whole cluster.
    var app: ObjectKey?
    /// True if `app` is a deleted app that returns, and not a copy.
    var isUndelete: Bool?
    var startedAt: Timestamp
    var finishedAt: Timestamp?
    var releasedNamespaces: [String] = []
    var isReleased: Bool = false
    var ownsTarget: Bool = false
    var adoptionFault: Reason?
    var adoptionFailedAt: Timestamp?
    /// What the import has changed or left out.
    var notes: [String] = []

    /// The key of the `StoredTarget` that lets the nodes read its data.
    var sourceKey: String { "restore-\(id)" }

    static func name(ofCopy app: ObjectKey) -> String { "\(app.namespace).\(app.name)" }
}

/// An image, volume, directory, database or app of a restore.
struct RestorePart: Hashable, Codable, Sendable {
    struct Volume: Hashable, Codable, Sendable {
        /// What happens if the cluster's target has no backup of it.
        enum Fallback: String, Hashable, Codable, Sendable {
            case stayLost, startEmpty, useOwnBackups
            /// It is the copy of a database that also has a bucket of its own.
            case skip
            /// It belongs to a database without an app, and starts empty. That database stays lost.
            case rebuild
        }

        /// Its namespace in the backup.
        var sourceNamespace: String
        /// The newest backup of any of these is restored. The copy of a database may come from any of its replicas.
        var data: [DataID]
        /// The volumes of one group go to the same node.
        var group: String
        /// The node of the standalone container that mounts it.
        var pinnedNode: NodeID?
        var withoutBackup: Fallback = .stayLost
        /// Its user has excluded it from the cluster's backups.
        var isExcluded: Bool = false
        /// The name of the database whose data it holds.
        var database: String?
    }

    /// A directory of a Compose project. Its item has the kind `volume`, and its path as the name.
    struct Directory: Hashable, Codable, Sendable {
        var apps: [ObjectKey]
        var node: NodeID
        var parents: [HostPathFacts.Parent]
        /// No app writes there.
        var isReadOnly: Bool?
        var isFile: Bool?
    }

    struct Database: Hashable, Codable, Sendable {
        var app: String
        var service: String
        var sourceNamespace: String
        var sourceId: String
        /// The target has copies of its primary's volume, and no WAL.
        var isVolumeCopy: Bool
        var hasOwnBucket: Bool = false
        /// Why the first of its two sources has failed.
        var firstFailure: String?
        /// A user has asked for another attempt, or the second source is next.
        var retries: Bool = false

        /// Its own bucket has WAL, so it comes before the copy of a volume. Otherwise it is the second source.
        var usesOwnBucket: Bool { hasOwnBucket && isVolumeCopy == (firstFailure == nil) }

        /// Names the source, if it had two.
        var note: Reason? {
            let (own, cluster): (String, String) = ("its own bucket", "the cluster's target")
            let (used, other): (String, String) = usesOwnBucket ? (own, cluster) : (cluster, own)
            guard usesOwnBucket || firstFailure != nil else { return nil }
            return Reason(
                .completed,
                "it was restored from \(used)" + (firstFailure.map { ", because \(other) failed: \($0)" } ?? ""))
        }
    }

    struct App: Hashable, Codable, Sendable {
        /// Its user had stopped it, or these services of it.
        var staysStopped: Bool = false
        var stoppedServices: [String] = []
        /// False if it was failing already in the old cluster.
        var wasRunning: Bool = true
        /// Whether this restore has started it.
        var isStarted: Bool = false
        /// The earliest `--to-time` for which the target has its state and its databases.
        var earliestAt: Timestamp?
    }

    /// By `RESTORE/ID`.
    static let records: RecordType<String, RestorePart> = RecordType(
        "cluster_restore_part", coding: .snakeCase, limits: RecordLimits(perNamespace: 50_000))

    var item: ClusterRestoreView.Item
    /// When it got its state.
    var since: Timestamp
    /// The IDs of the parts that must be back before it starts.
    var needs: [String] = []
    var node: NodeID?
    /// The term of the leader that started its copy.
    var term: UInt64?
    /// Of an image.
    var digest: String?
    var isTrusted: Bool?
    var volume: Volume?
    var directory: Directory?
    var database: Database?
    var app: App?

    init(_ kind: ClusterRestoreView.Item.Kind, _ key: ObjectKey, at now: Timestamp) {
        (item, since) = (ClusterRestoreView.Item(kind: kind, namespace: key.namespace, name: key.name), now)
    }

    init(image name: String, digest: String, at now: Timestamp) {
        (item, since, self.digest) = (ClusterRestoreView.Item(kind: .image, namespace: nil, name: name), now, digest)
    }

    var key: ObjectKey { ObjectKey(namespace: item.namespace ?? "", name: item.name) }
    var id: String {
        if directory != nil { return Self.id(directory: item.name) }
        return digest.map { "image/\(item.name)@\($0)" } ?? Self.id(item.kind, key)
    }
    var isOver: Bool { item.state == .done || item.state == .skipped }

    static func id(_ kind: ClusterRestoreView.Item.Kind, _ key: ObjectKey) -> String {
        "\(kind.rawValue)/\(key.recordName)"
    }

    static func id(directory path: String) -> String { "directory/\(HostPath.id(of: path))" }

    func with(_ state: ClusterRestoreView.Item.State, _ reason: Reason?, at now: Timestamp) -> RestorePart {
        var part: RestorePart = self
        (part.item.state, part.item.reason, part.since) = (state, reason, now)
        return part
    }
}

/// The records of one restore, read at one moment.
struct StoredRestore: Sendable {
    let record: StoredRecord<String, RestoreRecord>
    /// Images first, apps last.
    let parts: [StoredRecord<String, RestorePart>]

    init?(_ name: String, _ state: StateView) throws {
        guard let record = try state.get(RestoreRecord.records, name) else { return nil }
        self.record = record
        let all: [StoredRecord<String, RestorePart>] = try state.list(RestorePart.records, prefix: "\(name)/")
            .complete()
        parts = ClusterRestoreView.Item.Kind.allCases.flatMap { kind in all.filter { $0.value.item.kind == kind } }
    }

    var name: String { record.key }
    var deletion: [ChangeRecords.Item] {
        [record.deletion, StoredTarget.records.delete(record.value.sourceKey)]
            + parts.map { RestorePart.records.delete($0.key) }
    }

    static func key(of part: RestorePart, in restore: String) -> String { "\(restore)/\(part.id)" }
    static func name(ofPart key: String) -> String { String(key.prefix { $0 != "/" }) }

    func plan(now: Timestamp) -> RestorePlan { RestorePlan(record: record.value, parts: parts.map(\.value), now: now) }
}

extension RestorePlan {
    func view(named name: String) -> ClusterRestoreView {
        var view: ClusterRestoreView = ClusterRestoreView(
            name: name, from: record.target.url, state: state, backup: record.backup, items: items)
        (view.startedAt, view.finishedAt, view.notes) = (record.startedAt, record.finishedAt, record.notes)
        (view.ownsTarget, view.reason) = (record.ownsTarget, record.adoptionFault)
        view.summarize(parts, databasesAt: nil)
        return view
    }
}
