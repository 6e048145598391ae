// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model
internal import Programs

/// Runs blocking work on a thread that gets other namespaces first, and is gone with them when the work is done.
enum ChangedThread {
    /// Written by one thread and read when it has ended.
    private final class Outcome<Value>: @unchecked Sendable { var result: Result<Value, RuntimeError>? }

    static func run<Value: Sendable>(
        _ change: @escaping @Sendable () throws(RuntimeError) -> Void,
        _ work: @escaping @Sendable () throws(RuntimeError) -> Value
    ) async throws(RuntimeError) -> Value {
        let result: Result<Value, RuntimeError> = await withCheckedContinuation { continuation in
            let status = PlainThread.start {
                // The changed thread resumes nobody: the pool may begin a thread for whoever goes on, and that one would have the
                // namespaces of the thread that it was begun by, for ever.
                let outcome = Outcome<Value>()
                let status = PlainThread.run {
                    outcome.result = Result { () throws(RuntimeError) in
                        try change()
                        return try work()
                    }
                }
                continuation.resume(returning: outcome.result ?? .failure(noThread(status)))
            }
            if status != 0 { continuation.resume(returning: .failure(noThread(status))) }
        }
        return try result.get()
    }

    private static func noThread(_ status: Int32) -> RuntimeError {
        RuntimeError(.internal, "cannot start a thread: \(String(cString: strerror(status)))")
    }
}
