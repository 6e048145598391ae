// SPDX-License-Identifier: Apache-2.0
internal import Dispatch

/// A long wait that is usually cancelled.
///
/// A cancelled `Task.sleep` keeps its timer and its task in memory until the deadline, and then still wakes the process.
package enum Timeout {
    private static let longest: Duration = .seconds(365 * 86_400)

    /// - Throws: `CancellationError` as soon as the task is cancelled.
    package static func sleep(for duration: Duration) async throws {
        let milliseconds: Int = Int((max(.zero, min(duration, longest)) / .milliseconds(1)).rounded(.up))
        let (ends, end) = AsyncStream<Void>.makeStream()
        let timer = DispatchSource.makeTimerSource(queue: .global())  // The default queue starts a thread per timer.
        timer.setEventHandler { end.finish() }
        timer.schedule(deadline: .now() + .milliseconds(milliseconds))
        timer.activate()
        defer { timer.cancel() }
        for await _ in ends {}
        try Task.checkCancellation()
    }
}
