// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import FeatureAPI
package import Model
internal import Orchestrator
internal import StandbyPlan
package import Store

// Reads the declarations and their objects from the replicated state.
extension AutomationPlan {
    /// - Parameter namespace: nil for all.
    package static func read(_ view: StateView, namespace: String?) throws -> AutomationPlan {
        var plan: AutomationPlan = AutomationPlan()
        for (app, service) in try view.declaringServices(namespace: namespace) {
            let isStopped: Bool =
                try view.stopTime(of: app) != nil || view.serviceStopTimes(of: app)[service.name] != nil
            var nodeNumbers: [Int]?
            if service.hasNodeVolumes {
                let used: [VolumeRow] = try view.volumes(namespace: app.namespace).filter {
                    $0.users.contains(app.name)
                }
                nodeNumbers = service.replicaNumbers(among: used.map(\.key.name))
            }
            for var item in Declaration.all(of: service, in: app, nodeNumbers: nodeNumbers) {
                item.isServiceStopped = isStopped
                plan.declarations.append(item)
                guard [.backup, .standby].contains(item.id.kind) else { continue }
                let volume: VolumeRow? = try view.volume(item.id.key)
                if volume?.home ?? .noData == .noData { plan.unplacedVolumes.insert(item.id.key) }
                if volume?.data != nil, item.id.kind == .backup, let place = item.id.part,
                    let row = try view.volumeBackup(of: item.id.key, to: place), row.nextAt == nil
                {
                    plan.waitingBackups[item.id] = VolumeBackupPlan.waiting(item.id.key, in: place)
                }
            }
        }
        plan.existing = try objects(view, namespace: namespace, including: plan.declarations.map(\.id))
        return plan
    }

    /// Whether any kept release of an app has declarations. It reads only that app.
    package static func mayDeclare(_ app: ObjectKey, _ view: StateView) throws -> Bool {
        try view.releases(of: app, mention: #""automation":"#)
            && view.releases(of: app).contains { $0.inForce.contains { $0.automation != nil } }
    }

    /// The apps, schedules and volumes for which `read` may have another result after these writes.
    package static func objects(touchedBy touched: Touched) -> Set<ObjectKey> {
        var keys = touched.apps.union(touched.volumes)
        for event in touched.events where [.app, .cron, .volume].contains(event.kind) {
            keys.insert(ObjectKey(namespace: event.namespace, name: event.name))
        }
        for record in touched.records where record.kind == FeatureRecord.standbyKind {
            if let volume = ObjectKey(recordName: record.name) { keys.insert(volume) }
        }
        for change in touched.changes {
            if case .putVolumeBackup(let put) = change { keys.insert(put.volume) }
            if case .putAutoscaler(let put) = change { keys.insert(put.app) }
        }
        return keys
    }

    /// - Parameter wanted: of the users' schedules only these are read, because there may be thousands.
    package static func objects(_ view: StateView, namespace: String?, including wanted: [DeclarationID]) throws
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
        for row in try view.volumeBackups() where !row.rule.isOfCluster {
            found[DeclarationID(.backup, row.volume, part: row.rule.directory)] = ExistingObject(
                .backup(row.rule), isPaused: row.nextAt == nil)
        }
        for standby in try StoredStandby.all(view) {
            found[DeclarationID(.standby, standby.volume)] = standby.record.ownRule.map { ExistingObject(.standby($0)) }
        }
        for row in try view.autoscalers() {
            found[DeclarationID(.autoscale, row.app, part: row.service)] = ExistingObject(.autoscale(row.rule))
        }
        return found.filter { namespace == nil || $0.key.key.namespace == namespace }
    }
}
