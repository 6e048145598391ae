// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import FeatureAPI
package import Model

/// The content of a schedule, backup rule, standby or autoscaling rule.
package enum ObjectSettings: Hashable, Encodable, Sendable {
    case schedule(CronRequest)
    case backup(VolumeBackupRule)
    case standby(StandbyRule)
    case autoscale(AutoscaleRequest)

    /// The object itself carries this mark, so it is written atomically with the object and follows a rename.
    package var isDeclared: Bool {
        switch self {
        case .schedule(let cron): cron.spec.declaringService != nil
        case .backup(let rule): rule.declared == true
        case .standby(let rule): rule.declared == true
        case .autoscale(let rule): rule.declared == true
        }
    }
}

package struct ExistingObject: Hashable, Sendable {
    package var settings: ObjectSettings
    /// A schedule is paused, or a backup rule is suspended because its volume was deleted.
    package var isPaused: Bool
    /// The next run of a schedule.
    package var nextAt: Timestamp?

    package init(_ settings: ObjectSettings, isPaused: Bool = false, nextAt: Timestamp? = nil) {
        (self.settings, self.isPaused, self.nextAt) = (settings, isPaused, nextAt)
    }
}

/// One object that a service declares.
package struct Declaration: Hashable, Sendable {
    package var id: DeclarationID
    package var app: ObjectKey
    package var settings: ObjectSettings
    package var isServiceStopped: Bool = false

    /// - Parameter nodeNumbers: for a global service, the numbers of the volumes that its nodes have.
    package static func all(of service: ServiceSpec, in app: ObjectKey, nodeNumbers: [Int]? = nil) -> [Declaration] {
        var found: [Declaration] = []
        func add(_ kind: DeclarationView.Kind, _ name: String, _ part: String?, _ settings: ObjectSettings) {
            let key: ObjectKey = ObjectKey(namespace: app.namespace, name: name)
            found.append(Declaration(id: DeclarationID(kind, key, part: part), app: app, settings: settings))
        }
        func volumes(at path: String) -> [String] {
            guard let name = service.volume(at: path) else { return [] }
            guard ReplicaVolumes.isOwn(name) else { return [name] }
            return (nodeNumbers ?? Array(ReplicaVolumes.numbers(of: service.replicas))).map {
                ReplicaVolumes.name(name, of: $0)
            }
        }
        for item in service.automation?.schedules ?? [] {
            let cron: CronRequest = CronRequest(
                schedule: item.schedule, zone: item.zone ?? "UTC", overlap: item.overlap ?? .skip,
                windowMilliseconds: item.windowMilliseconds, spec: item.job(of: service, in: app.name))
            add(.schedule, item.name, nil, .schedule(cron))
        }
        // The operator of a database applies its backup.
        for var item in service.automation?.backups ?? [] where service.operatorName == nil {
            item.rule.declared = true
            for name in volumes(at: item.mount) { add(.backup, name, item.rule.directory, .backup(item.rule)) }
        }
        for item in service.automation?.standbys ?? [] {
            var rule: StandbyRule = StandbyRule(
                everySeconds: item.everySeconds, failover: item.failover == .auto ? .auto : .manual, node: item.node)
            rule.declared = true
            for name in volumes(at: item.mount) { add(.standby, name, nil, .standby(rule)) }
        }
        if var rule = service.automation?.autoscale {
            rule.declared = true
            add(.autoscale, app.name, service.name, .autoscale(rule))
        }
        return found
    }

    /// Whether an object has these settings. The mark of a rule is not compared.
    package func isMet(by other: ObjectSettings) -> Bool {
        switch (settings, other) {
        case (.backup(var wanted), .backup(let stored)):
            // The cluster does not store `creates`, and fills in the endpoint that it knows for the target.
            (wanted.creates, wanted.declared) = (stored.creates, stored.declared)
            if let given = wanted.bucket, given.endpoint == nil {
                wanted.bucket?.endpoint = stored.bucket?.endpoint
                wanted.bucket?.region = given.region ?? stored.bucket?.region
            }
            return wanted == stored
        case (.standby(var wanted), .standby(let stored)):
            wanted.declared = stored.declared
            return wanted == stored
        case (.autoscale(let wanted), .autoscale(let stored)):
            return wanted.settings(of: id.part ?? "") == stored.settings(of: id.part ?? "")
        default: return settings == other
        }
    }
}
