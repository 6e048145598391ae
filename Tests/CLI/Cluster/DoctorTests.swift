// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import FeatureAPI
import FoundationEssentials
import Model
import Testing

@Suite struct DoctorTests {
    private func daemon(
        conditions: [String] = [], limits: [String] = [], node: NodeView = Sample.node, free: Int64 = 50,
        app: AppView = Sample.app(),
        paths: [NetworkDoctorView.Path] = [], alerts: [AlertView] = []
    ) -> FakeDaemon {
        let status = StatusView(
            node: "alpha", role: "voter", term: 1, appliedIndex: 7, leader: "alpha", version: "1",
            runtime: RuntimeInfo(kind: "containerd", version: "1", address: "", isReady: true, conditions: limits),
            apps: 1,
            tasksRunning: 1,
            uptimeSeconds: 1, conditions: conditions + limits)
        var images = NodeDiskView.Part()
        images.add(3 << 20, isUnused: true)
        var disk = NodeDiskView(node: "alpha", images: images, containers: .init(), volumes: .init(), logs: .init())
        (disk.freeBytes, disk.totalBytes) = (free << 30, 100 << 30)
        return FakeDaemon().on("GET /v1/status", .ok(status)).on(
            "GET /v1/nodes?consistency=local", .ok(Sample.list(node))
        )
        .on("GET /v1/network/doctor", .ok(NetworkDoctorView(paths: paths, silent: [])))
        .on("GET /v1/system/df", .ok(NodesList(items: [disk], index: 7)))
        .on("GET /v1/security/certificates", .problem(Problem(.conflict, "no authority is the cluster's own")))
        .on("GET /v1/alerts", .ok(ItemList(items: alerts, index: 7)))
        .on("GET /v1/apps", .ok(Sample.list(app)))
    }

    @Test func `data without a backup is one warning`() async {
        let all = DataRisk.Loss(.everything, text: "everything")
        let items = ["a", "b", "excluded"].map { name in
            var risk = DataRisk(.volume, ObjectKey(name: name), ifNodeDies: all, ifAllDie: all)
            (risk.unprotected, risk.hint) = (name != "excluded", "hivemind cluster backup --now")
            return risk
        }
        let result = await hivemind(
            "doctor", daemon: daemon().on("GET /v1/risks", .ok(RiskReport(items: items, state: nil, index: 7))))
        #expect(result.status == 0 && result.out.contains("no backup of volume `a`, volume `b`;"), "\(result)")
        #expect(result.out.contains("cluster backup --now"), "\(result)")
    }

    @Test func `a clock that is apart has a line`() async {
        let alert = AlertView(
            id: "clock_apart/beta", rule: "clock_apart", kind: "node", namespace: nil, name: "beta",
            message: "3.0 s behind", hint: "timedatectl", since: Timestamp(milliseconds: 0), endedAt: nil, ackedBy: nil,
            silencedUntil: nil)
        let result = await hivemind("doctor", daemon: daemon(alerts: [alert]))
        #expect(result.status == 1 && result.out.contains("behind") && result.out.contains("timedatectl"), "\(result)")
    }

    @Test func `a controller that keeps failing has a line, and a single error has none`() async {
        let failures = [("web", 3), ("api", 1)].map { name, count in
            ControllerFailure(
                controller: "canary", kind: "app", namespace: "shop", name: name, reason: Reason(.waiting, "no logs"),
                count: count, since: Timestamp(milliseconds: 0))
        }
        let failing = daemon().on("GET /v1/why/controllers", .ok(ItemList(items: failures, index: 7)))
        let result = await hivemind("doctor", daemon: failing)
        #expect(result.status == 1 && result.out.contains("shop/web") && !result.out.contains("shop/api"), "\(result)")
        #expect(result.out.contains("`canary` failed 3 times in a row: no logs"), "\(result)")
    }

