// SPDX-License-Identifier: Apache-2.0
public import Model

/// A backup that was made.
public struct VolumeBackupOutcome: Hashable, Codable, Sendable {
    public var file: VolumeBackupFile
    /// Why the command afterwards failed; the file is whole all the same.
    public var reason: Reason?

    public init(file: VolumeBackupFile, reason: Reason? = nil) {
        self.file = file
        self.reason = reason
    }
}

/// Which backup becomes the files of a volume, or is only tried.
public struct VolumeRestoreRequest: Hashable, Codable, Sendable {
    public static let latest = "latest"

    /// `latest`, a file on a node, `s3://bucket/prefix/name` or `restic:repository/name`.
    public var from: String
    /// How the bucket is reached; nil when that is known.
    public var bucket: BucketAccess?
    /// All of it is read, and nothing is made of it.
    public var test: Bool?

    public init(from: String, bucket: BucketAccess? = nil, test: Bool? = nil) {
        self.from = from
        self.bucket = bucket
        self.test = test
    }

    public func validated() throws(Problem) -> Self {
        if from == Self.latest {
            _ = try bucket?.validated()
            return self
        }
        var request = self
        request.from = try VolumeBackupOrder.place(from, bucket)
        return request
    }
}

/// The backups of a volume.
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
    /// Why directories and buckets could not be looked at: what should be there is said instead. Nil when nobody looked.
    public var faults: [Reason]?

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
