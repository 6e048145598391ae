// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Store

/// Short reads of the state, many at a time: one thread answers all reads that arrived while it was busy from one
/// transaction.
///
/// A read of one row costs less than the transaction around it and the way to a thread and back; the reads of many
/// clients share them. Long reads, such as lists, go through `StateMachine.read`, so that short ones do not wait for
/// them.
package final class StateReader: Sendable {
    private typealias Job = @Sendable (Result<StateView, any Error>) -> Void

    private let mailbox = Mailbox<Job>()

    /// The thread ends with the reader, after what was asked.
    package init(_ state: StateMachine) {
        let mailbox = mailbox
        Thread.spawn(named: "state-read") {
            while true {
                let (jobs, isClosed) = mailbox.take(waitMilliseconds: 60_000)
                if isClosed, jobs.isEmpty { return }
                var waiting = jobs[...]
                do {
                    if !jobs.isEmpty {
                        try state.read { view in while let job = waiting.popFirst() { job(.success(view)) } }
                    }
                } catch {
                    // No transaction could be opened. If it fails at its end, all reads were answered before.
                    for job in waiting { job(.failure(error)) }
                }
            }
        }
    }

    deinit { mailbox.close() }

    /// - Parameter body: reads a few rows.
    package func read<Value: Sendable>(_ body: @escaping @Sendable (StateView) throws -> Value) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            mailbox.put { view in continuation.resume(with: Result { try body(view.get()) }) }
        }
    }
}
