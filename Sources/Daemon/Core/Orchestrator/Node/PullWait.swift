// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Reports the pull that a task waits for. Each report with the cause `pulling` extends the rollout's deadline.
struct PullWait: Sendable {
    static let reportMilliseconds: Int64 = 8_000
    /// A registry that ignores `Range` and always breaks off at the same place must not extend it for ever.
    private static let fruitlessAttemptsMax: Int = 3

    private var bytesMax: Int64 = 0
    private var hasGained: Bool = false
    private var fruitlessAttempts: Int = 0
    private var times: (first: Timestamp, reported: Timestamp)?

    /// - Returns: the task's new reason, if a report is due.
    mutating func advanced(_ pull: PullProgress, now: Timestamp) -> Reason? {
        if pull.receivedBytes > bytesMax {
            bytesMax = pull.receivedBytes
            hasGained = true
            fruitlessAttempts = 0
        }
        let share = pull.sizeBytes == 0 ? "waiting" : "\(pull.receivedBytes >> 20) of \(pull.sizeBytes >> 20) MiB"
        let (first, reported) = times ?? (now, now)
        times = (first, reported)
        guard fruitlessAttempts < Self.fruitlessAttemptsMax, abs(now - reported) >= Self.reportMilliseconds else {
            return nil
        }
        times = (first, now)
        // The time makes each report differ from the last, also while the layers are unpacked.
        let seconds = max(0, now - first) / 1000
        return Reason(.waiting, "pulling \(ScopedName(pull.image).name): \(share) after \(seconds) s", cause: .pulling)
    }

    /// - Returns: the reason of a failed start, marked as progress if its pull got further than all before.
    mutating func failed(_ reason: Reason) -> Reason {
        defer { hasGained = false }
        guard hasGained, !reason.code.isFinal else {
            fruitlessAttempts += 1
            return reason
        }
        let message = "\(reason.message); the pull continues after \(bytesMax >> 10) KiB"
        return Reason(reason.code, message, advice: reason.advice, cause: .pulling)
    }
}
