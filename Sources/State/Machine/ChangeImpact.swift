// SPDX-License-Identifier: Apache-2.0
package import Model

/// The facts about a change that rights, admission policies and quotas judge. An empty value needs no check.
///
/// Each write makes several of these, so the enums that contain whole specs are `indirect`.
package struct ChangeImpact: Sendable {
    /// The services that a change stores.
    package enum Deployment: Sendable {
        case services([ServiceSpec])
        case release(Int, of: ObjectKey)
    }

    /// How a change gives control of a workload or of its data. Stopping, restarting and scaling give none.
    package enum Access: Sendable {
        case deployApp(ObjectKey, files: [ReleaseFile])
        case rollBackApp(ObjectKey)
        /// Any other change of how an app is deployed, such as a promotion, a rename or a new size.
        case changeApp(ObjectKey)
        case runCommand(in: ObjectKey)
        /// Removes an autoscaling rule, or replaces it with one without a command.
        case replaceAutoscaler(ObjectKey)
        case runJob(name: String)
        case putSchedule(ObjectKey)
        case delete(ObjectKey, isSchedule: Bool)
        case writeFile(FileKind, name: String)
        case renameVolume(ObjectKey, to: String)
        case deleteVolume(ObjectKey)
        case moveVolumes([String])
        case changeBackups(ObjectKey)
        case installModel(volumes: [String])
    }

    /// The work that a change stores for later, and that needs its caller's grant.
    package indirect enum Work: Sendable {
        /// The hooks and declarations of the deployed services.
        case deployment(ObjectKey)
        case schedule(ObjectKey, job: ServiceSpec)
        case autoscale(ObjectKey, service: String, command: [String])
        case backup(ObjectKey, VolumeBackupRule)
        /// Existing work gets another name, and keeps its grant.
        case rename
    }

    /// The work that a change starts or installs.
    package indirect enum Start: Sendable {
        case deployment
        case app(ObjectKey)
        case service(String, of: ObjectKey)
        case replicas(Int, service: String, of: ObjectKey)
        case schedule(ObjectKey)
        case model(WeightsSource, [WeightsFile])
    }

    /// The changes that can damage a service that an operator manages, such as a database.
    package indirect enum Operation: Sendable {
        case deploy(AppSpec)
        case rollBack(ObjectKey, release: Int)
        case scale(ObjectKey, service: String, replicas: Int)
        case autoscale(ObjectKey, service: String)
        case renameApp(ObjectKey)
        case renameVolume(ObjectKey, to: String)
        case deleteSecret(ObjectKey)
        case changeRecords([ChangeRecords.Item])
    }

    /// The namespace that the other fields refer to.
    package var namespace: String?
    package var deployment: Deployment?
    package var access: Access?
    package var start: Start?
    package var operation: Operation?
    package var work: Work?
    /// Whether the change can raise the CPU, memory, apps, tasks or volumes that its namespace uses, also by running two
    /// releases side by side. Stopped apps keep their share, so starting one is no growth.
    var grows: Bool = false
    /// The kinds of stored objects that the change can add to.
    var stores: [StoredKind] = []

    /// Whether a caller's rights or an admission policy can reject the change.
    package var needsGuards: Bool { access != nil || start != nil }

    package func deployedServices(in view: StateView) throws -> [ServiceSpec] {
        switch deployment {
        case .services(let services): services
        case .release(let number, let app): try view.releases(of: app, number: number).first?.services ?? []
        case nil: []
        }
    }
}

