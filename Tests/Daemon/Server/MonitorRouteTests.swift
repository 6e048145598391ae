// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Testing

@testable import Daemon
@testable import HTTPAPI
@testable import SimulatedEffects

/// Paths of monitors that were written for other agents.
@Suite struct MonitorRouteTests {
    @Test func `monitors find how the node is under the names they know`() async throws {
        try await withServer { server async throws in
            try await server.node.deployWeb()
            let health = try await server.request("GET", "/api/health/detailed").json(MonitorHealthView.self)
            expectEqual(health.agent.agentId, "n1")
            #expect(health.cluster.connected)
            expectEqual(health.cluster.apps, 1)
            // The simulated runtime reports itself as a problem. Without that the node is healthy.
            var status = try await server.node.features.status.status(visibleIn: nil)
            expectEqual(health.status, .degraded)
            expectEqual(health.problems, status.runtime.conditions)
            (status.conditions, status.uptimeSeconds) = ([], 1)
            let healthy = MonitorHealthView(status, [], at: .epoch)
            expectEqual(healthy.status, .healthy)
            expectEqual(healthy.agent.uptime, "1s")
            let features = try await server.request("GET", "/api/status/features").json(MonitorFeaturesView.self)
            expectEqual(features.features["containers"], true)
            expectEqual(features.features["websocket"], true)
            let ways = try await server.request("GET", "/api/status/connectivity").json(MonitorConnectivityView.self)
            expectEqual(ways.overallStatus, .healthy)
            expectEqual(ways.tests["leader"]?.status, true)
            let runtime = try await server.request("GET", "/api/metrics/runtime").json(MonitorRuntimeView.self)
            #expect(
                runtime.metrics["hivemind_raft_is_leader"] == 1 && runtime.uptimeSeconds >= health.agent.uptimeSeconds)
        }
    }

    @Test func `lines of logs come as events`() async throws {
        try await withServer { server async throws in
            let task = try await server.node.deployWeb()
            for number in 1...12 { server.node.runtime.write("line \(number)", by: task) }
            let answer = try await server.request("GET", "/api/realtime/logs?follow=false&target=web")
            expectEqual(answer.headers["content-type"], "text/event-stream")
            let events = answer.text.components(separatedBy: "\n\n").filter { !$0.isEmpty }
            expectEqual(events.count, 10)
            #expect(events.allSatisfy { $0.hasPrefix("data: {") && !$0.contains("\n") })
            expectEqual(events.first?.contains("line 3"), true, "the last ten lines")
        }
    }

    @Test func `they take the rights of what they repeat`() async throws {
        let kinds: [String: Authorization.Kind] = [
            "/api/health/detailed": .status, "/api/status/features": .status, "/api/status/connectivity": .status,
            "/api/metrics/runtime": .metrics, "/api/realtime/events": .event, "/api/realtime/logs": .task,
            "/ws": .event,
        ]
        let table = try await allRoutes()
        for (path, kind) in kinds {
            let (route, _) = try table.find(.get, path: path)
            #expect(route.kind == kind && route.verb == .read, "\(path)")
        }
        #expect(throws: RouteFault.self) { try table.find(.get, path: "/api/other") }
    }

    @Test func `of the numbers those of the whole node stay`() throws {
        let status = StatusView(
            node: "a", role: "voter", term: 1, appliedIndex: 1, leader: nil, version: "1",
            runtime: RuntimeInfo(kind: "simulated", version: "1", address: "", isReady: true), apps: 0, tasksRunning: 0,
            uptimeSeconds: 3_600, conditions: ["no leader"])
        let text = """
            # HELP hivemind_raft_term Current term.
            hivemind_raft_term 4
            hivemind_node_cpu_percent{node="a b"} 12.5
            hivemind_tasks{state="running"} 2
            hivemind_app_tasks{node="a",namespace="default",app="web"} 1
            process_resident_memory_bytes 104857600
            broken
            """
        let view = MonitorRuntimeView(status, metrics: text, at: Timestamp(milliseconds: 0))
        expectEqual(
            Set(view.metrics.keys),
            [
                "hivemind_raft_term", "hivemind_node_cpu_percent", "process_resident_memory_bytes",
            ])
        expectEqual(view.memory.sysMb, 100)
        expectEqual(view.uptime, "1h")
        let ways = MonitorConnectivityView(status, [], at: Timestamp(milliseconds: 0))
        #expect(ways.overallStatus == .degraded && ways.tests["leader"]?.error != nil)
    }
}
