// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model

/// Decides which of the discovered nodes belong to the cluster of a join token. Pure.
enum ClusterChoice {
    enum Identity: Hashable, Sendable {
        /// The node proved that the token's CA issued its certificate. A standalone node reports no cluster ID.
        case matching(cluster: String?)
        case otherAuthority
        case failed(String)
    }

    struct Candidate: Hashable, Sendable {
        var address: String
        var identity: Identity
    }

    /// - Throws: `conflict` if the choice is not determined, and `notFound` if a later search may succeed.
    static func choose(_ candidates: [Candidate], clusterID: String?, faults: [String]) throws(Problem)
        -> DiscoveredCluster
    {
        var clusters: [String?: [String]] = [:]
        var rejected: [String] = []
        for candidate in candidates {
            switch candidate.identity {
            case .matching(let id) where clusterID == nil || id == clusterID:
                clusters[id, default: []].append(candidate.address)
            case .matching(let id): rejected.append("\(candidate.address) belongs to \(name(id))")
            case .otherAuthority: rejected.append("\(candidate.address) has another CA than the token")
            case .failed(let reason): rejected.append("\(candidate.address): \(reason)")
            }
        }
        guard clusters.count <= 1 else {
            let found: [String] = clusters.map { "\(name($0.key)) at \(list($0.value, separator: ", "))" }
            throw Problem(
                .conflict,
                "\(clusters.count) clusters have the CA of the token, as happens after a restore: "
                    + list(found.sorted(), separator: "; "),
                hint: "choose one with --cluster-id ID; `hivemind cluster status` on a member shows its ID")
        }
        if let only = clusters.first {
            return DiscoveredCluster(id: only.key, addresses: Array(only.value.prefix(JoinToken.addressesMax)))
        }
        guard candidates.isEmpty else {
            throw Problem(
                .notFound, "no discovered node matches the token: \(list(rejected + faults, separator: "; "))",
                hint: "check that the token is from the cluster that you want, and that its nodes are up")
        }
        throw Problem(
            .notFound, "discovery found no cluster: \(list(faults, separator: "; "))",
            hint: "publish the SRV record \(SRVLookup.service).DOMAIN and add --discover-domain DOMAIN, or run "
                + "`hivemind cluster discovery set --mdns` on the cluster")
    }

    private static func name(_ id: String?) -> String {
        id.map { "cluster \(Validation.shown($0))" } ?? "no cluster"
    }

    private static func list(_ items: [String], separator: String) -> String {
        items.prefix(6).joined(separator: separator) + (items.count > 6 ? " and \(items.count - 6) more" : "")
    }
}
