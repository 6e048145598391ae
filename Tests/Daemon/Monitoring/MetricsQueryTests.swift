// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import TestSupport
import Testing

@testable import HTTPAPI
@testable import NodeMetrics

@Suite struct MetricsQueryTests {
    private static let now: Int64 = 1_700_000_007

    @Test(arguments: [60, 3_600, 7_200, 86_400, 7 * 86_400, 30 * 86_400, 400 * 86_400] as [Int64])
    func `without a step there are at most 300 points`(seconds: Int64) throws {
        let span = try MetricSpan(from: Self.now - seconds, to: nil, step: nil, now: Self.now)
        #expect((1...300).contains(span.count) && span.start % span.step == 0, "\(span)")
        #expect(span.start <= Self.now - seconds && span.end >= Self.now && span.end - span.step < Self.now, "\(span)")
        expectEqual(span.resolution, (seconds > 86_400 || span.step >= 300 ? .minute : .tenSeconds))
    }

    @Test func `times that cannot be and too many points are refused`() throws {
        let now = Self.now
        try expectEqual(MetricSpan(from: nil, to: nil, step: nil, now: now).step, 20)
        try expectEqual(MetricSpan(from: now - 60, to: now, step: 1, now: now).step, 10)
        try expectEqual(MetricSpan(from: now - 90_000, to: now, step: 61, now: now).step, 120)
        for (from, to, step) in [
            (now, now, nil), (now + 1, nil, nil), (-5, now, nil), (0, .max, 1), (0, now, 60), (now - 60, now, 0),
            (now - 60, now, .max), (nil, .min, nil), (nil, .max, nil), (.min, nil, nil), (.min, .max, nil),
        ] as [(Int64?, Int64?, Int64?)] {
            #expect(throws: Problem.self) { try MetricSpan(from: from, to: to, step: step, now: now) }
        }
    }

