// SPDX-License-Identifier: Apache-2.0

/// Returns nil at the deadline, even if the work ignores its cancellation.
package func result<Value: Sendable>(within deadline: Duration, _ work: @escaping @Sendable () async -> Value) async
    -> Value?
{
    let (results, continuation) = AsyncStream<Value>.makeStream()
    let worker = Task { continuation.yield(await work()) }
    let timer = Task {
        try await Task.sleep(for: deadline)
        continuation.finish()
    }
    defer {
        worker.cancel()
        timer.cancel()
    }
    for await value in results { return value }
    return nil
}
