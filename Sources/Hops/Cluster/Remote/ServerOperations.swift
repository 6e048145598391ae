// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// The operations that belong to a server rather than to a store.
public enum ServerOperations {
    public static let health = Operation<Empty, ServerHealth>(.get, "/v1/health", "Check the server; needs no key")
    public static let projects = Operation<Empty, [String]>(
        .get, "/v1/projects", "List projects, the default one first")
    public static let run = Operation<RunRequest, Value>(
        .get, "/v1/runs/{id}", "Get the reply of an operation that was started with `Prefer: respond-async`")
    public static let upload = Operation<UploadRequest, FileReference>(
        .post, "/v1/files", "Upload a file for one later operation", access: .read)
    public static let download = Operation<DownloadRequest, Empty>(.get, "/v1/files/{id}", "Download a result, once")
    public static let records = Operation<RecordsRequest, RecordsReply>(
        .get, "/v1/replica", "Get the catalog's records for a read-only replica")
    public static let beginBackup = Operation<BackupRequest, Empty>(
        .post, "/v1/backup", "Wait for running operations, then hold new ones so that the files do not change")
    public static let endBackup = Operation<Empty, Empty>(.delete, "/v1/backup", "Let held operations run")
}

public struct ServerHealth: Codable, Sendable {
    public var status = "ok"
    public var version = hopsVersion
    public var readOnly: Bool

    public init(readOnly: Bool) { self.readOnly = readOnly }
}

public struct RunRequest: Codable, Sendable {
    public var id: String
    /// Seconds to wait for the end, at most 60.
    public var wait: Int?
}

/// The body of a 202 response.
public struct PendingRun: Codable, Sendable {
    public var id: String
    /// Nil while the operation waits for its turn, and for an operation that is not a job.
    public var job: JobRun?

    public init(id: String, job: JobRun?) { (self.id, self.job) = (id, job) }
}

public struct UploadRequest: Codable, Sendable { public var name: String? }

public struct DownloadRequest: Codable, Sendable { public var id: String }

public struct RecordsRequest: Codable, Sendable {
    /// The revision that the replica has.
    public var revision: String?

    public init(revision: String?) { self.revision = revision }
}

public struct RecordsReply: Codable, Sendable {
    public var revision: String
    /// Nil if the replica has this revision.
    public var records: [Value]?

    public init(revision: String, records: [Value]?) { (self.revision, self.records) = (revision, records) }
}

public struct BackupRequest: Codable, Sendable {
    /// Operations run again after this time, in case the backup never ends. The default is one hour.
    public var seconds: Int?

    public init(seconds: Int?) { self.seconds = seconds }
}
