// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsModel

/// A tree of files that can be browsed: HDFS, or the data of a store.
public protocol FileSystem {
    /// Passes on the entries of a directory, or the entry of a file.
    func list(_ path: TreePath, each receive: (FileEntry) throws -> Void) throws
    func usage(of path: TreePath) throws -> FileUsage
}

/// An absolute path without `.` and `..`.
public struct TreePath: Sendable, CustomStringConvertible {
    public private(set) var names: [String] = []

    /// A relative path starts at the root. Of a URL such as `hdfs://cluster/data`, only the path counts.
    public init(parsing text: String) throws {
        guard text.utf8.count <= 8000, !text.utf8.contains(0) else {
            throw HopsError(.invalid, "a path must have at most 8000 bytes, and no null byte")
        }
        let isURL = ["hdfs://", "hopsfs://", "webhdfs://"].contains(where: text.hasBytePrefix)
        for name in text.splitBytes(at: "/", omittingEmpty: false).dropFirst(isURL ? 3 : 0) {
            if name == ".." {
                guard names.popLast() != nil else { throw HopsError(.invalid, "the path `\(text)` leaves the root") }
            } else if name != "", name != "." {
                names.append(name)
            }
        }
    }

    public var description: String { "/" + names.joined(separator: "/") }

    func appending(_ name: String) -> TreePath {
        var path = self
        path.names.append(name)
        return path
    }

    var notFound: HopsError {
        HopsError(
            .notFound, "no such file or directory: `\(self)`", hint: "list its parent directory with `hops hdfs ls`")
    }
}

public struct FileEntry: Codable, Sendable {
    public var name: String
    public var path: String
    /// `file`, `directory` or `symlink`.
    public var type: String
    /// Bytes.
    public var size: Int64
    public var modified: Timestamp?
    /// Octal digits. This and the following properties are known only in HDFS.
    public var permission: String?
    public var owner: String?
    public var group: String?
    public var replication: Int64?

    init(_ path: TreePath, type: String, size: Int64 = 0, modified: Timestamp? = nil) {
        (name, self.path) = (path.names.last ?? "/", path.description)
        (self.type, self.size, self.modified) = (type, size, modified)
    }

    /// Such as `drwxr-xr-x`.
    public var modeText: String {
        let mode = permission.flatMap { Int($0, radix: 8) } ?? 0
        var letters = "rwxrwxrwx".enumerated().map { mode & (0o400 >> $0) != 0 ? $1 : "-" }
        if mode & 0o1000 != 0 { letters[8] = mode & 1 != 0 ? "t" : "T" }
        return (["directory": "d", "symlink": "l"][type] ?? "-") + String(letters)
    }
}

/// The sums for a path and everything below it.
public struct FileUsage: Codable, Sendable {
    public var path: String
    /// Bytes of content.
    public var size: Int64 = 0
    /// Bytes on disks, with all replicas.
    public var spaceConsumed: Int64 = 0
    public var files: Int64 = 0
    public var directories: Int64 = 0
}
