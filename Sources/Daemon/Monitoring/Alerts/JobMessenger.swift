// SPDX-License-Identifier: Apache-2.0
package import Control
internal import DaemonSupport
internal import Model
package import Replication
package import Store

/// Tells whoever asked for it how jobs ended, each once. The leader does, and notes in the state how far everybody is: whoever leads
/// next goes on there.
package struct JobMessenger: Controller {
    package static let name: String = "job_notifications"
    package static let interval = Duration.seconds(1)
    /// For each target at a time.
    static let endsMax = 20

    package let core: CoreOwner
    package let state: StateMachine
    package let notifier: Notifier

    package init(core: CoreOwner, state: StateMachine, notifier: Notifier) {
        self.core = core
        self.state = state
        self.notifier = notifier
    }

    /// What the state does not say yet.
    package struct Memory: Sendable {
        /// The last end that each target was told of.
        var told: [String: JobEndPlace] = [:]
        /// Up to this entry everybody has heard everything.
        var quietThrough: UInt64 = 0
    }

    /// What one target has yet to hear.
    package struct News: Sendable {
        package var target: NotifyTargetRow
        var ends: [JobEnd]
    }

    package var limits: WorkLimits { WorkLimits(deadline: .seconds(600), backoff: Self.interval ... .seconds(5)) }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try state.jobListeners().isEmpty ? [] : [WholeCluster()]
    }

    package func keys(for touched: Touched, in state: StateView) -> [WholeCluster] {
        touched.changes.contains { if case .putNotifyTarget = $0 { true } else { false } } ? [WholeCluster()] : []
    }

    package func makeMemory() -> Memory { Memory() }

    package func reconcile(_: WholeCluster, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        guard try await !state.read({ try $0.jobListeners() }).isEmpty else { return .done }
        try await look(&memory, as: leader)
        return .after(Self.interval)
    }

    private func look(_ memory: inout Memory, as leader: Authority) async throws {
        try await note(&memory)
        let known = memory
        let (seen, applied) = try await state.read { view in
            (try Self.news(in: view, beyond: known), try view.meta().appliedIndex)
        }
        guard !seen.isEmpty else {
            memory.quietThrough = applied
            return
        }
        guard seen.contains(where: { !notifier.isLeftAlone($0.target, now: Clock.now()) }) else { return }
        // One that was cut off leads no more, and may not know it yet.
        try await core.readBarrier()
        guard core.consensus.status.term == leader.term else { return }
        let news = try await state.read { try Self.news(in: $0, beyond: known) }
        let told = await withTaskGroup(of: (String, JobEndPlace?).self) { group in
            for one in news {
                group.addTask { [notifier] in (one.target.name, await notifier.tell(one.ends, to: one.target)) }
            }
            var places: [String: JobEndPlace] = [:]
            for await (name, place) in group { places[name] = place }
            return places
        }
        memory.told = told
        try await note(&memory)
    }

    private func note(_ memory: inout Memory) async throws {
        guard !memory.told.isEmpty else { return }
        let told = memory.told.sorted(on: \.key).map { ToldJobs(target: $0.key, place: $0.value) }
        try await core.noteDeliveries(ChangeAlerts(jobs: told))
        memory.told = [:]
    }

    /// Pure.
    package static func news(in view: StateView, beyond memory: Memory) throws -> [News] {
        var news: [News] = []
        for listener in try view.jobListeners() {
            let quiet = JobEndPlace(index: memory.quietThrough, sub: Int(Int32.max))
            let ends = try view.jobEnds(after: max(listener.place, quiet), limit: endsMax)
            if !ends.isEmpty { news.append(News(target: listener.target, ends: ends)) }
        }
        return news
    }
}
