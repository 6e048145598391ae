// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import FeatureAPI
internal import Model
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
            for var item in Declaration.all(of: service, in: app) {
                item.isServiceStopped = isStopped
                plan.declarations.append(item)
                if [.backup, .standby].contains(item.id.kind), try view.volume(item.id.key)?.node == nil {
                    plan.unplacedVolumes.insert(item.id.key)
                }
            }
        }
        plan.existing = try objects(view, namespace: namespace, including: plan.declarations.map(\.id))
        return plan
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
        for row in try view.volumeBackups() {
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
