// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// Quotas and egress rules.
@Suite struct SharedClusterStateTests {
    typealias F = StateFixture
    private static let megabyte = String(repeating: "x", count: 1 << 20)

    private func fixture(_ limits: NamespaceQuota? = nil) throws -> F {
        let fixture = try F()
        try fixture.rise()
        if let limits {
            try expectEqual(fixture.refusal(.putQuota(PutQuota(namespace: "default", limits: limits))), nil)
        }
        return fixture
    }

    private func put(
        _ app: String, replicas: Int, mebibytes: Int64, canary: String? = nil, mode: UpdateRules.Mode? = nil
    ) throws -> Change {
        var service = F.service(app, image: "web:\(mebibytes)", replicas: replicas)
        service.resources.reservedMemoryBytes = mebibytes << 20
        if let mode {
            service.update = UpdateRules()
            service.update?.mode = mode
        }
        let spec = AppSpec(key: ObjectKey(name: app), services: [service])
        return .putApp(PutApp(spec: spec, canary: try canary.map { try CanaryShare($0) }))
    }

    private func step(_ app: String, _ step: RolloutRequest.Step) -> Change {
        .guideRollout(GuideRollout(app: ObjectKey(name: app), step: .take(step)))
    }

    private func use(_ fixture: F) throws -> NamespaceUse { try fixture.state.read { try $0.use(of: "default") } }

    private func config(_ name: String, _ data: String = "x", in namespace: String = "default") -> Change {
        .putConfig(PutConfig(config: ObjectKey(namespace: namespace, name: name), data: data, condition: .none))
    }

    private func token(_ id: String, _ role: APIRole, _ namespace: String, _ fixture: F) -> Change {
        .putAPIToken(
            APITokenRow(
                id: id, name: id, hash: "00", role: role, namespace: namespace, createdAt: fixture.now,
                expiresAt: fixture.now + 86_400_000))
    }

    // MARK: Limits of the cluster

    @Test func `five full namespaces leave secrets for a sixth`() throws {
        let fixture = try fixture()
        func secret(_ number: Int, in namespace: String) -> Change {
            .putSecret(PutSecret(secret: ObjectKey(namespace: namespace, name: "s\(number)"), sealedData: "AA=="))
        }
        try fixture.apply((0..<1_000).map { secret($0, in: "team\($0 % 5)") })
        try expectEqual(fixture.refusal(secret(0, in: "sixth")), nil)
        try expectEqual(fixture.refusal(secret(0, in: "team0")), nil, "an update adds no secret")
    }

    @Test func `a namespace that fills the ended alerts leaves those of another`() throws {
        let fixture = try fixture()
        func end(_ names: [String], in namespace: String) throws {
            let alerts = names.map {
                Alert(rule: "app_short", kind: "app", namespace: namespace, name: $0, message: "")
            }
            try fixture.apply(.changeAlerts(ChangeAlerts(present: alerts)))
            try fixture.apply(.changeAlerts(ChangeAlerts(over: alerts.map(\.id))))
        }
        try end(["web"], in: "quiet")
        try end((0..<250).map { "app\($0)" }, in: "busy")
        let kept: [String] = try fixture.state.read { try $0.alerts() }.map(\.alert.namespace)
        expectEqual(kept.count, 201)
        #expect(kept.contains("quiet"))
    }

    // MARK: Tasks

    @Test func `a small canary frees nothing`() throws {
        let fixture = try fixture(NamespaceQuota(memoryBytes: 256 << 20))
        try fixture.apply(try put("a", replicas: 3, mebibytes: 80))
        try fixture.endRollout("a", .succeeded)
        try expectEqual(fixture.refusal(try put("a", replicas: 3, mebibytes: 1, canary: "1")), nil)
        let refusal = try fixture.refusal(try put("b", replicas: 3, mebibytes: 80))
        expectEqual(refusal?.detail.contains("previous release of app `a`"), true)
        try fixture.apply(step("a", .abort))
        try expectEqual(use(fixture).memoryBytes, 240 << 20)
    }

