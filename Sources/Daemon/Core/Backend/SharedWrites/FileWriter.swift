// SPDX-License-Identifier: Apache-2.0
internal import Model

/// A directory that containers can share.
struct SharedDirectory: Hashable, Sendable, CustomStringConvertible {
    enum Storage: Hashable, Sendable {
        case volume(ObjectKey)
        /// The file system of whichever node runs the task.
        case host
        case nfs(server: String)
    }

    var storage: Storage
    /// The parts of the path from the root of the storage.
    var path: [String] = []

    static func parts(of path: String) -> [String] { path.split(separator: "/").filter { $0 != "." }.map(String.init) }

    var pathText: String { "/" + path.joined(separator: "/") }

    var description: String {
        switch storage {
        case .volume(let key): "volume \(key.name)"
        case .host: "host path \(pathText)"
        case .nfs(let server): "NFS export \(server):\(pathText)"
        }
    }

    func appending(_ parts: [String]) -> SharedDirectory { SharedDirectory(storage: storage, path: path + parts) }

    func contains(_ other: SharedDirectory) -> Bool { storage == other.storage && other.path.starts(with: path) }
}

/// The data directory of a database.
struct DatabaseFiles: Hashable, Sendable {
    var engine: String
    var directory: SharedDirectory
}

/// One writable mount of a service, and the number of tasks that can have it at the same time.
struct FileWriter: Hashable, Sendable {
    enum Role: Hashable, Sendable {
        case server(DatabaseFiles)
        case harmless
        /// Only the files can show whether it is a server.
        case unknown
    }

    var app: ObjectKey
    var service: String
    var image: String
    var target: String
    var directory: SharedDirectory
    var role: Role
    var count: Int
    /// The values that its placement constraints require of a node.
    var pins: [PlacementConstraint.Field: String]

    /// Whether it writes nothing that `earlier` did not, with no more tasks.
    func isCovered(by earlier: FileWriter) -> Bool {
        var same: FileWriter = self
        same.count = earlier.count
        return count <= earlier.count && same == earlier
    }

    /// Each node has its own host paths.
    func canMeet(_ other: FileWriter) -> Bool {
        directory.storage != .host || pins.allSatisfy { other.pins[$0.key] ?? $0.value == $0.value }
    }

    func isSameService(as other: FileWriter) -> Bool { app == other.app && service == other.service }
}
