// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Store

/// The feature record with the cluster's discovery settings.
struct DiscoverySettings: Hashable, Codable, Sendable {
    static let kind: String = "discovery"
    static let name: String = "settings"

    var mdns: Bool = false
    var metadata: MetadataSource?
    /// Exceptions, by node ID.
    var nodeMetadata: [String: MetadataSource] = [:]

    func metadata(of node: NodeID) -> MetadataSource? { nodeMetadata[node.raw] ?? metadata }
}

/// The feature record in which a node reports the effect of the settings. Its name is the node's ID.
struct DiscoveryStatus: Hashable, Codable, Sendable {
    static let kind: String = "discovery_node"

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
    /// Nil until an admin has changed a setting.
    func discoverySettings() throws -> (value: DiscoverySettings, version: UInt64)? {
        guard let found = try record(DiscoverySettings.kind, DiscoverySettings.name) else { return nil }
        return (try JSON.decodeExact(DiscoverySettings.self, from: Data(found.value.utf8)), found.version)
    }

    func discoveryStatus(of node: NodeID) throws -> DiscoveryStatus? {
        guard let found = try record(DiscoveryStatus.kind, node.raw) else { return nil }
        return try JSON.decodeExact(DiscoveryStatus.self, from: Data(found.value.utf8))
    }

    func discoveryView() throws -> DiscoveryView {
        let settings: (value: DiscoverySettings, version: UInt64)? = try discoverySettings()
        let items: [DiscoveryView.Node] = try nodes().sorted { $0.name < $1.name }.map { row in
            let status: DiscoveryStatus = try discoveryStatus(of: row.id) ?? DiscoveryStatus()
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
