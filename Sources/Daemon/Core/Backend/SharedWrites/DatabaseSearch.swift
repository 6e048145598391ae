// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Logging
internal import Model
internal import Replication
internal import Store
internal import VolumeData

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

extension NodeBackend {
    private static let searchesMax: Int = 32

    /// Asks the nodes for the databases in the directories of these writers.
    /// - Returns: nothing for a directory that cannot be read in time. The specs alone then decide.
    func databases(in writers: [FileWriter], within deadline: Duration) async -> [DatabaseFiles] {
        await withTaskGroup(of: DatabaseFiles?.self) { group in
            for writer in writers.prefix(Self.searchesMax) {
                group.addTask { [self] in
                    await result(within: deadline) { [self] in await database(in: writer, within: deadline) } ?? nil
                }
            }
            var found: [DatabaseFiles] = []
            for await files in group {
                if let files { found.append(files) }
            }
            return found.sorted { "\($0.directory)" < "\($1.directory)" }
        }
    }

    private func database(in writer: FileWriter, within deadline: Duration) async -> DatabaseFiles? {
        var search: DatabaseSearch = DatabaseSearch()
        do {
            guard let node = try await state.read({ [own = identity.id] in try Self.node(of: writer, own: own, $0) })
            else { return nil }
            while let path = search.next() {
                let directory: SharedDirectory = writer.directory.appending(path)
                guard let call = Self.listing(of: directory) else { return nil }
                let answer: VolumeCall.Answer = try await calls.ask(call, ofAny: node, deadline: deadline)
                if let engine = search.note(answer.files?.items ?? [], at: path) {
                    return DatabaseFiles(engine: engine.name, directory: directory)
                }
            }
        } catch {
            log.debug(
                "cannot look for database files", metadata: ["directory": "\(writer.directory)", "error": "\(error)"])
        }
        return nil
    }

    private static func listing(of directory: SharedDirectory) -> VolumeCall? {
        switch directory.storage {
        case .volume(let key): .listFiles(key, path: directory.pathText)
        case .host: .listHostFiles(path: directory.pathText)
        case .nfs: nil
        }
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
