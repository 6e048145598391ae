// SPDX-License-Identifier: Apache-2.0

/// What is measured of tasks, nodes, web routes and published ports, by the names people ask for.
package enum Metric: String, CaseIterable, Codable, Sendable {
    case taskCPU = "hivemind_task_cpu_percent"
    case taskMemory = "hivemind_task_memory_bytes"
    case taskMemoryMost = "hivemind_task_memory_max_bytes"
    case taskMemoryLimit = "hivemind_task_memory_limit_bytes"
    case taskReceived = "hivemind_task_network_received_bytes_per_second"
    case taskSent = "hivemind_task_network_sent_bytes_per_second"
    case taskRead = "hivemind_task_disk_read_bytes_per_second"
    case taskWritten = "hivemind_task_disk_written_bytes_per_second"
    case taskProcesses = "hivemind_task_processes"
    case taskRestarts = "hivemind_task_restarts"
    /// Absent until that happens.
    case taskThrottled = "hivemind_task_cpu_throttled_percent"
    case nodeCPU = "hivemind_node_cpu_percent"
    case nodeMemory = "hivemind_node_memory_bytes"
    case nodeMemoryMost = "hivemind_node_memory_max_bytes"
    case nodeMemoryTotal = "hivemind_node_memory_total_bytes"
    case nodeDiskUsed = "hivemind_node_disk_used_bytes"
    case nodeDiskTotal = "hivemind_node_disk_total_bytes"
    case nodeLoad = "hivemind_node_load_1m"
    case nodeLogSync = "hivemind_node_log_sync_milliseconds"
    case nodeTasks = "hivemind_node_tasks"
    case nodeAPI = "hivemind_node_api_milliseconds"
    case nodeApply = "hivemind_node_apply_milliseconds"
    case nodeQuestions = "hivemind_node_dns_questions_per_second"
    case nodeUpstreamFailures = "hivemind_node_dns_upstream_failures_per_second"
    case nodePulls = "hivemind_node_registry_pulls_per_second"
    case nodePullFailures = "hivemind_node_registry_failures_per_second"
    case nodePull = "hivemind_node_registry_pull_milliseconds"
    case routeRequests = "hivemind_route_requests_per_second"
    case routeForwarded = "hivemind_route_forwarded_per_second"
    /// It includes the proxy's own.
    case routeErrors = "hivemind_route_errors_per_second"
    /// It is the time to first byte of up to 1,024 recent responses.
    case routeResponse = "hivemind_route_response_milliseconds"
    /// Routes do not count. For UDP, a connection is one sender's packets until both sides are idle.
    case portConnections = "hivemind_port_connections_per_second"
    /// For UDP, each packet counts.
    case portRefused = "hivemind_port_refused_per_second"

    /// The places of values in a record. Files keep them: new ones go to the end, none is taken away. What changes all the time
    /// comes first, as that takes fewer bytes. A record has 16 places, and nodes use them all.
    static let ofTasks: [Metric] = [
        .taskCPU, .taskMemory, .taskReceived, .taskSent, .taskRead, .taskWritten, .taskProcesses, .taskMemoryMost,
        .taskMemoryLimit, .taskRestarts, .taskThrottled,
    ]
    static let ofNodes: [Metric] = [
        .nodeCPU, .nodeMemory, .nodeLoad, .nodeLogSync, .nodeDiskUsed, .nodeTasks, .nodeMemoryMost, .nodeMemoryTotal,
        .nodeDiskTotal, .nodeAPI, .nodeApply, .nodeQuestions, .nodeUpstreamFailures, .nodePulls, .nodePullFailures,
        .nodePull,
    ]
    static let ofRoutes: [Metric] = [.routeRequests, .routeForwarded, .routeResponse, .routeErrors]
    static let ofPorts: [Metric] = [.portConnections, .portRefused]

    /// What it is measured of.
    package enum Kind: String, Sendable { case task, node, route, port }

    package var kind: Kind {
        switch self {
        case .taskCPU, .taskMemory, .taskMemoryMost, .taskMemoryLimit, .taskReceived, .taskSent, .taskRead,
            .taskWritten, .taskProcesses, .taskRestarts, .taskThrottled:
            .task
        case .nodeCPU, .nodeMemory, .nodeMemoryMost, .nodeMemoryTotal, .nodeDiskUsed, .nodeDiskTotal, .nodeLoad,
            .nodeLogSync, .nodeTasks, .nodeAPI, .nodeApply, .nodeQuestions, .nodeUpstreamFailures, .nodePulls,
            .nodePullFailures, .nodePull:
            .node
        case .routeRequests, .routeForwarded, .routeErrors, .routeResponse: .route
        case .portConnections, .portRefused: .port
        }
    }

    package static func all(of kind: Kind) -> [Metric] {
        switch kind {
        case .task: ofTasks
        case .node: ofNodes
        case .route: ofRoutes
        case .port: ofPorts
        }
    }

    package var isOfNodes: Bool { kind == .node }
    var slot: Int { Self.all(of: kind).firstIndex(of: self) ?? 0 }

    /// `cpu_percent`, which tasks and nodes may have both.
    var shortName: Substring { rawValue.dropFirst("hivemind_\(kind.rawValue)_".utf8.count) }

    /// The highest value of a step, where others have its mean; it is kept for minutes only.
    var isMost: Bool { self == .taskMemoryMost || self == .nodeMemoryMost }
    /// What `isMost` is the highest value of.
    package var measured: Metric {
        switch self {
        case .taskMemoryMost: .taskMemory
        case .nodeMemoryMost: .nodeMemory
        default: self
        }
    }

    var precision: MetricPrecision {
        switch self {
        case .taskCPU, .taskThrottled, .nodeCPU: MetricPrecision(scale: 100, bits: 9)
        case .taskMemory, .taskMemoryMost, .nodeMemory, .nodeMemoryMost, .nodeDiskUsed: MetricPrecision(bits: 10)
        case .taskReceived, .taskSent, .taskRead, .taskWritten: MetricPrecision(bits: 6)
        case .routeRequests, .routeForwarded, .routeErrors, .portConnections, .portRefused:
            MetricPrecision(scale: 100, bits: 9)
        case .routeResponse: MetricPrecision(bits: 6)
        case .nodeLoad: MetricPrecision(scale: 100, bits: 9)
        case .nodeQuestions, .nodeUpstreamFailures, .nodePulls, .nodePullFailures: MetricPrecision(scale: 1000, bits: 9)
        case .nodeLogSync, .nodeAPI, .nodeApply, .nodePull: MetricPrecision(scale: 1000, bits: 6)
        case .taskMemoryLimit, .taskProcesses, .taskRestarts, .nodeMemoryTotal, .nodeDiskTotal, .nodeTasks:
            MetricPrecision()
        }
    }

    var help: String {
        switch self {
        case .taskCPU: "CPU usage of a task; 100 is one core."
        case .taskMemory: "Memory usage of a task, excluding reclaimable page cache."
        case .taskMemoryMost: "Peak memory usage of a task within a step."
        case .taskMemoryLimit: "Memory limit of a task, or the machine's memory if it has no limit."
        case .taskReceived: "Network traffic received by a task."
        case .taskSent: "Network traffic sent by a task."
        case .taskRead: "Data read from disk by a task."
        case .taskWritten: "Data written to disk by a task."
        case .taskProcesses: "Number of processes in a task."
        case .taskRestarts: "Number of container restarts of a task."
        case .taskThrottled: "Share of the time in which a task ran into its CPU limit."
        case .nodeCPU: "CPU usage of the node; 100 is one core."
        case .nodeMemory: "Memory usage of the node."
        case .nodeMemoryMost: "Peak memory usage of the node within a step."
        case .nodeMemoryTotal: "Total memory of the node."
        case .nodeDiskUsed: "Used space on the node's data disk."
        case .nodeDiskTotal: "Size of the node's data disk."
        case .nodeLoad: "One-minute load average of the node."
        case .nodeLogSync: "99th percentile of the Raft log's disk sync time over the last minute."
        case .nodeTasks: "Number of tasks running on the node."
        case .nodeAPI: "Average response time of the node's API."
        case .nodeApply: "Average time to apply a batch of Raft log entries."
        case .nodeQuestions: "Queries to the node's DNS server."
        case .nodeUpstreamFailures: "DNS queries that no upstream DNS server answered."
        case .nodePulls: "Images pulled by the node from registries or other nodes."
        case .nodePullFailures: "Images that the node could not find or pull."
        case .nodePull: "Average time to pull and unpack an image."
        case .routeRequests: "Requests for a web route received by the node."
        case .routeForwarded:
            "Requests for a web route forwarded to its app, excluding redirects and rejected requests."
        case .routeErrors: "Responses of a web route with status 500 or above."
        case .routeResponse: "Average response time of the app behind a web route."
        case .portConnections: "Connections to a published port that the node forwarded to a container."
        case .portRefused: "Refused connections to a published port."
        }
    }
}

/// How exactly values are kept: in whole numbers of the smallest unit, large ones by their leading bits. What goes up or down by a
/// tenth then takes one byte, whatever its size.
struct MetricPrecision: Hashable, Sendable {
    /// Units in 1.
    var scale = 1.0
    /// Behind the leading one; nil keeps all.
    var bits: Int64?

    private static let unitsMax = 0x1p60

    /// Larger values have larger codes.
    func code(_ value: Double) -> Int64 {
        let units = (value * scale).rounded()
        guard units > 0 else { return 0 }
        let whole = Int64(min(units, Self.unitsMax))
        guard let bits else { return whole }
        let shift = Int64(63 - whole.leadingZeroBitCount) - bits
        guard shift > 0 else { return whole }
        // One that is rounded up to the next power of two has the code of that.
        return (shift << bits) + ((whole + (1 << (shift - 1))) >> shift)
    }

    func value(_ code: Int64) -> Double {
        guard let bits, code >= 2 << bits else { return Double(code) / scale }
        let shift = (code >> bits) - 1
        return Double(sign: .plus, exponent: Int(min(shift, 64)), significand: Double(code - (shift << bits))) / scale
    }
}
