// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs
package import Replication

/// Another identity for this node, because it founds, joins or leaves a cluster: written while the node runs, carried out when
/// it starts again. After a crash at any point the node has either its old identity or the new one, never a mixture.
package struct IdentityChange: Codable, Hashable {
    package enum Kind: String, Codable {
        /// A node that is alone lets others in. Everything stays.
        case found
        /// A node that is alone becomes another cluster's. What it had as a cluster of one is deleted.
        case join
        /// A node of a cluster becomes one that is alone and new.
        case leave
        /// A node whose cluster lost its quorum moves to the cluster that was made from a survivor. Everything but its
        /// log stays.
        case succeed
    }

    private static let directoryName = "turn"

    package var kind: Kind
    /// Nil for `leave`.
    package var node: NodeFile?

    package init(kind: Kind, node: NodeFile? = nil) {
        self.kind = kind
        self.node = node
    }

    /// Where the files of the coming identity are put before `write`.
    package static func files(_ dataDirectory: String) throws -> ClusterFiles {
        let directory = "\(dataDirectory)/\(directoryName)"
        try remove(directory)
        guard mkdir(directory, 0o700) == 0 else {
            throw DaemonError("cannot create `\(directory)`: \(String(cString: strerror(errno)))")
        }
        return ClusterFiles(directory: directory + "/" + ClusterFiles.directoryName)
    }

    /// From here on the next start carries it out.
    package func write(_ dataDirectory: String) throws {
        let directory = "\(dataDirectory)/\(Self.directoryName)"
        if mkdir(directory, 0o700) != 0, errno != EEXIST {
            throw DaemonError("cannot create `\(directory)`: \(String(cString: strerror(errno)))")
        }
        try replaceFile(directory + "/turn.json", with: try JSON.encode(self, pretty: true))
    }

    /// Carries out what was written, if anything was. Under the directory's lock, before anything else is read.
    package static func finish(_ dataDirectory: String) throws {
        let directory = "\(dataDirectory)/\(directoryName)"
        guard let data = FileManager.default.contents(atPath: directory + "/turn.json") else {
            return try remove(directory)
        }
        let change: IdentityChange
        do { change = try JSON.decode(IdentityChange.self, from: data) } catch {
            throw DaemonError("cannot read `\(directory)/turn.json`: \(error)", hint: "restore it from a backup")
        }
        let identity = "\(dataDirectory)/\(ClusterFiles.directoryName)"
        if change.kind == .succeed {
            // The log holds votes and acknowledgements for a cluster that no longer exists.
            try remove("\(dataDirectory)/log")
        } else if change.kind != .found {
            // The history names apps of the cluster that was.
            let kept = [
                NodeDirectory.scheduledName, NodeDirectory.manualName, DaemonConfiguration.metricsDirectoryName,
                NodeDirectory.logCopiesName,
            ]
            for name in NodeDirectory.stateNames + kept where name != NodeFile.fileName {
                try remove("\(dataDirectory)/\(name)")
            }
            try remove(KnownIncarnations.path(dataDirectory))
            try setVolumesAside(in: "\(dataDirectory)/volumes")
        }
        if change.kind == .leave {
            try remove(identity)
            try remove("\(dataDirectory)/\(NodeFile.fileName)")
        }
        if let node = change.node {
            let coming = directory + "/" + ClusterFiles.directoryName
            if access(coming, F_OK) == 0 {
                try remove(identity)
                guard rename(coming, identity) == 0 else {
                    throw DaemonError("cannot move `\(coming)`: \(String(cString: strerror(errno)))")
                }
            }
            try node.write(dataDirectory)
        }
        try remove(directory + "/turn.json")
        try remove(directory)
    }

    /// The new state knows none of the volumes on this disk. As old copies they are listed again, and no volume of the same name
    /// starts with their data.
    private static func setVolumesAside(in root: String) throws {
        func entries(_ path: String) throws -> [String] {
            guard access("\(path)/.", F_OK) == 0 else { return [] }
            return try FileManager.default.contentsOfDirectory(atPath: path).filter {
                (try? Validation.name($0, kind: "volume")) != nil
            }
        }
        for namespace in try entries(root) {
            let folder = "\(root)/\(namespace)"
            for name in try entries(folder) where OldCopyName.origin(of: name) == nil {
                let copy = OldCopyName.make(for: name, at: Clock.now()) { access("\(folder)/\($0)", F_OK) == 0 }
                guard rename("\(folder)/\(name)", "\(folder)/\(copy)") == 0 else {
                    throw DaemonError("cannot rename `\(folder)/\(name)`: \(String(cString: strerror(errno)))")
                }
            }
            if access("\(folder)/.", F_OK) == 0 { try NodeDirectory.syncDirectory(folder) }
        }
    }

    private static func remove(_ path: String) throws {
        guard access(path, F_OK) == 0 else { return }
        try FileManager.default.removeItem(atPath: path)
    }
}
