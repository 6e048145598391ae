// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AutomationPlan
package import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPAPI
package import Model
internal import Replication
internal import Store

/// Rejects a deploy whose declarations the cluster could not apply, before the release is written.
package struct DeclarationCheck: DeployHook {
    private static let objectsMax: Int = 500

    package init() {}

    /// Deploying again retries the app's failed declarations immediately.
    package func deployed(_ app: ObjectKey, _ backend: NodeBackend) async {
        // The release is written. If this fails, the retry only comes a minute later.
        try? await DeclarationController.retryFailures(of: app, backend)
    }

    /// - Returns: the spec to deploy; see `ServiceSpec.withoutRepeats`.
    package func admit(_ given: AppSpec, files: [FileKey], _ backend: NodeBackend) async throws -> AppSpec {
        guard given.services.contains(where: { $0.automation != nil }) else { return given }
        try await backend.readBarrier(.linearizable)
        let context: RequestContext? = RequestContext.current
        let (spec, changes): (AppSpec, [Change]) = try await backend.state.read {
            try Self.check(given, files, $0, context)
        }
        guard !changes.isEmpty else { return spec }
        // Quotas limit the number and size of schedules and backup rules.
        let outcome: Result<Void, any Error> = await CPUShare.value { [state = backend.state] in
            Result { _ = try state.preview(changes, now: Clock.now(), before: { _ in }, after: { _ in }) }
        }
        try outcome.get()
        return spec
    }

    /// - Returns: the spec, and the changes that its schedules and backups will need.
    private static func check(_ given: AppSpec, _ files: [FileKey], _ view: StateView, _ context: RequestContext?)
        throws
        -> (AppSpec, [Change])
    {
        let app: ObjectKey = given.key
        let written: [DeclarationID] = given.services.flatMap { Declaration.all(of: $0, in: app) }.map(\.id)
        let existing: [DeclarationID: ExistingObject] = try AutomationPlan.objects(
            view, namespace: app.namespace, including: written)
        let spec: AppSpec = AppSpec(key: app, services: given.services.map { $0.withoutRepeats(of: existing, in: app) })
        let wanted: [Declaration] = spec.services.flatMap { Declaration.all(of: $0, in: app) }
        let kept: Set<DeclarationID> = Set(wanted.map(\.id))
        for id in written where !kept.contains(id) {
            context?.warn("\(id) was created manually and is left as it is; to let the file manage it, delete it first")
        }
        var owners: [DeclarationID: ObjectKey] = [:]
        var changes: [Change] = []
        for (owner, service) in try view.declaringServices(namespace: app.namespace) {
            for id in Declaration.all(of: service, in: owner).map(\.id) where owners[id] == nil {
                owners[id] = owner
                guard owner == app, !kept.contains(id), existing[id]?.settings.isDeclared == true else { continue }
                if id.kind == .schedule { changes.append(.deleteCron(CronChange(cron: id.key))) }
                // A rule that another one replaces is removed last, so both count towards the quota.
                if id.kind == .backup, !kept.contains(where: { $0.kind == .backup && $0.key == id.key }) {
                    changes.append(.putVolumeBackup(PutVolumeBackup(volume: id.key, rule: nil, place: id.part)))
                }
            }
        }
        let secrets: Set<String> = Set(spec.services.flatMap { $0[.secret] }.map(\.name))
            .union(files.filter { $0.kind == .secret }.map(\.name))
        guard wanted.count <= objectsMax else {
            throw Problem(
                .invalidSpec, "app `\(app)` declares \(wanted.count) objects, more than \(objectsMax)",
                hint: "split the app")
        }
        for service in spec.services where service.operatorName != nil {
            for item in service.automation?.backups ?? [] {
                try checkSecret(of: item.rule, in: app.namespace, deployedSecrets: secrets, view)
            }
        }
        for item in wanted {
            let object: ExistingObject? = existing[item.id]
            if let problem = item.conflict(with: object, owner: owners[item.id]) { throw problem }
            if object?.settings.isDeclared == false {
                context?.warn("the declaration replaces \(item.id), which was created manually")
            }
            if let object, item.isMet(by: object.settings) { continue }
            do {
                changes += try writes(for: item)
                try checkReferences(of: item, deployedSecrets: secrets, view)
            } catch let problem as Problem {
                throw Problem(problem.code, "\(item.id): \(problem.detail)", advice: problem.advice)
            }
        }
        return (spec, changes)
    }

    private static func writes(for item: Declaration) throws -> [Change] {
        let key: ObjectKey = item.id.key
        switch item.settings {
        case .schedule(let cron): return [try DeclaredObjects.change(cron, named: key)]
        case .backup(let rule):
            let backup: PutVolumeBackup = PutVolumeBackup(
                volume: key, rule: rule, zoneRule: try ZoneFile.rule(named: rule.zone).description,
                nextAt: Clock.now(), place: rule.directory)
            return [.putVolume(PutVolume(volume: key, node: nil)), .putVolumeBackup(backup)]
        case .standby, .autoscale: return []
        }
    }

    private static func checkReferences(of item: Declaration, deployedSecrets: Set<String>, _ view: StateView) throws {
        switch item.settings {
        case .backup(let rule):
            try checkSecret(of: rule, in: item.app.namespace, deployedSecrets: deployedSecrets, view)
        case .standby(let rule):
            try rule.validate()
            guard let name = rule.node, try !view.nodes().contains(where: { $0.name == name }) else { return }
            throw Problem(
                .notFound, "no node \(Validation.shown(name))", hint: "run `hivemind node ls` to list the nodes")
        case .schedule, .autoscale: break
        }
    }

    private static func checkSecret(
        of rule: VolumeBackupRule, in namespace: String, deployedSecrets: Set<String>, _ view: StateView
    ) throws {
        guard let name = rule.bucket?.credentials, !deployedSecrets.contains(name),
            try view.secrets(namespace: namespace, name: name).isEmpty
        else { return }
        let set: FixAction = FixAction(
            .secretSet, [name], namespace: namespace, options: [("file", "FILE")], needsInput: true)
        throw Problem(
            .notFound, "no secret `\(name)`",
            advice: "create it with the access keys or the password: \(set)"
        ).about(Problem.Subject(kind: "secret", name: name, namespace: namespace))
    }
}
