// SPDX-License-Identifier: Apache-2.0
public import Model

extension Problem.Cause {
    /// A health check, or a startup or readiness probe, fails. See also `notYetHealthy`.
    public static let checkFailed: Problem.Cause = Problem.Cause(rawValue: "check_failed")
    /// A container is restarted because its liveness probe failed.
    public static let livenessFailed: Problem.Cause = Problem.Cause(rawValue: "liveness_failed")
}

extension Reason {
    /// Takes the cause and subject of the reason that its message quotes, if `why` needs them.
    ///
    /// Causes that tell the phase of a task, such as `notYetHealthy`, are not true of the reason that quotes it.
    func quoting(_ other: Reason?) -> Reason {
        guard let other, let quoted = other.cause else { return self }
        var reason: Reason = self
        switch quoted {
        case .checkFailed, .livenessFailed: reason.cause = quoted
        case .notYetHealthy: reason.cause = .checkFailed
        default: return self
        }
        reason.subject = other.subject
        return reason
    }
}

extension ProbeResult {
    /// The reason of a task whose check has this result.
    func reason(_ text: String, _ cause: Problem.Cause) -> Reason {
        Reason(.waiting, detail.isEmpty ? text : "\(text): \(detail)", cause: cause)
    }
}