    @Test func `a smaller release frees quota when it has succeeded, not when it is paused or stopped`() throws {
        let fixture = try fixture(NamespaceQuota(memoryBytes: 256 << 20))
        let app = AppChange(app: ObjectKey(name: "a"))
        try fixture.apply(try put("a", replicas: 3, mebibytes: 80))
        try fixture.endRollout("a", .succeeded)
        try fixture.apply(try put("a", replicas: 3, mebibytes: 1))
        for change in [step("a", .pause), step("a", .resume), .stopApp(app), .startApp(app)] {
            try expectEqual(fixture.refusal(change), nil)
            try expectEqual(use(fixture).memoryBytes, 240 << 20, "\(change)")
        }
        try fixture.endRollout("a", .succeeded)
        try expectEqual(use(fixture).memoryBytes, 3 << 20)
    }

    @Test func `the previous release cannot grow to the replicas of a canary or a paused rollout`() throws {
        let fixture = try fixture(NamespaceQuota(memoryBytes: 256 << 20))
        try fixture.apply(try put("a", replicas: 2, mebibytes: 100))
        try fixture.endRollout("a", .succeeded)
        try expectEqual(fixture.refusal(try put("a", replicas: 20, mebibytes: 1, canary: "1"))?.code, .conflict)
        try expectEqual(fixture.refusal(try put("a", replicas: 20, mebibytes: 1)), nil)
        try expectEqual(fixture.refusal(step("a", .pause))?.detail.contains("quota"), true)
    }

    @Test func `a blue-green release needs quota for both sets of tasks`() throws {
        let fixture = try fixture(NamespaceQuota(tasks: 3))
        try fixture.apply(try put("a", replicas: 2, mebibytes: 1))
        for number in 1...2 {
            try fixture.assign("a", "a", id: "t\(number)", offset: 1 + number)
            try fixture.record("t\(number)", TaskStatus(state: .running, ready: true))
        }
        try fixture.endRollout("a", .succeeded)
        try expectEqual(fixture.refusal(try put("a", replicas: 2, mebibytes: 2, mode: .blueGreen))?.code, .conflict)
        try expectEqual(fixture.refusal(try put("a", replicas: 2, mebibytes: 2)), nil)
    }

    @Test(arguments: [NamespaceQuota(apps: 1), NamespaceQuota(tasks: 1), NamespaceQuota(memoryBytes: 1 << 20)])
    func `an app that is being deleted counts until its tasks have stopped`(limits: NamespaceQuota) throws {
        let fixture = try fixture(limits)
        try fixture.apply(try put("a", replicas: 1, mebibytes: 1))
        try fixture.assign("a", "a", id: "t", offset: 2)
        try fixture.apply(.deleteApp(AppChange(app: ObjectKey(name: "a"))))
        try fixture.apply(.stopTasks(StopTasks(tasks: ["t"], reason: Reason(.stopped, "deleted"))))
        #expect(try use(fixture).tasks == 1 && use(fixture).apps == 1)
        let refusal = try fixture.refusal(try put("b", replicas: 1, mebibytes: 1))
        expectEqual(refusal?.detail.contains("tasks of app `a` count until they have stopped"), true)
        try fixture.record("t", TaskStatus(state: .stopped, ready: false))
        try expectEqual(fixture.refusal(try put("b", replicas: 1, mebibytes: 1)), nil)
    }

    // MARK: Stored objects

    @Test func `configs count by number and size, and a refused write leaves nothing`() throws {
        var limits = NamespaceQuota()
        (limits.configs, limits.configBytes) = (2, 10)
        let fixture = try fixture(limits)
        try expectEqual(fixture.state.read { try $0.quota(of: "default") }?.limits, limits)
        try expectEqual(fixture.refusal(config("a", "ééé")), nil)
        try expectEqual(fixture.refusal(config("b", "12345"))?.hint?.contains("--config-size"), true)
        try expectEqual(fixture.refusal(config("b", "1234")), nil)
        #expect(try fixture.refusal(config("b", "12345")) != nil)
        try expectEqual(fixture.refusal(config("c", ""))?.hint?.contains("--configs 3"), true)
        try expectEqual(fixture.state.read { try $0.configs() }.map(\.data), ["ééé", "1234"])
        limits.configBytes = 1
        try fixture.apply(.putQuota(PutQuota(namespace: "default", limits: limits)))
        try expectEqual(fixture.refusal(config("b", "12")), nil, "it may shrink above the limit")
    }

