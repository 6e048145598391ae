// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// When all files of a volume are written to a file or into a bucket, and where that is.
public struct VolumeBackupRule: Hashable, Codable, Sendable {
    public static let keepMax = 400
    /// The test schedule of the rules that the cluster creates.
    public static let defaultTestSchedule: String = "0 5 * * *"

    /// As in a crontab.
    public var schedule: String
    /// Whose clocks count; nil for UTC.
    public var zone: String?
    /// The number of backups to keep.
    public var keep: Int
    /// Keeps only the newest `keep` backups; see `BackupRetention`.
    public var keepOnly: Bool?
    /// On the node of the volume, absolute; `s3://bucket/prefix`; or `restic:` and a repository, see `ResticPlace`.
    public var directory: String
    /// What opens the bucket or repository. May be left out in a request when that is known already.
    public var bucket: BucketAccess?
    /// In a request: creates a missing repository.
    public var creates: Bool?
    /// A shell command that runs in the app's container before the files are read.
    public var before: String?
    /// The same, afterwards, even if the backup failed.
    public var after: String?
    /// Set by the cluster on a rule that an app declares (`ServiceAutomation`).
    public var declared: Bool?
    /// See `VolumeBackupOrder.freeze`.
    public var freeze: Bool?
    /// When the newest backup is restored as a test: a cron expression in `zone`. The first backup is tested immediately.
    /// Nil for never.
    public var testSchedule: String?

    public init(
        schedule: String, zone: String? = nil, keep: Int = 7, directory: String, bucket: BucketAccess? = nil,
        creates: Bool? = nil, before: String? = nil, after: String? = nil
    ) {
        self.creates = creates
        self.schedule = schedule
        self.zone = zone
        self.keep = keep
        self.directory = directory
        self.bucket = bucket
        self.before = before
        self.after = after
    }

    // The number may be left out.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        schedule = try container.decode(String.self, forKey: .schedule)
        zone = try container.decodeIfPresent(String.self, forKey: .zone)
        keep = try container.decodeIfPresent(Int.self, forKey: .keep) ?? BackupRetention.defaultCount
        keepOnly = try container.decodeIfPresent(Bool.self, forKey: .keepOnly)
        directory = try container.decode(String.self, forKey: .directory)
        bucket = try container.decodeIfPresent(BucketAccess.self, forKey: .bucket)
        creates = try container.decodeIfPresent(Bool.self, forKey: .creates)
        before = try container.decodeIfPresent(String.self, forKey: .before)
        after = try container.decodeIfPresent(String.self, forKey: .after)
        declared = try container.decodeIfPresent(Bool.self, forKey: .declared)
        freeze = try container.decodeIfPresent(Bool.self, forKey: .freeze)
        testSchedule = try container.decodeIfPresent(String.self, forKey: .testSchedule)
    }

    /// The same with one slash between names, and none at the end.
    /// - Throws: `badRequest`. Whether the schedule can be read is looked at with its zone.
    public func validated() throws(Problem) -> Self {
        guard (1...Self.keepMax).contains(keep) else {
            throw Problem(
                .badRequest, "keep: \(keep) is not between 1 and \(Self.keepMax)",
                hint: "use 7 to keep a week of daily backups"
            ).at("keep")
        }
        var rule = self
        rule.keepOnly = BackupRetention.keepOnly(for: retention.chosen)
        rule.directory = try order.validated().directory
        if let testSchedule {
            do throws(Problem) { rule.testSchedule = try Validation.cronExpression(testSchedule) } catch {
                throw Problem(.badRequest, "invalid test schedule: \(error.detail)", hint: error.hint).at(
                    "test_schedule")
            }
        }
        return rule
    }

    public var retention: BackupRetention { BackupRetention(keep: keep, keepOnly: keepOnly) }

    /// The lowest feature level that stores all of its fields.
    public var level: FeatureLevel { keepOnly == nil ? .previous : .level9 }

    /// Whether `cluster backup` set the rule. Users cannot change or remove such a rule.
    public var isOfCluster: Bool { bucket?.isOfCluster == true }

    /// What is done each time.
    public var order: VolumeBackupOrder {
        VolumeBackupOrder(
            directory: directory, bucket: bucket, creates: creates, before: before, after: after, freeze: freeze)
    }
}

