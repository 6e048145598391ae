// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import Testing

@testable import Findings
@testable import Orchestrator

@Suite struct ClusterFindingTests {
    private static let key = ObjectKey(name: "web")

    private func find(_ ground: Ground, _ observed: Observations = Observations(), visible: String? = nil) throws
        -> [Finding]
    {
        try ground.state.read { view in
            let facts = try Facts(state: view, apps: [], observed: observed, visibleNamespace: visible, now: ground.now)
            return try FindingRules.evaluate(FindingRules.cluster, facts)
        }
    }

    private func alert(_ rule: String, _ message: String = "symptom: old reason") -> Alert {
        Alert(rule: rule, kind: "app", namespace: "default", name: "web", message: message, hint: "old fix")
    }

    @Test func `the live answers of the voters decide whether the quorum is at risk or lost`() {
        var second = Ground.node(2)
        second.liveness = .down
        let voters = [Ground.node(1), second, Ground.node(3)]
        func count(silent: Set<NodeID>, answering: [NodeID] = [], leaderless: Int64? = nil) -> [String] {
            var observed = Observations()
            (observed.asker, observed.silent, observed.leaderlessMilliseconds) = ("n1", silent, leaderless)
            for node in answering { observed.nodes[node] = NodeObservation() }
            return Quorum.findings(voters: voters, observed, off: [], showsNodes: true).map(\.code)
        }
        expectEqual(count(silent: []), ["quorum_at_risk"])
        #expect(count(silent: [], answering: ["n2"]).isEmpty, "the node is back")
        #expect(count(silent: ["n3"]).isEmpty, "the leader has not stepped down yet")
        expectEqual(count(silent: ["n3"], leaderless: 5_000), ["quorum_lost"])
        #expect(count(silent: [], leaderless: 5_000).isEmpty, "an election")
    }

