// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import Orchestrator
internal import Store

/// One run of `UpdateController` for an app. It creates at most one release.
///
/// Every step is safe to repeat: after a change of leader, a service that has its update no longer differs from its tag.
struct UpdateRun: Sendable {
    private struct Service: Sendable {
        var spec: ServiceSpec
        var hold: OutdatedImage.Hold?
        var record: UpdateRecord
    }

    private struct Snapshot: Sendable {
        var version: UInt64 = 0
        var isWaiting: Bool = false
        /// Nil unless it is running.
        var rollout: RolloutRow?
        /// Those with a schedule.
        var services: [Service] = []
        var allServices: [ServiceSpec] = []
        /// The digests, by service.
        var rolledBack: [String: [String]] = [:]
        var stored: [StoredRecord<ObjectPart, UpdateRecord>] = []
    }

    let now: Timestamp = Clock.now()
    /// When to continue after a failure.
    private(set) var retryAt: Timestamp?
    private(set) var hasDeployed: Bool = false

    private let app: ObjectKey
    private let backend: NodeBackend
    private var snapshot: Snapshot

    init(of app: ObjectKey, _ backend: NodeBackend) async throws {
        self.app = app
        self.backend = backend
        snapshot = try await backend.state.read { [now] in try Self.read(app, $0, backend.grants, now: now) }
    }

    /// An update must not replace a release that is still rolling out, or start an app that is being restored.
    var isWaiting: Bool { snapshot.isWaiting || hasDeployed }

    /// Nil if no service has a schedule.
    var nextCheck: Timestamp? { snapshot.services.compactMap { $0.record.nextCheck(now: now) }.min() }

    /// All services with an image change together, with or without a schedule, because they may depend on having the same
    /// version. Each other image gets its own release, so that a bad image does not hold back a good one.
    mutating func updateDueServices() async throws {
        var groups: [[String]: [Int]] = [:]
        for (index, service) in snapshot.services.enumerated() where service.record.isDue(now: now) {
            if service.hold == nil {
                groups[service.spec.containers.map(\.storedImage), default: []].append(index)
            } else {
                snapshot.services[index].record.finishCheck(at: now)
            }
        }
        for group in groups.values.sorted(by: { $0[0] < $1[0] }) where !isWaiting {
            do {
                try await update(group)
                for index in group { snapshot.services[index].record.finishCheck(at: now) }
            } catch  where error.hasCode(.preconditionFailed) {
                // A user has changed the app meanwhile.
                retryAt = Clock.now() + 1000
                return
            } catch {
                try Task.checkCancellation()
                // Viewers of the namespace can read the failure.
                let shown = (error as? Problem)?.hidingNames(outside: app.namespace) ?? error
                fail(group, with: updateFailure(shown))
            }
        }
    }

    func save() async throws {
        var items: [ChangeRecords.Item] = []
        for old in snapshot.stored where !snapshot.services.contains(where: { $0.spec.name == old.key.part }) {
            items.append(old.deletion)
        }
        for service in snapshot.services {
            let key = ObjectPart(app, service.spec.name)
            guard snapshot.stored.first(where: { $0.key == key })?.value != service.record else { continue }
            items.append(try UpdateRecord.records.put(key, service.record))
        }
        if !items.isEmpty { try await backend.write(.records(items)) }
    }

    /// Fails the running update if a route that worked before has stopped working.
    /// - Returns: whether an update is being watched.
    func watchRoutes(with watch: inout RouteWatch) async throws -> Bool {
        guard let rollout = snapshot.rollout, !rollout.rollingBack,
            let before = snapshot.services.first(where: { $0.record.release == rollout.release })?.record.routes
        else { return false }
        let probes: [String: RouteWatch.Probe] = try await backend.state.read { [app] view in
            guard let picture = try AppPicture(view, app), picture.hasAllServicesUp, picture.guide?.pausedAt == nil
            else { return [:] }
            return try RouteWatch.probes(of: app, in: view)
        }
        let answers: [String: Int] = await RouteWatch.answers(to: probes)
        if let key = watch.failure(in: answers, before: before, now: now), let probe = probes[key] {
            let reason: Reason = RouteWatch.reason(for: probe, answer: answers[key])
            try await backend.write(.endRollout(EndRollout(id: rollout.id, outcome: .failed(reason, task: nil))))
        }
        return true
    }

