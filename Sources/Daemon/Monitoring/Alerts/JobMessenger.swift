// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
internal import Model
package import Replication
internal import ServiceLifecycle
package import Store

/// Tells whoever asked for it how jobs ended, each once. The leader does, and notes in the state how far everybody is: whoever leads
/// next goes on there.
package struct JobMessenger: Service {
    package static let interval = Duration.seconds(1)
    /// For each target at a time.
    static let endsMax = 20

    package let core: CoreOwner
    package let state: StateMachine
    package let notifier: Notifier
    package let log: Logger

    package init(core: CoreOwner, state: StateMachine, notifier: Notifier, log: Logger) {
        self.core = core
        self.state = state
        self.notifier = notifier
        self.log = log
    }

    /// What the state does not say yet.
    package struct Memory: Sendable {
        /// The last end that each target was told of.
        var told: [String: JobEndPlace]
        /// Up to this entry everybody has heard everything.
        var quietThrough: UInt64

        package init(told: [String: JobEndPlace] = [:], quietThrough: UInt64 = 0) {
            self.told = told
            self.quietThrough = quietThrough
        }
    }

    /// What one target has yet to hear.
    package struct News: Sendable {
        package var target: NotifyTargetRow
        var ends: [JobEnd]

        package init(target: NotifyTargetRow, ends: [JobEnd]) {
            self.target = target
            self.ends = ends
        }
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var memory = Memory()
            while true {
                do { try await Task.sleep(for: Self.interval) } catch { return }
                do { try await look(&memory) } catch {
                    log.debug("cannot send job notifications", metadata: ["error": "\(error)"])
                }
            }
        }
    }

    private func look(_ memory: inout Memory) async throws {
        // Also when another node leads by now: it must not say the same again.
        try await note(&memory)
        guard core.consensus.status.isReady else { return }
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
        guard core.consensus.status.isReady else { return }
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
        let told = memory.told.sorted { $0.key < $1.key }.map { ToldJobs(target: $0.key, place: $0.value) }
        try await core.propose(
            .changeAlerts(ChangeAlerts(jobs: told)), as: .duty("job notifications"), deadline: .seconds(5))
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
