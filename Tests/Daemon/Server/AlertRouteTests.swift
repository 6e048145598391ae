// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import Alerts
@testable import ClusterMembership
@testable import DaemonSupport

@Suite struct AlertRouteTests {
    @Test func `a cluster that takes long to read is looked at less often`() {
        expectEqual(AlertWatcher.pause(after: .milliseconds(3)), .seconds(5))
        expectEqual(AlertWatcher.pause(after: .seconds(2)), .seconds(20))
        expectEqual(AlertWatcher.pause(after: .seconds(60)), .seconds(30))
    }

    @Test func `a slow source of alerts is not asked in every round`() async throws {
        let source = AlertWatcher.paced { _, now in
            try await Task.sleep(for: .milliseconds(200))
            return [Alert(rule: "app_short", kind: "app", namespace: "", name: "\(now.milliseconds)", message: "")]
        }
        _ = try await source([], Timestamp(milliseconds: 1))
        try await expectEqual(source([], Timestamp(milliseconds: 2)).map(\.name), ["1"])
    }

    @Test func `a rule is switched by its name, for all namespaces`() async throws {
        try await withServer { server async throws in
            let rules = try await server.request("GET", "/v1/alert-rules").json(ItemList<AlertRuleView>.self)
            expectEqual(rules.items.map(\.name).sorted(), AlertRule.allCases.map(\.rawValue).sorted())
            let off = try await server.request("PUT", "/v1/alert-rules/node_down", body: #"{"enabled":false}"#)
            try expectEqual(off.json(AlertRuleView.self).enabled, false)
            try await expectEqual(server.request("PUT", "/v1/alert-rules/moon", body: #"{"enabled":true}"#).status, 404)
        }
    }

    @Test func `every rule that there are alerts of can be switched`() throws {
        var named: Set<String> = []
        for file in [
            "Cluster/AlertPlan", "Cluster/CertificatePlan", "Volumes/VolumeBackupPlan", "Volumes/VolumeRecovery",
            "Rollouts/RouteErrors", "Volumes/BackupTestPlan",
        ] {
            let text = try Repository.text("Sources/Daemon/Core/Orchestrator/\(file).swift")
            for match in text.matches(of: /(?:rule: |[^a-zA-Z]alert\(\s*)"([a-z_]+)"/) { named.insert(String(match.1)) }
        }
        #expect(named.count > 8)
        named.insert(AlertRule.standbyStale.rawValue)
        named.formUnion([DiskFilling.rule, ClockDifferences.rule, AlertRule.fleetSilent.rawValue])
        named.formUnion([AlertRule.declarationFailed, .databaseDegraded, .grantEnded, .updateFailed].map(\.rawValue))
        named.insert(AlertRule.secretStale.rawValue)
        named.formUnion([AlertRule.sourceFailed, .sourceDrift].map(\.rawValue))
        named.formUnion([AlertRule.imageVulnerable, .scanFailed, .scanOutdated].map(\.rawValue))
        expectEqual(named, Set(AlertRule.allCases.map(\.rawValue)))
    }

    @Test func `whoever is bound to a namespace sees and answers its alerts alone`() async throws {
        let token = try #require(APIToken(identity: [1, 2, 3, 4, 5], secret: [UInt8](0..<20)))
        let bound = ["Authorization": "Bearer \(token.text)"]
        try await withSimulatedNode { node in
            try await node.putToken(token, name: "ana", role: .operator, namespace: "shop")
            try await node.raiseAlerts([("a", "shop"), ("b", "other"), ("c", "")])
            try await node.withServer(authentication: .browser(RateLimitedLogger(SimulatedNode.quiet))) {
                server async throws in
                let list = try await server.request("GET", "/v1/alerts", headers: bound)
                try expectEqual(list.json(ItemList<AlertView>.self).items.map(\.name), ["a"])
                try await expectEqual(server.request("GET", "/v1/alerts?namespace=other", headers: bound).status, 403)
                for (id, status) in [("shop/a", 200), ("other/b", 404), ("c", 404), ("shop/d", 404)] {
                    let body = #"{"id":"app_short/\#(id)","silence_milliseconds":60000}"#
                    let answer = try await server.request("POST", "/v1/alerts/answer", headers: bound, body: body)
                    expectEqual(answer.status, status, "\(id): \(answer.text)")
                }
                try await expectEqual(node.audit().filter { $0.what == "answer" }.map(\.namespace), ["shop"])
            }
            try await node.withServer { server async throws in
                for (query, names) in [("", ["a", "b", "c"]), ("?namespace=shop", ["a", "c"])] {
                    let list = try await server.request("GET", "/v1/alerts\(query)")
                    try expectEqual(list.json(ItemList<AlertView>.self).items.map(\.name).sorted(), names, "\(query)")
                }
            }
        }
    }
}