    private mutating func update(_ group: [Int]) async throws {
        let owner: ServiceSpec = snapshot.services[group[0]].spec
        let tags: Set<String> = owner.imageTags
        let members: [ServiceSpec] = snapshot.allServices.filter { !$0.imageTags.isDisjoint(with: tags) }
        let rolledBack: [String] = members.flatMap { snapshot.rolledBack[$0.name] ?? [] }
        func pin(_ container: ServiceSpec) -> ImageChoice.Pin? {
            guard let tag = container.imageTag, tags.contains(tag), var pin = ImageChoice.Pin(container) else {
                return nil
            }
            pin.rolledBack = rolledBack.last
            return pin
        }
        let pins: [ImageChoice.Pin] = members.flatMap(\.containers).compactMap(pin)
        let newer = try await ImageQuestions.answers(to: pins) { [backend, app] pin in
            try await ImageChoice(backend).newerDigest(than: pin, in: app.namespace)
        }
        var digests: [String: String] = [:]
        var changed: [ServiceSpec] = []
        for member in members {
            var spec: ServiceSpec = member
            for (place, container) in member.containers.enumerated() {
                guard let pin = pin(container), let latest = newer[pin] ?? nil, !rolledBack.contains(latest) else {
                    continue
                }
                digests[container.image] = latest
                // The deploy resolves an image that has no digest.
                if place == 0 {
                    spec.imageDigest = nil
                } else {
                    spec.pod?.containers?[place - 1].spec.imageDigest = nil
                }
            }
            if spec != member { changed.append(spec) }
        }
        guard !changed.isEmpty else { return }
        let probes = try await backend.state.read { [app] in try RouteWatch.probes(of: app, in: $0) }
        let routes: [String: Int] = await RouteWatch.answers(to: probes)
        let release: Int = try await deploy(changed, with: digests, as: owner)
        for index in group {
            snapshot.services[index].record.release = release
            snapshot.services[index].record.routes = routes.nilIfEmpty
        }
        hasDeployed = true
    }

    /// - Parameter owner: its grant covers all services with the same images.
    /// - Returns: the number of the release.
    private func deploy(_ services: [ServiceSpec], with digests: [String: String], as owner: ServiceSpec) async throws
        -> Int
    {
        var request = PutAppRequest(services: services)
        request.keep = [PutAppRequest.allServices]
        let options = Deployer.Options(condition: .version(snapshot.version))
        let work = try await backend.state.read { [app] in try CoreWork(app, .update(owner)).work(in: $0) }
        let audit: @Sendable (Caller) -> Act = { [app] caller in
            var act = Act(by: caller, what: "deploy", kind: .app, namespace: app.namespace, name: app.name)
            act.actor = Act.capped("\(AppPicture.updateAuthor)\(caller.label))")
            return act
        }
        return try await backend.perform(as: work, audit: audit) { [backend, app] in
            try await Deployer(backend).pinning(digests).apply(request, for: app, options).value.release
        }
    }

    /// The pause doubles with each failure, but ends at the schedule's next time.
    private mutating func fail(_ group: [Int], with reason: Reason) {
        for index in group {
            snapshot.services[index].record.fail(reason, at: now)
            var record = snapshot.services[index].record
            let pause = min(max(now - (record.failingSince ?? now), 15_000), 300_000)
            record.checkedAt = now
            retryAt = [retryAt, now + pause, record.nextCheck(now: now)].compactMap(\.self).min()
        }
    }

    private static func read(_ app: ObjectKey, _ view: StateView, _ grants: Grants, now: Timestamp) throws -> Snapshot {
        var snapshot = Snapshot()
        snapshot.stored = try view.keys(UpdateRecord.records, prefix: ObjectPart.prefix(app)).compactMap {
            try view.get(UpdateRecord.records, $0)
        }
        guard let row = try view.app(app), !row.deleting else { return snapshot }
        snapshot.version = row.version
        snapshot.rollout = try view.rollout(app: app).flatMap { $0.state == .running ? $0 : nil }
        snapshot.isWaiting = try snapshot.rollout != nil || view.namespacesHeldByImport().contains(app.namespace)
        let releases = try view.releases(of: app)
        for service in try view.services(of: app) where !service.removed {
            let old = snapshot.stored.first { $0.key.part == service.name }?.value
            let rolledBack: [String] = DigestHistory(of: service.name, in: releases, earlier: old?.rolledBack ?? [])
                .rolledBack
            snapshot.allServices.append(service.deployed)
            snapshot.rolledBack[service.name] = rolledBack
            guard let schedule = service.spec.automation?.autoUpdate else { continue }
            var record = UpdateRecord.following(schedule, after: old, now: now)
            record.rolledBack = rolledBack
            let hold = try record.isDue(now: now) ? grants.hold(on: service, in: view) : nil
            snapshot.services.append(Service(spec: service.deployed, hold: hold, record: record))
        }
        return snapshot
    }
}
