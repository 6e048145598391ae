// SPDX-License-Identifier: Apache-2.0
import Expectations
import FeatureAPI
import Model
import Testing

@testable import ClusterBackups

@Suite struct RiskTests {
    private let facts = RiskFacts(now: Timestamp(milliseconds: 1_000_000), nodes: ["a", "b", "c"])

    private func volume(_ copies: HeldData.Copy...) -> HeldData {
        HeldData(
            kind: .volume, key: ObjectKey(name: "data"),
            copies: [.init(place: .node("a"), seconds: 0, label: "volume")] + copies, needsBackup: true,
            backupCommand: "back up", copyCommand: "add a standby")
    }

    private func database(synchronous: Bool, backupAt: Int64? = nil) throws -> HeldData {
        var spec = DatabaseSpec()
        spec.synchronous = synchronous
        var view = DatabaseView(try spec.service(named: "db"), of: ObjectKey(name: "db"))
        for (index, node) in facts.nodes.enumerated() {
            var member = DatabaseView.Member(name: "db.\(index + 1)", replica: index + 1, volume: "v\(index + 1)")
            (member.node, member.role) = (node, index == 0 ? .primary : index == 1 && synchronous ? .sync : .replica)
            view.members.append(member)
        }
        var target = DatabaseTarget(url: "s3://b/p", cluster: false, backups: [], notes: [])
        target.restorableUntil = backupAt.map { Timestamp(milliseconds: $0) }
        view.targets = [target]
        return facts.database(view, files: [])
    }

    @Test func `a volume without copies is lost whole, unless that was chosen`() throws {
        var data = volume()
        let risk = try #require(data.risk(of: [], down: []))
        expectEqual(risk.node, "a")
        expectEqual(risk.ifNodeDies.amount, .everything)
        #expect(risk.unprotected)
        expectEqual(risk.hint, "back up")
        expectEqual(data.risk(of: ["b"], down: []), nil)
        data.exclusion = "an admin has excluded it"
        expectEqual(data.risk(of: [], down: [])?.unprotected, false)
    }

    @Test func `the newest copy that is left decides the loss and the recovery`() throws {
        let data = volume(
            .init(place: .node("b"), seconds: 6, label: "standby", recovery: "failover"),
            .init(place: .remote, seconds: 3_000, label: "backup", recovery: "restore"))
        let risk = try #require(data.risk(of: [], down: []))
        expectEqual(risk.ifNodeDies.seconds, 6)
        expectEqual(risk.ifNodeDies.recovery, "failover")
        expectEqual(risk.ifAllDie.text, "the writes of the last 50m (backup)")
        #expect(!risk.unprotected)
        expectEqual(data.risk(of: ["b"], down: [])?.ifNodeDies.amount, .nothing)
        expectEqual(data.risk(of: ["a"], down: ["b"])?.ifNodeDies.recovery, "restore")
        expectEqual(data.risk(of: ["a", "b"], down: [])?.ifNodeDies.recovery, "restore")
    }

    @Test func `the loss of several nodes names all of them, and the lost quorum`() {
        expectEqual(volume().risk(of: ["a", "b"], down: [])?.risk.hasPrefix("if nodes `a` and `b` die, "), true)
        let voters = facts.nodes
        expectEqual(facts.lostQuorum(of: voters, dying: ["a", "b"])?.message.hasPrefix("only 1 of 3 voters"), true)
        expectEqual(facts.lostQuorum(of: voters, dying: ["a"]), nil)
        expectEqual(facts.lostQuorum(of: voters, dying: voters), nil)
    }

    @Test func `the quorum is at risk with two voters, and with one of three down`() {
        let two = RiskFacts(now: facts.now, nodes: ["a", "b"])
        expectEqual(facts.quorumWarning(voters: ["a", "b", "c"]), nil)
        expectEqual(two.quorumWarning(voters: ["a", "b"])?.code, "too_few_voters")
        expectEqual(two.quorumWarning(voters: ["a"])?.code, "too_few_voters")
        expectEqual(two.quorumWarning(voters: ["a", "b", "c"])?.code, "quorum_at_risk")
        expectEqual(RiskFacts(now: facts.now, nodes: ["a"]).quorumWarning(voters: ["a"]), nil)
    }

