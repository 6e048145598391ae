// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FeatureAPI
import Model
import Orchestrator
import StandbyPlan
import Store
import Testing

/// Three nodes. An app mounts the volumes `a` and `b` of n1.
@Suite final class StandbyPlanTests {
    private let state: StateMachine
    private let key = ObjectKey(name: "a")
    private let clock = ClockReading(boot: "", uptimeMilliseconds: 0, wall: Timestamp(milliseconds: 1_800_000_000_000))
    private var index: UInt64 = 0

    init() throws {
        state = try StateMachine(path: nil)
        for number: UInt32 in 1...3 {
            let subnet = IPv4Subnet(IPv4Address(value: 0x0ad2_0000 | number << 8), prefix: 24)
            try apply(
                .putNode(
                    NodeRow(
                        id: NodeID("n\(number)"), name: "n\(number)", member: UInt64(number),
                        address: "10.0.0.\(number)",
                        subnet: subnet, cpuMillis: 1000, memoryBytes: 1 << 30, version: BuildInfo.version)))
        }
        try apply(.initializeCluster(InitializeCluster(clusterID: "test", ranges: .standard)))
        try apply(.raiseLevel(RaiseLevel(level: .newest)))
        for name in ["a", "b"] { try apply(.putVolume(PutVolume(volume: ObjectKey(name: name), node: "n1"))) }
        let mounts = ["a", "b"].map { MountSpec(source: .volume($0), target: "/\($0)") }
        try apply(
            .putApp(PutApp(spec: AppSpec(key: key, services: [ServiceSpec(name: "a", image: "a:1", mounts: mounts)]))))
        try plan { try $0.setRule(StandbyRule(failover: .auto), of: key, $1) }
        try plan { group, _ in
            group.edit { ($0.copy, $0.isArmed) = (.init(node: "n2", taken: clock, cost: StandbySync()), true) }
        }
    }

    private func apply(_ change: Change) throws {
        index += 1
        _ = try state.apply([
            StateMachine.Input(index: index, term: 1, command: Command(at: clock.wall, change: change))
        ])
    }

    private func plan(absent: Set<NodeID> = [], _ edit: (inout StandbyGroup, StateView) throws -> Void) throws {
        let change: ChangeRecords? = try state.read { view in
            var group = try StandbyGroup(of: key, view)
            try edit(&group, view)
            return try group.planned(view, absent: absent, now: clock.wall)
        }
        if let change { try apply(.changeRecords(change)) }
    }

    private func set(_ node: NodeID, _ liveness: NodeRow.Liveness) throws {
        try apply(.setLiveness(SetLiveness(items: [.init(node: node, liveness: liveness)])))
        try plan { _, _ in }
    }

    private func all() throws -> [StoredStandby] { try state.read(StoredStandby.all) }

    private func takeover(after milliseconds: Int64) throws -> ChangeRecords? {
        var book = LeaseBook()
        book.observe(try all(), on: "n2", now: 0)
        return try state.read {
            try StandbyGroup(of: key, $0).takeover(by: "n2", book, $0, now: clock.advanced(by: milliseconds))
        }
    }

    /// The actions that are offered for the lost volume, and for the service that waits for it.
    private func offered() throws -> [String] {
        try state.read { (view: StateView) -> [String] in
            let lost: LostVolume = try #require(try view.lostVolumes().first)
            let service: ServiceRow = try #require(try view.services(of: key).first)
            let waiting: Reason? = Scheduler(try ClusterPicture(view), now: clock.wall).refusal(of: service)
            let reasons: [Reason?] = [try VolumeRecovery.reason(lost, in: view, now: clock.wall), waiting]
            return reasons.flatMap { $0?.actions ?? [] }.map(\.action).filter { $0.hasPrefix("volume") }
        }
    }

    @Test func `no fix is offered before or during an automatic failover`() throws {
        try apply(.setLiveness(SetLiveness(items: [.init(node: "n1", liveness: .down)])))
        try expectEqual(offered(), [])
        try plan { _, _ in }
        #expect(try all().allSatisfy { $0.record.claim != nil })
        try expectEqual(offered(), [])
        try set("n2", .down)
        #expect(try offered().contains("volume.restore"), "the copy is out of reach")
    }

    @Test func `a restore is offered beside a manual failover only if the backup is newer`() throws {
        try plan { try $0.setRule(StandbyRule(failover: .manual), of: key, $1) }
        try set("n1", .down)
        try expectEqual(offered(), ["volume.failover"])
        let at: Timestamp = clock.wall + 1_000
        let path: String = "/b/\(VolumeBackupPlan.fileName(key, at: at))"
        let file = VolumeBackupFile(at: at, path: path, node: "n2", bytes: 1)
        try apply(.putBackupPlace(PutBackupPlace(volume: key, place: "/b", file: file)))
        try expectEqual(offered(), ["volume.failover", "volume.restore"])
    }

