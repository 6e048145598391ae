// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import Store

/// The feature record with the cluster's discovery settings.
struct DiscoverySettings: Hashable, Codable, Sendable {
    static let record: RecordType<NoKey, DiscoverySettings> = RecordType(
        "discovery", namePrefix: "settings", coding: .exact)

    var mdns: Bool = false
    var metadata: MetadataSource?
    /// Exceptions, by node ID.
    var nodeMetadata: [String: MetadataSource] = [:]

    func metadata(of node: NodeID) -> MetadataSource? { nodeMetadata[node.raw] ?? metadata }
}

/// The feature record in which a node reports the effect of the settings. Its name is the node's ID.
struct DiscoveryStatus: Hashable, Codable, Sendable {
    static let records: RecordType<NodeID, DiscoveryStatus> = RecordType(
        "discovery_node", coding: .exact, owner: { .node($0) })

    /// The version of the settings that the node has applied.
    var version: UInt64 = 0
    var answersMdns: Bool = false
    var mdnsError: String?
    var reported: [String: String] = [:]
    var metadataError: String?
    /// The labels whose values came from the metadata service.
    var owned: [String: String] = [:]

    /// Takes over each reported label, unless a user has given it another value. Pure.
    /// - Returns: the labels to set on the node.
    mutating func claim(from labels: [String: String]) -> [String: String] {
        var changes: [String: String] = [:]
        for (key, value) in reported {
            let current: String? = labels[key]
            let isOurs: Bool = current == nil || current == value || current == owned[key]
            owned[key] = isOurs ? value : nil
            if isOurs, current != value { changes[key] = value }
        }
        return changes
    }
}

extension StateView {
    func discoveryView() throws -> DiscoveryView {
        let (settings, statuses) = (try get(DiscoverySettings.record), try list(DiscoveryStatus.records).byKey)
        let items: [DiscoveryView.Node] = try nodes().sorted { $0.name < $1.name }.map { row in
            let status: DiscoveryStatus = statuses[row.id]?.value ?? DiscoveryStatus()
            var node: DiscoveryView.Node = DiscoveryView.Node(name: row.name)
            node.isCurrent = status.version == (settings?.version ?? 0)
            node.answersMdns = status.answersMdns && row.liveness != .down
            node.mdnsError = status.mdnsError
            node.metadata = settings?.value.metadata(of: row.id)
            node.reported = status.reported
            node.labels = row.labels.filter { $0.key == "zone" || $0.key == "region" }
            node.metadataError = status.metadataError
            return node
        }
        return DiscoveryView(mdns: settings?.value.mdns ?? false, metadata: settings?.value.metadata, nodes: items)
    }
}
