// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Model
internal import Synchronization

/// Keeps a client from writing to a cluster that is too old. Old daemons ignore the fields that they do not know, so a
/// write could succeed with another meaning.
package final class VersionCheck: Sendable {
    /// An upgrade, a backup or a repair needs these.
    private static let exemptKinds: Set<EndpointAccess.Kind> = [
        .membership, .node, .security, .snapshot, .profile, .exec, .forward,
    ]

    fileprivate let hasPassed: Atomic<Bool> = Atomic(false)

    package init() {}

    static func applies(to access: EndpointAccess) -> Bool {
        access.subject.map { $0.verb == .write && !exemptKinds.contains($0.kind) } ?? false
    }
}

extension Client {
    /// The feature level that all nodes have. Nil when the cluster does not tell; the request that follows reports why.
    package func featureLevel() async -> FeatureLevel? {
        guard let cluster = try? await call(ClusterAPI.get, query: [("consistency", "local")]) else { return nil }
        return FeatureLevel.allCases.last { $0.rawValue <= cluster.value.featureLevel ?? 0 } ?? .previous
    }

    /// A client for the backups and exports that precede an upgrade.
    package var withoutVersionCheck: Client {
        var client: Client = self
        client.versionCheck = nil
        return client
    }

    /// `send` calls it before a write. A caller that passes a write to the transport itself must call it too.
    package func requireSupportedCluster() async throws {
        guard let versionCheck, !versionCheck.hasPassed.load(ordering: .relaxed) else { return }
        if let (node, version) = try await silent.unsupportedNode() {
            let release: String = FeatureLevel.previous.release
            throw CLIError(
                .conflict,
                "node `\(node.printable)` runs \(version.printable), and this CLI changes only clusters of \(release) or later: "
                    + "nothing was changed",
                hint: "upgrade all nodes to \(release) first (`hivemind cluster upgrade PACKAGE`), or use the CLI of "
                    + "version \(version.printable)")
        }
        versionCheck.hasPassed.store(true, ordering: .relaxed)
    }

    private func unsupportedNode() async throws -> (name: String, version: String)? {
        let cluster: ClusterView = try await call(ClusterAPI.get, query: [("consistency", "local")]).value
        guard cluster.featureLevel ?? 0 < FeatureLevel.previous.rawValue else { return nil }
        // A new node of the previous release also has a low level, for its first second.
        var versions: [String: String] = cluster.versions ?? [:]
        if versions.isEmpty {
            let status: StatusView = try await call(SystemAPI.status).value
            versions[status.node] = status.version
        }
        let old = versions.filter { !FeatureLevel.previous.isKnown(to: $0.value) }
        return old.min { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
}
