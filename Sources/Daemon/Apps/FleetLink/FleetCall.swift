// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import Replication

/// Calls to the leader, which is the only node that contacts the hub.
enum FleetCall: NodeCall {
    struct Answer: Codable, Sendable {
        var agentId: String?
        /// Nil unless the node runs the link with the given key.
        var view: FleetView?
    }

    case registerWithHub(link: StoredLink, token: Secret)
    case fleetLinkState(key: String)
}
