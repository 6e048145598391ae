// SPDX-License-Identifier: Apache-2.0
import Expectations
import GRDB
import Model
import Raft
import Testing

@testable import Store

/// From feature level 7 on, members that word their text differently still have the same state.
@Suite struct ProseTests {
    typealias F = StateFixture

    /// The text columns since level 7 that hold no prose. The digest has their exact bytes.
    private static let exactColumns: Set<String> = [
        "volume_data.namespace", "volume_data.volume", "volume_data.id", "volume_data.disk", "volume_data.fault",
        "tasks.reason_cause", "tasks.reason_subject", "task_incidents.reason_cause", "feature_records.namespace",
        "feature_records.owner", "declared_routes.namespace", "declared_routes.app", "declared_routes.domain",
        "declared_routes.path", "imports.id", "import_holds.namespace", "import_holds.import",
        "import_parts.data", "object_edits.object", "task_incidents.reason_subject", "rollouts.reason_cause",
        "rollouts.reason_subject", "audit_records.address", "web_routes.kept_access", "host_path_homes.namespace",
        "host_path_homes.app", "host_path_homes.service", "host_path_homes.node", "host_path_homes.paths",
        "task_files.task", "task_files.origin",
    ]

    private func fixture(at level: FeatureLevel) throws -> F {
        let fixture = try F(withNode: false)
        var node = F.node("node1", subnet: "10.210.0.0/24")
        node.version = BuildInfo.version
        try fixture.apply(.putNode(node))
        try fixture.apply(.raiseLevel(RaiseLevel(level: level)))
        return fixture
    }

    /// Stores refusals, reasons, and timeline and audit details, and repeats those that could be taken for duplicates.
    private func history(at level: FeatureLevel) throws -> F {
        let fixture = try fixture(at: level)
        try fixture.apply(.stopApp(AppChange(app: ObjectKey(name: "absent"))), request: "refused")
        try fixture.apply(F.put("x", [F.service("a", volumes: ["v"])]), request: "deployed")
        try fixture.assign("x", "a", id: "a1", offset: 2)
        let reason = Reason(.stopped, "no longer needed", hint: "wait", cause: .scaledDown)
        try fixture.apply(.stopTasks(StopTasks(tasks: ["a1"], reason: reason)))
        var report = TaskReport(task: "a1", status: TaskStatus(state: .pending, reason: reason))
        report.incident = TaskIncident(
            at: fixture.now, exitCode: 1, reason: Reason(.exited, "a", cause: .initContainer))
        report.exit = ContainerExit(container: "a1.0", code: 1, at: fixture.now, failure: reason)
        for _ in 0..<2 { try fixture.apply(.recordTasks(RecordTasks(reports: [report]))) }
        var act = Act(at: fixture.now, actor: "ann", what: "put", kind: "config", namespace: "default", name: "c")
        act.refusal = "not allowed"
        for _ in 0..<2 { try fixture.apply(.recordActs(RecordActs(acts: [act])), after: 1) }
        let proof = VolumeProof(at: fixture.now, path: "/b/1", reason: reason)
        try fixture.apply(.putVolumeProof(PutVolumeProof(volume: ObjectKey(name: "v"), proof: proof)))
        try fixture.fail("x")
        return fixture
    }

    @Test(arguments: [FeatureLevel.level6, .level7])
    func `a program with other wording has the same digest only from level 7 on`(level: FeatureLevel) async throws {
        let fixture = try history(at: level)
        let other = try StateMachine(path: nil)
        _ = try Wording.$isReleased.withValue(true) { try other.apply(fixture.log) }
        #expect(try await F.dump(other) != fixture.dump())
        expectEqual((try other.digest() == fixture.state.digest()), (level == .level7))
    }

    @Test(arguments: [(FeatureLevel.level6, "app delete web"), (.level7, "app rm web --namespace team")])
    func `a stored hint names the namespace from level 7 on`(level: FeatureLevel, command: String) throws {
        let (fixture, key) = (try fixture(at: level), ObjectKey(namespace: "team", name: "web"))
        try fixture.apply(.putApp(PutApp(spec: AppSpec(key: key, services: [F.service("web")]))))
        let refusal: Problem? = try fixture.refusal(.removeExternalService(ExternalServiceChange(service: key)))
        expectEqual(refusal?.hint, "hivemind \(command)")
    }

    @Test(arguments: [
        (FeatureLevel.level6, "hivemind security network-policy ls"), (.level7, "hivemind network policy ls"),
    ])
    func `stored hints name the commands of their level`(level: FeatureLevel, command: String) throws {
        let refusal = try fixture(at: level).refusal(
            .removeNetworkPolicy(NetworkPolicyChange(policy: ObjectKey(name: "absent"))))
        expectEqual(refusal?.hint?.contains(command), true)
    }