    @Test func `secrets, schedules, routes, policies and queued jobs count`() throws {
        let key = ObjectKey(name: "x"), job = JobSpec(service: F.service("work"))
        let cron = PutCron(
            cron: key, schedule: "* * * * *", zone: "UTC", zoneRule: "UTC0", overlap: .wait, windowMilliseconds: nil,
            spec: job, nextAt: nil)
        func route(_ text: String) throws -> Change {
            .putWebRoute(
                PutWebRoute(
                    address: try WebAddress(text), namespace: "default", spec: WebRouteSpec(app: "web", port: 80)))
        }
        let changes: [(StoredKind, Change)] = [
            (.secrets, .putSecret(PutSecret(secret: key, sealedData: "00"))),
            (.secretBytes, .putSecret(PutSecret(secret: key, sealedData: "00"))),
            (.policies, .putNetworkPolicy(PutNetworkPolicy(policy: key, spec: try .init(to: "web", from: ["a"])))),
            (.policies, .changeTenantPolicy(.putEgress(policy: key, spec: try .init(from: "web", to: ["a"])))),
            (.externalServices, .putExternalService(PutExternalService(service: key, place: try .init("192.0.2.1")))),
            (.queuedJobs, .putJob(PutJob(namespace: "default", name: "j", spec: job))),
            (.configBytes, .stageFile(StageFile(kind: .config, file: key, data: "x"))),
            (.specBytes, F.put("other", [F.service("other")])),
            (.schedules, .putCron(cron)), (.routes, try route("a.example")),
            (.headerRoutes, try route("a.example#x-canary=always")),
        ]
        for (kind, change) in changes {
            var limits = NamespaceQuota()
            limits[kind] = 0
            let fixture = try fixture()
            try fixture.apply(F.put("web", [F.service("web")]))
            try fixture.apply(.putQuota(PutQuota(namespace: "default", limits: limits)))
            try expectEqual(fixture.refusal(change)?.hint?.contains(kind.flag + " "), true, "\(kind)")
            try fixture.apply(.removeQuota(QuotaChange(namespace: "default")))
            try expectEqual(fixture.refusal(change), nil, "\(kind)")
        }
    }

