// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Console
package import Model

/// Several replicas that write the same files. The CLI looks for them only for a daemon that does not.
package struct SharedWrites: Sendable {
    /// `volume data`, `/srv/data of a node`.
    private(set) var sources: [String] = []
    package private(set) var replicas = 0
    /// No replicas shared any of it before.
    package private(set) var isNew = false

    /// What more replicas write after a change than before it.
    /// - Parameter old: nil for a service that is not there yet.
    package init(from old: ServiceSpec?, to new: ServiceSpec) {
        let before = old.map(Self.sources) ?? []
        let after = Self.sources(new)
        sources = after.filter { !before.contains($0) || new.replicas > (old?.replicas ?? 0) }
        replicas = new.replicas
        isNew = !sources.allSatisfy(before.contains)
    }

    package var warnings: [String] {
        sources.map { "\(replicas) replicas write to \($0) at the same time, which can corrupt a database" }
    }

    package static let hint =
        "use one volume per replica (--volume data-{replica}:/path), a single replica, or a read-only mount "
        + "(--volume data:/path:ro)"

    private static func sources(_ spec: ServiceSpec) -> [String] {
        guard spec.replicas > 1, !spec.isGlobal else { return [] }
        return spec.mounts.filter { !$0.readOnly }.compactMap { mount in
            switch mount.source {
            case .volume(let name): ReplicaVolumes.isOwn(name) ? nil : "volume \(name)"
            // Each node has its own.
            case .bind(let path): spec.placement?.maxReplicasPerNode == 1 ? nil : "host path \(path)"
            case .tmpfs, .nfs, .emptyDirectory: nil
            }
        }
    }
}

extension Client {
    /// Warns of shared writes if the cluster may have a node before 0.5.0, which does not check them. On a terminal, it
    /// asks before new ones.
    /// - Parameter question: what is about to be done.
    package func warnForOlderCluster(of writes: SharedWrites, before question: String, yes: Bool) async throws {
        guard !writes.sources.isEmpty, await featureLevel() ?? .first < .level8 else { return }
        let terminal: Terminal = Terminal.current
        for warning in writes.warnings { terminal.note("warning: \(warning.printable)") }
        terminal.note("hint: \(SharedWrites.hint)")
        if writes.isNew, terminal.canAsk { try terminal.confirm(question, yes: yes) }
    }
}
