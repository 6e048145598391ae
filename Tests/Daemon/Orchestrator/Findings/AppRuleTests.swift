// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Orchestrator
import Store
import Testing

@testable import Findings

@Suite struct AppRuleTests {
    /// The app `shop` in the namespace `team` on two nodes. Its three replicas of `web` call `db`.
    private struct Shop {
        let key = ObjectKey(namespace: "team", name: "shop")
        var ground: Ground
        var observed = Observations()

        init(_ change: (inout ServiceSpec) -> Void = { _ in }) throws {
            ground = try Ground(nodes: 2)
            try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
            var web = ServiceSpec(name: "web", image: "web:1")
            (web.replicas, web.environment) = (3, ["DATABASE_URL": "postgres://app:secret@db:5432/shop"])
            change(&web)
            try ground.deploy(key, [ServiceSpec(name: "db", image: "db:1"), web])
            _ = try ground.settle(key)
        }

        func tasks(_ service: String) throws -> [TaskRow] {
            try ground.state.read { try $0.tasks(app: key) }.filter { $0.service == service && $0.goal == .run }
        }

        mutating func crash(_ service: String, times: Int = 4) throws {
            for restarts in 1...times {
                ground.now = ground.now + 1_000
                let exit = Reason(.exited, "exited with code 1")
                let reports: [TaskReport] = try tasks(service).enumerated().map { place, task in
                    let reason = Reason(.exited, "\(exit.message); restart \(restarts) in \(place) s")
                    return TaskReport(
                        task: task.id,
                        status: TaskStatus(state: .running, restarts: restarts, reason: reason, startedAt: ground.now),
                        incident: TaskIncident(at: ground.now, exitCode: 1, reason: exit))
                }
                try ground.apply(.recordTasks(RecordTasks(reports: reports)))
            }
        }

        mutating func stop(_ service: String) throws {
            try ground.apply(.changeService(ChangeService(app: key, service: service, action: .stop)))
            _ = try ground.settle(key)
        }

        mutating func observe(_ change: (inout NodeObservation) -> Void) {
            change(&observed.nodes["n1", default: NodeObservation()])
        }

        func findings(visible: String? = nil, adding others: [Finding] = []) throws -> [Finding] {
            try ground.state.read { state in
                let facts = try Facts(
                    state: state, apps: AppPicture.all(state), observed: observed, visibleNamespace: visible,
                    now: ground.now)
                let found = try FindingRules.evaluate(FindingRules.nodes + FindingRules.apps, facts, adding: others)
                return FindingMerge.visible(found, in: visible)
            }
        }
    }

    @Test func `a service that a reboot ended needs a restart policy`() throws {
        var shop = try Shop { $0.restart = .no }
        let status = TaskStatus(state: .failed, reason: Reason(.killed, "it stopped when the machine shut down"))
        let reports = try shop.tasks("web").map { TaskReport(task: $0.id, status: status) }
        try shop.ground.apply(.recordTasks(RecordTasks(reports: reports)))
        let fixes = try shop.findings().compactMap(\.fix)
        #expect(fixes.contains { $0.contains("`restart: always`") }, "\(fixes)")
    }

    private typealias Case = (code: String, says: String, fault: (inout Shop) throws -> Void)

