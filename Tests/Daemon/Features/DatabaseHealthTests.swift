// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import DatabasePlan
@testable import FeatureAPI

@Suite struct DatabaseHealthTests {
    @Test func `a secret is hidden in the messages of a heartbeat, and not in its state`() {
        var beat = ReplicaHeartbeat(report: .init(epoch: 1, state: "primary", responsive: true))
        beat.report.fault = "syntax error near 'primary'"
        beat.action = ReplicaHeartbeat.Action(kind: .finish, error: "wrong password primary")
        let shown = beat.hidingSecrets(with: SecretFilter(SecretBytes(Array("primary".utf8))))
        expectEqual(shown.report.fault, "syntax error near '<redacted>'")
        expectEqual(shown.report.state, "primary")
        expectEqual(shown.action?.error, "wrong password <redacted>")
    }

    /// A primary and its synchronous standby, which both report the findings.
    static func plan(_ findings: [ReplicaHeartbeat.Finding], standbyTools: String? = "new") -> RolePlan {
        var state = DatabaseState(id: "x", app: "db", service: "db", synchronous: true)
        (state.holder, state.standby, state.timeline) = (1, 2, 1)
        let members = DatabaseTests.replicas(on: ["a", "b"]).map { replica in
            let isPrimary = replica.number == 1
            var report = ReplicaHeartbeat.Report(epoch: 0, state: isPrimary ? "primary" : "streaming", responsive: true)
            (report.tools, report.findings) = (isPrimary ? "new" : standbyTools, findings)
            return RolePlan.Member(replica: replica, report: report, isSilent: false, idleMilliseconds: 0)
        }
        return RolePlan(state: state, members: members)
    }

    static func view(_ plan: RolePlan) -> DatabaseView {
        var view = DatabaseView(
            ServiceSpec(name: "db", image: "postgres", replicas: 2), of: ObjectKey(namespace: "default", name: "db"))
        view.members = [1, 2].map { DatabaseView.Member(name: "db.\($0)", replica: $0, volume: "data-\($0)") }
        plan.describe(in: &view)
        return view
    }

    @Test(arguments: ["commits", "connections", "unknown"])
    func `a broken promise degrades a database whose replicas all serve`(kind: String) {
        let view = Self.view(Self.plan([.init(kind: kind, text: "the cause")]))
        expectEqual(view.status, .degraded)
        #expect(view.isComplete)
        expectEqual(view.problems.map { $0.message.hasSuffix("the cause") }, [true])
    }

    @Test func `a failing archive degrades only a database with backups`() {
        let plan = Self.plan([.init(kind: "archive", text: "WAL cannot be archived")])
        expectEqual(Self.view(plan).status, .healthy)
        var state = plan.state
        let repository = DatabaseRepository(
            url: "s3://backups", bucket: BucketAccess(credentials: "keys"), authority: nil)
        state.backup = DatabaseBackupRule(repository: repository, everySeconds: 3_600, keep: 1)
        let view = Self.view(RolePlan(state: state, members: plan.members))
        expectEqual(view.status, .degraded)
        expectEqual(view.problems.first?.message, "backups fail: WAL cannot be archived")
    }

    @Test func `a pending setting is named once with its replicas, and an unknown kind is ignored`() {
        let view = Self.view(
            Self.plan([.init(kind: "pending", text: "x is pending"), .init(kind: "later", text: "y")]))
        #expect(view.status == .healthy && view.problems.allSatisfy(\.isAboutDatabaseSetting))
        expectEqual(view.problems.map(\.message), ["x is pending (`db.1`, `db.2`)"])
    }

    @Test func `a replica that names no tools has the old ones`() {
        #expect(Self.view(Self.plan([])).members.allSatisfy { $0.hasOldTools == nil })
        let plan = Self.plan([], standbyTools: nil)
        expectEqual(Self.view(plan).members.map(\.hasOldTools), [nil, true])
    }

    @Test(arguments: [
        ["-c", "wal_level=minimal"], ["--hot-standby=off"], ["-N5"], ["-p", "5433"], ["-c", "archive_mode=on"],
    ])
    func `a deploy rejects a harmful setting unless the database runs with it`(words: [String]) throws {
        let command = ["postgres", "-c", "max_connections=20", "-c", "listen_addresses=*"]
        try DatabaseSettings.check(command, present: nil)
        #expect(throws: Problem.self) { try DatabaseSettings.check(command + words, present: command) }
        try DatabaseSettings.check(command + words, present: words)
    }

    @Test(arguments: ["9999-12-31T23:59:59-01:00", "9999-12-31T23:59:60Z", "0000-01-01T00:00:00+01:00"])
    func `a time that could not be read again is rejected`(text: String) {
        expectEqual(Timestamp(text), nil)
    }

    @Test func `no backup is scheduled for a time that cannot be stored`() throws {
        let time: Timestamp = try #require(Timestamp("9999-12-31T23:59:59Z"))
        let repository = DatabaseRepository(
            url: "s3://b/own", bucket: BucketAccess(credentials: "keys"), authority: nil)
        var state = DatabaseState(id: "x", app: "db", service: "db", synchronous: true)
        state.backup = DatabaseBackupRule(repository: repository, everySeconds: 86_400, keep: 7)
        state.backup?.schedule = "0 9 * * *"
        state.backups = [DatabaseBackupFile(name: "F", type: "full", finishedAt: time, sizeBytes: 1)]
        try state.scheduleBackups { _ in .utc }
        expectEqual(state.backupDueAt, nil)
    }
}