    @Test func `work with full permissions is listed, and is no fault`() async {
        let work = GrantView(
            kind: "schedule", key: ObjectKey(name: "old"), part: nil, storedBy: nil, state: .unlimited,
            reason: Reason(.waiting, "it has full permissions", hint: "take it over"))
        let upgraded = daemon().on("GET /v1/grants", .ok(ItemList(items: [work], index: 7)))
        let result = await hivemind("doctor", daemon: upgraded)
        #expect(result.status == 0 && result.out.contains("it has full permissions; take it over"), "\(result)")
    }

    @Test func `a healthy cluster gets one line and 0`() async {
        let result = await hivemind("doctor", daemon: daemon())
        #expect(result.status == 0 && result.out == "no problems found\n", "\(result)")
    }

    @Test func `what a machine cannot do is said, and is no fault`() async {
        let result = await hivemind("doctor", daemon: daemon(limits: ["the kernel does not account swap"]))
        #expect(
            result.status == 0 && result.out == "no problems found\n" && result.err.contains("account swap"),
            "\(result)")
    }

    @Test func `each thing that is wrong has a line with what helps, once`() async {
        var node = Sample.node
        node.state = "down"
        let reason = Reason(.portInUse, "port 80 is taken", hint: "choose another")
        let sick = daemon(
            conditions: ["the clock is wrong"], node: node, free: 3,
            app: Sample.app(status: .degraded, ready: 1, reason: reason),
            paths: [
                .init(
                    from: "alpha", to: "beta", finding: .missingRoute, reason: Reason(.nodeDown, "the clock is wrong"))
            ])
        let result = await hivemind("doctor", daemon: sick)
        #expect(result.status == 1 && result.err.isEmpty, "\(result)")
        let lines = result.out.split(separator: "\n").dropFirst()
        #expect(lines.count == 4, "\(result.out)")
        for (line, words) in zip(
            lines,
            [
                ["node `alpha`", "the clock is wrong"], ["the node is not responding", "why node alpha"],
                ["3 GiB of 100 GiB free", "system prune"],
                ["app `web`", "1 of 3 ready: port 80 is taken", "choose another"],
            ])
        {
            for word in words { #expect(line.contains(word), "\(line)") }
        }
        let json = await hivemind("doctor", "-o", "json", daemon: sick)
        #expect(json.status == 1 && json.out.contains(#""problem": "the clock is wrong""#), "\(json)")
    }

    @Test func `what cannot be looked at is said`() async {
        let result = await hivemind(
            "doctor", daemon: FakeDaemon().on("GET /v1/status", .problem(Problem(.busy, "later"))))
        #expect(result.status != 0 && result.err.contains("later"), "\(result)")
    }

    @Test func `an open alert has a line, and who takes nothing has one in its list, too`() async {
        let since = Timestamp(milliseconds: 0)
        let alert = AlertView(
            id: "notify_failing/ops", rule: "notify_failing", kind: "notify", namespace: nil, name: "ops",
            message: "status 503", hint: "hivemind notify test ops", since: since, endedAt: nil, ackedBy: nil,
            silencedUntil: nil)
        let target = NotifyTargetView(name: "ops", kind: .webhook, host: "h", createdAt: since)
        let result = await hivemind("doctor", daemon: daemon(alerts: [alert]))
        #expect(result.status == 1 && result.out.contains("503") && result.out.contains("notify test"), "\(result)")
        let listing = daemon(alerts: [alert]).on("GET /v1/notify", .ok(ItemList(items: [target], index: 7)))
        let list = await hivemind("notify", "ls", daemon: listing)
        #expect(list.status == 0 && list.out.contains("status 503"), "\(list)")
    }

    @Test(arguments: ["notify", "log-target"])
    func `who is told no more may be so with a yes`(noun: String) async {
        let daemon = FakeDaemon().on("DELETE /v1/notify/ops", APIReply(status: 204, body: []))
            .on("DELETE /v1/log-targets/ops", APIReply(status: 204, body: []))
        let result = await hivemind(noun, "rm", "ops", "--yes", daemon: daemon)
        #expect(result.status == 0, "\(result)")
    }
}
