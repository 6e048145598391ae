// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Logging
import Model
import Store
import Synchronization
import Testing

@testable import Alerts

/// Who is told what, while some take nothing.
@Suite struct DeliveryTests {
    /// Webhooks that note what they take.
    private final class Hooks: Sendable {
        /// Statuses other than 200, by `TARGET EVENT SUBJECT` or its beginning.
        let refusals = Mutex<[String: Int]>([:])
        let taken = Mutex<[String]>([])

        func send(_ message: Notifier.Message, _ target: NotifyTargetRow) throws {
            let name: String
            switch message.subject {
            case .alert(let alert): name = alert.name
            case .job(let job): name = job.name
            }
            let line = "\(target.name) \(message.event) \(name)"
            let all = refusals.withLock { $0 }
            if let refusal = all.first(where: { line.hasPrefix($0.key) }) {
                throw Deliveries.Refusal(host: "h", status: refusal.value)
            }
            taken.withLock { $0.append(line) }
        }
    }

    /// A leader's state, and the passing of its time.
    private struct Ground {
        let state: StateMachine
        let hooks = Hooks()
        var deliveries = Ground.fresh()
        var now = Timestamp(milliseconds: 1_000_000)
        private var index: UInt64 = 0

        static func fresh() -> Deliveries { Deliveries(log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }) }

        init(_ targets: [String], refusals: [String: Int]) throws {
            state = try StateMachine(path: nil)
            try apply(.raiseLevel(RaiseLevel(level: .newest)))
            for name in targets { try add(name) }
            hooks.refusals.withLock { $0 = refusals }
        }

        mutating func apply(_ change: Change) throws {
            index += 1
            let applied = try state.apply([.init(index: index, term: 1, command: Command(at: now, change: change))])
            if case .refused(let problem) = applied.results.first?.outcome { throw problem }
        }

        mutating func add(_ name: String) throws {
            let target = NotifyTargetRow(
                name: name, kind: .webhook, host: "h", sealedURL: "AA==", createdAt: now, events: [.alerts, .jobs])
            try apply(.putNotifyTarget(target))
        }

        mutating func begin(_ name: String) throws {
            let alert = Alert(rule: "node_down", kind: "node", name: name, message: "silent")
            try apply(.changeAlerts(ChangeAlerts(present: [alert])))
        }

        mutating func end(job name: String, _ end: JobState) throws {
            let spec = JobSpec(service: ServiceSpec(name: name, image: "work:1", restart: .no))
            try apply(.putJob(PutJob(namespace: "default", name: name, spec: spec)))
            let key = ObjectKey(name: "\(name)-\(index)")
            try apply(.startJob(JobChange(job: key)))
            try apply(.endJob(EndJob(job: key, state: end)))
        }

        func read<Value: Sendable>(_ body: @escaping @Sendable (StateView) throws -> Value) throws -> Value {
            try state.read(body)
        }

        /// - Returns: what was taken in this round.
        mutating func look(after milliseconds: Int64 = 1_000) async throws -> [String] {
            now = now + milliseconds
            let hooks = self.hooks
            let send: Deliveries.Send = { message, target in try hooks.send(message, target) }
            for news in try read({ try JobMessenger.news(in: $0, beyond: JobMessenger.Memory()) }) {
                guard let place = await deliveries.tell(news.ends, to: news.target, now: now, by: send) else {
                    continue
                }
                try apply(.changeAlerts(ChangeAlerts(jobs: [ToldJobs(target: news.target.name, place: place)])))
            }
            let (alerts, told, targets) = try read { (try $0.alerts(), try $0.toldAlerts(), try $0.notifyTargets()) }
            if let change = await deliveries.tell(alerts, told: told, to: targets, now: now, by: send) {
                try apply(.changeAlerts(change))
            }
            let lines = hooks.taken.withLock { $0 }
            hooks.taken.withLock { $0 = [] }
            return lines.sorted()
        }

        func failing() throws -> [Alert] {
            let (targets, known) = try read { (try $0.notifyTargets(), try $0.alerts()) }
            return deliveries.alerts(of: targets, known: known, now: now)
        }
    }

    @Test(arguments: [400, 429, 503])
    func `the end of a job that is refused keeps no alert back, and no other end when that is final`(
        status: Int
    ) async throws {
        var ground = try Ground(["ops"], refusals: ["ops job.completed": status])
        try ground.end(job: "good", .completed)
        try ground.end(job: "bad", .failed)
        try ground.begin("a")
        let taken = try await ground.look()
        let jobs: [String] = status == 400 ? ["ops job.failed bad"] : []
        expectEqual(taken, ["ops alert.began a"] + jobs)
    }

    @Test(arguments: [400, 503])
    func `an alert that is refused waits alone, and not for long when that is final`(status: Int) async throws {
        var ground = try Ground(["ops"], refusals: ["ops alert.began a": status])
        try ground.begin("a")
        try ground.begin("b")
        let first = try await ground.look()
        expectEqual(first, ["ops alert.began b"])
        for _ in 1..<Deliveries.refusedTriesMax { _ = try await ground.look(after: 600_000) }
        ground.hooks.refusals.withLock { $0 = [:] }
        let late = try await ground.look(after: 600_000)
        expectEqual(late.isEmpty, (status == 400), "\(late)")
    }

    @Test func `a beginning is told once over a restart, and an end to those alone who took the beginning`()
        async throws
    {
        var ground = try Ground(["ill", "well"], refusals: ["ill": 503])
        try ground.begin("a")
        let first = try await ground.look()
        expectEqual(first, ["well alert.began a"])
        ground.deliveries = Ground.fresh()
        let again = try await ground.look()
        #expect(again.isEmpty)
        try ground.apply(.changeAlerts(ChangeAlerts(over: ["node_down/a"])))
        try ground.add("new")
        ground.hooks.refusals.withLock { $0 = [:] }
        let last = try await ground.look(after: 600_000)
        expectEqual(last, ["well alert.ended a"])
    }

    @Test func `who takes nothing for a minute is an alert, also for the next leader, until it does`() async throws {
        var ground = try Ground(["ill", "well"], refusals: ["ill": 503])
        try ground.end(job: "good", .completed)
        _ = try await ground.look()
        #expect(try ground.failing().isEmpty)
        _ = try await ground.look(after: Deliveries.patienceMilliseconds)
        let alerts = try ground.failing()
        expectEqual(alerts.map(\.id), ["notify_failing/ill"])
        expectEqual(alerts.first?.message.contains("503"), true)
        try ground.apply(.changeAlerts(ChangeAlerts(present: alerts)))
        ground.deliveries = Ground.fresh()
        try expectEqual(ground.failing(), alerts)
        ground.hooks.refusals.withLock { $0 = [:] }
        _ = try await ground.look()
        #expect(try ground.failing().isEmpty)
    }

    @Test func `a job that failed is told with the way to its output`() throws {
        var ground = try Ground(["ops"], refusals: [:])
        try ground.end(job: "bad", .failed)
        let news = try ground.read { try JobMessenger.news(in: $0, beyond: JobMessenger.Memory()) }
        let end = try #require(news.first?.ends.first)
        expectEqual(JobEndView(end).hint, "hivemind job logs \(end.key.name)")
    }
}
