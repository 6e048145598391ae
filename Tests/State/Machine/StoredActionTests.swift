// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import TestSupport
import Testing

/// Stored hints keep their actions from level 9 on, and the actions never change the digest.
@Suite struct StoredActionTests {
    typealias F = StateFixture

    private static let app: ObjectKey = ObjectKey(name: "x")
    private static let model: ObjectKey = ObjectKey(name: "m")
    private static let restart: Hint = "restart it: \(FixAction(.appRestart, app))"

    private static func alert(_ advice: Hint) -> Alert {
        Alert(rule: "app_short", kind: "app", namespace: "default", name: "x", message: "0 of 1", advice: advice)
    }

    /// Stores the advice in each table. Commands that could be taken for duplicates come a second time with `repeated`.
    private func history(at level: FeatureLevel, _ advice: Hint, repeated: Hint? = nil) throws -> F {
        let fixture = try F()
        if level == .level9 { try fixture.rise() }
        let reason = Reason(.exited, "exited with code 1", advice: advice)
        try fixture.apply(F.put("x", [F.service("a", volumes: ["v"])]))
        try fixture.assign("x", "a", id: "a1", offset: 2)
        try fixture.apply(
            .putAutoscaler(PutAutoscaler(app: Self.app, service: "a", rule: AutoscaleRequest(min: 1, max: 2))))
        for advice in [advice, repeated ?? advice] {
            let reason = Reason(reason.code, reason.message, advice: advice)
            var report = TaskReport(task: "a1", status: TaskStatus(state: .pending, reason: reason))
            report.incident = TaskIncident(at: Timestamp(milliseconds: 1), exitCode: 1, reason: reason)
            report.exit = ContainerExit(container: "a1.0", code: 1, at: fixture.now, failure: reason)
            try fixture.apply(.recordTasks(RecordTasks(reports: [report])))
            let fault = RecordScalingFault(app: Self.app, service: "a", reason: reason)
            try fixture.apply(.recordScalingFault(fault), request: "fault-\(fixture.log.count)")
            try fixture.apply(.changeAlerts(ChangeAlerts(present: [Self.alert(advice)])))
        }
        let proof = VolumeProof(at: fixture.now, path: "/b/1", reason: reason)
        try fixture.apply(.putVolumeProof(PutVolumeProof(volume: ObjectKey(name: "v"), proof: proof)))
        try fixture.endRollout("x", .failed(reason, task: nil))

        try fixture.apply(F.put("y", [F.service("y")]))
        try fixture.apply(.guideRollout(GuideRollout(app: ObjectKey(name: "y"), step: .rest(reason))))

        let put = PutJob(namespace: "default", name: "j", spec: JobSpec(service: F.service("j")))
        let job = ObjectKey(name: "j-\(try fixture.apply(.putJob(put)).version)")
        try fixture.apply(.endJob(EndJob(job: job, state: .failed, reason: reason)))

        let source = WeightsSource(model: "a/m", endpoint: "https://hub.example", revision: "main", commit: "c")
        let install = PutWeights(
            weights: Self.model, source: source, files: [], places: [PutWeights.Place(volume: "w", node: "node1")],
            sealedToken: nil)
        let version: UInt64 = try fixture.apply(.putWeights(install)).version
        let failure = ChangeWeights.Action.record(volume: "w", version: version, phase: .failed, reason: reason)
        try fixture.apply(.changeWeights(ChangeWeights(weights: Self.model, action: failure)))
        return fixture
    }

    private func storedAdvice(_ view: StateView) throws -> [String: Hint?] {
        var advice: [String: Hint?] = [:]
        advice["task"] = .some(try view.task("a1")?.status.reason?.advice)
        advice["incident"] = .some(try view.incidents(of: "a1")["a1"]?.first?.reason.advice)
        advice["fault"] = .some(try view.autoscalers().first?.fault?.advice)
        advice["alert"] = .some(try view.alerts().first?.alert.advice)
        advice["rollout"] = .some(try view.rollout(app: Self.app)?.reason?.advice)
        advice["guide"] = .some(try view.rolloutGuide(of: ObjectKey(name: "y"))?.reason?.advice)
        advice["job"] = .some(try view.jobs().first?.reason?.advice)
        advice["model"] = .some(try view.weightsVolumes(of: Self.model).first?.reason?.advice)
        return advice
    }

    @Test(arguments: FeatureLevel.allCases)
    func `hints keep their actions from level 9 on`(level: FeatureLevel) throws {
        let expected: Hint = level == .level9 ? Self.restart : Hint(text: Self.restart.text)
        for (place, advice) in try history(at: level, Self.restart).state.read(storedAdvice) {
            expectEqual(advice, expected, "\(place)")
        }
    }

    @Test(arguments: FeatureLevel.allCases)
    func `a member that drops the actions has the same digest`(level: FeatureLevel) throws {
        let plain: Hint = Hint(text: Self.restart.text)
        let digest: StateDigest = try history(at: level, plain).state.digest()
        try expectEqual(history(at: level, Self.restart).state.digest(), digest)
        try expectEqual(history(at: level, plain, repeated: Self.restart).state.digest(), digest)
    }

    @Test func `a new hint does not inherit the actions of the one before`() throws {
        let advice = try history(at: .level9, Self.restart, repeated: "wait").state.read(storedAdvice)
        for place in ["task", "fault", "alert"] { expectEqual(advice[place], Hint(text: "wait"), "\(place)") }
    }

    @Test func `a renamed app keeps no action that names its old name`() throws {
        let fixture = try history(at: .level9, Self.restart)
        try fixture.apply(.renameApp(RenameApp(app: Self.app, name: "z")))
        let rollout = try fixture.state.read { try $0.rollout(app: ObjectKey(name: "z")) }
        expectEqual(rollout?.reason?.advice, Hint(text: Self.restart.text))
    }

    @Test func `actions that the state cannot keep are no reason to write again`() throws {
        let fixture = try history(at: .previous, Self.restart)
        let fault = try fixture.state.read { try $0.autoscalers() }.first?.fault
        #expect(Reason(.exited, "exited with code 1", advice: Self.restart).isRecorded(as: fault))
        let stored = try #require(try fixture.tasks("x").first?.status)
        var status: TaskStatus = stored
        status.reason?.advice = Self.restart
        #expect(status.isRecorded(as: stored))
    }

    @Test func `a query hides the actions of an alert whose hint has a hidden value`() async throws {
        let update = FixAction(.appUpdate, Self.app, options: [("env", "KEY=hunter2")])
        for (advice, isShown) in [(Self.restart, true), ("set it: \(update)", false)] as [(Hint, Bool)] {
            let directory = try TemporaryDirectory()
            defer { directory.remove() }
            let state = try StateMachine(path: "\(directory.path)/state.sqlite")
            _ = try state.apply(history(at: .level9, advice).log)
            let sql: String = "SELECT count(*) FROM alerts WHERE actions IS NOT NULL"
            try await expectEqual(state.query(sql).rows, [[.integer(1)]])
            try await expectEqual(state.query(sql, hidesValues: true).rows, [[.integer(isShown ? 1 : 0)]])
        }
    }
}