/// One backup of a volume: where to, and what runs in its app meanwhile. See `VolumeBackupRule`.
public struct VolumeBackupOrder: Hashable, Codable, Sendable {
    public var directory: String
    public var bucket: BucketAccess?
    public var creates: Bool?
    public var before: String?
    public var after: String?
    /// Whether running containers are frozen for a moment, so that all files are from one instant. Nil freezes them if the
    /// volume contains a database or is small.
    public var freeze: Bool?

    public init(
        directory: String, bucket: BucketAccess? = nil, creates: Bool? = nil, before: String? = nil,
        after: String? = nil, freeze: Bool? = nil
    ) {
        self.freeze = freeze
        self.creates = creates
        self.directory = directory
        self.bucket = bucket
        self.before = before
        self.after = after
    }

    /// The same with one spelling of its place.
    public func validated() throws(Problem) -> Self {
        for text in [before, after].compactMap({ $0 }) {
            guard !text.isEmpty, text.utf8.count <= 4_096, !text.utf8.contains(0) else {
                throw Problem(
                    .badRequest, "a command that runs before or after a backup must have 1 to 4096 bytes",
                    hint: "put a long command into a script in the image"
                ).at(text == before ? "before" : "after")
            }
        }
        try Problem.at("bucket", bucket?.validated())
        var order = self
        order.directory = try Problem.at("directory", Self.place(directory, bucket))
        guard creates != true || order.directory.hasPrefix(ResticPlace.scheme) else {
            throw Problem(
                .badRequest, "cannot initialize \(Validation.shown(directory)): it is not a restic repository",
                hint: "create the directory or bucket first"
            ).at("creates")
        }
        return order
    }

    /// Whether a secret opens what is there.
    public static func isSealed(_ place: String) -> Bool {
        place.hasPrefix(BucketPlace.scheme) || place.hasPrefix(ResticPlace.scheme)
    }

    /// A directory, bucket or repository, or a file or object there, with one spelling.
    package static func place(_ text: String, _ bucket: BucketAccess?) throws(Problem) -> String {
        if text.hasPrefix(BucketPlace.scheme) {
            _ = try bucket?.validated()
            return try BucketPlace(text).description
        }
        if text.hasPrefix(ResticPlace.scheme) {
            guard try bucket?.validated().endpoint == nil, bucket?.region == nil else {
                throw Problem(
                    .badRequest,
                    "restic repository \(Validation.shown(text)) does not accept a separate endpoint or "
                        + "region",
                    hint: "use restic:s3:https://HOST/BUCKET, and put AWS_DEFAULT_REGION=… in the secret if needed")
            }
            return try ResticPlace(text).description
        }
        let parts = text.splitBytes(at: "/")
        guard text.hasPrefix("/"), text.utf8.count <= 1_024, !text.utf8.contains(0), !parts.isEmpty,
            !parts.contains(".."), !parts.contains(".")
        else {
            throw Problem(
                .badRequest, "\(Validation.shown(text)) is not the path of a directory",
                hint:
                    "specify an absolute path on the volume's node (/mnt/backup), a bucket (s3://backups/shop) or a "
                    + "restic repository (restic:/mnt/restic)")
        }
        guard bucket == nil else {
            throw Problem(
                .badRequest, "directory \(Validation.shown(text)) does not accept credentials, an endpoint or a region",
                hint: "omit them, or specify a bucket such as s3://backups/shop")
        }
        return "/" + parts.joined(separator: "/")
    }
}
