// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
internal import FoundationEssentials
internal import Glibc
package import Model
internal import Programs
package import Raft
package import RaftLog
internal import Store
internal import Synchronization

/// Who this node is, and the lock that keeps a second daemon off its data.
///
/// The id is made once per data directory: an empty directory is a new node.
package final class NodeIdentity: Sendable {
    package let id: NodeID
    package let name: String
    package let clusterID: String
    /// Of the cluster whose place this one took; nil when it took none's.
    package let formerClusterID: String?
    package let member: MemberID
    /// The node has begun a log in an earlier run; if it is gone, so are its votes.
    package let hasLog: Bool
    package let joined: NodeFile.JoinedCluster?
    package let standaloneAddress: String?
    /// The machine's name when the node bears an older one of it, as it does in a cluster.
    package let newHostName: String?
    private let directory: String
    private let lock: DirectoryLock
    private let fileLock = Mutex<Void>(())
    /// Its presence keeps this node from ever voting again under its id.
    private let mark: String
    package static let markName = "quarantine"
    private static let replacement =
        "give the machine an empty data directory and a new member id; the other members have all the data. This "
        + "node may have lost votes and acknowledgements, so it must not continue under its current id"

    /// Takes the lock and reads or makes the identity.
    /// - Parameter peers: the cluster this node is to belong to; nil for a node that makes one of its own.
    /// - Throws: `DaemonError` when another daemon holds the directory, it cannot be used, or it is another node's.
    package convenience init(dataDirectory: String, name wanted: String?, peers: PeerConfiguration? = nil) throws {
        try self.init(try DirectoryLock(dataDirectory), dataDirectory: dataDirectory, name: wanted, peers: peers)
    }

    /// The same under a lock that is held already.
    package init(_ lock: DirectoryLock, dataDirectory: String, name wanted: String?, peers: PeerConfiguration? = nil)
        throws
    {
        let file = try Self.readOrMake(dataDirectory, wanted, peers)
        self.lock = lock
        mark = "\(dataDirectory)/\(Self.markName)"
        directory = dataDirectory
        // An older file does not say so. This other file is made only after the log.
        hasLog = file.hasLog ?? pathExists(KnownIncarnations.path(dataDirectory))
        id = file.id
        name = file.name
        clusterID = file.clusterId
        formerClusterID = file.formerClusterId
        member = file.memberId
        joined = file.joined
        standaloneAddress = file.standaloneAddress
        let host = Self.hostName()
        newHostName = wanted == nil && file.host.map { $0 != host } ?? false ? host : nil
    }

    private static func readOrMake(
        _ dataDirectory: String, _ wanted: String?, _ peers: PeerConfiguration?
    ) throws -> NodeFile {
        if let reason = fileContents("\(dataDirectory)/\(markName)") {
            throw DaemonError(
                "the data directory `\(dataDirectory)` is quarantined: \(String(utf8: reason))",
                hint: replacement)
        }
        try NodeDirectory.refuseUnfinished(dataDirectory)
        if pathExists("\(dataDirectory)/\(NodeFile.fileName)") {
            var file: NodeFile = try readFile(dataDirectory)
            if let peers {
                try check(file, peers, dataDirectory)
            } else if let wanted, file.joined == nil, file.name != label(wanted) {
                // A node that is alone may get another name: no other node knows it by the old one.
                file.name = label(wanted)
                file.host = nil
                try file.write(dataDirectory)
            } else if wanted == nil, let changed = file.following(host: hostName()) {
                file = changed
                try file.write(dataDirectory)
            }
            return file
        }
        var generator = SystemRandomNumberGenerator()
        let file = NodeFile(
            id: NodeID(IdentifierMaker.make(using: &generator)), name: peers?.own.name ?? label(wanted ?? hostName()),
            host: peers == nil && wanted == nil ? hostName() : nil,
            clusterId: peers?.clusterID ?? IdentifierMaker.make(using: &generator),
            memberId: peers?.own.id ?? UInt64.random(in: 1...(1 << 50), using: &generator))
        try file.write(dataDirectory)
        return file
    }

    /// A directory says whose it is; taking it for another node's would mix two histories.
    private static func check(
        _ file: NodeFile, _ peers: PeerConfiguration, _ dataDirectory: String
    ) throws(DaemonError) {
        guard file.clusterId == peers.clusterID else {
            throw DaemonError(
                "the data directory `\(dataDirectory)` belongs to cluster `\(file.clusterId)`, but the peer list is "
                    + "for cluster `\(peers.clusterID)`",
                hint: "specify this node's own --data-dir, or an empty directory for a new node")
        }
        guard file.memberId == peers.own.id, file.name == peers.own.name else {
            throw DaemonError(
                "the data directory `\(dataDirectory)` belongs to node `\(file.name)` (member \(file.memberId)), but "
                    + "the peer list specifies `\(peers.own.name)` (member \(peers.own.id))",
                hint: "specify this node's own --data-dir, or an empty directory for a new node")
        }
    }

    /// Records, durably, that there is a log now: before anything is promised in it.
    package func logBegun() throws { try record(hasLog: true) }

    /// Records that there is none: this node observes, and has promised nothing.
    package func observes() throws { try record(hasLog: false) }

    private func record(hasLog: Bool) throws { try updateFile { $0.hasLog = hasLog } }

    /// Changes `node.json` atomically. This object keeps its values; the node reads the file when it starts again.
    package func updateFile(_ change: (inout NodeFile) -> Void) throws {
        try fileLock.withLock { _ in
            var file: NodeFile = try Self.readFile(directory)
            let before: NodeFile = file
            change(&file)
            if file != before { try file.write(directory) }
        }
    }

    private static func readFile(_ dataDirectory: String) throws -> NodeFile {
        do { return try NodeFile.read(dataDirectory) } catch { throw DaemonError(error.detail, hint: error.hint) }
    }

    /// The address of this node while it runs.
    package var address: String {
        if let joined { return joined.advertise }
        if let standaloneAddress, !HostAddresses.lacks(standaloneAddress) { return standaloneAddress }
        return HostAddresses.primary()
    }

    /// What to end with when state and log do not go together; nil for damage and for trouble with the disk.
    /// Nothing was changed: the node is itself again once what is missing is back.
    package func refusal(of error: LogError) -> DaemonError? {
        switch error.code {
        case .missing:
            DaemonError(
                "\(error.message) (expected in `\(directory)/log`)",
                hint: "check that its disk is mounted and put the original log back, never an older copy. Without "
                    + "it, the node may have lost votes and acknowledgements and must not continue under its "
                    + "current id: give the machine an empty data directory and, in a cluster, a new member "
                    + "id. Restore a single node from a snapshot: hivemind cluster backup snapshot restore FILE")
        case .stateBehind:
            DaemonError(
                "\(error.message); see `\(directory)/state.sqlite`",
                hint:
                    "check that its disk is mounted and put state.sqlite back with its -wal file, or copy this "
                    + "node's latest snapshot into `\(directory)/snapshots` and remove state.sqlite; if both are "
                    + "lost, give the machine an empty data directory and a new member id")
        default: nil
        }
    }

    /// Marks the directory, durably, as one that must not be used as this member any more.
    /// - Returns: the error to end with.
    package func quarantine(_ damage: LogError) throws -> DaemonError {
        try replaceFile(mark, with: damage.message.utf8)
        return DaemonError("this node is now quarantined: \(damage.message)", hint: Self.replacement)
    }

    /// As the kernel has it.
    package static func hostName() -> String {
        var buffer = [CChar](repeating: 0, count: 256)
        gethostname(&buffer, 255)
        return String(utf8: buffer.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) })
    }

    /// A name as one DNS label.
    package static func label(_ text: String) -> String {
        let short = text.split(separator: ".").first.map(String.init) ?? ""
        let mapped = short.lowercased().map { $0.isASCIIAlphanumeric() ? $0 : "-" }
        let trimmed = String(mapped).split(separator: "-").joined(separator: "-")
        return trimmed.isEmpty ? "node" : String(trimmed.prefix(40))
    }
}

/// Keeps every other daemon off a data directory, for as long as it lives.
package final class DirectoryLock: Sendable {
    private let lock: FileLock

    /// Makes the directory when there is none.
    /// - Throws: `DaemonError` when another daemon holds it, or it cannot be used.
    package init(_ dataDirectory: String) throws(DaemonError) {
        do {
            try createDirectories(dataDirectory)
        } catch {
            throw DaemonError("cannot create the data directory `\(dataDirectory)`: \(error)")
        }
        do { lock = try FileLock(dataDirectory + "/lock", creates: true) } catch {
            guard error.isTaken else { throw DaemonError("\(error)") }
            throw DaemonError(
                "another daemon is using `\(dataDirectory)`",
                hint: "stop that daemon first, or start this daemon with its own --data-dir and --socket")
        }
    }
}
