// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Orchestrator
internal import Store

/// Chooses the node on which each directory of a backup is restored, and keeps the services that mount it there. Pure.
struct DirectoryHomes: Sendable {
    private(set) var directories: [ImportReport.Directory] = []
    private let nodes: [NodeRow]

    /// - Parameters:
    ///   - paths: the directories in the backup.
    ///   - home: the node for standalone containers, and the first choice for the others.
    init(of paths: [String], for services: [(app: ObjectKey, spec: ServiceSpec)], nodes: [NodeRow], home: NodeID) {
        self.nodes = nodes
        let active = nodes.filter { $0.availability == .active && $0.liveness == .ready }
        let candidates = active.filter { $0.id == home } + active.filter { $0.id != home }
        var rest = paths.filter { path in services.contains { $0.spec.hostPaths.contains(path) } }
        while !rest.isEmpty {
            // The directories of one app stay together, because its services may also share volumes.
            var group = [rest.removeFirst()]
            var users: [(app: ObjectKey, spec: ServiceSpec)] = []
            while true {
                users = services.filter { service in group.contains(where: service.spec.mounts(hostDirectory:)) }
                let related = services.filter { service in users.contains { $0.app == service.app } }
                let more = rest.filter { path in related.contains { $0.spec.mounts(hostDirectory: path) } }
                guard !more.isEmpty else { break }
                group += more
                rest.removeAll(where: more.contains)
            }
            let suitable = candidates.first { node in users.allSatisfy { Scheduler.suits($0.spec, node) } }
            let node = users.contains { $0.spec.standalone != nil } ? home : suitable?.id ?? home
            for path in group {
                let apps = Set(users.filter { $0.spec.mounts(hostDirectory: path) }.map(\.app))
                let isWritten = users.flatMap(\.spec.mounts).contains {
                    !$0.readOnly && $0.hostPath?.isWithin(directory: path) == true
                }
                directories.append(
                    ImportReport.Directory(path: path, apps: apps.sorted(), node: node, isReadOnly: !isWritten))
            }
        }
    }

    /// A restored service has not written on any node yet, so a cluster of several nodes needs a constraint.
    /// - Returns: notes about that, and about the host paths that do not come back.
    func fit(_ spec: inout ServiceSpec, of app: ObjectKey, isCopy: Bool) -> [String] {
        let subject = "service `\(spec.name)` of `\(app)`"
        var notes: [String] = []
        for path in spec.hostPaths where !path.isSystemPath {
            guard !directories.contains(where: { path.isWithin(directory: $0.path) }) else { continue }
            let why = isCopy ? "a copy restores no host paths" : "its files are not in the backup"
            notes.append("the host path `\(path)` of \(subject) is left out: \(why)")
        }
        guard nodes.count > 1, spec.standalone == nil,
            let directory = directories.first(where: { spec.mounts(hostDirectory: $0.path) }),
            let node = nodes.first(where: { $0.id == directory.node })
        else { return notes }
        let constraint = "node.hostname == \(node.name)"
        var placement = spec.placement ?? Placement()
        if !placement.constraints.contains(constraint) { placement.constraints.append(constraint) }
        spec.placement = placement
        return notes + ["\(subject) runs only on node `\(node.name)`, which has `\(directory.path)`"]
    }
}
