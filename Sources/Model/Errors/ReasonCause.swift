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
    /// A registry rejected the stored login, or limits anonymous pulls. `subject` is the registry, as a `ScopedName`.
    public static let registryLogin = Self(rawValue: "registry_login")
    /// The volume in `subject` has lost its data, or was on a node that has left the cluster.
    public static let volumeLost = Self(rawValue: "volume_lost")
    /// The machine lacks the address that it advertises to the cluster.
    public static let addressMissing = Self(rawValue: "address_missing")
}

extension Reason {
    /// The reason as 0.3.0 knows it. The state stores this form below feature level 7.
    public var withoutCause: Reason { Reason(code, message, hint: hint) }

    public func prefixed(_ text: String) -> Reason {
        Reason(code, text + message, hint: hint, cause: cause, subject: subject)
    }

    public func has(_ cause: Problem.Cause) -> Bool {
        if let own = self.cause { return own == cause }
        // Released wording: daemons up to 0.3.0 send no cause, and the state stores none below level 7.
        return switch cause {
        case .scaledDown: message == "the service was scaled down"
        case .notYetHealthy: message.hasPrefix("its health check has not passed yet")
        case .initContainer: message.hasPrefix("init container ")
        case .removalFailed: message.contains("; its container cannot be removed yet: ")
        case .addressMissing: message.hasPrefix("this machine does not have the address")
        default: false
        }
    }

    public func isReplacement(byRelease release: Int) -> Bool {
        if cause != nil { return cause == .newRelease && subject == "\(release)" }
        // Released wording: below level 7, only the text names the release.
        return code == .replaced && message.hasSuffix(" release \(release)")
    }

    /// The ID of the job that has borrowed the task's devices.
    public var borrowingJob: String? {
        guard code == .deviceLent else { return nil }
        if let subject { return subject }
        // Released wording: below level 7, only the text names the job.
        let parts = message.split(separator: "`", omittingEmptySubsequences: false)
        return parts.count >= 3 ? String(parts[1]) : nil
    }
}