    @Test(arguments: [FeatureLevel.level6, .level7])
    func `stored text decides nothing from level 7 on`(level: FeatureLevel) throws {
        let fixture = try history(at: level)
        let other = try StateMachine(path: nil)
        let plain = Prose.columns.flatMap { table, columns in
            columns.filter { $0.value == .text }.map { "UPDATE \(table) SET \($0.key) = \($0.key) || '!'" }
        }
        let json = [
            ("requests", "result", "problem.detail"), ("volume_proofs", "proof", "reason.message"),
            ("feature_records", "value", "failure.message"),
        ].map { table, column, path in
            "UPDATE \(table) SET \(column) = json_replace(\(column), '$.\(path)', '!') WHERE json_valid(\(column))"
        }
        _ = try other.apply(Array(fixture.log.prefix(2)))
        for input in fixture.log.dropFirst(2) {
            _ = try other.apply([input])
            try other.database.write { try $0.execute(sql: (plain + json).joined(separator: ";")) }
        }
        expectEqual((try other.digest() == fixture.state.digest()), (level == .level7))
    }

    @Test(arguments: [
        "UPDATE requests SET result = replace(result, 'not_found', 'conflict')",
        "UPDATE requests SET result = replace(result, 'deploy-', 'other-')",
        "UPDATE volume_proofs SET proof = replace(proof, 'stopped', 'internal')",
        "UPDATE feature_records SET value = replace(value, 'stopped', 'internal')",
        "UPDATE task_incidents SET reason_cause = NULL",
    ])
    func `the codes beside the text still count`(statement: String) throws {
        let state = try history(at: .level7).state
        let digest = try state.digest()
        try state.database.write { try $0.execute(sql: statement) }
        #expect(try state.digest() != digest)
    }

    @Test(arguments: [FeatureLevel.level6, .level7])
    func `causes are stored from level 7 on`(level: FeatureLevel) async throws {
        let fixture = try history(at: level)
        let isStored = level == .level7
        try expectEqual(fixture.tasks("x").first?.status.reason?.cause, (isStored ? .scaledDown : nil))
        let incidents = try await fixture.state.read { try $0.incidents(of: "a1") }["a1"]
        expectEqual(incidents?.map(\.reason.cause), [isStored ? .initContainer : nil])
        try await expectEqual(fixture.dump().contains { $0.contains("scaled_down") }, isStored)
    }

    @Test(arguments: [FeatureLevel.level6, .level7])
    func `a failed rollout keeps its cause and subject from level 7 on`(level: FeatureLevel) throws {
        let fixture = try fixture(at: level)
        try fixture.apply(F.put("x", [F.service("a")]))
        let reason = Reason(.deadlineExceeded, "no progress", cause: .volumeLost, subject: "v")
        try fixture.endRollout("x", .failed(reason, task: nil))
        try expectEqual(fixture.rollout("x")?.reason, (level == .level7 ? reason : reason.withoutCause))
    }

    @Test func `a cause makes no report a change at level 6`() throws {
        let fixture = try history(at: .level6)
        let before = try #require(try fixture.tasks("x").first)
        var status = before.status
        status.reason?.cause = .notYetHealthy
        try fixture.record("a1", status)
        try expectEqual(fixture.tasks("x").first, before)
    }

    @Test func `a late report keeps the job that has borrowed a device`() throws {
        let fixture = try fixture(at: .level7)
        try fixture.apply(F.put("x", [F.service("a")]))
        try fixture.assign("x", "a", id: "a1", offset: 2)
        try fixture.apply(.stopTasks(StopTasks(tasks: ["a1"], reason: Reason(.deviceLent, "lent", subject: "train"))))
        try fixture.record("a1", TaskStatus(state: .running))
        try expectEqual(fixture.tasks("x").first?.status.reason?.borrowingJob, "train")
    }

    @Test func `every new text column is declared as prose or as exact`() throws {
        func textColumns(at level: FeatureLevel) throws -> Set<String> {
            try fixture(at: level).state.database.read { db in
                try String.fetchSet(
                    db,
                    sql: """
                        SELECT m.name || '.' || c.name FROM sqlite_master m, pragma_table_info(m.name) c
                        WHERE m.type = 'table' AND c.type NOT IN ('INTEGER', 'REAL')
                        """)
            }
        }
        let all = try textColumns(at: .newest)
        let prose = Set(Prose.columns.flatMap { table, columns in columns.keys.map { "\(table).\($0)" } })
        let undeclared = all.subtracting(try textColumns(at: .level6)).subtracting(prose).subtracting(Self.exactColumns)
        expectEqual(
            undeclared, [], "add each to `Prose.columns` if it holds text for people, or else to `exactColumns`")
        expectEqual(prose.union(Self.exactColumns).subtracting(all), [])
        let suspects = all.filter { name in ["message", "hint", "detail", "reason"].contains { name.hasSuffix($0) } }
        expectEqual(suspects.subtracting(prose), [])
    }
}
