// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import Programs

/// Runs work that blocks (file trees, archives, logs) on Dispatch's threads instead of the cooperative pool's.
package enum Blocking {
    private static let queue = DispatchQueue(label: "hivemind.blocking", qos: .utility, attributes: .concurrent)

    /// For work whose length a team controls. It gets its own thread, because `run` has only about one for each CPU.
    package static func runLong<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            let job: @Sendable () -> Void = { [share = Worker.share] in
                continuation.resume(returning: Worker.$share.withValue(share, operation: work))
            }
            if PlainThread.start(job) != 0 { queue.async(execute: job) }
        }
    }

    package static func submit(_ work: @escaping @Sendable () -> Void) { queue.async(execute: work) }

    /// For short work. The container starts of all namespaces wait behind it.
    package static func run<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            queue.async { continuation.resume(returning: work()) }
        }
    }
}
