// SPDX-License-Identifier: Apache-2.0
public import Model

// What monitors ask for that were written for node agents of PipeOps: the names are theirs. Pinned in api-routes.md.

/// How something is, in a monitor's one word.
public enum MonitorStatus: String, Hashable, Codable, Sendable, CaseIterable {
    case healthy, degraded

    init(isWell: Bool) { self = isWell ? .healthy : .degraded }
}

/// `GET /api/health/detailed`
public struct MonitorHealthView: Hashable, Codable, Sendable {
    public struct Agent: Hashable, Codable, Sendable {
        /// Name of the node.
        public var agentId: String
        public var version: String
        /// As people say it: `3h12m`.
        public var uptime: String
        public var uptimeSeconds: Int
    }

    public struct Cluster: Hashable, Codable, Sendable {
        /// Whether this node knows a leader: without one nothing can be changed.
        public var connected: Bool
        public var leader: String?
        public var nodes: Int
        public var nodesReady: Int
        public var apps: Int
        public var tasksRunning: Int
    }

    /// The link to the fleet hub.
    public struct ControlPlane: Hashable, Codable, Sendable {
        public var configured: Bool
        public var connected: Bool
        public var url: String?
        public var lastContact: Timestamp?
        /// Duration of the last request to the hub.
        public var latencyMs: Double?
        public var error: String?

        public init(
            configured: Bool, connected: Bool, url: String? = nil, lastContact: Timestamp? = nil,
            latencyMs: Double? = nil, error: String? = nil
        ) {
            self.configured = configured
            self.connected = connected
            self.url = url
            self.lastContact = lastContact
            self.latencyMs = latencyMs
            self.error = error
        }
    }

    /// The open connections of the daemon.
    public struct Connections: Hashable, Codable, Sendable {
        /// All sockets of the process, including those to other nodes.
        public var sockets: Int
        /// Event, log and session streams, including WebSockets.
        public var streams: Int
        public var websockets: Int

        public init(sockets: Int, streams: Int, websockets: Int) {
            self.sockets = sockets
            self.streams = streams
            self.websockets = websockets
        }
    }

    /// The resource usage of the daemon.
    public struct Process: Hashable, Codable, Sendable {
        /// Resident memory.
        public var memoryBytes: Int64
        public var threads: Int
        public var cpuSeconds: Double

        public init(memoryBytes: Int64, threads: Int, cpuSeconds: Double) {
            self.memoryBytes = memoryBytes
            self.threads = threads
            self.cpuSeconds = cpuSeconds
        }
    }

    public var status: MonitorStatus
    public var agent: Agent
    public var cluster: Cluster
    public var controlPlane: ControlPlane?
    public var connections: Connections?
    public var process: Process?
    /// What a person should look at.
    public var problems: [String]
    public var timestamp: Timestamp

    public init(_ status: StatusView, _ nodes: [NodeView], at time: Timestamp) {
        self.status = MonitorStatus(isWell: status.conditions.isEmpty && status.runtime.isReady)
        agent = Agent(
            agentId: status.node, version: status.version,
            uptime: DurationText.text(milliseconds: Int64(status.uptimeSeconds) * 1000),
            uptimeSeconds: status.uptimeSeconds)
        cluster = Cluster(
            connected: status.leader != nil, leader: status.leader, nodes: nodes.count,
            nodesReady: nodes.count { $0.state == "ready" }, apps: status.apps, tasksRunning: status.tasksRunning)
        problems = status.conditions
        timestamp = time
    }
}

/// `GET /api/status/features`
public struct MonitorFeaturesView: Hashable, Codable, Sendable {
    /// What can be asked of this node now.
    public var features: [String: Bool]
    public var version: String
    public var timestamp: Timestamp

    public init(_ status: StatusView, at time: Timestamp) {
        features = [
            "containers": status.runtime.isReady, "changes": status.leader != nil, "health_monitoring": true,
            "metrics": true, "runtime_metrics": true, "realtime_events": true, "realtime_logs": true,
            "websocket": true,
        ]
        version = status.version
        timestamp = time
    }
}

/// `GET /api/status/connectivity`
public struct MonitorConnectivityView: Hashable, Codable, Sendable {
    public struct Test: Hashable, Codable, Sendable {
        public var status: Bool
        /// What is wrong; left out when nothing is.
        public var error: String?
        /// Nil for a test that sends no request.
        public var latencyMs: Double?

        public init(error: String?) {
            status = error == nil
            self.error = error
        }
    }

    public var overallStatus: MonitorStatus
    /// `leader`, `container_runtime`, `container_network`, and `node/NAME` for every other node.
    public var tests: [String: Test]
    public var controlPlane: MonitorHealthView.ControlPlane?
    public var timestamp: Timestamp

    public init(_ status: StatusView, _ nodes: [NodeView], at time: Timestamp) {
        tests = [
            "leader": Test(error: status.leader == nil ? "the cluster has no leader and cannot accept changes" : nil),
            "container_runtime": Test(
                error: status.runtime.isReady
                    ? nil : "the container runtime at \(status.runtime.address) is not responding"),
            "container_network": Test(error: status.obstacles?.first?.message),
        ]
        for node in nodes where node.name != status.node {
            let isThere = node.state == "ready" || node.state == "drained"
            tests["node/\(node.name)"] = Test(error: isThere ? nil : "the node is \(node.state)")
        }
        overallStatus = MonitorStatus(isWell: tests.values.allSatisfy(\.status))
        timestamp = time
    }
}

/// `GET /api/metrics/runtime`
public struct MonitorRuntimeView: Hashable, Codable, Sendable {
    public struct Memory: Hashable, Codable, Sendable {
        /// What the daemon has from the system; nil where that is not known.
        public var sysMb: Int?
    }

    public var memory: Memory
    public var uptime: String
    public var uptimeSeconds: Int
    /// The lines of `GET /metrics` that are about the node as a whole, by their names.
    public var metrics: [String: Double]
    public var timestamp: Timestamp

    /// - Parameter text: of `GET /metrics`.
    public init(_ status: StatusView, metrics text: String, at time: Timestamp) {
        metrics = Self.values(text)
        memory = Memory(sysMb: metrics["process_resident_memory_bytes"].map { Int($0 / 1_048_576) })
        uptime = DurationText.text(milliseconds: Int64(status.uptimeSeconds) * 1000)
        uptimeSeconds = status.uptimeSeconds
        timestamp = time
    }

    /// Samples of Prometheus' text without labels, or with none but `node`.
    static func values(_ text: String) -> [String: Double] {
        var values: [String: Double] = [:]
        for line in text.split(separator: "\n") where !line.hasPrefix("#") {
            guard let end = line.lastIndex(of: " "), let value = Double(line[line.index(after: end)...]), value.isFinite
            else { continue }
            let parts = line[..<end].split(separator: "{", maxSplits: 1), labels = parts.dropFirst().first ?? ""
            guard labels.isEmpty || labels.hasPrefix("node=") && !labels.contains("\",") else { continue }
            if let name = parts.first { values[String(name)] = value }
        }
        return values
    }
}
