// SPDX-License-Identifier: Apache-2.0

/// The numbers of one controller on this node.
struct ControllerMetrics: Sendable {
    var runs: Int = 0
    var errors: Int = 0
    var duration: Duration = .zero
    var dueKeys: Int = 0
    var runningKeys: Int = 0
    var failingKeys: Int = 0

    /// Prometheus text.
    static func text(_ all: [(controller: String, metrics: ControllerMetrics)]) -> String {
        func family(_ name: String, _ type: String, _ help: String, _ value: (Self) -> String) -> String {
            "# HELP \(name) \(help)\n# TYPE \(name) \(type)\n"
                + all.map { "\(name){controller=\"\($0.controller)\"} \(value($0.metrics))\n" }.joined()
        }
        return [
            family("hivemind_controller_runs_total", "counter", "Number of finished runs.") { "\($0.runs)" },
            family("hivemind_controller_errors_total", "counter", "Number of failed runs.") { "\($0.errors)" },
            family("hivemind_controller_run_seconds_total", "counter", "Total duration of finished runs.") {
                "\($0.duration / .seconds(1))"
            },
            family("hivemind_controller_due_keys", "gauge", "Number of keys that wait for a worker.") {
                "\($0.dueKeys)"
            },
            family("hivemind_controller_running_keys", "gauge", "Number of running keys.") { "\($0.runningKeys)" },
            family("hivemind_controller_failing_keys", "gauge", "Number of keys whose last run failed.") {
                "\($0.failingKeys)"
            },
        ].joined()
    }
}
