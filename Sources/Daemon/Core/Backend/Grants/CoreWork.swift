// SPDX-License-Identifier: Apache-2.0
internal import HTTPAPI
package import Model
package import Store

/// A schedule, an autoscaling command, a backup rule, a hook or an automatic update: the stored work whose grants are
/// `StoredGrant.records`.
package struct CoreWork: Sendable {
    package enum Content: Sendable {
        case schedule(ServiceSpec)
        case autoscale(service: String?, command: [String])
        case backup(VolumeBackupRule)
        case hook([String], of: ServiceSpec)
        case update(ServiceSpec)
    }

    /// The schedule, the app or the volume. A declared backup may have the placeholder for replicas in its name.
    let key: ObjectKey
    let content: Content
    /// The commands, target or names that identify a declaration after a deploy has changed its key.
    private(set) var choices: [[String]] = []

    package init(_ key: ObjectKey, _ content: Content) {
        self.key = key
        self.content = content
    }

    /// The hooks and declarations of a service.
    static func all(of service: ServiceSpec, in app: ObjectKey) -> [CoreWork] {
        func key(_ name: String) -> ObjectKey { ObjectKey(namespace: app.namespace, name: name) }
        var commands: [[String]] = service.beforeRelease.map { [$0.command] } ?? []
        for options in service.containers.compactMap(\.options) {
            commands += ((options.postStartHooks ?? []) + (options.preStopHooks ?? [])).map(\.command)
        }
        // The cluster itself writes the hooks of a database.
        var found = service.operatorName == nil ? commands.map { CoreWork(app, .hook($0, of: service)) } : []
        guard let automation = service.automation else { return found }
        for item in automation.schedules ?? [] {
            let job = item.job(of: service, in: app.name).service
            var work = CoreWork(key(item.name), .schedule(job))
            let own = (item.entrypoint ?? []) + (item.command ?? []),
                whole = (job.entrypoint ?? []) + (job.command ?? [])
            work.choices = own.isEmpty ? [["name", item.name], ["service", service.name]] : [["run"] + own]
            work.choices.append(whole.isEmpty ? ["image", job.image] : ["run"] + whole)
            found.append(work)
        }
        // These rules are not marked as `declared`: a declaration has only its own key.
        for item in automation.backups ?? [] {
            guard let volume = service.volume(at: item.mount) else { continue }
            var work = CoreWork(key(volume), .backup(item.rule))
            work.choices = [["target", item.rule.directory]]
            for case let hook? in [item.rule.before, item.rule.after] { work.choices.append(["hook", hook]) }
            found.append(work)
        }
        if let command = automation.autoscale?.command {
            found.append(CoreWork(app, .autoscale(service: service.name, command: command)))
        }
        if automation.autoUpdate != nil { found.append(CoreWork(app, .update(service))) }
        return found
    }

    /// The work that exists, without hooks. It decodes only the services with automatic updates.
    static func existing(in view: StateView, namespace: String?) throws -> [CoreWork] {
        var found = try view.crons(namespace: namespace).map { CoreWork($0.key, .schedule($0.spec.service)) }
        for row in try view.autoscalers() {
            guard let command = row.rule.command else { continue }
            found.append(CoreWork(row.app, .autoscale(service: row.service, command: command)))
        }
        found += try view.volumeBackups().filter { !$0.rule.isOfCluster }.map { CoreWork($0.volume, .backup($0.rule)) }
        found += try view.autoUpdatedServices(namespace: namespace).map { CoreWork($0.app, .update($0.spec)) }
        return found.filter { namespace == nil || $0.key.namespace == namespace }
    }

    /// All work that exists, or that the current services declare.
    static func all(in view: StateView, namespace: String?) throws -> [CoreWork] {
        var found = try existing(in: view, namespace: namespace)
        found += try view.services(namespace: namespace).filter { !$0.removed }.flatMap { all(of: $0.spec, in: $0.app) }
        var seen: Set<[String?]> = []
        return found.filter { seen.insert([$0.ownKey.recordName, $0.part]).inserted }
    }

    var kind: WorkKind {
        switch content {
        case .schedule: .schedule
        case .autoscale: .autoscale
        case .backup: .backup
        case .hook: .hook
        case .update: .update
        }
    }

    private var part: String? {
        switch content {
        case .schedule: nil
        case .autoscale(let service, _): service
        case .backup(let rule): rule.directory
        case .hook(_, let service), .update(let service): service.name
        }
    }

    /// Has only what the work runs or where it sends data, so an edit of anything else leads to the same grant.
    var ownKey: ObjectPart {
        switch content {
        case .schedule(let job): kind.grantKey(of: key, content: (job.entrypoint ?? []) + (job.command ?? []))
        case .autoscale(_, let command), .hook(let command, _): kind.grantKey(of: key, content: command)
        case .update(let service): kind.grantKey(of: key, content: service.containers.map(\.image))
        case .backup(let rule):
            kind.grantKey(
                of: key, content: [rule.directory, rule.before ?? "", rule.after ?? "", rule.bucket?.endpoint ?? ""])
        }
    }

    /// Whether both back up the same volume to the same target, perhaps with other commands or another endpoint.
    /// - Parameter other: may be a declaration for the volumes of all replicas.
    func isSameBackup(as other: CoreWork) -> Bool {
        kind == .backup && other.kind == .backup && part == other.part && key.namespace == other.key.namespace
            && ReplicaVolumes.stands(other.key.name, for: key.name)
    }

    /// One declaration, and so one grant, covers the backups of the volumes of all replicas.
    package func grantKey(in view: StateView) throws -> ObjectPart {
        let own = ownKey
        guard case .backup(var rule) = content, rule.declared == true else { return own }
        // The cluster may have filled in an endpoint that the declaration leaves out.
        rule.bucket?.endpoint = nil
        let plain: String = CoreWork(key, .backup(rule)).ownKey.part
        let parts: [String] = plain == own.part ? [plain] : [own.part, plain]
        // Any number in the name may be that of a replica.
        var names: [String] = [key.name]
        for number in key.name.split(whereSeparator: { !$0.isNumber }) {
            var name: String = key.name
            name.replaceSubrange(number.startIndex..<number.endIndex, with: ReplicaVolumes.placeholder)
            if ReplicaVolumes.stands(name, for: key.name) { names.append(name) }
        }
        // The newest grant counts. A rename gives all copies one version, and then the narrowest counts.
        var newest: (key: ObjectPart, version: UInt64) = (own, 0)
        for name in names {
            for part in parts {
                let other = ObjectPart(key.sibling(name), part)
                guard let version = try view.version(StoredGrant.records, other), version >= newest.version else {
                    continue
                }
                if version == newest.version, let kept = try view.get(StoredGrant.records, newest.key)?.value,
                    let found = try view.get(StoredGrant.records, other)?.value, !kept.exceeds(found)
                {
                    continue
                }
                newest = (other, version)
            }
        }
        return newest.key
    }

    /// The work with the grant that it has now.
    package func work(in view: StateView) throws -> StoredWork {
        work(grant: try view.get(StoredGrant.records, try grantKey(in: view))?.value)
    }

    func work(grant: StoredGrant?) -> StoredWork {
        let ending: StoredWork.Ending =
            switch kind {
            case .schedule, .autoscale, .update: .pauses
            case .backup: .continues
            case .hook: .continuesSilently
            }
        return StoredWork(kind: kind.rawValue, key: key, part: part, grant: grant, ending: ending)
    }

    func item(in view: StateView, _ cache: WorkloadCache) throws -> WorkItem {
        let record = try grantKey(in: view)
        return WorkItem(
            work(grant: try view.get(StoredGrant.records, record)?.value),
            judge: { caller in
                try judgeContent(caller)
                if caller.isRestricted { try judge(among: try cache.workloads(in: key.namespace, for: caller)) }
            }, assign: { [try StoredGrant.records.put(record, $0)] })
    }

    /// The guards that depend only on the work itself.
    func judgeContent(_ caller: Caller) throws(Problem) {
        switch content {
        case .schedule(let job):
            try Authorization.judge(caller, .write, .cron, namespace: key.namespace)
            try Authorization.judge(caller, to: "run the schedule", affecting: "its job", [job])
        case .autoscale: try Authorization.judge(caller, .write, .exec, namespace: key.namespace)
        case .backup(let rule):
            try Authorization.judge(caller, .write, .volume, namespace: key.namespace)
            try Authorization.require(.secret, of: caller, to: "back up volumes")
            if rule.before != nil || rule.after != nil {
                try Authorization.judge(caller, .write, .exec, namespace: key.namespace)
            }
            // The request that names an endpoint judges it. A rule may have inherited one that an admin saved.
            try Authorization.judge(caller, backupsIn: rule.directory, nil)
        case .hook(_, let service):
            try Authorization.judge(caller, to: "run a hook", affecting: "service `\(service.name)`", [service])
        case .update(let service):
            try Authorization.judge(caller, .write, .app, namespace: key.namespace)
            try Authorization.judge(caller, to: "update an image", affecting: "service `\(service.name)`", [service])
        }
    }

    private func judge(among workloads: Workloads) throws(Problem) {
        switch content {
        case .schedule(let job): try workloads.judge(.runJob(name: key.name), deployed: [job])
        case .autoscale(_, let command):
            // Like `exec`, in every container that the rule can choose.
            for item in workloads.items where item.key == key && !item.isSchedule {
                try workloads.judge(.run(ProgramSpec(command: command)), in: item.spec, of: key)
            }
        case .backup: try workloads.judge(volume: key.name, "back up volume `\(key)`")
        case .update(let service): try workloads.judge(.deployApp(key, files: []), deployed: [service])
        case .hook: break
        }
    }
}

