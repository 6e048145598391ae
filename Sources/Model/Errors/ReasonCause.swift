// SPDX-License-Identifier: Apache-2.0

// The causes of reasons that more than one module needs. A feature declares its own causes in its own module.
extension Problem.Cause {
    /// A task stops because its service needs fewer replicas.
    public static let scaledDown = Self(rawValue: "scaled_down")
    /// A task is replaced by the release whose number is in `subject`.
    public static let newRelease = Self(rawValue: "new_release")
    /// A task runs, but its health check has never passed.
    public static let notYetHealthy = Self(rawValue: "not_yet_healthy")
    /// The reason is that of an init container, not of the task's main container.
    public static let initContainer = Self(rawValue: "init_container")
    /// A task's container cannot be removed. The code remains that of the stop.
    public static let removalFailed = Self(rawValue: "removal_failed")
    /// The task waits for its image, whose pull has just made progress.
    public static let pulling = Self(rawValue: "pulling")
    /// The registry in `subject` rejected the stored login, or limits anonymous pulls.
    public static let registryLogin = Self(rawValue: "registry_login")
    /// The volume in `subject` has lost its data, or was on a node that has left the cluster.
    public static let volumeLost = Self(rawValue: "volume_lost")
    /// The machine lacks the address that it advertises to the cluster.
    public static let addressMissing = Self(rawValue: "address_missing")
}

extension Reason {
    public func prefixed(_ text: String) -> Reason {
        Reason(code, text + message, advice: advice, cause: cause, subject: subject)
    }

    public func has(_ cause: Problem.Cause) -> Bool { self.cause == cause }

    public func isReplacement(byRelease release: Int) -> Bool { cause == .newRelease && subject == "\(release)" }

    /// The ID of the job that has borrowed the task's devices.
    public var borrowingJob: String? { code == .deviceLent ? subject : nil }
}
