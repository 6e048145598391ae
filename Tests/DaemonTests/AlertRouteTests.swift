// SPDX-License-Identifier: Apache-2.0
import Logging
import Model
import TestSupport
import Testing

import struct Store.APITokenRow

@testable import Daemon

@Suite struct AlertRouteTests {
    private static func alert(_ id: String, in namespace: String?) -> AlertView {
        AlertView(
            id: id, rule: "app_short", kind: "app", namespace: namespace, name: id, message: "", hint: nil,
            since: FakeBackend.epoch, endedAt: nil, ackedBy: nil, silencedUntil: nil)
    }

    @Test func `a cluster that takes long to read is looked at less often`() {
        #expect(AlertWatcher.pause(after: .milliseconds(3)) == .seconds(5))
        #expect(AlertWatcher.pause(after: .seconds(2)) == .seconds(20))
        #expect(AlertWatcher.pause(after: .seconds(60)) == .seconds(30))
    }

    @Test func `a rule is switched by its name, for all namespaces`() async throws {
        try await withServer { server async throws in
            let rules = try await server.request("GET", "/v1/alert-rules").json(ItemList<AlertRuleView>.self)
            #expect(rules.items.map(\.name) == AlertRule.allCases.map(\.rawValue))
            let off = try await server.request("PUT", "/v1/alert-rules/node_down", body: #"{"enabled":false}"#)
            #expect(try off.json(AlertRuleView.self).enabled == false)
            #expect(try await server.request("PUT", "/v1/alert-rules/moon", body: #"{"enabled":true}"#).status == 404)
        }
    }

    @Test func `every rule that there are alerts of can be switched`() throws {
        var named: Set<String> = []
        for file in ["AlertPlan", "CertificatePlan", "VolumeBackupPlan"] {
            let text = try Repository.text("Sources/Daemon/Orchestrator/\(file).swift")
            for match in text.matches(of: /(?:rule: |[^a-zA-Z]alert\(\s*)"([a-z_]+)"/) { named.insert(String(match.1)) }
        }
        #expect(named.count > 8)
        named.formUnion([DiskFilling.rule, ClockDifferences.rule])
        #expect(named == Set(AlertRule.allCases.map(\.rawValue)))
    }

    @Test func `whoever is bound to a namespace sees and answers its alerts alone`() async throws {
        let backend = FakeBackend()
        let token = try #require(APIToken(identity: [1, 2, 3, 4, 5], secret: [UInt8](0..<20)))
        let now = Clock.now()
        let row = APITokenRow(
            id: token.id, name: "ana", hash: Hexadecimal.text(Authentication.digest(of: token)), role: .operator,
            namespace: "shop", createdAt: now, expiresAt: now + 3_600_000)
        backend.state.withLock { state in
            state.tokens = [row]
            state.alerts = [Self.alert("a", in: "shop"), Self.alert("b", in: "other"), Self.alert("c", in: nil)]
        }
        let log = RateLimitedLogger(Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let bound = ["Authorization": "Bearer \(token.text)"]
        try await withServer(backend, authentication: .browser(log)) { server async throws in
            let list = try await server.request("GET", "/v1/alerts", headers: bound)
            #expect(try list.json(ItemList<AlertView>.self).items.map(\.id) == ["a"])
            #expect(try await server.request("GET", "/v1/alerts?namespace=other", headers: bound).status == 403)
            for (id, status) in [("a", 200), ("b", 404), ("c", 404), ("d", 404)] {
                let answer = try await server.request(
                    "POST", "/v1/alerts/answer", headers: bound, body: #"{"id":"\#(id)","silence_milliseconds":60000}"#)
                #expect(answer.status == status, "\(id): \(answer.text)")
            }
            #expect(backend.state.withLock { $0.acts.map(\.namespace) } == ["shop"])
        }
        try await withServer(backend) { server async throws in
            for (query, ids) in [("", ["a", "b", "c"]), ("?namespace=shop", ["a", "c"])] {
                let list = try await server.request("GET", "/v1/alerts\(query)")
                #expect(try list.json(ItemList<AlertView>.self).items.map(\.id) == ids, "\(query)")
            }
        }
    }
}
