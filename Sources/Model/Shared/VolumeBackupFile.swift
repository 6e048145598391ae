// SPDX-License-Identifier: Apache-2.0

/// What came of reading a whole backup.
public struct VolumeProof: Hashable, Codable, Sendable {
    /// When it was read.
    public var at: Timestamp
    /// Of the backup.
    public var path: String
    /// Files, directories and links in it.
    public var entries: Int
    public var bytes: Int64
    public var sha256: String
    /// True if the content matches what the backup wrote.
    public var isCompared: Bool
    /// Why it cannot be restored; nil when it can.
    public var reason: Reason?

    public init(
        at: Timestamp, path: String, entries: Int = 0, bytes: Int64 = 0, sha256: String = "", isCompared: Bool = false,
        reason: Reason? = nil
    ) {
        self.at = at
        self.path = path
        self.entries = entries
        self.bytes = bytes
        self.sha256 = sha256
        self.isCompared = isCompared
        self.reason = reason
    }
}

/// A file that is there, unless somebody took it away.
public struct VolumeBackupFile: Hashable, Codable, Sendable {
    /// When it was due.
    public var at: Timestamp
    /// A file, `s3://bucket/prefix/name` or `restic:repository/name`.
    public var path: String
    /// The node that wrote it; empty if unknown.
    public var node: String
    /// 0 if unknown.
    public var bytes: Int64
    /// Nil if unknown.
    public var sha256: String?
    /// The data that it is a copy of; nil if that is unknown.
    public var dataId: DataID?
    /// A schedule made it and has let go of it. The next schedule for the same data and target counts it for `keep` again.
    public var expires: Bool?
    /// Whether all of its files are from one instant; nil if that is unknown.
    public var isConsistent: Bool?

    public init(at: Timestamp, path: String, node: String, bytes: Int64, sha256: String? = nil) {
        self.at = at
        self.path = path
        self.node = node
        self.bytes = bytes
        self.sha256 = sha256
    }

    /// On no node: all reach the same.
    public var isRemote: Bool { VolumeBackupOrder.isSealed(path) && !path.hasPrefix("\(ResticPlace.scheme)/") }
    /// The directory, the bucket with its prefix, or the repository.
    public var place: String { Self.place(of: path) }

    public static func place(of path: String) -> String {
        path.lastIndex(of: "/").map { String(path[..<$0]) } ?? path
    }
}
