// SPDX-License-Identifier: Apache-2.0
public import Model
internal import Raft
public import Store

/// What of a cluster people should look at. Few rules, each with the command that helps.
///
/// Pure: what there is follows from the state; a memory of the leader's says for how long, so that what passes by itself is never
/// told.
public struct AlertPlan: Sendable {
    /// Trouble that passes within this is nobody's business.
    static let patienceMilliseconds: Int64 = 30_000
    /// What comes and goes is one alert.
    static let calmMilliseconds: Int64 = 20_000
    static let crashes = 3
    static let crashWindowMilliseconds: Int64 = 600_000
    static let certificateMilliseconds: Int64 = 14 * 86_400_000
    /// A schedule whose last job is not over leaves times out. So many are trouble, and so is one after a day.
    static let omissions = 3
    static let heldMilliseconds: Int64 = 86_400_000
    /// A job of a schedule may wait so long for a node.
    static let unplacedMilliseconds: Int64 = 180_000
    /// Those of nodes: they say themselves when they begin and end.
    public static let nodeRules: Set<String> = ["disk_filling"]

    /// The age of a backup and the cause in an alert are updated this often.
    static let ageRefreshMilliseconds: Int64 = 60_000
    private static let changingRules: Set<String> = [
        "volume_lost", "standby_stale", "app_short", "crash_loop", "out_of_memory", "route_errors", "schedule_failed",
        "grant_ended",
    ]

    private var agesRefreshedAt: Timestamp?
    private var firstSeen: [String: Timestamp] = [:]
    private var lastSeen: [String: Timestamp] = [:]

    public init() {}

    /// What changes now; nil when nothing does.
    /// - Parameter known: the alerts of the state.
    /// - Parameter level: of the state. Below 9 it stores no actions.
    public mutating func next(
        _ found: [Alert], known: [AlertRow], nodes: [NodeRow], level: FeatureLevel = .newest, now: Timestamp
    ) -> ChangeAlerts? {
        var change = ChangeAlerts()
        let isAgeRefreshDue = agesRefreshedAt.map { now - $0 >= Self.ageRefreshMilliseconds } ?? true
        if isAgeRefreshDue { agesRefreshedAt = now }
        let lasting = Dictionary(
            known.filter { $0.endedAt == nil }.map { ($0.alert.id, $0.alert) }, uniquingKeysWith: { first, _ in first })
        for alert in found {
            let since = firstSeen[alert.id] ?? now
            firstSeen[alert.id] = since
            lastSeen[alert.id] = now
            if let old = lasting[alert.id] {
                // Other words for the same trouble are not worth a change each second.
                let hasAge = Self.changingRules.contains(alert.rule)
                let isAged = hasAge && old.message != alert.message && isAgeRefreshDue
                let lacksActions: Bool = level >= .level9 && old.actions == nil && alert.actions != nil
                if old.hint != alert.hint || isAged || lacksActions { change.present.append(alert) }
            } else if now - since >= patience(of: alert) {
                change.present.append(alert)
            }
        }
        let present = Set(found.map(\.id)), names = Set(nodes.map(\.name))
        for (id, alert) in lasting.sorted(by: { $0.key < $1.key }) where !present.contains(id) {
            if Self.nodeRules.contains(alert.rule) {
                if !names.contains(alert.name) { change.over.append(id) }
                continue
            }
            // A new leader takes over with what it sees now.
            let last = lastSeen[id] ?? now
            lastSeen[id] = last
            // These advise a restore, which would overwrite the data once the volume is back.
            let advisesRestore = ["volume_lost", "backup_stopped"].contains(alert.rule)
            if advisesRestore || now - last >= Self.calmMilliseconds { change.over.append(id) }
        }
        firstSeen = firstSeen.filter { present.contains($0.key) }
        lastSeen = lastSeen.filter { present.contains($0.key) || lasting[$0.key] != nil }
        return change.present.isEmpty && change.over.isEmpty ? nil : change
    }

    /// The alerts that are open, or that `next` would open now.
    public func due(_ found: [Alert], known: [AlertRow], now: Timestamp) -> [Alert] {
        let open: Set<String> = Set(known.filter { $0.endedAt == nil }.map(\.alert.id))
        return found.filter { open.contains($0.id) || now - (firstSeen[$0.id] ?? now) >= patience(of: $0) }
    }