extension Change {
    /// Names every command, so that a new one does not compile until its checks are chosen.
    ///
    /// The state machine applies `grows` and `stores`, so they must not change for a released command.
    package var impact: ChangeImpact {
        switch self {
        case .putApp(let body):
            ChangeImpact(
                namespace: body.spec.key.namespace, deployment: .services(body.spec.services),
                access: .deployApp(body.spec.key, files: body.files ?? []), start: .deployment,
                operation: .deploy(body.spec), work: .deployment(body.spec.key), grows: true,
                stores: body.files == nil ? [.specBytes] : [.configs, .configBytes, .secrets, .secretBytes, .specBytes])
        case .rollBackApp(let body):
            ChangeImpact(
                namespace: body.app.namespace, deployment: .release(body.release, of: body.app),
                access: .rollBackApp(body.app), start: .deployment,
                operation: .rollBack(body.app, release: body.release), work: .deployment(body.app), grows: true)
        case .deleteApp(let body):
            ChangeImpact(namespace: body.app.namespace, access: .delete(body.app, isSchedule: false))
        case .renameApp(let body):
            ChangeImpact(
                namespace: body.app.namespace, access: .changeApp(body.app), operation: .renameApp(body.app),
                work: .rename)
        case .startApp(let body): ChangeImpact(namespace: body.app.namespace, start: .app(body.app))
        case .restartApp(let body): ChangeImpact(namespace: body.app.namespace, start: .app(body.app), grows: true)
        case .guideRollout(let body):
            ChangeImpact(
                namespace: body.app.namespace,
                access: body.step == .take(.abort) ? .rollBackApp(body.app) : .changeApp(body.app),
                start: body.step == .take(.promote) || body.step == .take(.resume) ? .app(body.app) : nil,
                grows: body.step == .take(.pause))
        case .changeService(let body):
            body.action == .stop
                ? ChangeImpact()
                : ChangeImpact(
                    namespace: body.app.namespace, start: .service(body.service, of: body.app), grows: true)
        case .scaleService(let body):
            ChangeImpact(
                namespace: body.app.namespace,
                start: body.replicas > 0 ? .replicas(body.replicas, service: body.service, of: body.app) : nil,
                operation: .scale(body.app, service: body.service, replicas: body.replicas), grows: true)
        case .putAutoscaler(let body):
            body.rule == nil
                ? ChangeImpact(namespace: body.app.namespace, access: .replaceAutoscaler(body.app))
                : ChangeImpact(
                    namespace: body.app.namespace,
                    access: body.rule?.command == nil ? .replaceAutoscaler(body.app) : .runCommand(in: body.app),
                    start: .service(body.service, of: body.app), operation: .autoscale(body.app, service: body.service),
                    work: body.rule?.command.map { .autoscale(body.app, service: body.service, command: $0) })
        case .changeServiceSize(let body):
            ChangeImpact(
                namespace: body.app.namespace, access: .changeApp(body.app),
                start: body.replacesTasks ? .service(body.service, of: body.app) : nil,
                grows: true)

        case .putJob(let body):
            ChangeImpact(
                namespace: body.namespace, deployment: .services([body.spec.service]), access: .runJob(name: body.name),
                start: .deployment, stores: [.queuedJobs, .specBytes])
        case .startJob(let body): ChangeImpact(namespace: body.job.namespace, grows: true)
        case .removeJob(let body):
            ChangeImpact(namespace: body.job.namespace, access: .delete(body.job, isSchedule: false))
        case .putCron(let body):
            ChangeImpact(
                namespace: body.cron.namespace, deployment: .services([body.spec.service]),
                access: .putSchedule(body.cron), start: .deployment, work: .schedule(body.cron, job: body.spec.service),
                stores: [.schedules, .specBytes])
        case .setCron(let body):
            ChangeImpact(
                namespace: body.cron.namespace, access: .putSchedule(body.cron),
                start: body.paused ? nil : .schedule(body.cron))
        case .deleteCron(let body):
            ChangeImpact(namespace: body.cron.namespace, access: .delete(body.cron, isSchedule: true))

        case .putConfig(let body):
            ChangeImpact(
                namespace: body.config.namespace, access: .writeFile(.config, name: body.config.name), grows: true,
                stores: [.configs, .configBytes])
        case .putSecret(let body):
            ChangeImpact(
                namespace: body.secret.namespace, access: .writeFile(.secret, name: body.secret.name), grows: true,
                stores: [.secrets, .secretBytes])
        case .deleteSecret(let body):
            ChangeImpact(namespace: body.secret.namespace, operation: .deleteSecret(body.secret))

        case .putVolume(let body): ChangeImpact(namespace: body.volume.namespace, grows: true)
        case .renameVolume(let body):
            ChangeImpact(
                namespace: body.volume.namespace, access: .renameVolume(body.volume, to: body.name),
                operation: .renameVolume(body.volume, to: body.name), work: body.isDone == true ? nil : .rename)
        case .deleteVolume(let body): ChangeImpact(namespace: body.volume.namespace, access: .deleteVolume(body.volume))
        case .putVolumeBackup(let body):
            ChangeImpact(
                namespace: body.volume.namespace, access: .changeBackups(body.volume),
                work: body.rule.map { .backup(body.volume, $0) }, stores: [.schedules])
        case .beginVolumeMove(let body): ChangeImpact(namespace: body.namespace, access: .moveVolumes(body.volumes))
        case .putWeights(let body):
            ChangeImpact(
                namespace: body.weights.namespace, access: .installModel(volumes: body.places.map(\.volume)),
                start: .model(body.source, body.files), grows: true, stores: [.models])

        case .putWebRoute(let body):
            ChangeImpact(namespace: body.namespace, stores: [.routes, .headerRoutes, .specBytes])
        case .putNetworkPolicy(let body):
            ChangeImpact(namespace: body.policy.namespace, stores: [.policies, .specBytes])
        case .changeEgress(.put(let key, _)), .changeTenantPolicy(.putEgress(let key, _)),
            .changeTenantPolicy(.putIngress(let key, _)):
            ChangeImpact(namespace: key.namespace, stores: [.policies, .specBytes])
        case .putExternalService(let body): ChangeImpact(namespace: body.service.namespace, stores: [.externalServices])
        case .changeRecords(let body):
            ChangeImpact(
                namespace: body.quotaNamespace, operation: .changeRecords(body.items),
                stores: [.resources, .resourceBytes])
        case .importState(let body): body.impact

        // These have quota checks of their own: see `applyWithinQuota` and `refusal(ofQueueingIn:)`.
        case .stageFile, .restoreVolume, .fireCron: ChangeImpact()
        // The route checks the caller's role. These start nothing and add nothing that a quota counts.
        case .stopApp, .pauseTasks, .moveTasks, .endJob, .deleteConfig, .stepVolumeMove,
            .putBackupPlace, .putVolumeProof, .changeWeights, .removeWebRoute, .removeNetworkPolicy, .setNetworkDefault,
            .changeEgress(.setDefault), .changeTenantPolicy(.remove), .changeTenantPolicy(.setIngressDefault),
            .changeTenantPolicy(.setEgressDefault), .removeExternalService, .putRegistryLogin, .removeRegistryLogin,
            .answerAlert:
            ChangeImpact()
        // Settings, members and credentials of the cluster, which belong to no namespace.
        case .initializeCluster, .succeedCluster, .setCluster, .setNetwork, .raiseLevel, .putNode, .admitNode, .setNode,
            .removeNode, .giveMember, .putAuthority, .changeAuthority, .changeCertificates, .putJoinToken,
            .rotateJoinToken, .removeJoinToken, .putAPIToken, .removeAPIToken, .putQuota, .removeQuota, .setACME,
            .setWebFronts, .setDomain, .switchAlertRule, .putNotifyTarget, .removeNotifyTarget, .putLogTarget,
            .removeLogTarget:
            ChangeImpact()
        // The leader and the nodes carry out, or report on, what was already admitted.
        case .assignTasks, .stopTasks, .recordTasks, .removeTasks, .reloadTasks, .removeApp, .endRollout,
            .passReleaseCommand, .switchTraffic, .removeVolume, .recordVolumeBackup, .recordOldCopy,
            .recordVolumeData, .recordScalingFault, .recordNodeEvent, .correctTime,
            .putWebCertificate, .setLiveness, .recordDevices, .recordNodeKey, .recordActs, .changeAlerts, .compareState:
            ChangeImpact()
        }
    }
}

extension ChangeServiceSize {
    fileprivate var replacesTasks: Bool {
        if case .resize(let resize) = step { resize.replacesTasks } else { false }
    }
}