    @Test func `a measured disk wins over its alert, and a bound caller sees neither`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        func messages(freeMiB: Int64?, visible: String? = nil) throws -> [String] {
            var (observed, node) = (Observations(), NodeObservation())
            node.disk = freeMiB.map { NodeObservation.Disk(freeBytes: $0 << 20, totalBytes: 100 << 20) }
            observed.nodes["n1"] = node
            return try find(ground, observed, visible: visible).map(\.message)
        }
        try expectEqual(messages(freeMiB: 3), ["the disk is nearly full: 3 MiB of 100 MiB free"])
        #expect(try messages(freeMiB: 3, visible: "shop").isEmpty)
        #expect(try messages(freeMiB: 20).isEmpty)
        let full = Alert(rule: "disk_filling", kind: "node", name: "node-1", message: "97% full")
        try ground.apply(.changeAlerts(ChangeAlerts(present: [full])))
        try expectEqual(messages(freeMiB: nil), ["97% full"])
        #expect(try messages(freeMiB: 50).isEmpty)
    }

    @Test func `only an unencrypted overlay on a public address is a finding`() throws {
        func codes(
            _ address: String, isAlone: Bool = false, isEncrypted: Bool = false, isStatic: Bool = false,
            visible: String? = nil
        ) throws
            -> [String]
        {
            var ground = try Ground(nodes: 1)
            try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
            try ground.apply(.setNetwork(SetNetwork(isEncrypted: isEncrypted)))
            let authority = AuthorityRow(
                id: "a", certificate: "c", sealedKey: "k", createdAt: Timestamp(milliseconds: 0))
            if !isStatic { try ground.apply(.putAuthority(authority)) }
            var node = Ground.node(2)
            node.address = address
            node.peerAddress = isAlone ? "" : "\(address):4484"
            try ground.apply(.putNode(node))
            return try find(ground, visible: visible).map(\.code)
        }
        for address in ["203.0.113.5", "192.0.2.1", "198.51.100.1", "100.128.0.1", "172.32.0.1", "198.20.0.1"] {
            try expectEqual(codes(address), ["overlay_unencrypted"], "\(address)")
        }
        for address in [
            "10.1.2.3", "172.31.0.1", "192.168.0.1", "100.127.0.1", "169.254.0.1", "127.0.0.1", "198.19.0.1",
        ] {
            #expect(try codes(address).isEmpty, "\(address)")
        }
        #expect(try codes("203.0.113.5", isAlone: true).isEmpty)
        #expect(try codes("203.0.113.5", isStatic: true).isEmpty)
        #expect(try codes("203.0.113.5", isEncrypted: true).isEmpty)
        #expect(try codes("203.0.113.5", visible: "shop").isEmpty)
    }

    @Test func `different versions and the alerts of features are findings, and symptoms are not`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let stale = Alert(rule: "secret_stale", kind: "secret", namespace: "shop", name: "key", message: "denied")
        let over = Alert(rule: "schedule_failed", kind: "cron", namespace: "shop", name: "gone", message: "failed")
        try ground.apply(.changeAlerts(ChangeAlerts(present: [stale, over, alert("app_short")])))
        try expectEqual(find(ground).map(\.code), ["secret_stale"])
        #expect(try find(ground, visible: "other").isEmpty)
        var newer = Ground.node(2)
        newer.version = "2"
        try ground.apply(.putNode(newer))
        try expectEqual(find(ground).map(\.code), ["versions_differ", "secret_stale"])
    }

    @Test func `an alert takes the cause and the fix of a finding, but no log line`() throws {
        let ground = try Ground(nodes: 1)
        var causes = AlertCauses()
        func questions(_ due: [Alert], after milliseconds: Int64 = 0) throws -> [AlertCauses.Question] {
            try ground.state.read { try causes.questions(about: due, $0, now: ground.now + milliseconds) }
        }
        #expect(try questions([alert("source_drift")]).isEmpty)
        let alerts = [alert("crash_loop"), alert("route_errors", "5xx")]
        var crash = Finding("wrong_user", .app(Self.key), "no access", evidence: ["uid 0"], fix: "run", command: "x")
        (crash.log, crash.task) = (["password=1"], "kaaaaaaaaaaa")
        let route = Finding("route_wrong_port", .app(Self.key), "port 80", guess: true)
        let other = Finding("other", .app(ObjectKey(name: "db")), "not this one")
        causes.record([other, route, crash], for: try questions(alerts), now: ground.now)
        let explained = causes.explain(alerts)
        expectEqual(explained.map(\.message), ["symptom: no access", "5xx: probably port 80"])
        expectEqual(explained.map(\.hint), ["run: x", "old fix"])
        #expect(try questions(alerts, after: 5_000).isEmpty)
        try expectEqual(questions(alerts, after: 30_000).count, 2)
        _ = causes.explain([])
        expectEqual(causes.explain(alerts), alerts, "an alert that begins again is examined again")
    }

    @Test func `the alert of an app does not repeat the restore of its volume`() {
        let lost = Reason(.volumeElsewhere, "lost", hint: "hivemind volume restore data --from latest")
        let cause = Finding(lost, Finding.Object("volume", Self.key), code: "volume_lost")
        expectEqual(AlertCauses.explain(alert("app_short"), by: cause).hint, alert("app_short").hint)
    }

    @Test func `an app that is short for a moment is not examined`() {
        var plan = AlertPlan()
        let (found, start) = ([alert("app_short")], Timestamp(milliseconds: 0))
        #expect(plan.due(found, known: [], now: start).isEmpty)
        _ = plan.next(found, known: [], nodes: [], now: start)
        #expect(plan.due(found, known: [], now: start + 29_000).isEmpty)
        expectEqual(plan.due(found, known: [], now: start + 30_000), found)
    }

    @Test func `a checkup lists each cause once, and a lost address first`() {
        let down = Finding("node_down", .node("b"), "down")
        var behind = Finding("dependency_down", .app(Self.key), "its node is down")
        behind.causedBy = down.reference
        let address = Finding(Reason(.networkFailed, "no address", cause: .addressMissing), .node("a"), code: "address")
        let listed = CheckupPlan.listed(
            [Finding("no_leader", .cluster, "alone"), down, behind, Finding("old", .cluster, "over", severity: .note)],
            schedules: [], others: [address, Finding("node_condition", .node("b"), "down")])
        expectEqual(listed.map(\.code), ["address", "no_leader", "node_down"])
        #expect(listed[1].fix == "fix this node's address first" && listed[2].affects == [.app(Self.key)])
    }

    @Test func `a checkup examines troubled apps first, then those with routes`() throws {
        var ground = try Ground(nodes: 1)
        let keys = ["a", "b", "c"].map { ObjectKey(name: $0) }
        for key in keys {
            try ground.deploy(key, [ServiceSpec(name: key.name, image: "web:1")])
            _ = try ground.settle(key)
        }
        let apps = try ground.state.read { try AppPicture.all($0) }
        expectEqual(CheckupPlan.order(apps, alerted: [keys[2]], routed: [keys[1]]), keys.reversed())
    }
}
