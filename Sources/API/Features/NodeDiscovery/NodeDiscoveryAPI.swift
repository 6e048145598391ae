// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model

/// The endpoints with which a machine finds its cluster, and nodes get their zone and region.
package enum NodeDiscoveryAPI {
    package static let discover = Endpoint<DiscoverRequest, DiscoveredCluster>(
        .post, "/v1/cluster/discover", access: .write(.membership), group: .cluster,
        summary: "Find the cluster of a join token by DNS SRV or mDNS")
    package static let get = Endpoint<NoBody, DiscoveryView>(
        .get, "/v1/cluster/discovery", access: .read(.network), group: .cluster,
        summary: "Show the discovery settings and their effect on each node")
    package static let patch = Endpoint<DiscoveryPatch, DiscoveryView>(
        .patch, "/v1/cluster/discovery", access: .write(.membership), group: .cluster,
        summary: "Change the discovery settings")
}

/// `POST /v1/cluster/discover`, on the machine that joins. It searches once, for a few seconds.
package struct DiscoverRequest: Hashable, Codable, Sendable {
    package enum Method: String, Hashable, Codable, Sendable, CaseIterable { case srv, mdns }

    /// The CA digest in the join token, in hexadecimal.
    package var caDigest: String
    /// Nil uses both, or only `srv` if `domain` or `dnsServer` is set.
    package var method: Method?
    /// Nil uses the search domains of the machine.
    package var domain: String?
    /// An IPv4 address with an optional port. Nil uses the DNS servers of the machine.
    package var dnsServer: String?
    package var clusterId: String?

    package init(caDigest: String) { self.caDigest = caDigest }
}

package struct DiscoveredCluster: Hashable, Codable, Sendable {
    /// Nil if its nodes do not report it.
    package var id: String?
    /// The API addresses of its nodes. Empty if this machine already belongs to a cluster, and did not search.
    package var addresses: [String]

    package init(id: String?, addresses: [String]) {
        self.id = id
        self.addresses = addresses
    }
}

/// The instance metadata service that reports a machine's zone and region. There is no default address.
package struct MetadataSource: Hashable, Codable, Sendable {
    package enum Format: String, Hashable, Codable, Sendable, CaseIterable {
        case aws, gcp, azure, hetzner, digitalocean, openstack, json
    }

    package var url: String
    package var format: Format

    package init(url: String, format: Format) {
        self.url = url
        self.format = format
    }
}

/// `PATCH /v1/cluster/discovery`. Nil leaves a setting unchanged.
package struct DiscoveryPatch: Hashable, Codable, Sendable {
    package var mdns: Bool?
    package var metadata: MetadataSource?
    package var removeMetadata: Bool?
    /// Changes the metadata service of this node only.
    package var node: String?

    package init() {}
}

package struct DiscoveryView: Hashable, Codable, Sendable {
    package struct Node: Hashable, Codable, Sendable {
        package var name: String
        /// False until the node has applied the current settings.
        package var isCurrent: Bool = true
        package var answersMdns: Bool = false
        package var mdnsError: String?
        package var metadata: MetadataSource?
        /// The labels that the metadata service reported.
        package var reported: [String: String] = [:]
        /// The node's labels `zone` and `region`. A label that was set by hand wins over a reported one.
        package var labels: [String: String] = [:]
        package var metadataError: String?

        package init(name: String) { self.name = name }
    }

    package var mdns: Bool
    package var metadata: MetadataSource?
    package var nodes: [Node]

    package init(mdns: Bool, metadata: MetadataSource?, nodes: [Node]) {
        self.mdns = mdns
        self.metadata = metadata
        self.nodes = nodes
    }
}
