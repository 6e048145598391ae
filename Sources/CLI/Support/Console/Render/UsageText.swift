// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import APIModel
internal import Model

/// What tasks use, as text.
package enum UsageText {
    package static func tasks(_ tasks: [TaskStatsView]) -> Table {
        var table = Table([
            .wide("TASK"), .namespace(tasks.map(\.namespace)), "NAME", "NODE", .right("CPU %"), .right("MEMORY"),
            .right("LIMIT"), .right("MEM %"), .right("PEAK", wide: true), .right("PIDS"), .right("THREADS", wide: true),
            .right("NET IN"), .right("NET OUT"), .right("READ"), .right("WRITTEN"),
        ])
        table.rows = tasks.sorted(by: isBefore).map { task in
            [
                Cell(task.task.raw), Cell(task.namespace), Cell(name(task)), Cell(task.node),
                Cell(percent(task.cpuPercent)), .bytes(task.memoryBytes),
                .bytes(task.memoryLimitBytes), share(of: task),
                .bytes(task.memoryPeakBytes), Cell(task.processes), Cell(task.threads),
                .bytes(task.networkReceivedBytes), .bytes(task.networkSentBytes),
                .bytes(task.diskReadBytes), .bytes(task.diskWrittenBytes),
            ]
        }
        return table
    }

    package static func sums(_ sums: [UsageSum]) -> Table {
        Table(
            [
                .namespace(sums.compactMap(\.namespace)), Table.Column(sums.first?.app == nil ? "NODE" : "APP"),
                .right("TASKS"), .right("CPU %"), .right("MEMORY"), .right("PIDS"), .right("NET IN"), .right("NET OUT"),
                .right("READ"), .right("WRITTEN"),
            ], of: sums
        ) { sum in
            [
                Cell(sum.namespace), Cell(sum.app ?? sum.node), Cell(sum.tasks), Cell(percent(sum.cpuPercent)),
                .bytes(sum.memoryBytes), Cell(sum.processes), .bytes(sum.networkReceivedBytes),
                .bytes(sum.networkSentBytes), .bytes(sum.diskReadBytes),
                .bytes(sum.diskWrittenBytes),
            ]
        }
    }

    /// As a target names it: `web.2`, `shop/api.1`; by its id if it has no number.
    private static func name(_ task: TaskStatsView) -> String {
        let service = task.service == task.app ? task.app : "\(task.app)/\(task.service)"
        return task.replica.map { "\(service).\($0)" } ?? task.task.raw
    }

    private static func isBefore(_ left: TaskStatsView, _ right: TaskStatsView) -> Bool {
        func key(_ task: TaskStatsView) -> (String, String, String, Int, String) {
            (task.namespace, task.app, task.service, task.replica ?? 0, task.task.raw)
        }
        return key(left) < key(right)
    }

    /// Near its limit the next thing that happens is that the kernel ends it.
    private static func share(of task: TaskStatsView) -> Cell {
        guard task.memoryLimitBytes > 0 else { return Cell(nil) }
        let share = Double(task.memoryBytes) * 100 / Double(task.memoryLimitBytes)
        return Cell(percent(share), share >= 90 ? .bad : .plain)
    }

    /// `0.3`, `104.5`
    package static func percent(_ value: Double) -> String { "\((value * 10).rounded() / 10)" }
}
