// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@Suite struct DoctorTests {
    private func daemon(_ findings: Finding..., unchecked: [String] = []) -> FakeDaemon {
        FakeDaemon().on("GET /v1/findings", .ok(FindingReport(findings: findings, unchecked: unchecked)))
    }

    @Test func `a healthy cluster gets one line and 0`() async {
        let result = await hivemind("doctor", daemon: daemon())
        #expect(result.status == 0 && result.out == "no problems found\n", "\(result)")
    }

    @Test func `affected objects are named with their namespace`() async {
        let affected: [Finding.Object] = [.app(ObjectKey(namespace: "team", name: "a")), .app(ObjectKey(name: "a"))]
        let result = await hivemind("doctor", daemon: daemon(Finding("x", .node("n"), "is down", affects: affected)))
        #expect(result.out.contains("app `a` in namespace `team`, app `a`\n"), "\(result)")
    }

    @Test func `missing backups, full permissions, limits and unchecked parts are listed, and are no fault`() async {
        let notes = daemon(
            Finding("no_backup", .cluster, "no backup of volume `a`", severity: .warning, fix: "back it up"),
            Finding("full_permissions", .cluster, "it has full permissions", severity: .note, fix: "take it over"),
            Finding("node_limit", .node("alpha"), "the kernel does not account swap", severity: .note),
            unchecked: ["node `beta` runs an older version"])
        let result = await hivemind("doctor", daemon: notes)
        let lines = [
            "no problems found, but 1 warning", "warning: no backup of volume `a`; back it up",
            "note: it has full permissions; take it over",
        ]
        #expect(result.status == 0 && result.out == lines.joined(separator: "\n") + "\n", "\(result)")
        #expect(result.err.contains("account swap") && result.err.contains("not checked: node `beta`"), "\(result)")
    }

    @Test func `each finding has its evidence, its last log line, and its command on a line of its own`() async {
        var errors = Finding(
            "route_app_errors", .app(ObjectKey(namespace: "team", name: "shop"), service: "api"), "it answers 500",
            evidence: ["10 of 10 requests"], fix: "read the log", command: "hivemind logs shop", guess: true)
        errors.log = ["starting", "no such table"]
        let sick = daemon(Finding("clock_apart", .node("alpha"), "the clock is wrong", severity: .warning), errors)
        let result = await hivemind("doctor", daemon: sick)
        let lines = result.out.split(separator: "\n").map { $0.drop { $0 == " " } }
        #expect(result.status == 1 && result.err.isEmpty && lines.contains("hivemind logs shop"), "\(result)")
        let words = [
            "app `shop` in namespace `team`", "service api: probably: it answers 500", "10 of 10", "no such table",
            "read the log:",
        ]
        #expect(words.allSatisfy { result.out.contains($0) }, "\(result)")
        let json = await hivemind("doctor", "-o", "json", daemon: sick)
        #expect(json.status == 1 && json.out.contains(#""problem": "the clock is wrong""#), "\(json)")
    }

    @Test func `alert ls prints the take-over command of each paused item`() async {
        let names: [String] = ["schedule/report", "source/web"]
        let alerts: [AlertView] = names.map { name in
            AlertView(
                id: "grant_ended/default/\(name)", rule: "grant_ended", kind: "grant", namespace: "default", name: name,
                message: "paused", advice: "\(FixAction(.authGrantTake, [name]))", since: Timestamp(milliseconds: 0),
                endedAt: nil, ackedBy: nil, silencedUntil: nil)
        }
        let alerting = FakeDaemon().on("GET /v1/alerts?", .ok(ItemList(items: alerts, index: 7)))
        let result = await hivemind("alert", "ls", daemon: alerting)
        for name in names { #expect(result.err.contains("auth grant take \(name)"), "\(result)") }
    }

    @Test func `alert ls sends its namespace to the daemon`() async {
        let alerts: [AlertView] = []
        let quiet = FakeDaemon().on("GET /v1/alerts?namespace=team", .ok(ItemList(items: alerts, index: 7)))
        let result = await hivemind("alert", "ls", "--namespace", "team", daemon: quiet)
        expectEqual(result.status, 0, "\(result)")
    }

    @Test func `what cannot be looked at is said`() async {
        let result = await hivemind(
            "doctor", daemon: FakeDaemon().on("GET /v1/findings", .problem(Problem(.busy, "later"))))
        #expect(result.status != 0 && result.err.contains("later"), "\(result)")
    }

    @Test func `the list of targets shows the alert of a failing one`() async {
        let since = Timestamp(milliseconds: 0)
        let alert = AlertView(
            id: "notify_failing/ops", rule: "notify_failing", kind: "notify", namespace: nil, name: "ops",
            message: "status 503", advice: "\(FixAction(.notifyTest, ["ops"]))", since: since, endedAt: nil,
            ackedBy: nil,
            silencedUntil: nil)
        let target = NotifyTargetView(name: "ops", kind: .webhook, host: "h", createdAt: since)
        let listing = FakeDaemon().on("GET /v1/alerts", .ok(ItemList(items: [alert], index: 7))).on(
            "GET /v1/notify", .ok(ItemList(items: [target], index: 7)))
        let list = await hivemind("notify", "ls", daemon: listing)
        #expect(list.status == 0 && list.out.contains("status 503"), "\(list)")
    }

    @Test(arguments: ["notify", "log-target"])
    func `who is told no more may be so with a yes`(noun: String) async {
        let daemon = FakeDaemon().on("DELETE /v1/notify/ops", APIReply(status: 204, body: []))
            .on("DELETE /v1/log-targets/ops", APIReply(status: 204, body: []))
        let result = await hivemind(noun, "rm", "ops", "--yes", daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
    }
}
