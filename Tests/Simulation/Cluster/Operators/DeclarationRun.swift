// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AutomationPlan
internal import FeatureAPI
internal import Model
internal import Store

/// Runs the product's `AutomationPlan` as `DeclarationController` does, for the releases of a `SourceRun`.
final class DeclarationRun {
    /// The releases that have succeeded, oldest first.
    var succeeded: [ServiceSpec] = []
    private let run: OperatorRun
    /// The steps in progress, by term.
    private var running: [UInt64: Set<DeclarationID>] = [:]
    /// The index and term of the last pass, which is repeated only after a change.
    private var passedAt: [UInt64] = []

    private var fleet: Fleet { run.fleet }

    init(_ run: OperatorRun) { self.run = run }

    /// A user owns the schedule `manual`, and pauses the schedule `paused`.
    static func automation(ofCommit number: Int) -> ServiceAutomation {
        var all: ServiceAutomation = ServiceAutomation()
        all.schedules = ["job-\(number % 3)", "manual", "paused", "tidy"].map {
            DeclaredSchedule(name: $0, schedule: "@daily")
        }
        if number.isMultiple(of: 2) { all.autoscale = AutoscaleRequest(min: 1, max: number + 2, cpuPercent: 70) }
        return all
    }

    func start() throws {
        fleet.propose(put(JobSpec(service: ServiceSpec(name: "job", image: "job:1")), as: ObjectKey(name: "manual")))
        run.every(500, pass)
        try run.expect(.declarationsMet, "the first schedules", within: 60_000) { try cron("paused") != nil }
        fleet.propose(.setCron(SetCron(cron: ObjectKey(name: "paused"), paused: true, nextAt: nil)))
        // A new leader could drop the pause until it is committed.
        try run.wait(10)
    }

    func expectCurrent(isStopped: Bool) throws {
        try run.expect(.declarationsMet, "the objects of the \(isStopped ? "stopped" : "running") app", within: 10_000)
        {
            let (crons, rules) = try fleet.state.read { (try $0.declaredCrons(), try $0.autoscalers()) }
            guard try cron("manual")?.spec.service.image == "job:1", try cron("paused")?.paused == true else {
                throw Violation(.manualKept, "the schedule `manual` was replaced, or `paused` was resumed")
            }
            let wanted: ServiceAutomation? = succeeded.last?.automation
            return crons.map(\.key.name) == wanted?.schedules?.map(\.name).filter { $0 != "manual" }
                && crons.allSatisfy { $0.spec.service.image == succeeded.last?.image }
                && crons.allSatisfy { $0.paused == isStopped || $0.key.name == "paused" }
                && rules.first?.rule.max == wanted?.autoscale?.max
        }
    }

    private func cron(_ name: String) throws -> CronRow? { try fleet.state.read { try $0.cron(ObjectKey(name: name)) } }

    private func pass() throws {
        let term: UInt64 = fleet.term
        guard passedAt != [fleet.lastIndex, term] else { return }
        let items: [AutomationPlan.Item] = try fleet.state.read { try AutomationPlan.read($0, namespace: nil) }
            .items(now: run.clock(of: term).wall)
        passedAt = [fleet.lastIndex, term]
        for item in items {
            let id: DeclarationID = item.view.id
            guard let step = item.step, running[term, default: []].insert(id).inserted else { continue }
            run.write(try change(for: step, of: id), requiring: term) { [self] _ in
                running[term]?.remove(id)
                passedAt = []
            }
        }
    }

    private func change(for step: AutomationPlan.Step, of id: DeclarationID) throws -> Change {
        switch step {
        case .put(.schedule(let cron)):
            guard succeeded.contains(where: { $0.image == cron.spec.service.image }) else {
                throw Violation(.declarationsMet, "\(id) gets an image that has not succeeded at \(fleet.now) ms")
            }
            return put(cron.spec, as: id.key)
        case .pause(let isPaused): return .setCron(SetCron(cron: id.key, paused: isPaused, nextAt: nil))
        case .remove where id.kind == .schedule: return .deleteCron(CronChange(cron: id.key))
        case .put(.autoscale(let rule)): return .putAutoscaler(PutAutoscaler(app: id.key, service: "web", rule: rule))
        case .remove: return .putAutoscaler(PutAutoscaler(app: id.key, service: "web", rule: nil))
        case .put: throw Violation(.declarationsMet, "no commit declares \(id)")
        }
    }

    /// The schedule never comes due, because the large fleets cover its runs.
    private func put(_ job: JobSpec, as key: ObjectKey) -> Change {
        .putCron(
            PutCron(
                cron: key, schedule: "@daily", zone: "UTC", zoneRule: ZoneRule.utc.description, overlap: .skip,
                windowMilliseconds: nil, spec: job, nextAt: nil))
    }
}
