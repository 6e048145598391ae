// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import HopsCluster
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal
internal import Model

struct CPUUsage: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cpu", abstract: "[internal] Show the CPU usage of pods; 100% is one core.")
    @OptionGroup var usage: Usage

    func run() throws { try usage.print(.cpu) }
}

struct MemoryUsage: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "memory", abstract: "[internal] Show the memory usage of pods.")
    @OptionGroup var usage: Usage

    func run() throws { try usage.print(.memory) }
}

enum Resource {
    case cpu, memory

    var metric: String { self == .cpu ? "hivemind_task_cpu_percent" : "hivemind_task_memory_bytes" }
    var unit: String { self == .cpu ? "percent" : "bytes" }

    func format(_ value: Double) -> String { self == .cpu ? "\((value * 10).rounded() / 10)%" : byteSize(value) }

    func limit(in resources: Resources) -> Double? {
        self == .cpu ? resources.cpuMillis.map { Double($0) / 10 } : resources.memoryBytes.map { Double($0) }
    }

    /// The same measure from the metrics of cAdvisor, which Kubernetes has.
    func cadvisorQuery(_ matchers: String) -> String {
        self == .cpu
            ? "100 * sum by (namespace, pod) (rate(container_cpu_usage_seconds_total{\(matchers)}[2m]))"
            : "sum by (namespace, pod) (container_memory_working_set_bytes{\(matchers)})"
    }
}

struct Usage: ParsableArguments {
    @Argument(help: "A pod, an app or a model deployment (default: all of the namespace).") var name: String?
    @Option(help: .init("How much history to show.", valueName: "duration")) var since = "15m"
    @OptionGroup var from: SourceOptions
    @OptionGroup var charts: ChartOption
    @OptionGroup var options: ClusterOptions

    private struct Row: Encodable {
        var pod: String
        var namespace, task: String?
        var unit: String
        /// Nil for a pod that has ended.
        var current: Double?
        var average, max: Double
        var limit: Double?
        var atLimit: Bool
        var points: Value
    }

    func print(_ resource: Resource) throws {
        guard name != "" else { throw HopsError(.invalid, "the name must not be empty") }
        let (platform, window, output) = (try options.platform(url: from.url), try window(since: since), options.output)
        let (all, source) = try series(of: resource, on: platform, over: window)
        let series = all.filter { !$0.finiteValues.isEmpty }.sorted { pod($0) < pod($1) }
        // Without a cluster that responds, the limits are unknown.
        let specs = (try? platform.specs()) ?? [:]
        let rows = series.map { series in
            let spec = specs[series.labels["app"] ?? ""]?.first { $0.name == series.labels["service"] }
            let limit = spec.flatMap { resource.limit(in: $0.resources) }
            let values = series.finiteValues
            let last = series.points.last.flatMap { $0.time >= Double(window.end - 2 * window.step) ? $0.value : nil }
            // The samples of a throttled pod vary around its limit.
            let atLimit = limit.map { last ?? 0 >= 0.9 * $0 } ?? false
            return Row(
                pod: pod(series), namespace: series.labels["namespace"], task: series.labels["task"],
                unit: resource.unit, current: last, average: values.reduce(0, +) / Double(values.count),
                max: values.max() ?? 0, limit: limit, atLimit: atLimit, points: series.pointsJSON)
        }
        guard !output.isJSON else { return try output.list(rows, source: source, []) { _ in [] } }
        let isDrawn = charts.isDrawn(on: output)
        try output.table(
            ["POD", "NOW", "AVERAGE", "MAX", "LIMIT"] + (isDrawn ? ["LAST \(since)"] : []),
            zip(rows, series).map { row, series in
                let numbers = [row.current, row.average, row.max].map { $0.map(resource.format) ?? "-" }
                let limit = (row.limit.map(resource.format) ?? "-") + (row.atLimit ? " (at its limit)" : "")
                let trend = isDrawn ? [Chart(series, in: window, width: 30).sparkline] : []
                return [row.pod + (row.current == nil ? " (ended)" : "")] + numbers + [limit] + trend
            })
        guard isDrawn, series.count == 1 else { return }
        try output.line("\n" + Chart(series[0], in: window, width: Chart.fullWidth).drawing(format: resource.format))
    }

    private func series(
        of resource: Resource, on platform: Platform, over window: Window
    ) throws -> ([Series], source: String) {
        let address = try from.prometheus(on: platform)
        let hasCluster = try address == nil ? platform.cluster != nil : platform.isClusterResponding()
        let namespace = hasCluster ? try platform.namespace() : options.namespace
        let workload = hasCluster ? try name.map(platform.workload) : nil
        if let address {
            let bare = name.map(Workload.bareName)
            let labels = [
                "namespace": namespace, "app": workload?.app ?? bare, "service": workload?.service,
                "task": workload?.task,
            ]
            func matchers(_ labels: [String: String?]) -> [String] {
                labels.compactMap { name, value in value.map { "\(name)=\(quoted($0))" } }.sorted()
            }
            // The pods of a Kubernetes deployment have its name and a suffix.
            let pattern = bare.map {
                $0.map { $0.isASCII && !$0.isLetter && !$0.isNumber ? "\\\($0)" : "\($0)" }.joined()
            }
            let pods =
                matchers(["namespace": namespace]) + [
                    "container!=\"\"", "pod=~" + quoted(pattern.map { $0 + "(-.+)?" } ?? ".+"),
                ]
            var found: [Series] = []
            for query in [
                "\(resource.metric){\(matchers(labels).joined(separator: ","))}",
                resource.cadvisorQuery(pods.joined(separator: ",")),
            ] where found.isEmpty {
                try platform.suggestingHivemind {
                    try Prometheus(address).query(query, over: window) {
                        found.append($0)
                        guard found.count <= 10_000 else {
                            throw HopsError(
                                .invalid, "there are more than 10000 pods", hint: "name an app or a namespace")
                        }
                    }
                }
            }
            let fallsBack = hasCluster && from.source == nil
            if found.isEmpty {
                Output.note(
                    "\(address.subject) has no such container metrics" + (fallsBack ? "; showing Hivemind's" : ""))
            }
            guard found.isEmpty, fallsBack else { return (found, "prometheus") }
        }
        var series = try platform.history(resource.metric, target: workload?.target, over: window)
        // A pod that has just started has no history yet.
        let live = try platform.call(TaskAPI.stats, query: [("app", workload?.app)])
        for task in live.items
        where workload?.task ?? task.task.raw == task.task.raw && workload?.service ?? task.service == task.service {
            let point = (Double(window.end), resource == .cpu ? task.cpuPercent : Double(task.memoryBytes))
            if let index = series.firstIndex(where: { $0.labels["task"] == task.task.raw }) {
                series[index].points.append(point)
            } else {
                var labels = [
                    "namespace": task.namespace, "app": task.app, "service": task.service, "task": task.task.raw,
                ]
                labels["replica"] = task.replica.map(String.init)
                series.append(Series(labels: labels, points: [point]))
            }
        }
        return (series.filter { $0.labels["namespace"] == namespace }, "hivemind")
    }

    private func pod(_ series: Series) -> String {
        let labels = series.labels
        guard let task = labels["task"], let service = labels["service"] else {
            return labels["pod"] ?? series.notation
        }
        return AppLogLine.name(
            app: labels["app"], service: service, replica: labels["replica"].flatMap { Int($0) }, task: TaskID(task))
    }
}