    private func patience(of alert: Alert) -> Int64 {
        ["app_short", "database_degraded"].contains(alert.rule) ? Self.patienceMilliseconds : 0
    }

    // MARK: - Rules

    /// The apps that had an alert when all apps were last examined.
    ///
    /// Time can end or change the alert of an app, but only a write gives an alert to an app that has none.
    public struct TroubledApps: Sendable {
        /// More are read faster together with all others.
        fileprivate static let countMax: Int = 50
        /// For a clock that was set back, and for a repair that replaced the state.
        fileprivate static let ageMilliseconds: Int64 = 600_000

        fileprivate var examined: (index: UInt64, at: Timestamp)?
        fileprivate var keys: Set<ObjectKey> = []

        public init() {}

        func isComplete(at index: UInt64, now: Timestamp) -> Bool {
            guard let examined, examined.index == index else { return false }
            return keys.count <= Self.countMax && (0..<Self.ageMilliseconds).contains(now - examined.at)
        }
    }

    /// - Parameter troubled: from the previous call. While the state is the same, the other apps are not read.
    public static func found(_ state: StateView, _ troubled: inout TroubledApps, now: Timestamp) throws -> [Alert] {
        let nodes = try state.nodes(), meta = try state.meta()
        var alerts = nodes.filter { $0.liveness == .down }.map { node in
            Alert(
                rule: "node_down", kind: "node", name: node.name, message: "node `\(node.name)` is not responding",
                hint: "hivemind why node \(node.name)")
        }
        let voters = nodes.filter { meta.configuration.membership.isVoter($0.member) }
        let answering = voters.count { $0.liveness == .ready }
        if voters.count > 1, answering < voters.count, answering - 1 < voters.count / 2 + 1 {
            alerts.append(quorumAtRisk(responding: answering, of: voters.count))
        }
        let names = Dictionary(nodes.map { ($0.id, $0.name) }, uniquingKeysWith: { first, _ in first })
        for row in try state.certificates() where row.shown.notAfter - now < certificateMilliseconds {
            guard let name = names[row.node] else { continue }
            alerts.append(
                Alert(
                    rule: "certificate_old", kind: "node", name: name,
                    message: "the certificate of node `\(name)` expires at \(row.shown.notAfter) and has not been "
                        + "renewed",
                    advice: "\(FixAction(.renewCertificates, [name]))"))
        }
        let isKnown: Bool = troubled.isComplete(at: meta.appliedIndex, now: now)
        let pictures: [AppPicture] =
            try isKnown ? troubled.keys.compactMap { try AppPicture(state, $0, nodes: nodes) } : AppPicture.all(state)
        let incidents = pictures.isEmpty ? [:] : try state.incidents()
        var keys: Set<ObjectKey> = []
        for picture in pictures where !picture.app.deleting && !picture.isStopped {
            let own: [Alert] = found(picture, incidents, now: now)
            if !own.isEmpty { keys.insert(picture.app.key) }
            alerts += own
        }
        if !isKnown { (troubled.examined, troubled.keys) = ((meta.appliedIndex, now), keys) }
        alerts += try ofScheduledWork(state, now: now)
        alerts += try VolumeRecovery.alerts(state, now: now)
        return alerts.sorted { $0.id < $1.id }
    }

    public static func quorumAtRisk(responding: Int, of voters: Int) -> Alert {
        Alert(
            rule: "quorum_at_risk", kind: "cluster", name: "cluster",
            message: "only \(responding) of \(voters) voters are responding: if one more fails, the cluster loses "
                + "quorum and cannot accept changes",
            hint: "start the nodes that are down; `hivemind cluster status` lists them")
    }

