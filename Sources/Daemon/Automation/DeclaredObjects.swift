// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AutomationAPI
internal import AutomationPlan
internal import Backend
internal import DaemonSupport
internal import Model
internal import Standby
internal import Store

/// Reads and writes the four kinds of objects that a service can declare.
enum DeclaredObjects {
    /// - Parameter namespace: nil for all.
    static func plan(_ view: StateView, namespace: String?) throws -> AutomationPlan {
        var plan: AutomationPlan = AutomationPlan()
        for (app, service) in try view.declaringServices(namespace: namespace) {
            let isStopped: Bool =
                try view.stopTime(of: app) != nil || view.serviceStopTimes(of: app)[service.name] != nil
            for var item in Declaration.all(of: service, in: app) {
                item.isServiceStopped = isStopped
                plan.declarations.append(item)
                if [.backup, .standby].contains(item.id.kind), try view.volume(item.id.key)?.node == nil {
                    plan.unplacedVolumes.insert(item.id.key)
                }
            }
        }
        plan.existing = try existing(view, namespace: namespace, including: plan.declarations.map(\.id))
        return plan
    }

    /// - Parameter wanted: of the users' schedules only these are read, because there may be thousands.
    static func existing(_ view: StateView, namespace: String?, including wanted: [DeclarationID]) throws
        -> [DeclarationID: ExistingObject]
    {
        var found: [DeclarationID: ExistingObject] = [:]
        func add(_ row: CronRow) {
            let cron: CronRequest = CronRequest(
                schedule: row.schedule, zone: row.zone, overlap: row.overlap,
                windowMilliseconds: row.windowMilliseconds, spec: row.spec)
            found[DeclarationID(.schedule, row.key)] = ExistingObject(
                .schedule(cron), isPaused: row.paused, nextAt: row.nextAt)
        }
        for row in try view.declaredCrons(namespace: namespace) { add(row) }
        for id in wanted where id.kind == .schedule && found[id] == nil {
            if let row = try view.cron(id.key) { add(row) }
        }
        for row in try view.volumeBackups() {
            found[DeclarationID(.backup, row.volume, part: row.rule.directory)] = ExistingObject(
                .backup(row.rule), isPaused: row.nextAt == nil)
        }
        for (key, rule) in try StandbyRules.all(view) {
            found[DeclarationID(.standby, key)] = ExistingObject(.standby(rule))
        }
        for row in try view.autoscalers() {
            found[DeclarationID(.autoscale, row.app, part: row.service)] = ExistingObject(.autoscale(row.rule))
        }
        return found.filter { namespace == nil || $0.key.key.namespace == namespace }
    }

    static func perform(_ step: AutomationPlan.Step, on id: DeclarationID, _ backend: NodeBackend) async throws {
        switch (step, id.kind) {
        case (.pause(let isPaused), _): _ = try await backend.pauseCron(id.key, isPaused)
        case (.put(.schedule(let cron)), _): try await backend.write(try change(cron, named: id.key))
        case (.put(.backup(let rule)), _): _ = try await backend.putVolumeBackups(id.key, rule, isFirstNow: false)
        case (.put(.standby(let rule)), _): try await StandbyRules.put(id.key, rule, backend)
        case (.put(.autoscale(let rule)), _):
            try await backend.write(.putAutoscaler(PutAutoscaler(app: id.key, service: id.part ?? "", rule: rule)))
        case (.remove, .schedule): _ = try await backend.deleteCron(id.key)
        case (.remove, .backup): _ = try await backend.endVolumeBackups(id.key, to: id.part, forgets: false)
        case (.remove, .standby): try await StandbyRules.delete(id.key, backend)
        case (.remove, .autoscale):
            try await backend.write(.putAutoscaler(PutAutoscaler(app: id.key, service: id.part ?? "", rule: nil)))
        }
    }

    /// Unlike `NodeBackend.putCron`, this asks no registry: the job has the image of the release.
    static func change(_ cron: CronRequest, named key: ObjectKey) throws -> Change {
        let zone: ZoneRule = try ZoneFile.rule(named: cron.zone)
        return .putCron(
            PutCron(
                cron: key, schedule: cron.schedule, zone: cron.zone ?? "UTC", zoneRule: zone.description,
                overlap: cron.overlap ?? .skip, windowMilliseconds: cron.windowMilliseconds, spec: cron.spec,
                nextAt: try Schedule(cron.schedule).next(after: Clock.now(), in: zone)))
    }
}
