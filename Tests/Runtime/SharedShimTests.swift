// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import Programs
import Testing

@testable import ContainerRuntime

@Suite struct ShimPlanTests {
    private static let shim = ProcessIdentity(pid: 1, startTicks: 1)

    private func member(_ id: String, app: String, namespace: String = "default", data: Set<String> = [])
        -> ShimPlan.Member
    {
        ShimPlan.Member(id: id, app: ObjectKey(namespace: namespace, name: app), service: "main", data: data)
    }

    private func groups(of members: [ShimPlan.Member]) -> [[String]] {
        var plan = ShimPlan()
        for member in members {
            _ = plan.join(member, mayWait: true)
            plan.created(member.id, by: Self.shim)
        }
        return plan.groups.map { $0.members.map(\.id) }
    }

    @Test func `a shim has at most ten containers, of one app or of many`() {
        for apps in [1, 25] {
            let sizes = groups(of: (0..<50).map { member("c\($0)", app: "app\($0 % apps)") }).map(\.count)
            expectEqual(sizes, [10, 10, 10, 10, 10])
        }
    }

    @Test func `namespaces never share a shim`() {
        let members = [member("a", app: "a"), member("b", app: "b", namespace: "other"), member("c", app: "c")]
        expectEqual(groups(of: members), [["a", "c"], ["b"]])
    }

    @Test func `a service survives one shim, and the replicas of a database each have their own`() {
        expectEqual(
            groups(of: ["a", "b", "c"].map { member($0, app: "web", data: ["uploads"]) }), [["a", "c"], ["b"]])
        expectEqual(groups(of: ["a", "b", "c"].map { member($0, app: "db", data: [$0]) }), [["a"], ["b"], ["c"]])
    }

    @Test func `no container joins a shim that may be exiting`() {
        var plan = ShimPlan()
        expectEqual(plan.join(member("a", app: "a"), mayWait: true), "a")
        expectEqual(plan.join(member("b", app: "b"), mayWait: true), nil)
        plan.created("a", by: Self.shim)
        expectEqual(plan.join(member("b", app: "b"), mayWait: true), "a")
        expectEqual(plan.leave("a"), false)
        plan.abandon("b")
        expectEqual(plan.leave("a"), true)
        expectEqual(plan.join(member("c", app: "c"), mayWait: true), "c")
    }
}

@Suite(.serialized, .enabled(if: ContainerdHost.isUsable, ContainerdHost.reason), .timeLimit(.minutes(5)))
struct SharedShimTests {
    private func start(_ name: String, in fixture: ContainerdFixture) async throws -> (id: ContainerID, pid: Int32) {
        let spec = fixture.spec(name, ["/bin/sleep", "1000"]) { $0.name = name }
        return (spec.id, try await fixture.runtime.start(spec).pid)
    }

    private func shim(of pid: Int32) throws -> ProcessIdentity { try #require(ProcessIdentity(pid: pid)?.parent) }

    @Test func `containers keep their shim when its first one is removed and containerd restarts`() async throws {
        try await ContainerdFixture.run { fixture in
            let (first, second) = (try await start("first", in: fixture), try await start("second", in: fixture))
            let shared = try shim(of: first.pid)
            try expectEqual(shim(of: second.pid), shared)
            #expect(fixture.runtime.host.crun != nil, "run the tests with scripts/test, after `make setup`")
            #expect(access("\(fixture.runtime.remains.states)/\(second.id)/status", F_OK) == 0)
            try await fixture.runtime.remove(first.id)
            await fixture.runtime.shutdown()

            let next = try await ContainerdFixture.start(in: fixture.directory)
            try await expectEqual(next.containers().map(\.state), [.running(pid: second.pid)])
            try await next.remove(second.id)
            try await ContainerdFixture.wait { shared.hasEnded }
            await next.shutdown()
        }
    }

    @Test func `a failed start spares the others, and a killed shim is replaced`() async throws {
        try await ContainerdFixture.run { fixture in
            let first = try await start("first", in: fixture)
            let broken = fixture.spec("broken", ["/bin/sleep", "1"]) { $0.workingDirectory = "/bin/sleep/below" }
            await #expect(throws: RuntimeError.self) { try await fixture.runtime.start(broken) }
            let second = try await start("second", in: fixture)
            let shared = try shim(of: first.pid)
            try expectEqual(shim(of: second.pid), shared)

            kill(shared.pid, SIGKILL)
            try await ContainerdFixture.wait { [first, second].allSatisfy { ProcessIdentity(pid: $0.pid) == nil } }
            let third = try await start("third", in: fixture)
            #expect(try shim(of: third.pid) != shared)
            for container in [first, second, third] { try await fixture.runtime.remove(container.id) }
        }
    }
}