    @Test func `names are whole, short, several or a part of PromQL`() throws {
        try expectEqual(MetricExpression("hivemind_task_processes").metrics, [.taskProcesses])
        try expectEqual(MetricExpression("cpu_percent, processes").metrics, [.taskCPU, .nodeCPU, .taskProcesses])
        let one = try MetricExpression(#"hivemind_task_cpu_percent{app="web", service=~"a|b",node!="x"}"#)
        expectEqual(one.matchers.map(\.label), ["app", "service", "node"])
        expectEqual(one.matchers.map(\.isNot), [false, false, true])
        for text in [
            "sum by (app, node) (hivemind_task_cpu_percent)", "sum(hivemind_task_cpu_percent{}) by (app,node)",
            " sum  by(app,node)(hivemind_task_cpu_percent)",
        ] {
            let sum = try MetricExpression(text)
            expectEqual(sum.grouping, .init(operation: .sum, labels: ["app", "node"]), "\(text)")
        }
        try expectEqual(MetricExpression("max(cpu_percent)").grouping, .init(operation: .max, labels: []))
        for text in [
            "", ",", "nothing", "rate(hivemind_task_cpu_percent[5m])", "sum by (app) (", "sum by (x) (cpu_percent)",
            "cpu_percent{app}", "cpu_percent{app=web}", #"cpu_percent{app="web"#, #"cpu_percent{app=~"("}"#,
            "sum(cpu_percent) + 1", "cpu_percent{", "sum without (app) (cpu_percent)",
            String(repeating: "a", count: 3_000),
        ] {
            #expect(throws: Problem.self, "\(text)") { try MetricExpression(text) }
        }
    }

    @Test func `patterns are about whole labels`() throws {
        let query = try MetricExpression(#"cpu_percent{app=~"we.|db",service!~"x.*"}"#)
        #expect(query.selects(["app": "web", "service": "a"]) && query.selects(["app": "db"]))
        #expect(!query.selects(["app": "webs"]) && !query.selects(["app": "web", "service": "xy"]))
    }

    @Test func `a target is an app, a service, a replica, a task or a node`() throws {
        let task = MetricSubject.task("kqwertz23456", app: ObjectKey(name: "shop"), service: "api", replica: 2)
        for text in ["shop", "shop/api", "shop.2", "shop/api.2", "kqwertz23456", "kqwert"] {
            #expect(try MetricTarget(text).matches(task, node: "alpha"), "\(text)")
        }
        for text in ["api", "shop/db", "shop.1", "kqw", "alpha"] {
            #expect(try !MetricTarget(text).matches(task, node: "alpha"), "\(text)")
        }
        #expect(try MetricTarget("alpha.example.org").matches(.node, node: "alpha.example.org"))
        #expect(try !MetricTarget("shop").matches(.node, node: "alpha"))
        for text in ["", "/", "a/b/c", "a/"] { #expect(throws: Problem.self) { try MetricTarget(text) } }
    }

    private static func gathered(
        _ text: String, _ apps: [(namespace: String, app: String)], node: String = "alpha", namespace: String? = nil,
        showsNodes: Bool = true
    ) throws -> [MetricSeries] {
        var query = MetricQuery(
            expression: try MetricExpression(text), span: try MetricSpan(from: 0, to: 100, step: 50, now: 100),
            showsNodes: showsNodes)
        query.namespace = namespace
        var gathering = MetricGathering(query, node: node)
        var frames = MetricFrames(start: 0)
        for time in stride(from: Int64(0), to: 100, by: 10) {
            var entries = apps.enumerated().map { number, app in
                var values = MetricValues()
                values[.taskCPU] = Double(number + 1) * (time < 50 ? 1 : 2)
                return MetricTick.Entry(
                    subject: MetricLoad.subject(number, app: app.app, namespace: app.namespace), values: values)
            }
            var own = MetricValues()
            own[.nodeCPU] = 7
            entries.append(MetricTick.Entry(subject: .node, values: own))
            _ = frames.append(MetricTick(time: time, entries: entries))
            gathering.take(frames)
        }
        return gathering.series
    }

    @Test func `a namespace shows its own tasks, and whoever is bound to it no nodes`() throws {
        let apps = [("default", "web"), ("shop", "web"), ("shop", "db")]
        try expectEqual(Self.gathered("cpu_percent", apps).count, 4)
        let bound = try Self.gathered("cpu_percent", apps, namespace: "shop", showsNodes: false)
        expectEqual(bound.map { $0.labels["namespace"] }, ["shop", "shop"])
        expectEqual(bound.map(\.values), [[2, 4], [3, 6]])
    }

    @Test(arguments: MetricExpression.Operation.allCases)
    func `what nodes have reduced gives what all of it together gives`(operation: MetricExpression.Operation) throws {
        let text = "\(operation.rawValue) by (app) (hivemind_task_cpu_percent)"
        let all = [("default", "web"), ("default", "web"), ("default", "db"), ("default", "web")]
        let whole = try Self.gathered(text, all)
        let grouping = try #require(try MetricExpression(text).grouping)
        // The values depend on the place in the list: the other node has the same list with names that do not count.
        let first = try Self.gathered(text + "", [all[0], all[1], ("x", "none"), ("x", "none")])
        let second = try Self.gathered(text, [("x", "none"), ("x", "none"), all[2], all[3]])
        let parts = grouping.reduced(first + second, isPartial: true).filter { $0.labels["app"] != "none" }
        func sorted(_ series: [MetricSeries]) -> [MetricSeries] {
            series.sorted { $0.labels["app"] ?? "" < $1.labels["app"] ?? "" }
        }
        for (left, right) in zip(sorted(parts), sorted(whole)) {
            expectEqual(left.labels, right.labels)
            #expect(zip(left.values, right.values).allSatisfy { abs($0 - $1) < 1e-9 }, "\(left) \(right)")
        }
        expectEqual(parts.count, 2)
        expectEqual(whole.count, 2)
    }

    @Test func `an answer is the same text as the general encoder makes, between nodes too`() throws {
        var series = [
            MetricSeries(labels: ["__name__": "a", "app": "w\"b"], values: [1, .nan, 2.34567, 1e12]),
            MetricSeries(labels: ["__name__": "b"], values: [.nan, 0, 1234.5, 0.1], weights: [0, 1, 2, 3]),
        ]
        let query = MetricQuery(
            expression: try MetricExpression("cpu_percent"), span: try MetricSpan(from: 0, to: 40, step: 10, now: 50),
            showsNodes: true)
        for silent in [[], [SilentNode(node: "beta", why: "down")]] {
            let view = try MetricsRangeView([series, []], query, silent: silent)
            try expectEqual(JSON.decode(MetricsRangeView.self, from: .init(view.json)), view)
            try expectEqual(JSON.decode(MetricsRangeView.self, from: JSON.encode(view)), view)
            expectEqual(view.series.last?.points, [[0, 1], [20, 2.346], [30, 1e12]])
        }
        let again = try JSON.decode([MetricSeries].self, from: JSON.encode(series))
        #expect(again.map(\.labels) == series.map(\.labels) && again[1].weights == series[1].weights)
        #expect(again[0].values[1].isNaN && again[0].values[2] == 2.34567)
        series = Array(repeating: series[0], count: 200_000)
        #expect(throws: Problem.self) { try MetricsRangeView([series], query, silent: []) }
        let single = MetricQuery(
            expression: try MetricExpression("cpu_percent"), span: try MetricSpan(from: 0, to: 60, step: 60, now: 60),
            showsNodes: true)
        #expect(single.excess(5_000) == nil && single.excess(5_001) != nil, "also of one point each")
    }

    @Test func `rates are those since the last reading, and a new container counts from nothing`() throws {
        func reading(_ attempt: Int, _ seconds: Int64, _ used: Int64) -> TaskReading {
            TaskReading(
                task: "t1", container: ContainerID(task: "t1", attempt: attempt), at: seconds * 1_000_000_000,
                cpuNanoseconds: used * 1_000_000, memoryBytes: 5, memoryLimitBytes: 6, receivedBytes: used,
                sentBytes: 0,
                readBytes: 0, writtenBytes: used * 2, processes: 1)
        }
        var rates = UsageRates()
        let first = try #require(rates.add([reading(0, 0, 500)], now: 0)["t1"])
        #expect(first[.taskCPU] == nil && first[.taskMemory] == 5)
        let second = try #require(rates.add([reading(0, 10, 10_500)], now: 10_000_000_000)["t1"])
        #expect(second[.taskCPU] == 100 && second[.taskReceived] == 1_000 && second[.taskWritten] == 2_000)
        let third = try #require(rates.add([reading(1, 20, 20_000)], now: 20_000_000_000)["t1"])
        expectEqual(third[.taskReceived], 2_000)
    }

    @Test func `what the API takes to answer is the mean since the last reading`() {
        let api = APIMetrics()
        api.answered(status: 200, microseconds: 9_000)
        let before = api.totals
        expectEqual(api.totals.meanMilliseconds(since: before), nil)
        api.answered(status: 200, microseconds: 1_000)
        api.answered(status: 500, microseconds: 3_000)
        expectEqual(api.totals.meanMilliseconds(since: before), 2)
        expectEqual(Metric.nodeAPI.slot, 9, "files keep the places of the others")
    }

    @Test func `the health of a node is what was counted since the last reading`() {
        var now = NodeHealth(questions: 50, upstreamFailures: 5)
        now.applies.add(.milliseconds(1))
        now.applies.add(.milliseconds(3))
        now.pulls.failed = 10
        var values = MetricValues()
        now.fill(&values, since: NodeHealth(questions: 30), milliseconds: 10_000)
        #expect(values[.nodeApply] == 2 && values[.nodePull] == nil)
        #expect(values[.nodeQuestions] == 2 && values[.nodeUpstreamFailures] == 0.5)
        #expect(values[.nodePulls] == 0 && values[.nodePullFailures] == 1)
        let entry = MetricTick.Entry(subject: .node, values: values, health: now)
        let text = MetricText.text(MetricTick(time: 0, entries: [entry]), node: "a")
        #expect(text.contains(#"hivemind_node_dns_questions_total{node="a"} 50"#), "\(text)")
        #expect(Metric.ofNodes.count <= values.slots.count)
    }

    @Test func `values are measured at whole tens of seconds, whatever the clock does`() {
        for now in stride(from: Int64(1_700_000_000_000), to: 1_700_000_020_000, by: 777) {
            let pause = MeasuringTime.pause(now: now)
            #expect((5_000...15_000).contains(pause))
            expectEqual((now + pause) % 10_000, 0)
            expectEqual(MeasuringTime.begin(now: now + pause + 300) * 1000, now + pause - 10_000)
        }
    }

    @Test func `the machine is read from what the kernel says`() {
        let before = MachineReading(
            stat: "cpu  100 0 50 1000 10 0 5 0 0 0\ncpu0 1",
            meminfo: "MemTotal:       1000 kB\nMemAvailable:    400 kB",
            loadavg: "0.50 0.1 0.1 1/2 3")
        var later = before
        later.busyTicks = 1_155
        expectEqual(before.busyTicks, 155)
        expectEqual(before.memoryUsedBytes, 600 * 1024)
        expectEqual(before.load, 0.5)
        expectEqual(later.percent(since: before, milliseconds: 10_000, ticksPerSecond: 100), 100)
        let nothing = MachineReading(stat: "", meminfo: "", loadavg: "")
        expectEqual(nothing.busyTicks, nil)
        expectEqual(nothing.memoryTotalBytes, nil)
        expectEqual(nothing.load, nil)
    }

    @Test func `each family of the text for Prometheus has its help and type, and each sample its labels`() {
        var task = MetricValues(), node = MetricValues()
        (task[.taskCPU], task[.taskMemory], node[.nodeLogSync]) = (12.5, 0x1p20, 4)
        let subjects = [MetricLoad.subject(1), MetricLoad.subject(2)]
        let entries = subjects.map { MetricTick.Entry(subject: $0, values: task) }
        let text = MetricText.text(
            MetricTick(time: 0, entries: entries + [MetricTick.Entry(subject: .node, values: node)]), node: "al\"pha")
        #expect(text.contains(#"hivemind_node_log_sync_seconds{node="al\"pha"} 0.004"#), "\(text)")
        #expect(
            text.contains(#"hivemind_app_cpu_percent{node="al\"pha",namespace="default",app="web"} 25"#), "\(text)")
        var families: Set<Substring> = []
        for line in text.split(separator: "\n") {
            if line.hasPrefix("# TYPE ") { families.insert(line.split(separator: " ")[2]) }
            if !line.hasPrefix("#") { #expect(families.contains(line.prefix { $0 != "{" }), "\(line)") }
        }
        expectEqual(text.components("# HELP"), text.components("# TYPE"))
        #expect(!families.isEmpty)
    }
}

extension String {
    fileprivate func components(_ part: String) -> Int { ranges(of: part).count }
}
