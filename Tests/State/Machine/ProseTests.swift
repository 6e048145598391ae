// SPDX-License-Identifier: Apache-2.0
import Expectations
import GRDB
import Model
import Raft
import Testing

@testable import Store

/// Members that word their text differently still have the same state.
@Suite struct ProseTests {
    typealias F = StateFixture

    /// The text columns of the newest level that hold no prose. The digest has their exact bytes.
    private static let exactColumns: Set<String> = [
        "web_routes.kept_access", "host_path_homes.namespace", "host_path_homes.app", "host_path_homes.service",
        "host_path_homes.node", "host_path_homes.paths", "task_files.task", "task_files.origin",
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

    @Test func `a stored hint names the namespace`() throws {
        let (fixture, key) = (try fixture(at: .previous), ObjectKey(namespace: "team", name: "web"))
        try fixture.apply(.putApp(PutApp(spec: AppSpec(key: key, services: [F.service("web")]))))
        let refusal: Problem? = try fixture.refusal(.removeExternalService(ExternalServiceChange(service: key)))
        expectEqual(refusal?.hint, "hivemind app rm web --namespace team")
    }

    @Test(arguments: FeatureLevel.allCases)
    func `stored text decides nothing`(level: FeatureLevel) throws {
        let fixture = try history(at: level)
        let other = try StateMachine(path: nil)
        let plain = Prose.columns.flatMap { table, columns in
            columns.filter { $0.value == .text && (level == .level9 || !$0.key.hasSuffix("actions")) }.map {
                "UPDATE \(table) SET \($0.key) = \($0.key) || '!'"
            }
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
        try expectEqual(other.digest(), fixture.state.digest())
    }

    @Test(arguments: [
        "UPDATE requests SET result = replace(result, 'not_found', 'conflict')",
        "UPDATE requests SET result = replace(result, 'deploy-', 'other-')",
        "UPDATE volume_proofs SET proof = replace(proof, 'stopped', 'internal')",
        "UPDATE feature_records SET value = replace(value, 'stopped', 'internal')",
        "UPDATE task_incidents SET reason_cause = NULL",
    ])
    func `the codes beside the text still count`(statement: String) throws {
        let state = try history(at: .previous).state
        let digest = try state.digest()
        try state.database.write { try $0.execute(sql: statement) }
        #expect(try state.digest() != digest)
    }

    @Test(arguments: FeatureLevel.allCases)
    func `causes are stored`(level: FeatureLevel) async throws {
        let fixture = try history(at: level)
        try expectEqual(fixture.tasks("x").first?.status.reason?.cause, .scaledDown)
        let incidents = try await fixture.state.read { try $0.incidents(of: "a1") }["a1"]
        expectEqual(incidents?.map(\.reason.cause), [.initContainer])
    }

    @Test(arguments: FeatureLevel.allCases)
    func `a failed rollout keeps its cause and subject`(level: FeatureLevel) throws {
        let fixture = try fixture(at: level)
        try fixture.apply(F.put("x", [F.service("a")]))
        let reason = Reason(.deadlineExceeded, "no progress", cause: .volumeLost, subject: "v")
        try fixture.endRollout("x", .failed(reason, task: nil))
        try expectEqual(fixture.rollout("x")?.reason, reason)
    }

    @Test func `a late report keeps the job that has borrowed a device`() throws {
        let fixture = try fixture(at: .previous)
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
        let added = all.subtracting(try textColumns(at: .previous))
        let undeclared = added.subtracting(prose).subtracting(Self.exactColumns)
        expectEqual(
            undeclared, [], "add each to `Prose.columns` if it holds text for people, or else to `exactColumns`")
        expectEqual(prose.union(Self.exactColumns).subtracting(all), [])
        let suspects = all.filter { name in ["message", "hint", "detail", "reason"].contains { name.hasSuffix($0) } }
        expectEqual(suspects.subtracting(prose), [])
    }
}
