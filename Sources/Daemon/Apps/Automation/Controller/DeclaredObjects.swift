// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import AutomationPlan
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import Standby
internal import Store
internal import VolumeData

/// Writes the four kinds of objects that a service can declare.
enum DeclaredObjects {
    static func perform(_ step: AutomationPlan.Step, on id: DeclarationID, _ backend: NodeBackend) async throws {
        switch (step, id.kind) {
        case (.pause(let isPaused), _): _ = try await Crons(backend).pauseCron(id.key, isPaused)
        case (.put(.schedule(let cron)), _): try await backend.write(try change(cron, named: id.key))
        case (.put(.backup(let rule)), _):
            _ = try await VolumeBackups(backend).putVolumeBackups(id.key, rule, isFirstNow: false)
        case (.put(.standby(let rule)), _): try await Standbys(backend).put(id.key, rule)
        case (.put(.autoscale(let rule)), _):
            try await backend.write(.putAutoscaler(PutAutoscaler(app: id.key, service: id.part ?? "", rule: rule)))
        case (.remove, .schedule): _ = try await Crons(backend).deleteCron(id.key)
        case (.remove, .backup):
            _ = try await VolumeBackups(backend).endVolumeBackups(id.key, to: id.part, forgets: false)
        case (.remove, .standby): try await Standbys(backend).delete(id.key)
        case (.remove, .autoscale):
            try await backend.write(.putAutoscaler(PutAutoscaler(app: id.key, service: id.part ?? "", rule: nil)))
        }
    }

    /// Unlike `Crons.putCron`, this asks no registry: the job has the image of the release.
    static func change(_ cron: CronRequest, named key: ObjectKey) throws -> Change {
        let zone: ZoneRule = try ZoneFile.rule(named: cron.zone)
        return .putCron(
            PutCron(
                cron: key, schedule: cron.schedule, zone: cron.zone ?? "UTC", zoneRule: zone.description,
                overlap: cron.overlap ?? .skip, windowMilliseconds: cron.windowMilliseconds, spec: cron.spec,
                nextAt: try Schedule(cron.schedule).next(after: Clock.now(), in: zone)))
    }
}
