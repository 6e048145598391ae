// SPDX-License-Identifier: Apache-2.0
/// An object in the catalog. The catalog stores its JSON, and sets `id` and `created`.
public protocol StoredRecord: Codable, Sendable {
    /// The noun for messages, such as "feature view". It is also the key in the catalog, so it must not change.
    static var kind: String { get }
    static var folder: RecordFolder { get }
    /// Unique among all kinds, and never used again.
    var id: Int64 { get set }
    var name: String { get }
    /// Zero asks the catalog for the next version.
    var version: Int { get set }
    var created: Timestamp { get set }
    /// The first format of a store whose readers all understand this record.
    var storeFormat: Int { get }
}

extension StoredRecord {
    public static var folder: RecordFolder { .files }
    public var storeFormat: Int { 2 }
    public var reference: Reference { Reference(name, version: version) }
}

/// The directory of a store that has a subdirectory for each record with files.
public enum RecordFolder: String, CaseIterable, Sendable { case groups, datasets, models, files }

/// A record of any kind, as a node of the lineage graph.
public struct RecordSummary: Codable, Hashable, Sendable, CustomStringConvertible {
    public var id: Int64
    public var kind: String
    public var name: String
    public var version: Int

    public init(id: Int64, kind: String, name: String, version: Int) {
        (self.id, self.kind, self.name, self.version) = (id, kind, name, version)
    }

    public var description: String { "\(kind) `\(name)` version \(version)" }
}

/// One write to a feature group. Its ID is greater than that of all earlier commits in the store.
public struct Commit: Codable, Hashable, Sendable {
    /// The catalog stores the position of the case, so new cases go at the end.
    public enum Kind: String, Codable, CaseIterable, Sendable {
        case upsert
        /// The rows replace all earlier ones.
        case replace
        /// The file has the identities of the deleted rows.
        case delete
        /// Rows were removed from the files of earlier commits. Its own file has no rows.
        case erase
        /// The event time got a unit, so the online store must load all rows again. Its file has no rows.
        case retime
        /// A type or the TTL changed, with the same effect. Its file has no rows.
        case redefine
    }

    public var id: Int64
    public var rows: Int64
    public var bytes: Int64
    public var time: Timestamp
    public var kind: Kind

    public init(id: Int64, rows: Int64, bytes: Int64, time: Timestamp, kind: Kind) {
        (self.id, self.rows, self.bytes, self.time, self.kind) = (id, rows, bytes, time, kind)
    }
}

/// One run of a long operation.
public struct JobRun: Codable, Hashable, Sendable {
    public enum State: String, Codable, CaseIterable, Sendable {
        case running = "RUNNING", finished = "FINISHED", failed = "FAILED", killed = "KILLED"
    }
    public enum FinalStatus: String, Codable, CaseIterable, Sendable {
        case undefined = "UNDEFINED", succeeded = "SUCCEEDED", failed = "FAILED", killed = "KILLED"
    }

    public var id: Int64 = 0
    public var name: String
    public var type: String
    public var creator: String
    public var state = State.running
    public var finalStatus = FinalStatus.undefined
    public var submissionTime: Timestamp
    /// Milliseconds.
    public var duration: Int64 = 0
    /// From 0 to 1.
    public var progress = 0.0
    /// The current step, or the reason for the failure.
    public var message: String?

    public init(name: String, type: String, creator: String, submissionTime: Timestamp) {
        (self.name, self.type, self.creator, self.submissionTime) = (name, type, creator, submissionTime)
    }
}
