// SPDX-License-Identifier: Apache-2.0

/// How tasks of a service give way to those of another release; what is nil is as it always was: one after the other, the new
/// one first where both may run at once, and back when one fails.
public struct UpdateRules: Hashable, Codable, Sendable {
    public enum Order: String, Codable, CaseIterable, Sendable {
        case startFirst = "start-first"
        case stopFirst = "stop-first"
    }

    public enum FailureAction: String, Codable, CaseIterable, Sendable {
        /// The release before runs again.
        case rollback
        /// All stays as it is until somebody looks.
        case pause
        /// The release goes past tasks that fail.
        case `continue`
    }

    public enum Mode: String, Codable, CaseIterable, Sendable {
        /// Tasks give way to others one by one, and both releases are asked meanwhile.
        case rolling
        /// All new tasks run beside the old ones before the first request goes to any; then all requests do at once.
        case blueGreen = "blue-green"
    }

    /// Nil for `rolling`.
    public var mode: Mode?
    /// With `blueGreen`: so long the old tasks run on afterwards, to go back to at once. Nil for `keepOldStandard`.
    public var keepOldMilliseconds: Int64?
    /// Replicas at a time, 0...1000; 0 for all at once.
    public var parallelism: Int?
    /// From when some run well to the next ones.
    public var delayMilliseconds: Int64?
    public var order: Order?
    public var failureAction: FailureAction?
    /// So long a new task must have run well before others follow it.
    public var monitorMilliseconds: Int64?
    /// So many of a thousand replicas may fail before the action is taken.
    public var maxFailurePermille: Int?

    public static let keepOldStandard: Int64 = 300_000

    public init(
        parallelism: Int? = nil, delayMilliseconds: Int64? = nil, order: Order? = nil,
        failureAction: FailureAction? = nil, monitorMilliseconds: Int64? = nil, maxFailurePermille: Int? = nil,
        mode: Mode? = nil, keepOldMilliseconds: Int64? = nil
    ) {
        self.mode = mode
        self.keepOldMilliseconds = keepOldMilliseconds
        self.parallelism = parallelism
        self.delayMilliseconds = delayMilliseconds
        self.order = order
        self.failureAction = failureAction
        self.monitorMilliseconds = monitorMilliseconds
        self.maxFailurePermille = maxFailurePermille
    }

    public var isEmpty: Bool { self == UpdateRules() }

    /// With what `other` says in place of what this does.
    public func merged(with other: UpdateRules) -> UpdateRules {
        UpdateRules(
            parallelism: other.parallelism ?? parallelism,
            delayMilliseconds: other.delayMilliseconds ?? delayMilliseconds, order: other.order ?? order,
            failureAction: other.failureAction ?? failureAction,
            monitorMilliseconds: other.monitorMilliseconds ?? monitorMilliseconds,
            maxFailurePermille: other.maxFailurePermille ?? maxFailurePermille, mode: other.mode ?? mode,
            // What is kept is of that mode alone.
            keepOldMilliseconds: other.mode == .rolling ? nil : other.keepOldMilliseconds ?? keepOldMilliseconds)
    }
}

extension ServiceSpec {
    /// Two of its tasks must not run on the same data, nor can they have the same port of a node.
    public var mustStopFirst: Bool { hasWritableVolume || !hostPorts.isEmpty }

    /// Why a release of it cannot run whole beside the one before, with the requests of the other; nil when it can.
    public var obstacleBeside: String? {
        if hasReplicaVolumes || hasWritableVolume {
            return "it has a writable volume or host path, which two releases cannot share"
        }
        if let port = hostPorts.first {
            return "only one task per node can use host port \(port.hostPort)"
        }
        if isGlobal { return "it is a global service" }
        if !isInCluster {
            return "it has no IP address of its own, so its traffic cannot be switched"
        }
        return update?.order == .stopFirst
            ? "its update order is stop-first" : nil
    }
}

extension Validation {
    public static let updateMillisecondsMax: Int64 = 86_400_000

    /// - Parameter isWayBack: whether a release goes back by these: where it fails then, it ends.
    static func update(
        _ rules: UpdateRules?, of spec: ServiceSpec, _ field: String, isWayBack: Bool, _ faults: inout SpecFaults
    ) -> UpdateRules? {
        guard var rules, !rules.isEmpty else { return nil }
        if rules.mode == .blueGreen {
            if isWayBack {
                faults.add("\(field).mode", "a rollback is always a rolling update", hint: "omit the mode")
            } else if let obstacle = spec.obstacleBeside {
                faults.add(
                    "\(field).mode", "cannot use `blue-green` for this service: \(obstacle)",
                    hint: "omit the mode, or use rolling")
            }
        } else {
            rules.mode = nil
            if rules.keepOldMilliseconds != nil {
                faults.add(
                    "\(field).keep_old_milliseconds", "applies only to blue-green mode",
                    hint: "add --update-mode blue-green")
            }
            if rules.isEmpty { return nil }
        }
        if let count = rules.parallelism, !(0...replicasMax).contains(count) {
            faults.add(
                "\(field).parallelism", "\(count) is not between 0 and \(replicasMax)",
                hint: "use 0 to update all replicas at the same time")
        }
        let times = [
            ("delay_milliseconds", rules.delayMilliseconds), ("monitor_milliseconds", rules.monitorMilliseconds),
            ("keep_old_milliseconds", rules.keepOldMilliseconds),
        ]
        for case (let name, let time?) in times where !(0...updateMillisecondsMax).contains(time) {
            faults.add(
                "\(field).\(name)", "\(time) is not between 0 and \(updateMillisecondsMax)", hint: "use at most 1 day")
        }
        if let share = rules.maxFailurePermille, !(0...1000).contains(share) {
            faults.add(
                "\(field).max_failure_permille", "\(share) is not between 0 and 1000",
                hint: "use thousandths: 100 means 10%")
        }
        if rules.order == .startFirst, spec.mustStopFirst {
            faults.add(
                "\(field).order",
                "with `start-first`, two tasks would write to the same volume or use the same host port at the same "
                    + "time",
                hint: "use stop-first, or omit the order")
        }
        if isWayBack, rules.failureAction != nil || rules.maxFailurePermille != nil {
            faults.add(
                field, "cannot set a failure action or a failure ratio",
                hint: "remove the setting: if a rollback fails, the app stays as it is")
        }
        return rules
    }
}
