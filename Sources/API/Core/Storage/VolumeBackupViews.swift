// SPDX-License-Identifier: Apache-2.0
public import Model

/// Says whether a copy of a volume has its files as they were at one instant.
public struct CopyConsistency: Hashable, Codable, Sendable {
    public var isConsistent: Bool
    /// How long containers were frozen for it; nil if they were not.
    public var frozenMilliseconds: Int64?
    /// Why it is not consistent, and what else a user must know to restore it.
    public var notes: [String]

    public init(isConsistent: Bool, frozenMilliseconds: Int64? = nil, notes: [String] = []) {
        self.isConsistent = isConsistent
        self.frozenMilliseconds = frozenMilliseconds
        self.notes = notes
    }
}

/// A backup that was made.
public struct VolumeBackupOutcome: Hashable, Codable, Sendable {
    public var file: VolumeBackupFile
    /// Why the command afterwards failed, or a database could not be copied consistently. The file is complete.
    public var reason: Reason?
    public var consistency: CopyConsistency?

    public init(file: VolumeBackupFile, reason: Reason? = nil) {
        self.file = file
        self.reason = reason
    }
}

/// Which backup becomes the files of a volume, or is only tried.
public struct VolumeRestoreRequest: Hashable, Codable, Sendable {
    public static let latest = "latest"
    /// The tar stream is the input of the session. Only for a volume that is lost or does not exist.
    public static let input = "-"
    /// No backup: a lost volume starts again without files.
    public static let empty = "empty"

    /// `latest`, a file on a node, `s3://bucket/prefix/name` or `restic:repository/name`. A directory, prefix or
    /// repository stands for its latest backup. A lost or missing volume also accepts `-` and `empty`.
    public var from: String
    /// How the bucket is reached; nil when that is known.
    public var bucket: BucketAccess?
    /// Reads the whole backup, and restores nothing.
    public var test: Bool?
    /// The node for a volume that is lost or does not exist. Nil lets the cluster choose.
    public var node: String?
    /// Stops the services that use the volume, and starts them again when the restore ends for any reason.
    public var stop: Bool?

    /// Whether `from` is a path or URL.
    public var namesPlace: Bool { ![Self.latest, Self.input, Self.empty].contains(from) }

    public init(from: String, bucket: BucketAccess? = nil, test: Bool? = nil, node: String? = nil) {
        self.node = node
        self.from = from
        self.bucket = bucket
        self.test = test
    }

    public func validated() throws(Problem) -> Self {
        guard test != true || namesPlace || from == Self.latest else {
            throw Problem(
                .badRequest, "cannot test `\(from)`: it is not a backup", hint: "specify a backup, or `latest`"
            ).at("from")
        }
        try Problem.at("bucket", bucket?.validated())
        if !namesPlace { return self }
        var request = self
        request.from = try Problem.at("from", VolumeBackupOrder.place(from, bucket))
        return request
    }
}

/// The last line of a restore session.
public struct VolumeRestoreOutcome: Hashable, Codable, Sendable {
    /// The backup that was restored.
    public var file: VolumeBackupFile
    /// A newer backup that could not be read.
    public var skipped: VolumeBackupFile?
    /// The newest backup of each other body of data that the target holds under the volume's name.
    public var others: [VolumeBackupFile]?

    public init(file: VolumeBackupFile, skipped: VolumeBackupFile? = nil) {
        self.file = file
        self.skipped = skipped
    }
}

/// One backup schedule of a volume. A volume has at most one for each target.
public struct BackupScheduleView: Hashable, Codable, Sendable {
    public var rule: VolumeBackupRule
    /// Nil while the schedule is suspended, because its volume was deleted.
    public var nextAt: Timestamp?
    public var runningSince: Timestamp?
    public var lastAt: Timestamp?
    /// Why the last backup failed.
    public var reason: Reason?
    /// The last scheduled test restore.
    public var test: VolumeProof?

    public init(
        rule: VolumeBackupRule, nextAt: Timestamp?, runningSince: Timestamp?, lastAt: Timestamp?, reason: Reason?
    ) {
        self.rule = rule
        self.nextAt = nextAt
        self.runningSince = runningSince
        self.lastAt = lastAt
        self.reason = reason
    }
}

/// The backups of a volume. `rule` and the times beside it describe the first schedule, or the one that a request has set.
public struct VolumeBackupsView: Hashable, Codable, Sendable {
    public var volume: String
    public var namespace: String
    /// Nil when none are made regularly.
    public var rule: VolumeBackupRule?
    public var nextAt: Timestamp?
    /// Since when one is being made.
    public var runningSince: Timestamp?
    /// When the last one was due, whatever became of it.
    public var lastAt: Timestamp?
    /// Why the last one failed; nil when it did not.
    public var reason: Reason?
    /// Newest first.
    public var files: [VolumeBackupFile]
    /// The targets that could not be read. For these, `files` has the expected backups.
    public var faults: [Reason]?
    /// All schedules.
    public var schedules: [BackupScheduleView]?
    /// In the reply to a new schedule: the schedule that it replaced.
    public var replaced: VolumeBackupRule?

    public init(
        volume: String, namespace: String, rule: VolumeBackupRule?, nextAt: Timestamp?, runningSince: Timestamp?,
        lastAt: Timestamp?, reason: Reason?, files: [VolumeBackupFile], faults: [Reason]? = nil
    ) {
        self.volume = volume
        self.namespace = namespace
        self.rule = rule
        self.nextAt = nextAt
        self.runningSince = runningSince
        self.lastAt = lastAt
        self.reason = reason
        self.files = files
        self.faults = faults
    }
}
