// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

struct MetricsTests {
    private static func series(_ name: String, _ labels: [String: String], _ values: [Double])
        -> MetricsRangeView.Series
    {
        MetricsRangeView.Series(
            labels: labels.merging(["__name__": name]) { first, _ in first },
            points: values.enumerated().map { [Double(1_000 + $0.offset * 20), $0.element] })
    }

    private static let web = ["node": "alpha", "namespace": "default", "app": "web", "service": "web", "replica": "2"]

    @Test
    func `a line has the last value, the mean, the most and a chart, and the most of memory is that of its steps`()
        async throws
    {
        let view = MetricsRangeView(
            series: [
                Self.series("hivemind_task_cpu_percent", Self.web, (0..<30).map { Double($0) }),
                Self.series("hivemind_task_memory_bytes", Self.web, [1024, 2048, 1024]),
                Self.series("hivemind_task_memory_max_bytes", Self.web, [1024, 4096, 1024]),
            ], step: 20, silent: [SilentNode(node: "beta", why: "it is down")])
        let daemon = FakeDaemon().on("GET /v1/metrics/range?", .ok(view))
        let result = await hivemind("metrics", "web.2", daemon: daemon)
        let lines = result.out.split(separator: "\n")
        try #require(result.status == 0 && lines.count == 3, "\(result)")
        #expect(lines[1].contains("web.2  cpu") && lines[1].contains("29.0 %   14.5 %  29.0 %  ▁▁"), "\(result.out)")
        #expect(lines[1].hasSuffix("▇██") || lines[1].hasSuffix("███"), "\(result.out)")
        #expect(lines[2].contains("memory") && lines[2].contains("4 KiB"), "\(result.out)")
        #expect(result.err.contains("cannot get metrics from node `beta`: it is down"))
        expectEqual(daemon.log.last?.contains("&target=web.2"), true, "\(daemon.log)")
    }

    @Test func `without a target nodes are meant, and programs get the answer as it came`() async throws {
        let view = MetricsRangeView(
            series: [Self.series("hivemind_node_cpu_percent", ["node": "alpha"], [1])], step: 20)
        let daemon = FakeDaemon().on("GET /v1/metrics/range?", .ok(view))
        let table = await hivemind("metrics", daemon: daemon)
        #expect(table.out.contains("node alpha  cpu") && table.out.contains("▁") || table.out.contains("█"), "\(table)")
        expectEqual(daemon.log.last?.contains("name=hivemind_node_cpu_percent%2C"), true, "\(daemon.log)")
        let json = await hivemind("metrics", "--since", "2h", "-o", "json", daemon: daemon)
        try expectEqual(JSON.decode(MetricsRangeView.self, from: Data(json.out.utf8)), view)
        expectEqual(daemon.log.last?.contains("&from=2026-"), true, "\(daemon.log)")
    }
}
