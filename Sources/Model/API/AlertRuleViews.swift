// SPDX-License-Identifier: Apache-2.0

/// What is watched. Alerts have its name in `rule`; each can be switched off for the whole cluster.
public enum AlertRule: String, Hashable, Codable, Sendable, CaseIterable {
    case appShort = "app_short"
    case crashLoop = "crash_loop"
    case outOfMemory = "out_of_memory"
    case nodeDown = "node_down"
    case quorumAtRisk = "quorum_at_risk"
    case diskFilling = "disk_filling"
    case clockApart = "clock_apart"
    case certificateOld = "certificate_old"
    case scheduleFailed = "schedule_failed"
    case scheduleHeld = "schedule_held"
    case backupFailed = "backup_failed"
    case backupOverdue = "backup_overdue"
    case routeErrors = "route_errors"
    case backupStopped = "backup_stopped"
    case volumeLost = "volume_lost"

    /// When there is an alert.
    public var meaning: String {
        switch self {
        case .appShort: "fewer replicas of an app answer than it is to have"
        case .crashLoop: "an app ended three times within ten minutes"
        case .outOfMemory: "an app ran out of memory"
        case .routeErrors: "a route answered at least 10 requests, and 5 % of all, with a 5xx status in two minutes"
        case .nodeDown: "a node does not answer"
        case .quorumAtRisk: "without one more voter nothing can be changed"
        case .diskFilling: "a disk is full to 90 %, or will be full within twelve hours"
        case .clockApart: "the clock of a node differs by more than a second"
        case .certificateOld: "a certificate ends soon and was not renewed"
        case .scheduleFailed: "the last job of a schedule failed"
        case .scheduleHeld: "a schedule leaves times out, as a job of it is not over"
        case .backupFailed: "the last backup of a volume failed"
        case .backupOverdue: "the backup of a volume has not begun in time, or does not end"
        case .backupStopped: "a volume was deleted and created again, and its backup schedule is suspended"
        case .volumeLost: "the node of a volume is down or was removed"
        }
    }
}

/// `GET /v1/alert-rules`
public struct AlertRuleView: Hashable, Codable, Sendable {
    public var name: String
    /// When there is an alert, in words.
    public var meaning: String
    public var enabled: Bool

    public init(_ rule: AlertRule, enabled: Bool) {
        name = rule.rawValue
        meaning = rule.meaning
        self.enabled = enabled
    }
}

/// `PUT /v1/alert-rules/{name}`
public struct AlertRuleRequest: Hashable, Codable, Sendable {
    public var enabled: Bool
    public init(enabled: Bool) { self.enabled = enabled }
}