/// Reads the workloads of each namespace at most once during a read of the state.
final class WorkloadCache {
    private let view: StateView
    private var known: [String: Workloads] = [:]

    init(_ view: StateView) { self.view = view }

    func workloads(in namespace: String, for caller: Caller) throws -> Workloads {
        var found = try known[namespace] ?? Workloads(view, namespace: namespace, caller: caller)
        known[namespace] = found
        found.caller = caller
        return found
    }
}

struct CoreWorkSource: StoredWorkSource {
    let kinds: [String] = WorkKind.allCases.map(\.rawValue)

    func work(in view: StateView, namespace: String?) throws -> [WorkItem] {
        let cache = WorkloadCache(view)
        // The backups of the replicas' volumes are listed themselves.
        return try CoreWork.all(in: view, namespace: namespace).filter { !ReplicaVolumes.isOwn($0.key.name) }
            .map { try $0.item(in: view, cache) }
    }
}

extension Grants {
    /// - Throws: `forbidden` if the work must not run now.
    package func check(_ work: CoreWork, in view: StateView) throws {
        if case .backup(let rule) = work.content, rule.isOfCluster { return }
        try check(try work.item(in: view, WorkloadCache(view)), in: view)
    }

    /// Why a due schedule must skip its run; nil if it may run.
    package func denial(ofSchedule key: ObjectKey, in view: StateView) throws -> String? {
        guard let cron = try view.cron(key) else { return nil }
        do { try check(CoreWork(key, .schedule(cron.spec.service)), in: view) } catch let problem as Problem {
            return problem.detail
        }
        return nil
    }
}
