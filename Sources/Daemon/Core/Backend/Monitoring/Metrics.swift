// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
package import HTTPAPI
internal import Model
internal import NodeMetrics
internal import Store

/// The state as SQL sees it, and numbers for scrapers.
extension NodeBackend {
    /// - Returns: a `QueryView` in JSON.
    package func query(_ sql: String, for caller: Caller) async throws -> [UInt8] {
        try await callerInput.query(sql, withSecrets: caller.role == .admin, of: state, for: caller.share)
    }

    package func metrics() async -> String {
        let status = core.status
        let counts = try? await state.read { state in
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
            [("", "\(status.appliedIndex)")])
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
                all.sorted { $0.key < $1.key }.map { key, status in
                    let age: String = status.ageSeconds.map { "\($0)" } ?? "+Inf"
                    return ("{namespace=\"\(key.namespace)\",volume=\"\(key.name)\"}", age)
                })
        }
        if let tick = history.latest { text += MetricText.text(tick, node: identity.name) }
        return text
    }
}
