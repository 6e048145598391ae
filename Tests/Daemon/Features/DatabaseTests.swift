// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import DatabasePlan
@testable import FeatureAPI

@Suite struct DatabaseTests {
    static func replicas(on nodes: [String]) -> [Replica] {
        nodes.enumerated().map { index, node in
            var replica = Replica(number: index + 1)
            (replica.node, replica.task) = (node, TaskID("t\(index + 1)"))
            return replica
        }
    }

    /// Two keepers with unrelated clocks compete. Messages and writes are delayed or lost, and replicas try anything.
    @Test(arguments: UInt64(1)...20)
    func `two replicas never hold the lease at once, and only a current one gets it`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let replicas = Self.replicas(on: ["a", "b", "c"])
        var state = DatabaseState(id: "x", app: "db", service: "db", synchronous: true)
        var keepers = [DatabaseKeeper(name: "first"), DatabaseKeeper(name: "second")]
        var (version, now, leader, cutOff, expiries) = (0, Int64(0), 0, 0, 0)
        var leaseEnds: [Int: Int64] = [:], renounced: [Int: Int] = [:]
        var messages: [(replica: Int, beat: ReplicaHeartbeat, sent: Int64)] = []
        var inDoubt: (state: DatabaseState, version: Int)?
        func chance(_ count: Int) -> Bool { Int.random(in: 0..<count, using: &random) == 0 }
        func commit(_ next: DatabaseState) {
            if let holder = next.holder, holder != state.holder {
                #expect(state.holder == nil && [state.lastPrimary, state.standby].contains(holder), "seed \(seed)")
            }
            if state.holder != nil, next.holder == nil, next.deposed != nil { expiries += 1 }
            (state, version) = (next, version + 1)
        }
        for turn in 0..<1_500 {
            now += Int64.random(in: 0...500, using: &random)
            if chance(120) { leader = 1 - leader }
            if chance(50) { cutOff = chance(3) ? 0 : state.holder ?? 0 }
            if let late = inDoubt, late.version == version, chance(3) { commit(late.state) }
            let sender = Int.random(in: 1...3, using: &random)
            var beat = ReplicaHeartbeat(report: .init(epoch: 0, state: "streaming", responsive: true))
            // Each seed has another mix of old and new tools.
            beat.report.shortLease = seed >> sender & 1 == 1 ? true : nil
            if chance(3) {
                let kind: ReplicaHeartbeat.Action.Kind = chance(20) ? .release : chance(2) ? .acquire : .sync
                beat.action = .init(kind: kind, revision: state.revision, standby: sender % 3 + 1)
                if kind == .release { (leaseEnds[sender], renounced[sender]) = (nil, state.revision) }
            }
            if sender != cutOff { messages.append((sender, beat, now)) }
            let message =
                messages.isEmpty || chance(8)
                ? nil : messages.remove(at: Int.random(in: 0..<messages.count, using: &random))
            let keeper = chance(150) ? 1 - leader : leader
            var next = state
            let result = keepers[keeper].step(
                &next, replicas, hearing: message.map { ($0.replica, $0.beat) }, now: now + Int64(keeper) * 600_000)
            if next != state, chance(5) {
                inDoubt = (next, version)
                keepers[keeper].rename("after\(turn)")
                continue
            }
            if next != state { commit(next) }
            if let message, result.renewed, renounced[message.replica] != state.revision {
                let lease: Int64 = message.beat.report.shortLease == true ? 6_000 : 9_000
                leaseEnds[message.replica] = max(leaseEnds[message.replica] ?? 0, message.sent + lease)
            }
            #expect(leaseEnds.allSatisfy { $0.value < now || $0.key == state.holder }, "seed \(seed), turn \(turn)")
        }
        #expect(expiries > 0, "seed \(seed)")
    }

    @Test func `a lease ends after six seconds, or after nine with old tools or a standby that hears the primary`() {
        func expiry(shortLease: Bool?, backsPrimary: Bool?) -> Int64 {
            let group = Group(["a", "b", "c"], seed: 1)
            var (keeper, state, waited) = (group.keeper, group.state, Int64(0))
            var beat = ReplicaHeartbeat(report: .init(epoch: 0, state: "primary", responsive: true))
            beat.report.shortLease = shortLease
            _ = keeper.step(&state, group.replicas, hearing: (1, beat), now: group.now)
            (beat.report.state, beat.report.backsPrimary) = ("streaming", backsPrimary)
            while state.holder != nil, waited < 20_000 {
                waited += 500
                _ = keeper.step(&state, group.replicas, hearing: (2, beat), now: group.now + waited)
            }
            return waited
        }
        expectEqual(expiry(shortLease: true, backsPrimary: false), 6_500)
        expectEqual(expiry(shortLease: nil, backsPrimary: false), 9_500)
        expectEqual(expiry(shortLease: true, backsPrimary: true), 9_500)
    }

    @Test func `a replica without the lease does not serve while it still reports being the primary`() {
        let group = Group(["a", "b", "c"], seed: 1)
        var (keeper, state) = (group.keeper, group.state)
        let beat = ReplicaHeartbeat(report: .init(epoch: 0, state: "primary", responsive: true))
        _ = keeper.step(&state, group.replicas, hearing: (3, beat), now: group.now)
        expectEqual(keeper.plan(state, group.replicas).members.map(\.isServing), [true, true, false])
    }

    @Test func `after a failed write, a renewal needs a write that voids it`() {
        var group = Group(["a", "b", "c"], seed: 1)
        let before = group.state
        group.run(rounds: 1)
        expectEqual(group.state, before)
        group.keeper.rename("second")
        group.run(rounds: 1)
        #expect(group.state != before && group.state.holder == before.holder)
    }

    @Test func `a replica causes a limited number of writes, which delays neither other replicas nor a failover`() {
        let group = Group(["a", "b", "c"], seed: 1)
        var (keeper, state, now) = (group.keeper, group.state, group.now)
        func admitted(_ replica: Int) -> Int {
            var count = 0
            for _ in 0..<100 where keeper.admitWrite(of: replica) { count += 1 }
            return count
        }
        func pass(_ milliseconds: Int64) {
            now += milliseconds
            _ = keeper.step(&state, group.replicas, hearing: nil, now: now)
        }
        let limit = DatabaseKeeper.writesMax
        var counts: [Int] = [admitted(1), admitted(2)]
        pass(DatabaseKeeper.writeWindowMilliseconds - 1)
        counts.append(admitted(2))
        pass(1)
        counts.append(admitted(2))
        expectEqual(counts, [limit, limit, 0, limit])

        // The standby has used up a window when the lease expires.
        for _ in 0..<2 { pass(DatabaseKeeper.writeWindowMilliseconds) }
        counts = [admitted(2)]
        expectEqual(state.holder, 1)
        pass(1)
        counts.append(admitted(2))
        expectEqual(state.holder, nil)
        expectEqual(counts, [limit, limit])
    }

    /// Replicas that follow the operator as Patroni does, in a random order, and an orchestrator that stops released tasks.
    struct Group {
        var replicas: [Replica]
        var state = DatabaseState(id: "x", app: "db", service: "db", synchronous: true)
        var keeper = DatabaseKeeper(name: "keeper")
        var random: SeededRandom
        var now: Int64 = 0
        var startsAt: [Int: Int64] = [:]
        var fullDisk: Int?
        var switchovers = 0
        var plan: RolePlan { keeper.plan(state, replicas) }

        init(_ nodes: [String], seed: UInt64) {
            (replicas, random) = (DatabaseTests.replicas(on: nodes), SeededRandom(seed: seed))
            run(rounds: 6)
        }

        mutating func run(rounds: Int = 40) {
            for _ in 0..<rounds {
                now += 500
                for index in replicas.indices.shuffled(using: &random) where replicas[index].task != nil { turn(index) }
            }
        }

        private mutating func turn(_ index: Int) {
            let number = index + 1
            let word = startsAt[number] ?? 0 > now ? "starting" : state.holder == number ? "primary" : "streaming"
            var beat = ReplicaHeartbeat(
                report: .init(epoch: 0, state: word, responsive: true, timeline: 1, diskFull: number == fullDisk))
            let candidates = plan.peers.filter { $0.maySync && $0.report?.state == "streaming" }.map(\.replica)
            if state.holder == nil, state.switchoverTo ?? number == number {
                beat.action = .init(kind: .acquire, revision: state.revision)
            } else if state.holder == number, state.switchoverTo != nil, state.switchoverTo == state.standby {
                beat.action = .init(kind: .release, revision: state.revision)
                switchovers += 1
            } else if state.holder == number, !candidates.contains(state.standby ?? 0) {
                beat.action = .init(
                    kind: .sync, revision: state.revision, standby: state.standby == nil ? candidates.first : nil)
            }
            _ = keeper.step(&state, replicas, hearing: (number, beat), now: now)
            guard plan.roles(after: ServiceRoles()).released.contains(where: { $0 == replicas[index].task }) else {
                return
            }
            #expect(![state.holder, state.standby, state.lastPrimary].contains(number), "seed \(random.seed)")
            if replicas[index].isOutdated { #expect(startsAt.values.allSatisfy { $0 <= now }, "seed \(random.seed)") }
            replicas[index].task = replicas[index].isOutdated ? TaskID("new\(number)") : nil
            (replicas[index].isOutdated, startsAt[number]) = (false, now + Int64.random(in: 0...2_000, using: &random))
        }
    }

    @Test(arguments: UInt64(1)...9)
    func `an update stops one replica at a time, after it has handed over, with one switchover`(seed: UInt64) {
        var group = Group(Array(["a", "b", "c", "d"].prefix(2 + Int(seed % 3))), seed: seed)
        for index in group.replicas.indices { group.replicas[index].isOutdated = true }
        group.run(rounds: 60)
        #expect(group.replicas.allSatisfy { !$0.isOutdated } && group.switchovers == 1 && group.state.standby != nil)
    }

    @Test(arguments: UInt64(1)...5)
    func `a drain moves the primary, and a second drain leaves two replicas running`(seed: UInt64) {
        var group = Group(["a", "b", "c"], seed: seed)
        group.replicas[0].nodeState = .drained
        group.run()
        expectEqual(group.replicas[0].task, nil)
        expectEqual(Relocation(group.plan), .move(1))
        group.replicas[1].nodeState = .drained
        group.run()
        #expect(group.state.holder == 3 && group.state.standby == 2 && group.replicas[1].task != nil)
        #expect(!RolePlan.allowsDrain(group.replicas, isSynchronous: true))
    }

    @Test(arguments: UInt64(1)...5)
    func `a full disk costs the primary its role, and scaling to one replica ends on the first`(seed: UInt64) {
        var group = Group(["a", "b", "c"], seed: seed)
        group.fullDisk = 1
        group.run()
        expectEqual(Set([group.state.holder, group.state.standby]), [2, 3])
        (group.fullDisk, group.replicas[1].isSurplus, group.replicas[2].isSurplus) = (nil, true, true)
        group.run()
        expectEqual(group.state.holder, 1)
        #expect(!group.state.needsStandby)
        expectEqual(group.replicas.compactMap(\.task).count, 1)
    }

    @Test(arguments: [["a", "b"], ["a", "a", "b"], ["a", "b", "c"]])
    func `commits wait for a lost standby only with three nodes, and the primary's node does not count`(nodes: [String])
    {
        var group = Group(nodes, seed: 1)
        expectEqual(group.state.standby.map { nodes[$0 - 1] != "a" }, true)
        for index in nodes.indices where nodes[index] != "a" { group.replicas[index].task = nil }
        group.run()
        expectEqual(group.state.standby, nil)
        expectEqual(group.state.needsStandby, nodes.contains("c"))
    }

    @Test func `commits stop waiting when the nodes of all standbys are removed`() {
        var group = Group(["a", "b", "c"], seed: 1)
        (group.replicas[1].task, group.replicas[2].task) = (nil, nil)
        for index in 1...2 {
            group.replicas[index].nodeState = .removed
            group.run()
            expectEqual(group.state.needsStandby, (index == 1))
        }
    }

    @Test func `scaling to zero does not let the primary commit alone afterwards`() {
        var group = Group(["a", "b", "c"], seed: 1)
        group.state.standby = nil
        for index in group.replicas.indices { group.replicas[index].isSurplus = true }
        #expect(group.plan.needsStandby)
    }

    @Test func `an update stops no standby in the first minute of a failover`() {
        var group = Group(["a", "b", "c"], seed: 1)
        group.replicas[0].task = nil
        for index in 1...2 { group.replicas[index].isOutdated = true }
        for second in Int64(1)...65 {
            _ = group.keeper.step(&group.state, group.replicas, hearing: nil, now: group.now + second * 1_000)
            expectEqual(group.plan.roles(after: ServiceRoles()).released.isEmpty, (second < 60))
        }
    }

    @Test func `a finished restore names its data, so no replica waits for the one that restored`() {
        var group = Group(["a", "b", "c"], seed: 1)
        (group.state.job, group.state.order) = (.init(id: 1, kind: .restore), .init(replica: 2))
        let beat = ReplicaHeartbeat(
            report: .init(epoch: 0, state: "streaming", responsive: true),
            action: .init(kind: .finish, systemId: "restored", job: 1))
        _ = group.keeper.step(&group.state, group.replicas, hearing: (2, beat), now: group.now)
        expectEqual(group.state.systemId, "restored")
        expectEqual(group.state.epoch, 1)
        expectEqual(group.state.lastPrimary, 2)
    }

    @Test func `a forced switchover is suggested only if no replica can take over`() throws {
        var group = Group(["a", "b", "c"], seed: 1)
        let standby = try #require(group.state.standby)
        func hint(_ group: Group) -> String {
            var view = DatabaseView(
                ServiceSpec(name: "db", image: "postgres"), of: ObjectKey(namespace: "default", name: "db"))
            group.plan.describe(in: &view)
            return view.problems.first?.hint ?? ""
        }
        let first = group.replicas[0].task
        group.replicas[0].task = nil
        #expect(hint(group).contains("`db.\(standby)` takes over"))
        group.state.holder = nil
        #expect(hint(group).hasPrefix("wait for `db.\(standby)`"))
        group.replicas[standby - 1].task = nil
        #expect(hint(group).contains("--force"))
        let failed = ReplicaHeartbeat(report: .init(epoch: 0, state: "failed", responsive: false, fault: "bad image"))
        group.replicas[0].task = first
        _ = group.keeper.step(&group.state, group.replicas, hearing: (1, failed), now: group.now)
        #expect(hint(group).contains("deploy the previous image"))
    }

    @Test func `an asynchronous replica that was away is not promoted`() {
        var group = Group(["a", "b"], seed: 1)
        group.state.synchronous = false
        group.run()
        expectEqual(group.state.followers, [2])
        group.replicas[1].task = nil
        group.run()
        (group.replicas[0].task, group.replicas[1].task) = (nil, TaskID("back"))
        group.run()
        expectEqual(group.state.holder, nil)
    }

    @Test func `a restore takes times as PostgreSQL prints them, to the microsecond`() {
        func time(_ text: String) -> Int64? {
            try? DatabaseRestoreRequest(toTime: text, repository: nil, source: nil).microseconds()
        }
        for text in [
            "2001-09-09 01:46:40.000123+00", "2001-09-09T07:16:40.000123999+05:30", "2001-09-09 01:46:40.000123",
        ] {
            expectEqual(time(text), 1_000_000_000_000_123)
        }
        for text in ["", "yesterday", "2026-02-30T00:00:00Z", "2026-01-01 00:00:00 CET", "2026-01-01T00:00:00Z'"] {
            expectEqual(time(text), nil)
        }
    }
}
