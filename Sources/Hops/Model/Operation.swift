// SPDX-License-Identifier: Apache-2.0
/// Describes a verb of the store. The local client, the HTTP client, the server and OpenAPI all use this description.
public struct Operation<Request: Codable & Sendable, Reply: Codable & Sendable>: Sendable {
    public let info: OperationInfo

    /// - Parameters:
    ///   - path: each `{key}` is a top-level key of the request. GET and DELETE requests must be flat.
    ///   - access: by default GET reads, and all other methods write.
    ///   - job: the job type, such as `INSERT`, if the operation is long work.
    public init(
        _ method: OperationInfo.Method, _ path: String, _ summary: String, access: OperationInfo.Access? = nil,
        job: String? = nil
    ) {
        info = OperationInfo(
            method: method, path: path, summary: summary, access: access ?? (method == .get ? .read : .write),
            jobType: job, requestType: Request.self, replyType: Reply.self)
    }
}

public struct OperationInfo: Sendable {
    public enum Method: String, Sendable { case get = "GET", post = "POST", put = "PUT", delete = "DELETE" }
    public enum Access: Sendable { case read, write }

    public let method: Method
    public let path: String
    public let summary: String
    public let access: Access
    public let jobType: String?
    public let requestType: any (Codable & Sendable).Type
    public let replyType: any (Codable & Sendable).Type

    /// Unique among all operations.
    public var id: String { "\(method.rawValue) \(path)" }
}

/// A request or reply without content.
public struct Empty: Codable, Sendable { public init() {} }

/// An uploaded file, or a result to download. It can be used once.
public struct FileReference: Codable, Hashable, Sendable {
    public var id: String
    /// The user's name for the file. Use it for its extension and in messages, never as a path.
    public var name: String

    public init(id: String, name: String) {
        self.id = id
        self.name = name
    }
}

public enum ResultFormat: String, Codable, CaseIterable, Sendable {
    /// One JSON object per line.
    case jsonLines
    case csv, parquet
}

/// Any number of rows. A small JSON result is in `rows`, as objects; every other result is in `file`.
public struct RowResult: Codable, Sendable {
    public var columns: [Field]
    public var rowCount: Int64
    public var rows: [Value]?
    public var file: FileReference?
    /// For a view or a dataset, the columns that a model gets, in the order of an online vector.
    public var inputColumns: [String]?
    /// For a view or a dataset, the labels and the columns that are computed from them.
    public var labelColumns: [String]?

    public init(columns: [Field], rowCount: Int64, rows: [Value]? = nil, file: FileReference? = nil) {
        (self.columns, self.rowCount, self.rows, self.file) = (columns, rowCount, rows, file)
    }
}

/// A store, in this process or behind a server.
public protocol StoreClient: Sendable {
    /// Runs an operation to its end, also if it is a job.
    func call<Request, Reply>(_ operation: Operation<Request, Reply>, _ request: Request) throws -> Reply
    /// Makes a file available to one operation.
    /// - Parameter path: nil for standard input.
    func upload(_ path: String?) throws -> FileReference
    /// Passes the bytes of a result to `receive`, in chunks.
    func stream(_ file: FileReference, to receive: ([UInt8]) throws -> Void) throws
}
