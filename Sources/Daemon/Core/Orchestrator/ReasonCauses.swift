// SPDX-License-Identifier: Apache-2.0
public import Model

extension Problem.Cause {
    /// A health check or probe fails. `subject` is `cannot_run`, `no_connection`, `timeout`, `status_401`,
    /// `status_403`, `status_404` or `other`, as for `notYetHealthy` and `livenessFailed`.
    public static let checkFailed: Problem.Cause = Problem.Cause(rawValue: "check_failed")
    /// A container is restarted because its liveness probe failed.
    public static let livenessFailed: Problem.Cause = Problem.Cause(rawValue: "liveness_failed")
    /// A task waits for the volume in `subject`, or for its node. See also `volumeLost`.
    public static let volumeUnavailable: Problem.Cause = Problem.Cause(rawValue: "volume_unavailable")
    /// A task cannot get or use the secret in `subject`.
    public static let secretUnusable: Problem.Cause = Problem.Cause(rawValue: "secret_unusable")
    /// A task cannot get the config in `subject`.
    public static let configUnusable: Problem.Cause = Problem.Cause(rawValue: "config_unusable")
}

extension Reason {
    /// Takes the cause and subject of the reason that its message quotes, if `why` needs them.
    ///
    /// Other code acts on `notYetHealthy` and `volumeLost`, so they become more general causes.
    func quoting(_ other: Reason?) -> Reason {
        guard let other, let quoted = other.cause else { return self }
        var reason: Reason = self
        switch quoted {
        case .checkFailed, .livenessFailed, .volumeUnavailable, .secretUnusable, .configUnusable: reason.cause = quoted
        case .notYetHealthy: reason.cause = .checkFailed
        case .volumeLost: reason.cause = .volumeUnavailable
        default: return self
        }
        reason.subject = other.subject
        return reason
    }
}

extension ProbeResult {
    /// The reason of a task whose check has this result.
    func reason(_ text: String, _ cause: Problem.Cause) -> Reason {
        Reason(.waiting, detail.isEmpty ? text : "\(text): \(detail)", cause: cause, subject: fault.rawValue)
    }
}
