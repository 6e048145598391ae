// SPDX-License-Identifier: Apache-2.0
public import HopsModel

public enum StorageOperations {
    public static let status = Operation<Empty, StorageStatus>(
        .get, "/v1/storage", "Get the disk space and the size of the project's data files")
    public static let list = Operation<StorageRequest, [FileEntry]>(
        .get, "/v1/storage/entries", "List the project's data files in a directory")
    public static let usage = Operation<StorageRequest, FileUsage>(
        .get, "/v1/storage/usage", "Sum up the project's data files below a path")
}

public struct StorageRequest: Codable, Sendable {
    /// The default is the root.
    public var path: String?
}

/// Sizes are bytes. The capacity and the remaining space are those of the store's disk.
public struct StorageStatus: Codable, Sendable {
    public var project: String
    public var capacity: Int64
    public var used: Int64
    public var remaining: Int64
    public var files: Int64
}

/// The data files of a project, in a local store or on a server.
public struct StoreFiles: FileSystem {
    private let client: any StoreClient

    public init(_ client: any StoreClient) { self.client = client }

    public func list(_ path: TreePath, each receive: (FileEntry) throws -> Void) throws {
        try client.call(StorageOperations.list, StorageRequest(path: path.description)).forEach(receive)
    }

    public func usage(of path: TreePath) throws -> FileUsage {
        try client.call(StorageOperations.usage, StorageRequest(path: path.description))
    }
}
