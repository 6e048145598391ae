// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import VolumeData

/// Decides which host paths the cluster's backups include, and from which node. Pure.
struct HostPathPlan: Sendable {
    /// A mount of a service or schedule.
    struct Use: Sendable {
        var path: String
        var app: ObjectKey
        /// The directory of the app's Compose project, if it is known.
        var project: String?
        /// The nodes that have tasks of the service.
        var nodes: [String] = []
        var isWritten: Bool = true
        /// All nodes have the same files there.
        var isShared: Bool = false
    }

    var uses: [Use] = []
    /// By node and path.
    var facts: [String: [String: HostPathFacts]] = [:]
    /// The paths that have been backed up before, each with its node if that is still a member.
    var earlier: [String: String?] = [:]
    var excluded: Set<String> = []
    var included: Set<String> = []
    /// A backup of a directory that contains one of these would copy itself. By node.
    var dataDirectories: [String: String] = [:]
    var target: String?
    var level: FeatureLevel = .newest

    /// Sorted by path. A path inside a directory that is backed up has no entry of its own.
    var paths: [HostPath] {
        var found: [HostPath] = []
        for (path, uses) in Dictionary(grouping: uses, by: \.path).sorted(by: { $0.key < $1.key }) {
            let isOfProject = earlier[path] != nil || uses.contains { $0.project.map(path.isWithin) == true }
            let isWritten = uses.contains(where: \.isWritten)
            guard isOfProject || isWritten && !path.isSystemPath else { continue }
            let apps = Set(uses.map(\.app)).sorted()
            var nodes = holders(of: path, uses)
            // One copy stands for all.
            if uses.allSatisfy({ $0.isShared || !$0.isWritten }) { nodes = Array(nodes.prefix(1)) }
            for node in nodes.isEmpty ? [nil] : nodes.map(Optional.some) {
                var entry = HostPath(path: path, apps: apps, node: node, facts: facts(of: path, on: node))
                guard entry.facts?.kind != .special else { continue }
                let outer = found.firstIndex { $0.leftOut == nil && path.isWithin(directory: $0.path) }
                if let outer, Self.contains(found[outer], entry) {
                    found[outer].apps += apps.filter { !found[outer].apps.contains($0) }
                    if isWritten { found[outer].isWritten = true }
                    continue
                }
                (entry.isExcluded, entry.isWritten) = (excluded.contains(path), isWritten)
                entry.leftOut = obstacle(entry, outer: outer.map { found[$0] })
                if entry.leftOut == nil, !isOfProject, !included.contains(path) {
                    entry.canBeIncluded = true
                    entry.leftOut = Reason(
                        .stopped, "it is not in the directory of a Compose project",
                        advice: "\(FixAction(.clusterBackupInclude, [path]))")
                }
                found.append(entry)
            }
        }
        return found
    }

    /// The nodes whose copy of the path is in use, or else the one that has it. The node of its backups comes first.
    private func holders(of path: String, _ uses: [Use]) -> [String] {
        let last: String? = earlier[path] ?? nil
        let running = Set(uses.flatMap(\.nodes)).sorted().filter { facts[$0]?[path]?.kind != .missing }
        guard running.isEmpty else { return running.filter { $0 == last } + running.filter { $0 != last } }
        if let last, facts[last]?[path]?.kind != .missing { return [last] }
        return facts.keys.sorted().filter { facts[$0]?[path].map { $0.kind != .missing } ?? false }
    }

    private func facts(of path: String, on node: String?) -> HostPathFacts? {
        guard let node else { return facts.values.compactMap { $0[path] }.first }
        return facts[node]?[path]
    }

    private static func contains(_ outer: HostPath, _ inner: HostPath) -> Bool {
        guard inner.node == nil || inner.node == outer.node else { return false }
        guard let directory = outer.facts, let facts = inner.facts, facts.kind != .missing else { return true }
        return facts.resolved.isWithin(directory: directory.resolved)
    }

    private func obstacle(_ entry: HostPath, outer: HostPath?) -> Reason? {
        func reason(_ message: String, _ hint: String? = nil) -> Reason { Reason(.stopped, message, hint: hint) }
        let volume = "hivemind volume import NAME \(entry.path)\(entry.key.namespaceFlag)"
        if entry.isExcluded { return reason("an admin has excluded it") }
        if entry.facts?.kind == .file || !entry.isWritten, level < .level9 {
            return reason("not all nodes run version 0.6.0 yet", "upgrade the other nodes")
        }
        if let outer {
            let other = outer.node == entry.node ? nil : outer.node
            return reason(
                other.map { "only `\(outer.path)` on node `\($0)` is backed up" }
                    ?? "it is a link that leads out of `\(outer.path)`", volume)
        }
        let own = [target, entry.node.flatMap { dataDirectories[$0] }].compactMap(\.self)
        let names = [entry.path, entry.facts?.resolved].compactMap(\.self)
        if let inner = own.first(where: { path in names.contains(where: path.isWithin) }) {
            return reason("it contains `\(inner)`, which the backups write to", "mount only the directories with data")
        }
        return nil
    }
}
