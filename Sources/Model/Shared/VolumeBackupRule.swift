// SPDX-License-Identifier: Apache-2.0
internal import ByteText

/// When all files of a volume are written to a file or into a bucket, and where that is.
public struct VolumeBackupRule: Hashable, Codable, Sendable {
    public static let keepMax = 400

    /// As in a crontab.
    public var schedule: String
    /// Whose clocks count; nil for UTC.
    public var zone: String?
    /// So many files stay, the newest ones.
    public var keep: Int
    /// On the node of the volume, absolute; `s3://bucket/prefix`; or `restic:` and a repository, see `ResticPlace`.
    public var directory: String
    /// What opens the bucket or repository. May be left out in a request when that is known already.
    public var bucket: BucketAccess?
    /// Of a request: a repository that is not there is made.
    public var creates: Bool?
    /// For a shell in a container of the app that uses the volume, before the files are read.
    public var before: String?
    /// The same, afterwards, whatever became of it.
    public var after: String?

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
        keep = try container.decodeIfPresent(Int.self, forKey: .keep) ?? 7
        directory = try container.decode(String.self, forKey: .directory)
        bucket = try container.decodeIfPresent(BucketAccess.self, forKey: .bucket)
        creates = try container.decodeIfPresent(Bool.self, forKey: .creates)
        before = try container.decodeIfPresent(String.self, forKey: .before)
        after = try container.decodeIfPresent(String.self, forKey: .after)
    }

    /// The same with one slash between names, and none at the end.
    /// - Throws: `badRequest`. Whether the schedule can be read is looked at with its zone.
    public func validated() throws(Problem) -> Self {
        guard (1...Self.keepMax).contains(keep) else {
            throw Problem(
                .badRequest, "keep: \(keep) is not within 1 to \(Self.keepMax)", hint: "7 keeps a week of days")
        }
        var rule = self
        rule.directory = try order.validated().directory
        return rule
    }

    /// What is done each time.
    public var order: VolumeBackupOrder {
        VolumeBackupOrder(directory: directory, bucket: bucket, creates: creates, before: before, after: after)
    }
}

/// One backup of a volume: where to, and what runs in its app meanwhile. See `VolumeBackupRule`.
public struct VolumeBackupOrder: Hashable, Codable, Sendable {
    public var directory: String
    public var bucket: BucketAccess?
    public var creates: Bool?
    public var before: String?
    public var after: String?

    public init(
        directory: String, bucket: BucketAccess? = nil, creates: Bool? = nil, before: String? = nil,
        after: String? = nil
    ) {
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
                    .badRequest, "a command before or after a backup is empty or longer than 4096 bytes",
                    hint: "put a long one into a script of the image")
            }
        }
        var order = self
        order.directory = try Self.place(directory, bucket)
        guard creates != true || order.directory.hasPrefix(ResticPlace.scheme) else {
            throw Problem(
                .badRequest, "only a repository of restic is made, and \(Validation.shown(directory)) is none",
                hint: "make the directory or bucket first")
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
                    .badRequest, "\(Validation.shown(text)) says itself where it is, and takes no endpoint or region",
                    hint: "write restic:s3:https://HOST/BUCKET; AWS_DEFAULT_REGION=… may stand in the secret")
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
                    "name one of the volume's node from its root, as /mnt/backup, a bucket, as s3://backups/shop, or a "
                    + "repository of restic, as restic:/mnt/restic")
        }
        guard bucket == nil else {
            throw Problem(
                .badRequest, "\(Validation.shown(text)) is a directory, and takes no credentials, endpoint or region",
                hint: "leave them out, or name a bucket: s3://backups/shop")
        }
        return "/" + parts.joined(separator: "/")
    }
}
