// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints for a cluster's link to its fleet hub.
package enum FleetAPI {
    package static let get = Endpoint<NoBody, FleetView>(
        .get, "/v1/fleet", access: .read(.fleet), group: .cluster, summary: "Show the link to the fleet hub")
    package static let put = Endpoint<FleetRequest, FleetView>(
        .put, "/v1/fleet", access: .write(.fleet), group: .cluster, summary: "Connect the cluster to a fleet hub")
    package static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/fleet", access: .write(.fleet), group: .cluster,
        summary: "Disconnect the cluster from its fleet hub", statuses: [204])
}

// The errors for which `fleet connect` has its own exit codes.
extension Problem.Cause {
    /// The fleet hub does not respond.
    package static let hubUnreachable = Self(rawValue: "hub_unreachable")
    /// The fleet hub rejects the cluster.
    package static let hubDenied = Self(rawValue: "hub_denied")
}

/// `GET /v1/fleet`
package struct FleetView: Hashable, Codable, Sendable {
    package enum State: String, Codable, Sendable, CaseIterable {
        /// No hub is configured.
        case disconnected
        case connecting, connected, error
    }

    package var state: State
    package var connected: Bool
    package var url: String?
    /// The cluster's name in the hub.
    package var name: String?
    package var role: APIRole?
    package var namespace: String?
    package var labels: [String: String]?
    package var agentId: String?
    package var connectedAt: Timestamp?
    /// The node that makes the calls: the leader.
    package var node: String?
    package var lastContactAt: Timestamp?
    /// The duration of the last heartbeat or registration.
    package var latencyMilliseconds: Int?
    package var error: String?
    package var hint: String?

    package init(_ state: State) { (self.state, connected) = (state, state == .connected) }
}