    @Test func `a restore is offered only for the volume of a group that has lost its directory`() throws {
        try plan { group, _ in group.edit { $0.copy = nil } }
        let lost = ObjectKey(name: "b")
        let id: DataID = try #require(try state.read { try $0.volume(lost)?.data?.id })
        for finding: RecordVolumeData.Finding in [.found(id: id), .lost(fault: .missing)] {
            let version: UInt64 = try #require(try state.read { try $0.volume(lost)?.version })
            try apply(.recordVolumeData(RecordVolumeData(volume: lost, version: version, finding: finding)))
        }
        let views = try state.read { try StandbyGroup(of: key, $0).views($0, clocks: [:], now: clock.wall) }
        expectEqual(
            views[0].alert?.actions?.map(\.command), ["hivemind volume restore b --from latest --namespace default"])
    }

    @Test func `a group that is too large gets no standbys, and a tenant gets a share of them`() throws {
        func request(_ app: String, volumes count: Int, in namespace: String) throws {
            let names: [String] = (0..<count).map { "\(app)-\($0)" }
            for name in names {
                try apply(.putVolume(PutVolume(volume: ObjectKey(namespace: namespace, name: name), node: "n1")))
            }
            let mounts = names.map { MountSpec(source: .volume($0), target: "/\($0)") }
            let services = [ServiceSpec(name: app, image: "a:1", mounts: mounts)]
            try apply(
                .putApp(PutApp(spec: AppSpec(key: ObjectKey(namespace: namespace, name: app), services: services))))
            let first = ObjectKey(namespace: namespace, name: names[0])
            let change: ChangeRecords? = try state.read { view in
                var group = try StandbyGroup(of: first, view)
                try group.setRule(StandbyRule(), of: first, view)
                return try group.planned(view, absent: [], now: clock.wall)
            }
            try apply(.changeRecords(try #require(change)))
        }
        let large = #expect(throws: Problem.self) { try request("large", volumes: 257, in: "other") }
        expectEqual(large?.detail.contains("at most 256 volumes"), true)

        try apply(.putQuota(PutQuota(namespace: "team", limits: NamespaceQuota(apps: 10))))
        for number in 1...4 { try request("app\(number)", volumes: 250, in: "team") }
        let full = #expect(throws: Problem.self) { try request("more", volumes: 1, in: "team") }
        expectEqual(full?.detail, "limit of 1000 standbys reached in namespace `team`")
        try request("small", volumes: 1, in: "other")
    }

    @Test func `all volumes fail over after the lease, and the direction reverses`() throws {
        try set("n1", .down)
        try expectEqual(all().map { $0.allowsLease(for: "n1") }, [false, false])
        try expectEqual(takeover(after: 15_000), nil)
        try apply(.changeRecords(try #require(try takeover(after: 18_000))))
        #expect(try all().allSatisfy { $0.home == "n2" && $0.record.target == "n1" && $0.record.copy == nil })
        try expectEqual(state.read { try $0.pendingOldCopies(on: "n1").count }, 2)
        try plan { group, _ in group.edit { $0.isArriving = false } }
        try expectEqual(all().map(\.record.target), ["n3", "n3"])
    }

    @Test func `a lost volume with manual failover raises an alert with the age of its copy`() throws {
        try plan { try $0.setRule(StandbyRule(failover: .manual), of: key, $1) }
        try set("n1", .down)
        let views = try state.read { try StandbyGroup(of: key, $0).views($0, clocks: [:], now: clock.wall + 5_000) }
        expectEqual(views[0].alert?.message.contains("is 5s old"), true)
    }

    @Test func `a delayed takeover fails if the node has had a lease since`() throws {
        try set("n1", .down)
        let late = try #require(try takeover(after: 18_000))
        try set("n1", .ready)
        #expect(try all()[0].allowsLease(for: "n1"))
        try set("n1", .down)
        try apply(.changeRecords(late))
        try expectEqual(all().map(\.home), ["n1", "n1"])
    }

    @Test(arguments: ["may still run", "no complete standby copy", "is down", "cannot run"])
    func `an unsafe or useless failover does not start, and the alert names the cause`(cause: String) throws {
        switch cause {
        case "may still run": try plan { group, _ in group.members[1].record.isArmed = false }
        case "no complete standby copy": try plan { group, _ in group.members[1].record.copy = nil }
        case "is down": try set("n2", .down)
        default: try apply(.setNode(SetNode(node: "n2", availability: .cordoned)))
        }
        try set("n1", .down)
        try expectEqual(takeover(after: 60_000), nil)
        let views = try state.read { try StandbyGroup(of: key, $0).views($0, clocks: [:], now: clock.wall + 600_000) }
        expectEqual(views[0].alert?.message.contains(cause), true)
    }

    @Test func `a replaced standby keeps its copy, and neither standby grants a lease meanwhile`() throws {
        try set("n2", .down)
        try expectEqual(all()[0].record.grantor, "n2")
        try plan(absent: ["n2"]) { _, _ in }
        let record = try all()[0].record
        expectEqual(record.target, "n3")
        expectEqual(record.copy?.node, "n2")
        expectEqual(record.grantor, nil)
    }
}