    /// The alerts of schedules, volume backups and the renewal of the routes' certificates.
    public static func ofScheduledWork(_ state: StateView, now: Timestamp) throws -> [Alert] {
        var alerts: [Alert] = try CertificatePlan.alerts(state, now: now)
        let held = try state.heldCrons(), unplaced = try unplacedRuns(state, now: now)
        for cron in try state.cronResults() {
            if let alert = unplaced[cron.key] {
                alerts.append(alert)
            } else if let last = held[cron.key], last.omissions >= omissions || now - last.since >= heldMilliseconds {
                alerts.append(
                    Alert(
                        rule: "schedule_held", kind: "cron", namespace: cron.key.namespace, name: cron.key.name,
                        message:
                            "schedule `\(cron.key)` is skipping runs: job `\(last.job)`, created at \(last.since), "
                            + "has not finished",
                        hint: "hivemind job info \(last.job)\(cron.key.namespaceFlag)"))
            }
            guard let id = cron.failedJob, let job = try state.job(cron.key.sibling(id))
            else { continue }
            alerts.append(
                Alert(
                    rule: "schedule_failed", kind: "cron", namespace: cron.key.namespace, name: cron.key.name,
                    message:
                        "the last run of schedule `\(cron.key)` failed: \(job.reason?.message ?? "unknown reason")",
                    advice: "\(FixAction(.jobLogs, job.key))"))
        }
        alerts += try VolumeBackupPlan.alerts(state, now: now)
        alerts += try BackupTestPlan.alerts(state)
        return alerts.sorted { $0.id < $1.id }
    }

    /// By schedule: a job of it has had no node since its turn came, and would find none now.
    private static func unplacedRuns(_ state: StateView, now: Timestamp) throws -> [ObjectKey: Alert] {
        var alerts: [ObjectKey: Alert] = [:]
        var known: Scheduler?
        for (key, _) in try state.jobsWithoutTask() {
            guard let job = try state.job(key), let cron = job.cron, let since = job.startedAt,
                now - since >= unplacedMilliseconds, let picture = try AppPicture(state, key), picture.tasks.isEmpty,
                let service = picture.services.first
            else { continue }
            let scheduler = try known ?? Scheduler(ClusterPicture(state), now: now)
            known = scheduler
            guard let reason = scheduler.refusal(of: service, in: picture) else { continue }
            let schedule = key.sibling(cron)
            alerts[schedule] = Alert(
                rule: "schedule_held", kind: "cron", namespace: key.namespace, name: cron,
                message: "job `\(key.name)` of schedule `\(schedule)` cannot be placed on a node: \(reason.message)",
                hint: "hivemind why job \(key.argument)")
        }
        return alerts
    }

    private static func found(
        _ picture: AppPicture, _ incidents: [TaskID: [TaskIncident]], now: Timestamp
    ) -> [Alert] {
        let key = picture.app.key
        func alert(_ rule: String, _ message: String, _ hint: String) -> Alert {
            Alert(
                rule: rule, kind: "app", namespace: key.namespace, name: key.name, message: message,
                hint: hint)
        }
        var alerts: [Alert] = []
        let wanted = picture.tasks.filter { $0.goal == .run }
        let recent = wanted.flatMap { task in
            (incidents[task.id] ?? []).filter { now - $0.at < crashWindowMilliseconds }
        }
        if let killed = recent.first(where: { $0.reason.code == .outOfMemory }) {
            alerts.append(
                alert(
                    "out_of_memory", "app `\(key)` ran out of memory: \(killed.reason.message)",
                    "hivemind stats \(key.argument)"))
        } else if recent.count >= crashes, let last = recent.max(by: { $0.at < $1.at }) {
            alerts.append(
                alert(
                    "crash_loop", "app `\(key)` keeps crashing: \(last.reason.message)",
                    "hivemind logs \(key.argument) --previous"))
        }
        // While a release is under way, that says how it goes. One that rests says nothing for days.
        guard picture.rollout?.state != .running || picture.guide?.rest != nil else { return alerts }
        var short: [(service: ServiceRow, ready: Int)] = []
        for service in picture.services
        where !service.removed && !picture.stoppedServices.contains(service.name) {
            let mine = wanted.filter { $0.service == service.name && !$0.isQuiet }
            let well = mine.count {
                ($0.status.ready && picture.silent[$0.node] == nil) || $0.isCompleted || $0.isPaused
            }
            // What a job has borrowed comes back by itself.
            if well + (picture.lent[service.name] ?? 0) < service.replicas { short.append((service, well)) }
        }
        // A service that is down matters more than one that lacks a replica.
        if let (service, well) = short.first(where: { $0.ready == 0 }) ?? short.first {
            let name = service.name == key.name ? "`\(key)`" : "`\(key)/\(service.name)`"
            alerts.append(
                alert(
                    "app_short", "\(name) has \(well) of \(plural(service.replicas, "replica")) ready",
                    "hivemind why app \(key.argument)"))
        }
        return alerts
    }
}
