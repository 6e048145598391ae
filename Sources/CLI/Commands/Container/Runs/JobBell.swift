// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model
internal import Synchronization

/// Rings when a job has ended, as the daemon's events say it, and cuts short the pause of whoever follows the job.
///
/// Where events cannot be had it stays silent: then the follower finds out by itself, a little later.
final class JobBell: Sendable {
    private struct State {
        /// Nobody was there to hear it.
        var hasRung = false
        var sleeper: Task<Void, any Error>?
        var isSilent = false
        var listener: Task<Void, Never>?
        var ended: JobView?
    }

    private let state = Mutex(State())

    /// No more will come of it.
    var isSilent: Bool { state.withLock { $0.isSilent } }

    /// The job as it ended, where the event told that.
    var ended: JobView? { state.withLock { $0.ended } }

    /// - Parameter job: as it was last seen; what has happened since is heard, too.
    func listen(to job: JobView, _ client: Client) {
        let listener = Task {
            do {
                try await client.events(after: "\(job.version)", [("kind", "job")]) { frame in
                    guard !frame.data.isEmpty, frame.event != "compacted" else { return }
                    let event: Answer<EventView> = try client.decode(APIReply(status: 200, body: frame.data))
                    guard event.value.isEnd(of: job) else { return }
                    if case .job(let view)? = event.value.object { state.withLock { $0.ended = view } }
                    ring()
                }
                fallSilent()
            } catch {
                // Whatever is wrong with the daemon, the follower hears of it when it asks next.
                fallSilent()
            }
        }
        state.withLock { $0.listener = listener }
    }

    func end() { state.withLock { $0.listener }?.cancel() }

    /// Until that time has passed, or the job has ended.
    func pause(_ time: Duration, _ terminal: Terminal) async throws {
        let started = state.withLock { state -> Task<Void, any Error>? in
            defer { state.hasRung = false }
            if !state.hasRung { state.sleeper = Task { try await terminal.sleep(time) } }
            return state.sleeper
        }
        guard let sleeper = started else { return }
        // That it was cut short is no failure.
        _ = await withTaskCancellationHandler {
            await sleeper.result
        } onCancel: {
            sleeper.cancel()
        }
        state.withLock { $0.sleeper = nil }
        try Task.checkCancellation()
    }

    private func fallSilent() { state.withLock { $0.isSilent = true } }

    private func ring() {
        state.withLock { state in
            if let sleeper = state.sleeper { sleeper.cancel() } else { state.hasRung = true }
        }
    }
}

extension EventView {
    /// Also when it is not known any more what the job was like: then it is worth a look.
    fileprivate func isEnd(of job: JobView) -> Bool {
        guard kind == "job", name == job.id, namespace == job.namespace else { return false }
        if case .job(let now)? = object { return now.state.isEnded }
        return true
    }
}
