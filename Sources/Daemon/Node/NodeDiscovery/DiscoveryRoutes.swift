// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterMembership
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Replication
internal import Store

/// The routes of node discovery.
package enum DiscoveryRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(NodeDiscoveryAPI.discover, endsByItself: true, isAudited: false) { request in
                let search: ClusterSearch = try ClusterSearch(try request.json(for: NodeDiscoveryAPI.discover))
                guard backend.membership.cluster == nil else {
                    return try .json(DiscoveredCluster(id: backend.identity.clusterID, addresses: []))
                }
                return try .json(try await search.run())
            },
            .get(NodeDiscoveryAPI.get, reads: .local) { _ in try await backend.state.read { try $0.discoveryView() } },
            Route(NodeDiscoveryAPI.patch) { request in
                let patch: DiscoveryPatch = try request.json(for: NodeDiscoveryAPI.patch)
                request.audit(action: "set-discovery")
                let index: UInt64 = try await apply(patch, backend)
                return try .json(try await backend.state.read { try $0.discoveryView() }, index: index)
            },
        ]
    }

    private static func apply(_ patch: DiscoveryPatch, _ backend: NodeBackend) async throws -> UInt64 {
        if let source = patch.metadata { try MetadataReader.check(source) }
        guard patch.metadata == nil || patch.removeMetadata != true else {
            throw Problem(.badRequest, "cannot both set and remove the metadata service", hint: "do one of the two")
        }
        guard patch.node == nil || patch.mdns == nil else {
            throw Problem(.badRequest, "mDNS is a setting of the whole cluster", hint: "do not name a node")
        }
        _ = try await backend.readBarrier(.linearizable)
        let item: ChangeRecords.Item = try await backend.state.read { try changed(by: patch, $0) }
        return try await backend.write(.records([item])).index
    }

    private static func changed(by patch: DiscoveryPatch, _ view: StateView) throws -> ChangeRecords.Item {
        let stored = try view.get(DiscoverySettings.record)
        let nodes: [NodeRow] = try view.nodes()
        var settings: DiscoverySettings = stored?.value ?? DiscoverySettings()
        settings.mdns = patch.mdns ?? settings.mdns
        settings.nodeMetadata = settings.nodeMetadata.filter { entry in nodes.contains { $0.id.raw == entry.key } }
        let changesMetadata: Bool = patch.metadata != nil || patch.removeMetadata == true
        if let name = patch.node {
            guard let node = nodes.first(where: { $0.name == name || $0.id.raw == name }) else {
                throw Problem(
                    .notFound, "no node \(Validation.shown(name))", hint: "run `hivemind node ls` to list the nodes")
            }
            if changesMetadata { settings.nodeMetadata[node.id.raw] = patch.metadata }
        } else if changesMetadata {
            settings.metadata = patch.metadata
            if patch.metadata == nil { settings.nodeMetadata = [:] }
        }
        return try DiscoverySettings.record.put(NoKey(), settings, over: stored)
    }
}
