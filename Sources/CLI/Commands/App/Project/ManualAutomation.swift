// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Deploys
internal import FeatureAPI
internal import Model

/// Adds the schedules, backups, standbys and autoscaling rules that were created with the CLI to the declarations of an
/// app's services, for `app export`.
struct ManualAutomation {
    private(set) var services: [ServiceSpec]
    /// The objects that no declaration can express.
    private(set) var losses: [String] = []

    init(of app: AppView, services: [ServiceSpec], _ client: Client) async throws {
        self.services = services
        let rules: [AutoscaleView]? = try await ifFound {
            try await client.call(AppAPI.getAutoscale, app.name).value.items
        }
        for view in rules ?? [] { add(view) }
        let crons: [CronView]? = try await ifFound { try await client.call(CronAPI.list).value.items }
        for view in crons ?? [] where view.namespace == app.namespace && view.spec.declaringService == nil {
            add(view, app: app.name)
        }
        var seen: Set<String> = []
        for (index, spec) in services.enumerated() {
            if DatabaseService.isDatabase(spec) { try await addBackup(ofDatabase: index, in: app.name, client) }
            for name in spec.volumes(of: ReplicaVolumes.numbers(of: spec.replicas)) where seen.insert(name).inserted {
                try await addRules(ofVolume: name, to: index, client)
            }
        }
    }

    private mutating func add(_ view: AutoscaleView) {
        guard let index = services.firstIndex(where: { $0.name == view.service }) else { return }
        var rule: AutoscaleRequest = AutoscaleRequest(
            min: view.min, max: view.max, cpuPercent: view.cpuPercent, memoryPercent: view.memoryPercent,
            requestsPerSecond: view.requestsPerSecond)
        (rule.command, rule.perReplica) = (view.command, view.perReplica)
        (rule.commandService, rule.idleMilliseconds) = (view.commandService, view.idleMilliseconds)
        change(index) { $0.autoscale = $0.autoscale ?? rule.settings(of: view.service) }
    }

    private mutating func add(_ view: CronView, app: String) {
        let cron: CronRequest = CronRequest(
            schedule: view.schedule, zone: view.zone, overlap: view.overlap,
            windowMilliseconds: view.windowMilliseconds, spec: view.spec)
        let related: [Int] = services.indices.filter { cron.isRelated(to: services[$0], of: app) }
        for index in related {
            guard let item = cron.declaration(for: services[index]) else { continue }
            return change(index) { $0.schedules = ($0.schedules ?? []) + [item] }
        }
        if !related.isEmpty { losses.append("schedule `\(view.name)`, whose job differs from the app's services") }
    }

    private mutating func addBackup(ofDatabase index: Int, in app: String, _ client: Client) async throws {
        let (spec, name): (ServiceSpec, String) = (
            services[index], DatabaseService.name(app: app, service: services[index].name)
        )
        let view: DatabaseView? = try await ifFound { try await client.call(DatabaseAPI.get, name).value }
        guard let rule = view?.backup, rule.declared != true, spec.automation?.backups == nil else { return }
        let volume: MountSpec.Source? = DatabaseService.volume(of: spec).map { .volume($0) }
        guard let declaration = rule.declaration, let path = spec.mounts.first(where: { $0.source == volume })?.target
        else { return losses.append("the backups of database `\(name)`") }
        change(index) { $0.backups = [DeclaredBackup(mount: path, rule: declaration)] }
    }

    private mutating func addRules(ofVolume name: String, to index: Int, _ client: Client) async throws {
        let backups: VolumeBackupsView? = try await ifFound { try await client.call(VolumeAPI.backups, name).value }
        let rules: [VolumeBackupRule] = (backups?.schedules?.map(\.rule) ?? [backups?.rule].compactMap { $0 })
            .filter { $0.declared != true && !$0.isOfCluster }
        let view: StandbyView? = try await ifFound { try await client.call(StandbyAPI.get, name).value }
        let standby: StandbyRule? = view?.inherited == true || view?.rule.declared == true ? nil : view?.rule
        guard !rules.isEmpty || standby != nil else { return }
        guard let path = services[index].mainContainer.mounts.first(where: { $0.source == .volume(name) })?.target
        else { return losses.append("the backups and standby of volume `\(name)`") }
        for rule in rules {
            change(index) { $0.backups = ($0.backups ?? []) + [DeclaredBackup(mount: path, rule: rule)] }
        }
        guard let standby else { return }
        let item: DeclaredStandby = DeclaredStandby(
            mount: path, everySeconds: standby.everySeconds, failover: standby.failover == .auto ? .auto : .manual,
            node: standby.node)
        change(index) { $0.standbys = ($0.standbys ?? []) + [item] }
    }

    /// Skips an object that a release in progress already declares.
    private mutating func change(_ index: Int, _ edit: (inout ServiceAutomation) -> Void) {
        var changed: [ServiceSpec] = services
        var all: ServiceAutomation = changed[index].automation ?? ServiceAutomation()
        edit(&all)
        changed[index].automation = all.normalised
        if Validation.automationFaults(of: changed).isEmpty { services = changed }
    }
}
