// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Limits the size of what a namespace's token stores, because every node applies and reads it on a thread that all share.
///
/// It rejects only growth, so an object that an earlier version or an admin stored can still be changed.
enum SizeGuard {
    private struct Count: Sendable {
        let noun: String
        let most: Int
        let amount: @Sendable (ServiceSpec) throws -> Int
    }

    private static let peersMax: Int = 500
    private static let counts: [Count] = [
        // The leader creates these cron jobs later, each with a copy of its service.
        Count(noun: "KiB in the specs of their schedules", most: 4_096) { spec in
            guard let schedules = spec.automation?.schedules else { return 0 }
            var service = spec
            service.automation = nil
            return try schedules.count * SpecMemory.of([service]) / 1024
        },
        // Several changes read the spec once for each task.
        Count(noun: "KiB in the specs of all their replicas", most: 32_768) { spec in
            let replicas = min(max(spec.replicas, spec.automation?.autoscale?.max ?? 0), Validation.replicasMax)
            return try replicas > 1 ? replicas * SpecMemory.of([spec]) / 1024 : 0
        },
        Count(noun: "ports", most: 8_192) { $0.ports.count },
        // Scaling multiplies these later.
        Count(noun: "volume names with `{replica}`", most: 100) {
            Set($0.volumeNames).count(where: ReplicaVolumes.isOwn)
        },
        Count(noun: "volume mounts", most: 3_000) { spec in
            Set(spec.volumeNames).map { ReplicaVolumes.isOwn($0) ? spec.replicas : 1 }.reduce(0, +)
        },
    ]

    static func check(_ deployed: [ServiceSpec], _ access: ChangeImpact.Access, in namespace: String, _ view: StateView)
        throws
    {
        guard !deployed.isEmpty else { return }
        var (app, cron): (ObjectKey?, ObjectKey?) = (nil, nil)
        switch access {
        case .deployApp(let key, _), .rollBackApp(let key): app = key
        case .putSchedule(let key): cron = key
        case .changeApp, .runCommand, .replaceAutoscaler, .runJob, .delete, .writeFile, .renameVolume, .deleteVolume,
            .moveVolumes, .changeBackups, .installModel:
            break
        }
        try checkCounts(of: deployed, app: app, view)
        let quota = max(try view.quota(of: namespace)?.limits.specBytes ?? 0, StoredKind.specBytes.defaultLimit)
        let bytes = try SpecMemory.of(deployed)
        let (total, replaced) = try view.specMemory(in: namespace, app: app?.name, cron: cron?.name)
        guard bytes > replaced else { return }
        try check(bytes, of: "the spec", within: quota, divisor: 32, namespace)
        try check(
            total - replaced + bytes, of: "the apps, jobs and cron jobs of namespace `\(namespace)`", within: quota,
            divisor: 4, namespace)
    }

    /// For scaling, and for the maximum of an autoscaling rule.
    static func check(replicas: Int, of service: String, in app: ObjectKey, _ view: StateView) throws {
        guard replicas > 1 else { return }
        var services = try view.services(of: app).filter { !$0.removed }.map(\.spec)
        guard let index = services.firstIndex(where: { $0.name == service }) else { return }
        services[index].replicas = min(replicas, Validation.replicasMax)
        try checkCounts(of: services, app: app, view)
    }

    private static func checkCounts(of deployed: [ServiceSpec], app: ObjectKey?, _ view: StateView) throws {
        // A rule that was set by hand outlives the release, and the leader scales without this check.
        let rules = try app.map { try view.autoscalers(of: $0).filter { $0.rule.declared != true } } ?? []
        func atMaximum(_ spec: ServiceSpec) -> ServiceSpec {
            var largest = spec
            largest.replicas = max(spec.replicas, rules.first { $0.service == spec.name }?.rule.max ?? 0)
            return largest
        }
        for count in counts {
            let amount = try deployed.map(atMaximum).map(count.amount).reduce(0, +)
            guard amount > count.most else { continue }
            let present = try app.map { try view.services(of: $0).map(\.spec) } ?? []
            guard try amount > present.map(atMaximum).map(count.amount).reduce(0, +) else { continue }
            throw Problem(
                .conflict,
                "the services have \(amount) \(count.noun), but a token for one namespace may deploy at most \(count.most) together",
                hint: "split the app, or ask an operator who is not limited to a namespace to deploy it")
        }
    }

    private static func check(_ bytes: Int, of subject: String, within quota: Int64, divisor: Int, _ namespace: String)
        throws
    {
        let most = Int(quota) / divisor
        guard bytes > most else { return }
        let needed = (bytes >> 20) + 1
        throw Problem(
            .conflict,
            "\(subject) would take about \(needed) MiB of memory on each node, but the limit is \(most >> 20) MiB",
            hint: "move variables into configs, delete old jobs, or ask an admin to raise the limit: "
                + "hivemind quota set \(namespace) --spec-size \(needed * divisor)Mi")
    }

    /// A node writes the rules of a policy once for each service of its app.
    static func check(_ change: TenantPolicyChange, _ view: StateView) throws {
        let (policy, app, peers): (ObjectKey, String, Int)
        let stored: [(key: ObjectKey, peers: Int)]
        switch change {
        case .putIngress(let key, let spec):
            (policy, app, peers) = (key, spec.to.app, spec.from.count)
            stored = try view.networkPolicies(namespace: key.namespace).filter { $0.spec.to.app == spec.to.app }
                .map { ($0.key, $0.spec.from.count) }
        case .putEgress(let key, let spec):
            (policy, app, peers) = (key, spec.from.app, spec.to.count)
            stored = try view.egressPolicies(namespace: key.namespace).filter { $0.spec.from.app == spec.from.app }
                .map { ($0.key, $0.spec.to.count) }
        case .setIngressDefault, .setEgressDefault, .remove: return
        }
        let total = stored.filter { $0.key != policy }.map(\.peers).reduce(peers, +)
        guard total > peersMax, total > stored.map(\.peers).reduce(0, +) else { return }
        throw Problem(
            .conflict,
            "the policies of app `\(app)` would have \(total) entries in one direction, more than \(peersMax)",
            hint: "use wider address ranges, or allow a whole namespace")
    }
}