    @Test func `default limits apply where there is a quota or a bound token that writes`() throws {
        let fixture = try fixture(NamespaceQuota(tasks: 1))
        try fixture.apply(token("a", .operator, "team", fixture))
        try fixture.apply(token("b", .viewer, "watched", fixture))
        for (namespace, isLimited) in [("default", true), ("team", true), ("watched", false), ("free", false)] {
            let secrets = (0...StoredKind.secrets.defaultLimit).map { number in
                Change.putSecret(
                    PutSecret(secret: ObjectKey(namespace: namespace, name: "s\(number)"), sealedData: "0"))
            }
            try fixture.apply(Array(secrets.dropLast()))
            let refusal = try fixture.refusal(try #require(secrets.last))
            expectEqual((refusal?.detail.contains("default quota") == true), isLimited, "\(namespace)")
        }
    }

    @Test func `a namespace keeps its tenant while the tenant's apps are there`() throws {
        let fixture = try fixture()
        for namespace in ["default", "empty"] { try fixture.apply(token(namespace, .operator, namespace, fixture)) }
        try fixture.apply(F.put("web", [F.service("web")]))
        try expectEqual(fixture.state.read { try $0.tenantNamespaces() }, ["default", "empty"])
        for id in ["default", "empty"] { try fixture.apply(.removeAPIToken(APITokenChange(id: id))) }
        try expectEqual(fixture.state.read { try $0.tenantNamespaces() }, ["default"])
    }

    @Test func `configs are listed page by page`() throws {
        let fixture = try fixture()
        for namespace in ["a", "b", "c"] {
            for name in ["x1", "x2", "y"] { try fixture.apply(config(name, Self.megabyte, in: namespace)) }
        }
        for (namespace, prefix) in [(nil, ""), ("b", ""), (nil, "x"), ("none", "")] as [(String?, String)] {
            var names: [ObjectKey] = [], isLast = false
            while !isLast {
                let page = try fixture.state.read {
                    try $0.configs(namespace: namespace, prefix: prefix, after: names.last, bytesMax: 1 << 20)
                }
                #expect(page.items.count <= 1)
                names += page.items.map { ObjectKey(namespace: $0.namespace, name: $0.name) }
                isLast = page.isLast
            }
            let all = try fixture.state.read { try $0.configs(namespace: namespace, prefix: prefix) }
            expectEqual(names, all.map { ObjectKey(namespace: $0.namespace, name: $0.name) })
        }
    }

    // MARK: Policies

    @Test func `a tenant connects its own apps under an administrator's ingress default, and lifts no rule`() throws {
        let fixture = try fixture(), key = ObjectKey(name: "db")
        func tenants(_ change: TenantPolicyChange) throws -> Problem.Code? {
            try fixture.refusal(.changeTenantPolicy(change))?.code
        }
        func put(_ name: String, to: String, from: String) throws -> Problem.Code? {
            try tenants(.putIngress(policy: ObjectKey(name: name), spec: try NetworkPolicySpec(to: to, from: [from])))
        }
        for denies in [true, false, true] {
            try expectEqual(tenants(.setIngressDefault(namespace: "default", denies: denies)), nil)
        }
        try fixture.apply(.setNetworkDefault(SetNetworkDefault(namespace: "default", denies: true)))
        try fixture.apply(
            .putNetworkPolicy(PutNetworkPolicy(policy: key, spec: try .init(to: "db:5432", from: ["api"]))))
        try expectEqual(tenants(.setIngressDefault(namespace: "default", denies: false)), .forbidden)
        try expectEqual(tenants(.remove(policy: key)), .forbidden)
        try expectEqual(put("db", to: "db", from: "api"), .forbidden)
        try expectEqual(put("more", to: "db", from: "api"), .forbidden)
        try expectEqual(put("more", to: "db:5432", from: "web"), .forbidden)
        for caller in ["0.0.0.0/0", "namespace:ops", "namespace:*"] {
            try expectEqual(put("in", to: "api", from: caller), .forbidden)
        }
        try expectEqual(put("in", to: "api", from: "web"), nil)
        try expectEqual(tenants(.remove(policy: ObjectKey(name: "in"))), nil)
    }

    @Test func `a tenant cannot delete, replace or widen an administrator's egress policy`() throws {
        let fixture = try fixture(), key = ObjectKey(name: "out")
        func tenants(_ name: String, from: String, to: String) throws -> Problem.Code? {
            let spec = try EgressPolicySpec(from: from, to: [to])
            return try fixture.refusal(.changeTenantPolicy(.putEgress(policy: ObjectKey(name: name), spec: spec)))?.code
        }
        try fixture.apply(
            .changeEgress(.put(policy: key, spec: try .init(from: "web", to: ["192.0.2.0/24:443", "pay"]))))
        try expectEqual(fixture.refusal(.changeTenantPolicy(.remove(policy: key)))?.code, .forbidden)
        try expectEqual(tenants("out", from: "web", to: "0.0.0.0/0"), .forbidden)
        for goal in ["0.0.0.0/0", "192.0.2.0/24", "192.0.0.0/16:443", "::/0", "namespace:ops", "db"] {
            try expectEqual(tenants("wide", from: "web", to: goal), .forbidden, "\(goal)")
            try expectEqual(tenants("wide", from: "web/api", to: goal), .forbidden, "\(goal)")
        }
        try expectEqual(tenants("narrow", from: "web", to: "192.0.2.7:443"), nil)
        try expectEqual(tenants("own", from: "other", to: "0.0.0.0/0"), nil)
        try expectEqual(fixture.refusal(.changeTenantPolicy(.remove(policy: ObjectKey(name: "own")))), nil)
        #expect(try fixture.state.read { try $0.refusal(ofTenantRedirecting: ObjectKey(name: "pay")) } != nil)
        try expectEqual(fixture.state.read { try $0.refusal(ofTenantRedirecting: ObjectKey(name: "mail")) }, nil)
    }

    @Test func `a tenant lifts its own egress default, but not one that an administrator has set or repeated`() throws {
        let fixture = try fixture()
        func tenants(denies: Bool) throws -> Problem.Code? {
            try fixture.refusal(.changeTenantPolicy(.setEgressDefault(namespace: "team", denies: denies)))?.code
        }
        try expectEqual([tenants(denies: true), tenants(denies: false), tenants(denies: true)], [nil, nil, nil])
        try fixture.apply(.changeEgress(.setDefault(namespace: "team", denies: true)))
        try expectEqual([tenants(denies: true), tenants(denies: false)], [nil, .forbidden])
        try expectEqual(fixture.state.read { try $0.egressClosedNamespaces() }, ["team"])
    }
}
