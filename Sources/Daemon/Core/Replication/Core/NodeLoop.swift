// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Orchestrator
package import ServiceLifecycle

/// A service that repeats one round of work on every node, until the node stops.
package protocol NodeLoop: Service {
    var pace: Pace { get }
    /// Names the `Authority.duty` for writes through `NodeBackend`. By default the loop has none.
    var duty: StaticString? { get }

    mutating func round() async throws -> Wake
    /// Logs the error of a round; the default logs nothing. The next round follows on the timer.
    func report(_ error: any Error)
    /// Ends the work that rounds have started. It runs in the cancelled task.
    func finish() async
}

extension NodeLoop {
    package var duty: StaticString? { nil }
    package func report(_ error: any Error) {}
    package func finish() async {}

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            if let duty { await Authority.duty(duty).perform { await runRounds() } } else { await runRounds() }
        }
    }

    private func runRounds() async {
        var loop = self
        await pace.run(onError: report) { try await loop.round() }
        await loop.finish()
    }
}

package enum Wake: Sendable {
    case onTimer
    /// Only a write can give the next round work. This needs `Pace.state`.
    case onWrite
}

/// When the rounds of a loop run.
package enum Pace: Sendable {
    /// For work that comes from the state. The first round starts immediately, and an idle loop waits for a write.
    case state(every: Duration, Proposals)
    /// Each round starts at a `Clock.tick`.
    case tick(Duration)
    /// Each round starts after this pause, however long the previous one took.
    case pause(Duration)

    /// Runs rounds until the task is cancelled. Call it directly only for a loop inside a task group.
    package func run(onError: (any Error) -> Void = { _ in }, _ round: () async throws -> Wake) async {
        func attempt() async -> Wake {
            do { return try await round() } catch { onError(error) }
            return .onTimer
        }
        switch self {
        case .tick(let interval):
            while await Clock.tick(every: interval) { _ = await attempt() }
        case .pause(let interval):
            while (try? await Task.sleep(for: interval)) != nil { _ = await attempt() }
        case .state(let interval, let proposals):
            while !Task.isCancelled {
                let mark = StateMark(proposals)
                let isIdle = await attempt() == .onWrite
                // If the core has stopped, this returns immediately and the loop polls until it is cancelled.
                if isIdle { await mark.waitForChange() }
                _ = await Clock.tick(every: isIdle ? max(interval, proposals.size.idlePause) : interval)
            }
        }
    }
}
