// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Idioms
internal import Logging
package import Model
package import Store

/// Looks for the files of a database in a directory and just below it.
struct DatabaseSearch: Sendable {
    private var pending: [[String]] = [[]]
    private var listings: Int = 0

    private static let listingsMax: Int = 12
    private static let depthMax: Int = 3
    private static let usualNames: [String] = [
        "data", "db", "docker", "main", "maria", "mongo", "mysql", "pg", "postgres", "redis",
    ]

    /// The next path to list; nil at the end of the search.
    mutating func next() -> [String]? {
        guard !pending.isEmpty, listings < Self.listingsMax else { return nil }
        listings += 1
        return pending.removeFirst()
    }

    /// - Returns: the database whose data directory this is.
    mutating func note(_ entries: [VolumeFileView], at path: [String]) -> DatabaseEngine? {
        if let engine = DatabaseEngine.owning(entries.map(\.name)) { return engine }
        guard path.count < Self.depthMax else { return nil }
        let visible: [VolumeFileView] = entries.filter { !$0.name.hasPrefix(".") && $0.name != "lost+found" }
        // No server runs on a copy among the backups of an app.
        for entry in visible where entry.kind == .directory && !entry.name.contains("backup") {
            let isUsual: Bool = Self.usualNames.contains { entry.name.hasPrefix($0) }
            if isUsual || visible.count == 1 { pending.append(path + [entry.name]) }
        }
        return nil
    }
}

/// Lists a directory on a node: in a volume, or on the host if `volume` is nil.
package typealias DirectoryListing =
    @Sendable (_ volume: ObjectKey?, _ path: String, NodeRow, _ deadline: Duration) async throws -> [VolumeFileView]

struct DatabaseFinder: Sendable {
    let backend: NodeBackend

    init(_ backend: NodeBackend) { self.backend = backend }

    private static let searchesMax: Int = 32

    /// Asks the nodes for the databases in the directories of these writers.
    /// - Returns: nothing for a directory that cannot be read in time. The specs alone then decide.
    func databases(in writers: [FileWriter], within deadline: Duration) async -> [DatabaseFiles] {
        let found: [DatabaseFiles?] = await writers.prefix(Self.searchesMax).concurrentMap { writer in
            await result(within: deadline) { await database(in: writer, within: deadline) } ?? nil
        }
        return found.compactMap { $0 }.sorted { "\($0.directory)" < "\($1.directory)" }
    }

    private func database(in writer: FileWriter, within deadline: Duration) async -> DatabaseFiles? {
        let volume: ObjectKey?
        switch writer.directory.storage {
        case .volume(let key): volume = key
        case .host: volume = nil
        case .nfs: return nil
        }
        var search = DatabaseSearch()
        do {
            guard
                let node = try await backend.state.read({ [own = backend.identity.id] in
                    try Self.node(of: writer, own: own, $0)
                })
            else { return nil }
            while let path = search.next() {
                let directory: SharedDirectory = writer.directory.appending(path)
                let entries = try await backend.listDirectory(volume, directory.pathText, node, deadline)
                if let engine = search.note(entries, at: path) {
                    return DatabaseFiles(engine: engine.name, directory: directory)
                }
            }
        } catch {
            backend.log.debug(
                "cannot look for database files", metadata: ["directory": "\(writer.directory)", "error": "\(error)"])
        }
        return nil
    }

    /// The node that has a writer's files; nil if there is none yet, or if it is down.
    private static func node(of writer: FileWriter, own: NodeID, _ view: StateView) throws -> NodeRow? {
        let nodes: [NodeRow] = try view.nodes()
        let home: NodeID?
        if case .volume(let key) = writer.directory.storage {
            home = try view.volume(key)?.node
        } else {
            home = try view.tasks(app: writer.app).last { $0.service == writer.service }?.node
        }
        let id: NodeID? = home ?? (nodes.count == 1 ? own : nil)
        return nodes.first { $0.id == id && ($0.liveness != .down || $0.id == own) }
    }
}
