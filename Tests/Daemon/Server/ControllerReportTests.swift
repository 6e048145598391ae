// SPDX-License-Identifier: Apache-2.0
import Backend
import Control
import Model
import Replication
import Store
import TestSupport
import Testing

@Suite struct ControllerReportTests {
    @Test func `the controllers of unused features do not run`() async throws {
        try await withSimulatedNode { node async throws in
            try await node.deployWeb(volume: "data")
            try await node.putConfig("settings")

            // Controllers see writes in order, so a failure of this record shows that they have seen those above.
            let statuses = RecordType<ObjectKey, Bool>("model_status", coding: .exact)
            let unreadable: ChangeRecords.Item = try statuses.put(ObjectKey(name: "last"), true)
            try await node.backend.core.propose(
                .changeRecords(ChangeRecords([unreadable])), as: .duty("test"), deadline: .seconds(20))
            try await node.deploy("last")
            let runner: ControllerRunner = node.backend.controllers
            try await eventually("the controllers have seen the writes") { () -> Bool in
                runner.metricsText.contains("hivemind_controller_failing_keys{controller=\"model_events\"} 1\n")
            }

            let lines: [String] = runner.metricsText.split(separator: "\n").map { String($0) }
            for metric in ["runs_total", "running_keys", "due_keys"] {
                let all: [String] = lines.filter { $0.hasPrefix("hivemind_controller_\(metric){") }
                let busy: [String] = all.filter { (line: String) -> Bool in
                    !line.hasSuffix(" 0")
                        && !["feature_level", "time_correction", "model_events"].contains { line.contains($0) }
                }
                #expect(all.count > 20)
                #expect(busy.isEmpty, "\(busy)")
            }
        }
    }

    @Test func `a controller's error is reported for its app only, until a run succeeds`() async throws {
        try await withServer { server async throws in
            func write(_ item: ChangeRecords.Item) async throws {
                try await server.node.backend.core.propose(
                    .changeRecords(ChangeRecords([item])), as: .duty("test"), deadline: .seconds(20))
            }
            func reports(_ path: String) async throws -> Bool {
                try await server.request("GET", path).text.contains("model_events")
            }
            let statuses = RecordType<ObjectKey, Bool>("model_status", coding: .exact)
            // The controller of model events cannot decode this.
            try await write(try statuses.put(ObjectKey(name: "web"), true))
            for name in ["web", "other"] {
                try await server.node.deploy(name, [ServiceSpec(name: name, image: "nginx")])
            }
            try await eventually("why shows the error") { try await reports("/v1/why/app/web") }
            #expect(try await reports("/v1/why/controllers"))
            try await eventually("doctor shows the error") { try await reports("/v1/findings") }
            #expect(try await !reports("/v1/findings?namespace=shop"))
            #expect(try await !reports("/v1/why/app/other"))
            #expect(try await !reports("/v1/why/controllers?namespace=shop"))
            try await write(statuses.delete(ObjectKey(name: "web")))
            try await eventually("the error is gone", within: .seconds(120)) {
                try await !reports("/v1/why/controllers")
            }
        }
    }
}