    @Test(arguments: zip(["0 3 * * *", "*/5 * * * *", "0 3 * * 1-5", "0 0 1 * *"], [86_400, 300, 259_200, 2_678_400]))
    func `the worst loss is the longest pause of the schedule`(schedule: String, seconds: Int) throws {
        var data = volume(.init(place: .remote, seconds: 2, label: "backup"))
        data.backupSeconds = RiskFacts.longestPause(of: try Schedule(schedule), in: .utc, from: facts.now)
        expectEqual(data.risk(of: [], down: [])?.worstSeconds, Int64(seconds))
    }

    @Test func `an app has the greatest loss of its data, and the worst app comes first`() throws {
        var (saved, unsaved) = (volume(.init(place: .remote, seconds: 2, label: "backup")), volume())
        (saved.apps, saved.backupSeconds, unsaved.apps) = (["blog", "shop"], 3_600, ["shop"])
        let builder = HeldData(kind: .image, key: ObjectKey(name: "hive.internal/builder:2"))
        let apps = AppRisk.all([saved, unsaved, builder].compactMap { $0.risk(of: [], down: []) })
        expectEqual(apps.map(\.name), ["shop", "blog"])
        expectEqual(apps.map(\.ifAllDie.amount), [.everything, .recent])
        expectEqual(apps.map(\.worstSeconds), [nil, 3_600])
    }

    @Test func `a restore names the time at which files and databases meet`() {
        func app(files: [Int64], database: Int64, earliest: Int64? = nil) -> [Int64?] {
            func time(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1_000) }
            let app = ClusterRestoreView.summary(
                of: ClusterRestoreView.Item(kind: .app, namespace: "default", name: "shop"), files: files.map(time),
                databases: [time(database)], earliest: earliest.map(time))
            return [app.gapSeconds, app.toTime.map { $0.milliseconds / 1_000 }]
        }
        expectEqual(app(files: [100, 104], database: 5_000), [4_900, 104])
        expectEqual(app(files: [100, 4_000], database: 5_000), [4_900, 100])
        expectEqual(app(files: [100], database: 5_000, earliest: 120), [4_900, 120])
        expectEqual(app(files: [100], database: 120, earliest: 120), [20, nil])
        expectEqual(app(files: [100], database: 50), [nil, nil])
    }

    @Test func `a backup in a directory of the dying node is uncertain`() throws {
        let data = volume(.init(place: .directory("/mnt/backup", node: "a"), seconds: 60, label: "backup"))
        let risk = try #require(data.risk(of: [], down: []))
        expectEqual(risk.ifNodeDies.amount, .uncertain)
        expectEqual(risk.hint, "back up")
        #expect(!risk.unprotected)
    }

    @Test func `a lost database gets a restore in its namespace, unless one is running`() throws {
        var view = DatabaseView(try DatabaseSpec().service(named: "db"), of: ObjectKey(namespace: "team", name: "db"))
        view.lost = true
        func commands(isRecovering: Bool) -> [String]? {
            let risk = facts.database(view, files: [], isRecovering: isRecovering).risk(of: [], down: [])
            return AppRisk.all([risk].compactMap(\.self)).first?.actions?.map(\.command)
        }
        expectEqual(commands(isRecovering: false), ["hivemind database restore db --namespace team"])
        expectEqual(commands(isRecovering: true), nil)
        view.job = DatabaseView.Job(id: 1, kind: .restore)
        expectEqual(commands(isRecovering: false), nil)
    }

    @Test func `a database loses commits with its primary only without a synchronous standby`() throws {
        let safe = try #require(try database(synchronous: true, backupAt: 960_000).risk(of: [], down: []))
        expectEqual(safe.ifNodeDies.amount, .nothing)
        expectEqual(safe.ifAllDie.seconds, 40)
        #expect(safe.hint.isEmpty)
        let data = try database(synchronous: false)
        let risk = try #require(data.risk(of: [], down: []))
        expectEqual(risk.node, "a")
        expectEqual(risk.ifNodeDies.amount, .recent)
        #expect(risk.unprotected)
        #expect(risk.hint.hasPrefix("hivemind cluster backup --to"))
        expectEqual(data.risk(of: ["c"], down: [])?.ifNodeDies.amount, .nothing)
    }
}
