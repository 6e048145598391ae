// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Raft
import Store
import Testing

@testable import Orchestrator

@Suite struct TenantTests {
    private let key = ObjectKey(name: "web")

    private func ground() throws -> Ground {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        return ground
    }

    /// Plans as the leader does, until nothing is left to do.
    /// - Parameter stops: whether tasks end when they are told to.
    /// - Returns: the most tasks that had not ended at one time.
    private func run(_ ground: inout Ground, stops: Bool) throws -> Int {
        var most = 0, random = SplitMix64(seed: UInt64(ground.now.milliseconds))
        for _ in 0..<40 {
            ground.now = ground.now + 2_000
            let (state, now) = (ground.state, ground.now)
            var step = Rollout.next(try #require(try state.read { try AppPicture($0, key) }), now: now)
            _ = try state.read { try QuotaGate.trim(&step.create, of: key, $0) }
            for creation in step.create {
                var scheduler = try state.read { Scheduler(try ClusterPicture($0), now: now) }
                let placed = try scheduler.assign(creation, using: &random) { node in
                    try state.read { try $0.addresses(in: node.subnet) }
                }
                step.changes.append(.assignTasks(AssignTasks(tasks: placed.tasks)))
            }
            for change in step.changes { try ground.apply(change) }
            let live = try state.read { try $0.tasks(app: key) }.filter { !$0.status.state.isTerminal }
            most = max(most, live.count)
            let reports = live.filter { $0.goal == .run || stops }.map { task in
                TaskReport(
                    task: task.id,
                    status: task.goal == .run
                        ? TaskStatus(state: .running, ready: true, startedAt: task.status.startedAt ?? now)
                        : TaskStatus(state: .stopped, ready: false))
            }
            if !reports.isEmpty { try ground.apply(.recordTasks(RecordTasks(reports: reports))) }
        }
        return most
    }

    @Test(arguments: [1, 0])
    func `at a full quota an update finishes with one extra task, also when tasks are slow to stop`(parallelism: Int)
        throws
    {
        var ground = try ground()
        try ground.apply(.putQuota(PutQuota(namespace: key.namespace, limits: NamespaceQuota(tasks: 3))))
        func service(_ version: Int) -> ServiceSpec {
            var spec = ServiceSpec(name: "web", image: "web:\(version)", replicas: 3)
            spec.update = UpdateRules()
            spec.update?.parallelism = parallelism
            return spec
        }
        try ground.deploy(key, [service(1)])
        try expectEqual(run(&ground, stops: true), 3)
        for version in 2...4 {
            try ground.deploy(key, [service(version)])
            try expectEqual(run(&ground, stops: false), 4)
            try expectEqual(ground.state.read { try $0.use(of: key.namespace) }.tasks, 3)
        }
        #expect(try run(&ground, stops: true) <= 4)
        try expectEqual(ground.state.read { try $0.rollout(app: key) }?.state, .succeeded)
        try expectEqual(
            ground.state.read { try $0.tasks(app: key) }.count { $0.goal == .run && $0.spec.image == "web:4" }, 3)
    }

    @Test func `a tenant's older policy does not widen an administrator's egress rule`() throws {
        var ground = try ground()
        try ground.deploy(key, [ServiceSpec(name: "web", image: "x:1")])
        _ = try ground.settle(key)
        func ranges() throws -> [String]? {
            let tables = try ground.state.read { try Tables.make($0, index: 1, node: "n1") }
            return tables.balancing.guards?.limits.first?.ranges.map(\.range.description)
        }
        let wide = try EgressPolicySpec(from: "web", to: ["0.0.0.0/0"])
        try ground.apply(.changeTenantPolicy(.putEgress(policy: ObjectKey(name: "wide"), spec: wide)))
        try expectEqual(ranges(), ["0.0.0.0/0"])
        try ground.apply(.changeEgress(.setDefault(namespace: key.namespace, denies: true)))
        try expectEqual(ranges(), [])
        try ground.apply(.changeEgress(.setDefault(namespace: key.namespace, denies: false)))
        let narrow = try EgressPolicySpec(from: "web", to: ["192.0.2.0/24"])
        try ground.apply(.changeEgress(.put(policy: ObjectKey(name: "narrow"), spec: narrow)))
        try expectEqual(ranges(), ["192.0.2.0/24"])
    }

    @Test func `a tenant's older policy does not widen an administrator's ingress rule`() throws {
        var ground = try ground()
        try ground.deploy(key, [ServiceSpec(name: "web", image: "x:1")])
        func guarding() throws -> [String] {
            let reachability = try ground.state.read { try Reachability($0) }
            return reachability.policies(for: try #require(reachability.members.first)).map(\.key.name)
        }
        for (name, caller) in [("inside", "api"), ("outside", "0.0.0.0/0")] {
            let spec = try NetworkPolicySpec(to: "web", from: [caller])
            try ground.apply(.changeTenantPolicy(.putIngress(policy: ObjectKey(name: name), spec: spec)))
        }
        try expectEqual(guarding(), ["inside", "outside"])
        try ground.apply(.setNetworkDefault(SetNetworkDefault(namespace: key.namespace, denies: true)))
        try expectEqual(guarding(), ["inside"])
        let spec = try NetworkPolicySpec(to: "web", from: ["namespace:ops"])
        try ground.apply(.putNetworkPolicy(PutNetworkPolicy(policy: ObjectKey(name: "ops"), spec: spec)))
        try expectEqual(guarding(), ["ops"])
    }

    @Test func `the name table learns of a tenant when its token is made`() throws {
        var ground = try ground(), parts = TableParts(node: "n1")
        try ground.state.read { try parts.read($0) }
        let token = APITokenRow(
            id: "a", name: "", hash: "00", role: .operator, namespace: "team", createdAt: ground.now,
            expiresAt: ground.now + 60_000)
        try ground.apply(.putAPIToken(token))
        #expect(try ground.state.read { try parts.update($0, apps: [], nodes: false, policies: true) })
        let joined = parts.joined(index: 1)
        expectEqual(joined.names.tenants, ["team"])
    }
}
