// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
internal import FoundationEssentials
package import Model
internal import Raft
package import RaftLog
package import Store

/// The cluster state in a data directory, if an old release stored it. Only the methods that say so change a file.
package struct OldNodeState {
    /// The folder in the data directory that has the files as the old release left them.
    package static let copyName: String = "before-\(FeatureLevel.newest.release)"

    package let level: Int
    /// The converted state, in memory.
    package let preview: StateMachine
    private let path: String
    /// Set if the state's file is lost or empty, so that the node starts from this snapshot.
    private let start: (snapshot: SnapshotManifest, store: SnapshotStore)?

    /// Nil if the directory has no state, or one that needs no conversion.
    package init?(dataDirectory: String) throws {
        path = dataDirectory
        var file: String = dataDirectory + "/state.sqlite"
        let stored: (level: Int, appliedIndex: UInt64)? = try StateMigration.inspect(file: file)
        var level: Int? = stored?.level
        var start: (snapshot: SnapshotManifest, store: SnapshotStore)?
        if stored?.appliedIndex ?? 0 == 0, pathExists(dataDirectory + "/snapshots") {
            let store: SnapshotStore = try SnapshotStore(path: dataDirectory + "/snapshots")
            if let snapshot = store.newest {
                start = (snapshot, store)
                level = snapshot.schemaVersion
                file = store.file(of: snapshot)
            }
        }
        guard let level, StateMigration.isOld(level: level) else { return nil }
        self.level = level
        self.start = start
        preview = try StateMigration.preview(file: file)
    }

    /// Whether no other node has a copy of this state. The log may know of members that the state does not.
    package func isAlone() throws -> Bool {
        let (nodes, meta): ([NodeRow], MetaRow) = try preview.read { (try $0.nodes(), try $0.meta()) }
        var configuration: ConfigurationPoint = meta.configuration
        if try hasLog(), let logged = try LogInspector.inspect(try logDirectory()).recovered?.configurations.last,
            logged.index > configuration.index
        {
            configuration = logged
        }
        return nodes.count <= 1 && configuration.membership.members.count <= 1
    }

    /// Names the ways to upgrade. An old `cluster upgrade` prints only the last 400 characters of it.
    package func refusal() throws -> DaemonError {
        let (previous, own): (String, String) = (FeatureLevel.previous.release, FeatureLevel.newest.release)
        let direct: String =
            if try isAlone() {
                "; or install \(own) on this single node by hand"
            } else if try NodeFile.read(path).joined != nil {
                "; or stop all daemons, install \(own), run `hivemind cluster recover` on the node with the newest "
                    + "log, and start all"
            } else {
                ""
            }
        return DaemonError(
            "this cluster has feature level \(level), too old for a rolling upgrade to \(own): nothing was changed",
            hint: "upgrade all nodes to \(previous) first, and wait for level \(FeatureLevel.previous.rawValue)"
                + direct)
    }

    /// Saves the node's state, log and snapshots in `copyName`.
    package func saveCopy(in directory: NodeDirectory) throws {
        // A copy from an earlier attempt may be outdated. The files themselves are still unconverted.
        try directory.removeTree("\(path)/\(Self.copyName)")
        try directory.requireFree(
            directory.bytes(of: NodeDirectory.stateNames) + Self.conversionBytes(in: directory),
            to: "save a copy of the cluster state and convert it")
        try directory.copy(NodeDirectory.stateNames, to: Self.copyName)
    }

    /// The conversion rewrites the largest tables twice, in one transaction.
    package static func conversionBytes(in directory: NodeDirectory) -> Int64 {
        4 * directory.bytes(of: ["state.sqlite"])
    }

    /// Opens the log, which repairs what a crash left. Nil for a node that has none.
    package func openLog() throws -> LogFile? {
        guard try hasLog() else { return nil }
        return try LogFile(directory: try logDirectory(), minimumIndex: try preview.read { try $0.meta().appliedIndex })
    }

    /// Converts the file, and applies the rest of the log. Only for a node that decides alone, so that every entry counts.
    /// - Returns: the state, and the rejections among those entries.
    package func convert(applying log: LogFile?) throws -> (state: StateMachine, rejected: [Problem]) {
        let state: StateMachine = try StateMachine(path: path + "/state.sqlite")
        if let start { try state.install(start.snapshot, from: start.store) }
        var rejected: [Problem] = []
        var next: UInt64 = try state.read { try $0.meta().appliedIndex } + 1
        while let log, next <= log.extent.last.index {
            let entries: [Entry] = try log.entries(next..<log.extent.last.index + 1, bytesMax: 4 << 20)
            rejected += try state.applyOldEntries(entries)
            next += UInt64(entries.count)
        }
        try state.clearSuspicions()
        _ = try state.checkpoint()
        return (state, rejected)
    }

    /// Makes the node start from another node's snapshot. Its own snapshots must not take that place.
    package func discard(in directory: NodeDirectory) throws {
        try directory.removeTree(path + "/snapshots")
        try NodeDirectory.syncDirectory(path)
        let file: String = path + "/state.sqlite"
        if try StateMigration.inspect(file: file) != nil { try StateMigration.migrateUntilSnapshot(file: file) }
    }

    private func hasLog() throws -> Bool {
        guard pathExists(path + "/log") else { return false }
        return try FileManager.default.contentsOfDirectory(atPath: path + "/log").contains { $0.hasSuffix(".log") }
    }

    private func logDirectory() throws -> POSIXLogDirectory { try POSIXLogDirectory(path: path + "/log") }
}