    private var cases: [Case] {
        var lookups = NameLookups()
        (lookups.failuresInRow, lookups.upstreams) = (3, ["192.0.2.1"])
        let failure = ControllerFailure(
            controller: "canary", kind: "app", namespace: "team", name: "shop", reason: Reason(.internal, "no logs"),
            count: 3, since: Timestamp(milliseconds: 0))
        let paused = RolloutView(
            id: "op", state: .running, release: 2, updated: 1, total: 4, reason: nil, failedTask: nil,
            startedAt: Timestamp(milliseconds: 0),
            endedAt: nil, canary: nil, rest: .paused)
        return [
            ("app_stopped", "hivemind app start shop/web --namespace team", { try $0.stop("web") }),
            (
                "app_stopped", "hivemind app start shop --namespace team",
                { try $0.ground.apply(.stopApp(AppChange(app: $0.key))) }
            ),
            ("task_failing", "crash loop after 4 restarts: exited with code 1", { try $0.crash("web") }),
            ("no_leader", "no leader for 12 s", { $0.observed.leaderlessMilliseconds = 12_000 }),
            ("node_dns_failing", "dig @192.0.2.1", { $0.observe { $0.lookups = lookups } }),
            ("node_disk_full", "system prune", { $0.observe { $0.diskCondition = "the disk is full" } }),
            (
                "traffic_blocked", "chain `way`",
                { $0.observe { $0.obstacles = [Reason(.networkFailed, "chain `way`")] } }
            ),
            ("controller_failing", "failed 3 times in a row", { $0.observed.controllerFailures = [failure] }),
            (
                "release_waiting", "`hivemind rollout abort shop --namespace team`",
                { $0.observed.rollouts[$0.key] = paused }
            ),
            (
                "not_placed", "not enough memory",
                { $0 = try Shop { $0.resources.reservedMemoryBytes = 8 << 30 } }
            ),
            (
                "port_in_use", "port 8080/tcp on node node-1",
                {
                    $0 = try Shop { $0.ports = [PortSpec(hostPort: 8080, containerPort: 80)] }
                    $0.observe { $0.takenPorts = [PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)] }
                }
            ),
            (
                "scaled_to_zero", "hivemind app scale shop/db 1 --namespace team",
                {
                    try $0.ground.apply(.scaleService(ScaleService(app: $0.key, service: "db", replicas: 0)))
                    _ = try $0.ground.settle($0.key)
                }
            ),
        ]
    }

    @Test func `a healthy app has no finding, and each fault has one`() throws {
        #expect(try Shop().findings().isEmpty)
        for (code, says, fault) in cases {
            var shop = try Shop()
            try fault(&shop)
            let found: [String] = try shop.findings().map {
                "\($0.code) \($0.subject): \($0.message) \($0.advice?.text ?? "")"
            }
            #expect(found.count == 1 && found[0].hasPrefix(code) && found[0].contains(says), "\(code): \(found)")
        }
    }

    @Test func `a specific finding replaces the general one, and inherits its replicas and its log`() throws {
        var shop = try Shop()
        try shop.crash("web")
        let lines: [TaskLogLine] = ["no database", "", "no database"].map {
            TaskLogLine(at: Timestamp(milliseconds: 0), stream: .stderr, text: $0)
        }
        for task in try shop.tasks("web") {
            shop.observed.nodes[task.node, default: NodeObservation()].logs[task.id] = lines
        }
        let specific = Finding(
            "wrong_platform", .app(shop.key, service: "web"), "is for arm64", replaces: ["task_failing"])
        let found: [Finding] = try shop.findings(adding: [specific])
        expectEqual(found.map(\.code), ["wrong_platform"])
        #expect(found.first?.replicas == 3 && found.first?.log == ["no database"], "\(found)")
    }

    @Test func `a service that crashes behind a stopped one points to it`() throws {
        var shop = try Shop()
        try shop.stop("db")
        try shop.crash("web")
        let found: [Finding] = FindingMerge.selected(try shop.findings()) {
            $0.concerns(.app(shop.key, service: "web"))
        }
        try #require(found.map(\.code) == ["app_stopped", "task_failing"])
        #expect(
            found[1].causedBy == found[0].reference && found[0].command == "hivemind app start shop/db --namespace team"
        )
        expectEqual(found[0].evidence, ["`shop/web` needs `shop/db` (DATABASE_URL), which has no ready replica"])
    }

    @Test func `without a leader, a node that does not answer is one finding for its apps`() throws {
        var shop = try Shop()
        (shop.observed.asker, shop.observed.silent) = ("n1", ["n2"])
        #expect(try shop.findings().isEmpty, "one slow answer is no failure")
        shop.observed.leaderlessMilliseconds = 5_000
        let found: [Finding] = try shop.findings()
        expectEqual(found.map(\.code), ["no_leader", "node_down"])
        expectEqual(found.last?.concerns(.app(shop.key)), true)
    }

    @Test func `a limited caller learns nothing of other namespaces or of the host`() throws {
        var shop = try Shop()
        try shop.crash("web")
        shop.observe { $0.obstacles = [Reason(.networkFailed, "chain `way`")] }
        #expect(try shop.findings(visible: "other").isEmpty)
        let own: [Finding] = try shop.findings(visible: "team")
        #expect(own.count == 2 && !own.contains { $0.message.contains("`way`") }, "\(own)")
    }

    @Test func `all callees of a large app are found`() throws {
        let key = ObjectKey(namespace: "team", name: "mesh")
        let peers: String = (0..<32).map { "s\($0):80" }.joined(separator: ",")
        let services: [ServiceSpec] = (0..<100).map { (number: Int) -> ServiceSpec in
            var spec = ServiceSpec(name: "s\(number)", image: "x:1")
            spec.environment = ["PEERS": peers, "CORS": String(repeating: "a", count: 20_000)]
            return spec
        }
        var ground = try Ground(nodes: 1)
        try ground.deploy(key, services)
        let count: Int = try ground.state.read { state -> Int in
            guard let app = try AppPicture(state, key) else { return 0 }
            return try Callees.of(app, state).count
        }
        expectEqual(count, 99 * 32)
    }

    @Test(arguments: [1, 40])
    func `long variables are searched for callees only in a small environment`(count: Int) throws {
        let long: String = "db:80 " + String(repeating: "a", count: 4_000)
        let shop = try Shop { (spec: inout ServiceSpec) in
            for number in 0..<count { spec.environment["A\(number)"] = long }
        }
        let key: ObjectKey = shop.key
        let found: [String] = try shop.ground.state.read { state -> [String] in
            guard let app = try AppPicture(state, key) else { return [] }
            return try Callees.of(app, state).map(\.setting)
        }
        #expect(found.contains("DATABASE_URL"))
        let isSearched: Bool = count == 1
        expectEqual(found.contains("A\(count - 1)"), isSearched)
    }

    @Test func `only an address names a host`() {
        let cases: [(text: String, isAddress: Bool, hosts: [String])] = [
            ("worker", false, []), ("db", true, ["db"]), ("redis://:p@ss@cache:6379/0", false, ["cache"]),
            ("user=app host=db", false, ["db"]), ("a:9092,b:9092", false, ["a", "b"]),
            ("--upstream=api.shop:80", false, ["api.shop"]), ("jdbc:mysql://db/shop", false, ["db"]),
        ]
        let found: [[String]] = cases.map { Callees.hosts(in: $0.text, isAddress: $0.isAddress).map(\.host) }
        expectEqual(found, cases.map(\.hosts))
    }

    @Test func `the end of a hint is its command only if it runs as printed and changes something`() {
        let start = FixAction(.appStart, ObjectKey(name: "a"))
        let move = FixAction(.volumeMove, ["a"], options: [("to", "NODE")], needsInput: true)
        let cases: [(hint: Hint, command: String?)] = [
            ("\(start)", start.command), ("start it: \(start)", start.command), ("run: hivemind logs a", nil),
            ("\(move)", nil), ("run `\(start)`", nil), ("run `\(move)`, or: \(start)", nil),
        ]
        let found: [Finding] = cases.map { Finding(Reason(.waiting, "", advice: $0.hint), .cluster) }
        expectEqual(found.map(\.command), cases.map(\.command))
        expectEqual(found.map(\.advice), cases.map(\.hint))
    }

    @Test func `a reason explains the secret, config or volume in its subject, in any wording`() {
        func kinds(_ reason: Reason) -> [String] {
            let finding = Finding(reason, .app(ObjectKey(name: "shop")))
            return ["secret", "config", "volume"].filter {
                WhySubject($0, ObjectKey(name: "key"), "", apps: ["shop"]).isExplained(by: finding)
            }
        }
        expectEqual(kinds(Reason(.secretUnfit, "no", cause: .secretUnusable, subject: "key")), ["secret"])
        expectEqual(kinds(Reason(.secretUnavailable, "no", cause: .configUnusable, subject: "key")), ["config"])
        expectEqual(kinds(Reason(.noNode, "no", cause: .volumeUnavailable, subject: "key")), ["volume"])
        #expect(kinds(Reason(.secretUnfit, "secret `key`", cause: .secretUnusable, subject: "other")).isEmpty)
        expectEqual(kinds(Reason(.secretUnfit, "cannot use secret `key`")), ["secret"])
    }

    @Test func `a reason explains each volume that it names, besides its subject`() {
        func volumes(_ reason: Reason) -> [String] {
            let finding = Finding(reason, .app(ObjectKey(name: "shop")))
            return ["data", "logs", "cache"].filter {
                WhySubject("volume", ObjectKey(name: $0), "", apps: ["shop"]).isExplained(by: finding)
            }
        }
        let apart = "`a`: volume `data` is on node `b`; `b`: volume `logs` is on node `a`"
        let refusal = Reason(.volumeElsewhere, apart, cause: .volumeUnavailable, subject: "data")
        expectEqual(volumes(refusal), ["data", "logs"])
        let waiting = "init container `setup`: volume `data` is being created from its standby copy"
        expectEqual(volumes(Reason(.waiting, waiting, cause: .initContainer)), ["data"])
    }

    @Test func `an unknown name suggests the nearest object, or another kind`() throws {
        let shop = try Shop()
        let all: [WhySubject] = try shop.ground.state.read { try WhySubject.all(in: "team", $0) }
        func hint(_ kind: String?, _ name: String) -> String {
            WhySubject.unknown(kind, ObjectKey(namespace: "team", name: name), among: all).hint ?? ""
        }
        #expect(
            hint(nil, "shpo").hasPrefix("did you mean `shop`?")
                && hint(nil, "wbe").hasPrefix("did you mean service `web`?"))
        #expect(hint("volume", "db").hasSuffix("hivemind why service db --namespace team"))
    }
}
