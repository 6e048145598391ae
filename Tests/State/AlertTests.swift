// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct AlertTests {
    typealias F = StateFixture

    @Test func `an alert keeps its time while it lasts, is told once, and begins anew when it comes again`() throws {
        let fixture = try F()
        try fixture.rise()
        func alerts() throws -> [AlertRow] { try fixture.state.read { try $0.alerts() } }
        var alert = Alert(rule: "app_short", kind: "app", namespace: "default", name: "web", message: "1 of 2")
        try fixture.apply(.changeAlerts(ChangeAlerts(present: [alert])))
        let first = try #require(try alerts().first)
        try fixture.apply(.answerAlert(AnswerAlert(id: alert.id, actor: "ann")))
        alert.message = "0 of 2"
        try fixture.apply(.changeAlerts(ChangeAlerts(present: [alert], told: [alert.id])))
        let lasting = try #require(try alerts().first)
        expectEqual(lasting.since, first.since)
        expectEqual(lasting.ackedBy, "ann")
        expectEqual(lasting.alert.message, "0 of 2")
        #expect(lasting.isTold && !lasting.isEndTold)
        try fixture.apply(.changeAlerts(ChangeAlerts(over: [alert.id])))
        try fixture.apply(.changeAlerts(ChangeAlerts(told: [alert.id])))
        try expectEqual(alerts().first?.isEndTold, true)
        try fixture.apply(.changeAlerts(ChangeAlerts(present: [alert])))
        let again = try #require(try alerts().first)
        #expect(again.since > first.since && again.ackedBy == nil && !again.isTold && again.endedAt == nil)
        try expectEqual(fixture.refusal(.answerAlert(AnswerAlert(id: "none", actor: "ann")))?.code, .notFound)
    }

    @Test func `an alert keeps the ID that its rule chose`() throws {
        let fixture = try F()
        try fixture.rise()
        var alert = Alert(rule: "backup_test_failed", kind: "database", namespace: "shop", name: "db", message: "no")
        alert.id = "backup_test_failed/shop/database/db"
        try fixture.apply(.changeAlerts(ChangeAlerts(present: [alert])))
        try expectEqual(fixture.state.read { try $0.alerts() }.map(\.alert), [alert])
    }

    @Test func `an alert that comes again stays silent for as long as somebody said`() throws {
        let fixture = try F()
        try fixture.rise()
        let alert = Alert(rule: "app_short", kind: "app", namespace: "default", name: "web", message: "1 of 2")
        try fixture.apply(.changeAlerts(ChangeAlerts(present: [alert])))
        let until = Timestamp(milliseconds: fixture.now.milliseconds + 3_600_000)
        try fixture.apply(.answerAlert(AnswerAlert(id: alert.id, actor: "ann", silencedUntil: until)))
        try fixture.apply(.changeAlerts(ChangeAlerts(over: [alert.id])))
        try fixture.apply(.changeAlerts(ChangeAlerts(present: [alert])))
        let again = try #require(try fixture.state.read { try $0.alerts() }.first)
        expectEqual(again.endedAt, nil)
        expectEqual(again.silencedUntil, until)
    }

    @Test func `a rule that is switched off says nothing until it is on again`() throws {
        let fixture = try F()
        try fixture.rise()
        func alerts() throws -> [AlertRow] { try fixture.state.read { try $0.alerts() } }
        let down = Alert(rule: "node_down", kind: "node", name: "a", message: "silent")
        let short = Alert(rule: "app_short", kind: "app", namespace: "default", name: "web", message: "1 of 2")
        try fixture.apply(.changeAlerts(ChangeAlerts(present: [down, short])))
        try fixture.apply(.switchAlertRule(SwitchAlertRule(rule: down.rule, isOn: false)))
        try expectEqual(fixture.state.read { try $0.alertRulesOff() }, [down.rule])
        let ended = try #require(try alerts().first { $0.alert.id == down.id })
        #expect(ended.endedAt != nil && ended.isEndTold, "without a word")
        try fixture.apply(.changeAlerts(ChangeAlerts(present: [down])))
        try expectEqual(alerts().filter { $0.endedAt == nil }.map(\.alert.id), [short.id])
        try fixture.apply(.switchAlertRule(SwitchAlertRule(rule: down.rule, isOn: true)))
        try fixture.apply(.changeAlerts(ChangeAlerts(present: [down])))
        try expectEqual(alerts().filter { $0.endedAt == nil }.count, 2)
    }

    @Test func `whoever asks for it hears how jobs ended from then on, each once`() throws {
        let fixture = try F()
        try fixture.rise()
        func end() throws -> ObjectKey {
            let put = PutJob(namespace: "default", name: "a", spec: JobSpec(service: F.service("work")))
            let key = ObjectKey(name: "a-\(try fixture.apply(.putJob(put)).version)")
            try fixture.apply(.endJob(EndJob(job: key, state: .cancelled, reason: Reason(.stopped, "by hand"))))
            return key
        }
        func news() throws -> [JobEnd] {
            try fixture.state.read { view in
                guard let listener = try view.jobListeners().first else { return [] }
                return try view.jobEnds(after: listener.place, limit: 9)
            }
        }
        _ = try end()
        var target = NotifyTargetRow(
            name: "ci", kind: .webhook, host: "ci.example", sealedURL: "AA==", createdAt: fixture.now, events: [.jobs])
        try fixture.apply(.putNotifyTarget(target))
        try expectEqual(fixture.state.read { try $0.notifyTargets() }.first?.topics, [.jobs])
        #expect(try news().isEmpty, "it ended before")
        let first = try end(), second = try end()
        try fixture.apply(.removeJob(JobChange(job: second)))
        let both = try news()
        expectEqual(both.map(\.key), [first, second])
        expectEqual(both.map(\.detail), ["by hand", "by hand"])
        #expect(both.first?.job?.state == .cancelled && both.last?.job == nil, "also of one that was deleted")
        func tell(_ end: JobEnd) throws {
            try fixture.apply(.changeAlerts(ChangeAlerts(jobs: [ToldJobs(target: "ci", place: end.place)])))
        }
        try tell(both[1])
        try tell(both[0])
        #expect(try news().isEmpty, "never back")
        target.events = [.alerts, .jobs]
        let third = try end()
        try fixture.apply(.putNotifyTarget(target))
        try expectEqual(news().map(\.key), [third], "who hears of jobs already misses none")
        target.events = nil
        try fixture.apply(.putNotifyTarget(target))
        #expect(try fixture.state.read { try $0.jobListeners() }.isEmpty)
        try expectEqual(fixture.state.read { try $0.notifyTargets() }.first?.topics, [.alerts])
    }

    @Test func `who is told has a name, and goes by it`() throws {
        let fixture = try F()
        try fixture.rise()
        let target = NotifyTargetRow(
            name: "team", kind: .slack, host: "hooks.example", sealedURL: "AA==", createdAt: fixture.now)
        try expectEqual(fixture.apply(.putNotifyTarget(target)).outcome, .done(.created))
        try expectEqual(fixture.apply(.putNotifyTarget(target)).outcome, .done(.changed))
        try expectEqual(fixture.state.read { try $0.notifyTargets() }.map(\.name), ["team"])
        try expectEqual(fixture.apply(.removeNotifyTarget(NotifyTargetChange(name: "team"))).outcome, .done(.changed))
        try expectEqual(fixture.refusal(.removeNotifyTarget(NotifyTargetChange(name: "team")))?.code, .notFound)
    }
}
