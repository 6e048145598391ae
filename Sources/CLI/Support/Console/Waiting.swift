// SPDX-License-Identifier: Apache-2.0
internal import APIClient

extension Terminal {
    /// Runs `operation`. Ctrl-C cancels it, and the command fails with the message and exit code 130.
    package func wait<Value: Sendable>(
        interrupted message: String, hint: String? = nil, _ operation: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        guard let value = try await untilInterrupted(operation) else {
            throw CLIError(.interrupted, message, hint: hint)
        }
        return value
    }

    /// Sleeps between two polls. Once `elapsed()` has reached `end`, the command fails with the message and exit code 10.
    package func pause(_ interval: Duration, until end: Duration, timeout message: String, hint: String? = nil)
        async throws
    {
        guard elapsed() < end else { throw CLIError(.timeout, message, hint: hint) }
        try await sleep(interval)
    }
}
