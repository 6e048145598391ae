// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import FleetProtocol
package import Model

// The replies of the hub's admin API: docs/guides/hub.md.

package struct Items<Item: Codable & Sendable>: Codable, Sendable {
    package var items: [Item]

    package init(_ items: [Item]) { self.items = items }
}

package struct TokenView: Codable, Sendable {
    package var id: String
    package var name: String?
    package var labels: [String: String]
    /// The name of the cluster that registered with the token.
    package var cluster: String?
    package var createdAt: Timestamp
    /// The secret. Only the reply that creates the token has it.
    package var token: String?

    enum CodingKeys: String, CodingKey {
        case id, name, labels, cluster, token
        case createdAt = "created_at"
    }
}

package struct AgentView: Codable, Sendable {
    package var id: String
    package var name: String
    package var status = AgentState.disconnected
    /// The cluster has no token.
    package var revoked = false
    package var version: String?
    package var labels: [String: String] = [:]
    package var registeredAt: Timestamp
    package var lastSeen: Timestamp
    package var reportedAt: Timestamp?
    package var summary: StatusSummary?
    /// The metadata of the last heartbeat. Lists leave out this field and the next.
    package var metadata: JSONValue?
    package var clusterStatus: ClusterStatus?

    package var statusText: String { revoked ? "revoked" : status.rawValue }

    /// The cells under `StatusSummary.titles`.
    package var figures: [String?] {
        guard let summary else { return StatusSummary.titles.map { _ in nil } }
        return [summary.nodes, summary.apps, summary.tasks].map { "\($0.ready)/\($0.total)" }
            + [summary.cpuPercent, summary.memoryPercent].map { $0.map { "\($0)%" } }
    }

    enum CodingKeys: String, CodingKey {
        case id, name, status, revoked, version, labels, summary, metadata
        case registeredAt = "registered_at"
        case lastSeen = "last_seen"
        case reportedAt = "reported_at"
        case clusterStatus = "cluster_status"
    }
}

/// The figures of a status that lists show.
package struct StatusSummary: Codable, Sendable {
    package struct Count: Codable, Sendable {
        package var ready: Int
        package var total: Int

        init(_ readiness: [Bool?]?) { (ready, total) = (readiness?.count { $0 == true } ?? 0, readiness?.count ?? 0) }
    }

    package static let titles = ["Nodes", "Apps", "Tasks", "CPU", "Memory"]

    package var nodes: Count
    package var apps: Count
    package var tasks: Count
    package var cpuPercent: Int?
    package var memoryPercent: Int?

    package init(_ status: ClusterStatus) {
        func percent(_ value: Double?) -> Int? { value.map { Int(min(max($0, 0), 100).rounded()) } }
        nodes = Count(status.nodes?.map(\.ready))
        apps = Count(status.deployments?.map(\.ready))
        tasks = Count(status.pods?.map(\.ready))
        if status.truncated == true, let total = status.metrics?.podCount, total > tasks.total {
            (tasks.ready, tasks.total) = (tasks.ready + (total - tasks.total), total)
        }
        (cpuPercent, memoryPercent) = (percent(status.metrics?.cpuUsage), percent(status.metrics?.memoryUsage))
    }

    package var isReady: Bool { [nodes, apps, tasks].allSatisfy { $0.ready == $0.total } }

    enum CodingKeys: String, CodingKey {
        case nodes, apps, tasks
        case cpuPercent = "cpu_percent"
        case memoryPercent = "memory_percent"
    }
}

package enum CommandState: String, Codable, Sendable {
    /// It belongs to a stage of a rollout that has not started.
    case waiting
    case queued, delivered, succeeded, failed, expired
    /// Its rollout stopped before the cluster fetched it.
    case skipped

    package var hasEnded: Bool { self != .waiting && self != .queued && self != .delivered }
}

package struct CommandView: Codable, Sendable {
    package var id: String
    package var type: String
    package var agentId: String
    package var cluster: String
    package var state: CommandState
    package var stage: Int?
    package var createdAt: Timestamp?
    package var expiresAt: Timestamp?
    package var endedAt: Timestamp?
    package var error: String?
    /// Lists leave it out.
    package var result: CommandResult?
    /// While the command runs: the end of its output, and the size of all of it in bytes.
    package var output: String?
    package var outputEnd: Int?

    enum CodingKeys: String, CodingKey {
        case id, type, cluster, state, stage, error, result, output
        case outputEnd = "output_end"
        case agentId = "agent_id"
        case createdAt = "created_at"
        case expiresAt = "expires_at"
        case endedAt = "ended_at"
    }
}

package enum FleetRolloutState: String, Codable, Sendable {
    case running, succeeded, failed, cancelled
}

package struct FleetRollout: Codable, Sendable {
    package var id: String
    package var type: String
    /// `NAMESPACE/NAME`
    package var app: String
    package var state: FleetRolloutState
    package var createdAt: Timestamp
    package var succeeded = 0
    package var total = 0
    /// `CLUSTER: REASON` for the first cluster that failed.
    package var error: String?
    /// One command for each cluster, in order. Lists leave it out.
    package var steps: [CommandView]?

    enum CodingKeys: String, CodingKey {
        case id, type, app, state, succeeded, total, error, steps
        case createdAt = "created_at"
    }
}

/// `env=prod, site=oslo`
package func labelText(_ labels: [String: String]) -> String {
    labels.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: ", ")
}
