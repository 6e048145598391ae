// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Model

// The bodies of the calls from a cluster to its hub: docs/guides/hub.md.
// Use `JSON.encodeExact` and `JSON.decodeExact`: the keys are spelled out, because converting them is slow.
// A field is optional wherever the receiver can work without it, so that both sides can be upgraded separately.

/// The sizes and times that both sides rely on.
package enum FleetLimits {
    package static let heartbeatSeconds = 30
    /// The longest time that the hub holds a request with `?wait=`.
    package static let waitSecondsMax = 25
    /// The limit of a registration and of a heartbeat.
    package static let smallBodyBytesMax = 16 << 10
    /// The limit of a status and of a result.
    package static let largeBodyBytesMax = 8 << 20
    package static let outputBytesMax = 1 << 20
}

package enum AgentState: String, Codable, Sendable {
    case registering, connected, disconnected, error
}

/// `POST /api/v1/agents/register`
package struct Registration: Codable, Sendable {
    /// The hub chooses an id if this is nil or empty.
    package var id: String?
    package var name: String?
    package var clusterName: String?
    package var version: String?
    package var labels: [String: String]?
    package var status: String?
    package var lastSeen: Timestamp?
    package var controlPlaneUrl: String?
    package var metadata: JSONValue?

    package init(id: String, name: String) { (self.id, self.name, clusterName) = (id, name, name) }

    enum CodingKeys: String, CodingKey {
        case id, name, version, labels, status, metadata
        case clusterName = "cluster_name"
        case lastSeen = "last_seen"
        case controlPlaneUrl = "control_plane_url"
    }
}

package struct RegistrationReply: Codable, Sendable {
    package var id: String

    package init(id: String) { self.id = id }
}

/// `POST /api/v1/agents/{id}/heartbeat`
package struct AgentHeartbeat: Codable, Sendable {
    package var agentId: String?
    package var clusterName: String?
    /// The name of an `AgentState`. The hub reads any other text as `connected`.
    package var status: String?
    package var proxyStatus: String?
    package var timestamp: Timestamp?
    package var metadata: JSONValue?

    package init(agentId: String, status: AgentState) { (self.agentId, self.status) = (agentId, status.rawValue) }

    enum CodingKeys: String, CodingKey {
        case status, timestamp, metadata
        case agentId = "agent_id"
        case clusterName = "cluster_name"
        case proxyStatus = "proxy_status"
    }
}

/// The reply to `GET /api/v1/agents/{id}/commands`, oldest first.
package struct CommandList: Codable, Sendable {
    package var commands: [AgentCommand]

    package init(commands: [AgentCommand]) { self.commands = commands }
}

package struct AgentCommand: Codable, Sendable {
    package var id: String
    /// The name of a `CommandType`. It is text so that a cluster can report a type that it does not know.
    package var type: String
    package var payload: JSONValue?
    package var createdAt: Timestamp
    package var expiresAt: Timestamp?

    package init(id: String, type: String, payload: JSONValue?, createdAt: Timestamp, expiresAt: Timestamp?) {
        (self.id, self.type, self.payload, self.createdAt, self.expiresAt) = (id, type, payload, createdAt, expiresAt)
    }

    enum CodingKeys: String, CodingKey {
        case id, type, payload
        case createdAt = "created_at"
        case expiresAt = "expires_at"
    }
}

/// `POST /api/v1/agents/{id}/commands/{command}/output`: the next lines of a running command. A hub may lack this call.
package struct PartialOutput: Codable, Sendable {
    /// Both sides keep only this much of the end.
    package static let bytesMax: Int = 16 << 10

    package var output: String

    package init(_ output: String) { self.output = output }
}

/// `POST /api/v1/agents/{id}/commands/{command}/result`
package struct CommandResult: Codable, Sendable {
    package var success: Bool
    package var output: String?
    package var error: String?
    package var metadata: JSONValue?
    package var timestamp: Timestamp?

    package init(success: Bool) { self.success = success }
}
