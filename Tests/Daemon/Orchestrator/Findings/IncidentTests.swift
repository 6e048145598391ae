// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import Testing

@testable import Findings
@testable import Orchestrator

@Suite struct IncidentTests {
    private func alert(_ rule: String, _ name: String) -> Alert {
        Alert(rule: rule, kind: "app", namespace: "default", name: name, message: rule)
    }

    private func incidents(_ ground: Ground) throws -> (groups: Incidents, rows: [AlertRow]) {
        try ground.state.read { view in (try Incidents(view.alerts(), view), try view.alerts()) }
    }

    @Test func `the symptoms of one app are one incident, and a late one is sent`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        for name in ["a", "b"] { try ground.deploy(ObjectKey(name: name), [ServiceSpec(name: name, image: "web:1")]) }
        let first: [Alert] = [alert("app_short", "a"), alert("crash_loop", "a"), alert("app_short", "b")]
        try ground.apply(.changeAlerts(ChangeAlerts(present: first)))
        ground.now = ground.now + 600_000
        try ground.apply(.changeAlerts(ChangeAlerts(present: [alert("route_errors", "a")])))
        let (groups, rows) = try incidents(ground)
        let caused: [String] = groups.views.filter { $0.causedBy == "crash_loop/default/a" }.map(\.id)
        expectEqual(caused.sorted(), ["app_short/default/a", "route_errors/default/a"])
        expectEqual(rows.filter { groups.holdsBack($0, now: ground.now) }.map(\.alert.id), ["app_short/default/a"])
    }

    @Test func `a node that fails later is not the cause of an old alert`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        for name in ["old", "new"] {
            var service = ServiceSpec(name: name, image: "web:1")
            try ground.deploy(ObjectKey(name: name), [service])
            _ = try ground.settle(ObjectKey(name: name))
            service.replicas = 3
            try ground.deploy(ObjectKey(name: name), [service])
        }
        try ground.apply(.changeAlerts(ChangeAlerts(present: [alert("app_short", "old")])))
        ground.now = ground.now + 600_000
        let down = Alert(rule: "node_down", kind: "node", namespace: "", name: "node-1", message: "down")
        try ground.apply(.changeAlerts(ChangeAlerts(present: [down, alert("app_short", "new")])))
        let caused: [String] = try incidents(ground).groups.views.filter { $0.causedBy != nil }.map(\.id)
        expectEqual(caused, ["app_short/default/new"])
    }

    @Test func `the errors of a proxy follow from the lost volume of its app`() {
        let key = ObjectKey(name: "shop")
        let node = Finding("node_down", .node("b"), "down")
        var volume = Finding("volume_lost", Finding.Object("volume", key), "lost", affects: [.app(key, service: "db")])
        volume.causedBy = node.reference
        let errors = Finding("route_errors", .app(key, service: "nginx"), "502", fix: "correct the error in the app")
        let other = Finding("route_errors", .app(ObjectKey(name: "blog")), "500", fix: "correct the error in the app")
        let merged: [Finding] = FindingMerge.merged([volume, node, errors, other])
        expectEqual(merged.suffix(2).map(\.fix), ["fix volume shop first", other.fix])
        let listed: [Finding] = CheckupPlan.listed(merged, schedules: [], others: [])
        expectEqual(listed.map(\.object), [node.object, other.object])
        expectEqual(listed[0].consequences?.map(\.code), ["volume_lost", "route_errors"])
    }

    @Test func `a finding has the actions of its fix and its command, and loses them with their text`() {
        let (start, prune) = (FixAction(.appStart, ObjectKey(namespace: "team", name: "a")), FixAction(.systemPrune))
        var finding = Finding("x", .cluster, "", fix: "run `\(prune)`, and start it", command: "\(start)")
        expectEqual(finding.actions, [prune, start])
        expectEqual(finding.fixLines, ["run:", prune.command, "and start it:", start.command])
        expectEqual(finding.reason.actions, [prune, start])
        finding.setCommand(nil)
        expectEqual(finding.actions, [prune])
        finding.setFix("wait")
        expectEqual(finding.actions, nil)
    }

    @Test func `an alert gets the actions of its cause, and has none when it is over`() {
        let key = ObjectKey(namespace: "team", name: "a")
        let old: Hint = "\(FixAction(.appRollback, key))"
        let alert = Alert(rule: "app_short", kind: "app", namespace: "team", name: "a", message: "down", advice: old)
        let explained = AlertCauses.explain(alert, by: Finding("x", .app(key), "", fix: "correct the error"))
        #expect(explained.hint == "correct the error" && explained.actions == nil)
        let ended = AlertView(
            id: "a", rule: "r", kind: "app", namespace: nil, name: "a", message: "", advice: old,
            since: Timestamp(milliseconds: 0),
            endedAt: Timestamp(milliseconds: 0), ackedBy: nil, silencedUntil: nil)
        expectEqual(ended.actions, nil)
    }
}
