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
    /// Soon means within two weeks.
    case certificateOld = "certificate_old"
    case scheduleFailed = "schedule_failed"
    case scheduleHeld = "schedule_held"
    /// Also for the cluster's backup, or if another cluster took over its target.
    case backupFailed = "backup_failed"
    case backupOverdue = "backup_overdue"
    case routeErrors = "route_errors"
    case backupStopped = "backup_stopped"
    case volumeLost = "volume_lost"
    /// Also while it waits for a manual failover.
    case standbyStale = "standby_stale"
    case secretStale = "secret_stale"
    case sourceFailed = "source_failed"
    case sourceDrift = "source_drift"
    case databaseDegraded = "database_degraded"
    case fleetSilent = "fleet_silent"
    case imageVulnerable = "image_vulnerable"
    case scanFailed = "scan_failed"
    case scanOutdated = "scan_outdated"
    case declarationFailed = "declaration_failed"
    case grantEnded = "grant_ended"
    /// Also if a backup is missing.
    case backupTestFailed = "backup_test_failed"
    case updateFailed = "update_failed"

    /// When there is an alert.
    public var meaning: String {
        switch self {
        case .appShort: "an app has fewer ready replicas than desired"
        case .crashLoop: "an app exited three times within ten minutes"
        case .outOfMemory: "an app ran out of memory"
        case .routeErrors:
            "a route returned a 5xx status for at least 10 requests, and at least 5% of all requests, within two "
                + "minutes"
        case .nodeDown: "a node is not responding"
        case .quorumAtRisk: "the cluster loses quorum if one more voter fails"
        case .diskFilling: "a disk is 90% full, or will be full within twelve hours"
        case .clockApart: "the clock of a node is off by more than a second"
        case .certificateOld: "a certificate expires soon and has not been renewed"
        case .scheduleFailed: "the last job of a schedule failed"
        case .scheduleHeld: "a schedule skips runs because its previous job has not finished"
        case .declarationFailed: "a schedule, backup, standby or autoscaling rule of a Compose file cannot be set up"
        case .updateFailed: "an automatic image update keeps failing, or was rolled back"
        case .backupFailed: "the last backup of a volume failed"
        case .backupTestFailed: "the last scheduled test restore of a backup failed"
        case .backupOverdue: "the backup of a volume has not started or finished on time"
        case .backupStopped: "a volume is new, and its backup schedule waits for a restore of the earlier data"
        case .volumeLost: "the data of a volume is missing, or its node is down or was removed"
        case .grantEnded: "the user who stored a schedule, backup or other work has lost the permissions for it"
        case .standbyStale: "the standby copy of a volume is overdue, or cannot take over"
        case .secretStale: "a secret cannot be refreshed from its external store"
        case .sourceFailed: "an app cannot be deployed from its git repository"
        case .sourceDrift: "an app differs from the commit that was deployed"
        case .databaseDegraded: "a database has no primary, a replica has a fault, or its backups fail"
        case .fleetSilent: "the cluster has not reached its fleet hub for five minutes"
        case .imageVulnerable: "an image in use has vulnerabilities of the scanner's alert severity or higher"
        case .scanFailed: "the last scan of an image in use failed"
        case .scanOutdated: "the last scan of an image in use had an outdated vulnerability database"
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
