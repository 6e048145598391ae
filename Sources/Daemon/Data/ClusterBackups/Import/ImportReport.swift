// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What an import brings, and the data that each app needs before it starts. `source` is the name in the old cluster.
struct ImportReport: Hashable, Codable, Sendable {
    struct Image: Hashable, Codable, Sendable {
        /// As nodes store it, with its owner.
        var name: String
        var digest: String?
    }

    struct App: Hashable, Codable, Sendable {
        var key: ObjectKey
        var source: ObjectKey
        /// A user had stopped it, or it had done its work. A restore must not start it.
        var staysStopped: Bool
        /// The services that a user had stopped while the others ran.
        var stoppedServices: [String]
        /// Without the volumes of database replicas.
        var volumes: [String]
        /// Its own databases, and those whose secrets it uses.
        var databases: [String]
        var images: [Image]
        /// For a standalone container: the only node on which it can run.
        var node: NodeID?
    }

    struct Volume: Hashable, Codable, Sendable {
        var key: ObjectKey
        var source: ObjectKey
        /// The data whose backups restore it.
        var sourceData: DataID?
        /// False if no task had used it yet, or if it holds a model, which is downloaded again.
        var hasData: Bool
        var oldNode: String?
        /// It has the files of the last primary of a database whose app was removed.
        var isOfRemovedDatabase: Bool = false
    }

    struct Database: Hashable, Codable, Sendable {
        var key: ObjectKey
        var source: ObjectKey
        var app: String
        var service: String
        /// With the placeholder for the replica.
        var volume: String
        /// The data whose backups restore it.
        var sourceId: String
        var id: String
    }

    /// A directory of a Compose project that the backup has.
    struct Directory: Hashable, Codable, Sendable {
        var path: String
        /// Not empty.
        var apps: [ObjectKey]
        var node: NodeID
        var isReadOnly: Bool?
    }

    var apps: [App] = []
    var volumes: [Volume] = []
    var databases: [Database] = []
    var directories: [Directory] = []
    /// What was changed or left out, for people.
    var notes: [String] = []
}
