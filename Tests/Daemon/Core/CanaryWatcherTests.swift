// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import TestSupport
import Testing

@testable import Controllers
@testable import WebRouting

@Suite struct CanaryWatcherTests {
    private static func record(
        _ service: String, status: Int? = 500, fault: WebRequestFault? = nil
    ) -> RequestRecord {
        var request = WebRequest(
            endedAt: Timestamp(milliseconds: 1_772_368_205_000), milliseconds: 12, client: "203.0.113.9",
            method: "GET", url: "shop.example.com/", status: status)
        request.fault = fault
        return RequestRecord(
            request, namespace: "default",
            answerer: RequestRecord.Answerer(
                app: ObjectKey(name: "shop"), service: service, replica: 2, task: "kabc"))
    }

    @Test(arguments: ["web", "shop"])
    func `of all requests those are found that replicas of a service answered`(_ service: String) async throws {
        let directory = try TemporaryDirectory("canary")
        defer { directory.remove() }
        let log = RequestLog(dataDirectory: directory.path)
        let services = ["web", "shop", "webs"]
        try log.append(services.map { Self.record($0) })
        var query = TaskLogQuery(task: "")
        query.scope = try RequestRecord.scope(namespace: "default", nil)
        query.pattern = try CanaryWatcher.pattern(app: "shop", service: service)
        var found: [String] = []
        for try await batch in log.lines(query) {
            for line in batch.lines {
                let record = try #require(RequestRecord(line.text, endedAt: line.at))
                found.append(record.answerer?.service ?? "")
            }
        }
        expectEqual(found, [service])
    }

    @Test func `what a client left, or keeps open, says nothing of its answer`() {
        let answer = CanaryWatcher.answer(Self.record("web").line(node: "a"))
        expectEqual(answer?.task, "kabc")
        expectEqual(answer?.status, 500)
        expectEqual(answer?.milliseconds, 12)
        expectEqual(CanaryWatcher.answer(Self.record("web", fault: .clientLeft).line(node: "a")), nil)
        expectEqual(CanaryWatcher.answer(Self.record("web", status: 101).line(node: "a")), nil)
        expectEqual(CanaryWatcher.answer(Self.record("web", status: nil).line(node: "a")), nil)
    }
}
