// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Several servers on the files of one database.
struct WriterConflict: Sendable {
    var files: DatabaseFiles
    /// One for each service.
    var servers: [FileWriter]

    /// The most servers that can meet on one node.
    var count: Int {
        let sums: [Int] = servers.map { server in servers.filter(server.canMeet).map(\.count).reduce(0, +) }
        return sums.max() ?? 0
    }

    /// - Parameter found: the databases that were seen in the directories of `suspects`.
    static func all(among writers: [FileWriter], found: [DatabaseFiles]) -> [WriterConflict] {
        let byStorage: [SharedDirectory.Storage: [FileWriter]] = Dictionary(grouping: writers, by: \.directory.storage)
        var databases: [DatabaseFiles] = []
        for case .server(let files) in writers.map(\.role) { databases.append(files) }
        var seen: Set<SharedDirectory> = []
        return (databases + found).filter { seen.insert($0.directory).inserted }
            .map { WriterConflict(on: $0, among: byStorage[$0.directory.storage] ?? []) }
            .filter { $0.count > 1 }
    }

    /// The conflicts that a change of one app creates or makes worse. An app can keep or reduce those that it has.
    /// - Parameters:
    ///   - declared: the app's writers before the change, with those of stopped services.
    ///   - running: the same without them.
    ///   - others: the writers of other apps.
    static func added(
        by after: [FileWriter], declared: [FileWriter], running: [FileWriter], others: [FileWriter],
        found: [DatabaseFiles]
    ) -> [WriterConflict] {
        all(among: after + others, found: found).filter { conflict in
            conflict.count > max(conflict.count(among: declared), conflict.count(among: running + others))
        }
    }

    /// The directories of `candidates` that several tasks write to, and where only the files can reveal a database.
    static func suspects(of candidates: [FileWriter], among writers: [FileWriter]) -> [FileWriter] {
        let unknown: [SharedDirectory: [FileWriter]] = Dictionary(
            grouping: writers.filter { $0.role == .unknown }, by: \.directory)
        var seen: Set<SharedDirectory> = []
        return candidates.compactMap { writer in
            let sharing = unknown[writer.directory] ?? []
            guard writer.role == .unknown, tasks(of: sharing) > 1, seen.insert(writer.directory).inserted else {
                return nil
            }
            // A new app has no task yet, so only the other app shows which node has the host path.
            return writer.count > 1 ? writer : sharing.first { $0.app != writer.app } ?? writer
        }
    }

    private init(on files: DatabaseFiles, among writers: [FileWriter]) {
        self.files = files
        let known: [FileWriter] = writers.filter { writer in
            if case .server(let own) = writer.role { own.directory == files.directory } else { false }
        }
        let unknown: [FileWriter] = writers.filter { $0.role == .unknown && $0.directory.contains(files.directory) }
        guard known.isEmpty else {
            servers = Self.onePerService(known)
            return
        }
        // Any of them may be the server. Two with the same image and mount are then both servers.
        let groups: [[FileWriter]] = unknown.map { writer in
            Self.onePerService(unknown.filter { $0.image == writer.image && $0.target == writer.target })
        }
        servers = groups.max { Self.tasks(of: $0) < Self.tasks(of: $1) } ?? []
    }

    /// The number of servers on the same files at another time. A service counts even if it was not recognised then.
    private func count(among writers: [FileWriter]) -> Int {
        var earlier: WriterConflict = WriterConflict(on: files, among: writers)
        let unrecognised: [FileWriter] = writers.filter { writer in
            writer.role == .unknown && writer.directory.contains(files.directory)
                && servers.contains(where: writer.isSameService)
        }
        let known: [FileWriter] = earlier.servers.filter { $0.role != .unknown }
        // Without a recognised server, a guess about other services must not excuse the new ones.
        earlier.servers = Self.onePerService(known + unrecognised)
        return earlier.count
    }

    private static func tasks(of writers: [FileWriter]) -> Int { writers.map(\.count).reduce(0, +) }

    /// The containers of one task work together, and so do two mounts of one container.
    private static func onePerService(_ writers: [FileWriter]) -> [FileWriter] {
        var kept: [FileWriter] = []
        for writer in writers where !kept.contains(where: writer.isSameService) { kept.append(writer) }
        return kept
    }
}

extension WriterConflict {
    /// Such as "2 replicas of `shop/db`". The apps of other namespaces stay unnamed.
    func subject(in namespace: String) -> String {
        let names: [String] = servers.prefix(5).map { server in
            guard server.app.namespace == namespace else { return "an app of another namespace" }
            let name: String =
                server.service == server.app.name ? server.service : "\(server.app.name)/\(server.service)"
            return server.count > 1 ? "\(server.count) replicas of `\(name)`" : "`\(name)`"
        }
        return names.joined(separator: " and ")
    }

    /// Such as "the PostgreSQL files in volume data".
    var object: String { "the \(files.engine) files in \(files.directory)" }

    var remedy: String {
        if servers.count > 1 { return "stop one of them, give each its own volume, or mount the files read-only" }
        return "run one replica, or give each replica its own volume, such as data-{replica}"
    }
}
