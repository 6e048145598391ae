// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import Model
package import NodeMetrics
internal import Store
package import VolumeData

/// The current values of this node's metrics, in the text format of Prometheus.
package struct NodeGauges: Sendable {
    private let backend: NodeBackend
    private let history: MetricStore
    private let standbys: StandbyReports

    package init(_ backend: NodeBackend, history: MetricStore, standbys: StandbyReports) {
        self.backend = backend
        self.history = history
        self.standbys = standbys
    }

    package func metrics() async -> String {
        let status = backend.core.status
        let counts = try? await backend.state.read { state in
            [String: Int](try state.taskTotals().map { ($0.state, $0.count) }, uniquingKeysWith: +)
        }
        var text = ""
        func metric(_ name: String, _ kind: String, _ help: String, _ samples: [(labels: String, value: String)]) {
            text += "# HELP \(name) \(help)\n# TYPE \(name) \(kind)\n"
            for sample in samples { text += "\(name)\(sample.labels) \(sample.value)\n" }
        }
        metric("hivemind_raft_term", "gauge", "Current Raft term.", [("", "\(status.term)")])
        metric(
            "hivemind_raft_commit_index", "gauge", "Index of the last committed Raft log entry.",
            [("", "\(status.commitIndex)")])
        metric(
            "hivemind_store_applied_index", "gauge", "Index of the last applied Raft log entry.",
            [("", "\(backend.appliedIndex)")])
        metric(
            "hivemind_raft_is_leader", "gauge", "Whether this node is the Raft leader (1) or not (0).",
            [("", status.isLeader ? "1" : "0")])
        metric(
            "hivemind_tasks", "gauge", "Number of tasks by state.",
            TaskState.allCases.map { ("{state=\"\($0.rawValue)\"}", "\(counts?[$0.rawValue] ?? 0)") })
        if let resident = MemoryTrimmer.residentBytes() {
            metric(
                "process_resident_memory_bytes", "gauge", "Resident memory of the daemon in bytes.",
                [("", "\(resident)")])
        }
        let usage: MonitorHealthView.Process = ProcessUsage.current()
        metric(
            "process_cpu_seconds_total", "counter", "CPU time of the daemon in seconds.", [("", "\(usage.cpuSeconds)")])
        metric("process_threads", "gauge", "Number of threads of the daemon.", [("", "\(usage.threads)")])
        if let all = try? await standbys.all(), !all.isEmpty {
            metric(
                "hivemind_volume_standby_age_seconds", "gauge", "Age of a volume's standby copy; +Inf without a copy.",
                all.sorted(on: \.key).map { key, status in
                    let age: String = status.ageSeconds.map { "\($0)" } ?? "+Inf"
                    return ("{namespace=\"\(key.namespace)\",volume=\"\(key.name)\"}", age)
                })
        }
        if let tick = history.latest { text += MetricText.text(tick, node: backend.identity.name) }
        return text
    }
}
