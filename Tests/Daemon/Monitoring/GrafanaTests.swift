// SPDX-License-Identifier: Apache-2.0
import Model
import TestSupport
import Testing

@testable import HTTPAPI
@testable import NodeMetrics

/// The dashboard that the documents offer asks for what a node has.
@Suite struct GrafanaTests {
    @Test func `every series of the dashboard is one of the server's own`() throws {
        func entry(_ subject: MetricSubject) -> MetricTick.Entry {
            var values = MetricValues()
            for metric in subject.metrics { values[metric] = 1 }
            return MetricTick.Entry(subject: subject, values: values)
        }
        let task = MetricSubject.task("kqwertz23456", app: ObjectKey(name: "web"), service: "web", replica: 1)
        let text =
            MetricText.text(MetricTick(time: 0, entries: [entry(.node), entry(task)]), node: "a") + APIMetrics().text
        let served = Set(text.matches(of: #/# TYPE ([a-z0-9_]+) /#).map { String($0.1) })
        let dashboard = try Repository.text("docs/reference/grafana-dashboard.json")
        let asked = Set(dashboard.matches(of: /hivemind_[a-z0-9_]+/).map { String($0.0) })
        #expect(asked.count > 10)
        #expect(asked.subtracting(served).isEmpty, "the server has no \(asked.subtracting(served).sorted())")
    }
}
