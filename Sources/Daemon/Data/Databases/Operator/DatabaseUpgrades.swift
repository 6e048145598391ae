// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import BaseText
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
internal import Model
internal import Store

/// Performs the steps of `UpgradeStep`. The job and the deploy have the permissions of the caller that requested the upgrade.
struct DatabaseUpgrades: Sendable {
    let backend: NodeBackend

    static func work(of stored: StoredState) -> StoredWork {
        // Once the data has changed, the database needs the deploy even if the caller's token has ended.
        StoredWork(
            kind: "database", key: stored.databaseKey, part: "upgrade", grant: stored.state.upgradeGrant,
            ending: .continuesSilently)
    }

    /// Rejects a request if the deploy at its end would be rejected or could not replace every replica.
    func admit(_ asked: DatabaseUpgradeRequest, for database: Database) async throws {
        if asked.undo == true, database.view.status == .stopped {
            throw Problem(
                .conflict, "database `\(database.view.name)` is stopped",
                advice: "\(FixAction(.appStart, database.view.appKey))")
        }
        guard let image = asked.image else { return }
        let (app, name): (ObjectKey, String) = (database.service.app, database.view.name)
        // `database create` and an upgrade return once the database serves, a little before their rollout ends.
        let end: ContinuousClock.Instant = .now + .seconds(45)
        while try await backend.state.read({ try $0.rollout(app: app)?.state }) == .running {
            guard ContinuousClock.now < end else {
                throw Problem(
                    .conflict, "cannot upgrade database `\(name)` during a rollout of app `\(app.name)`",
                    hint: "wait until `hivemind app info \(app.argument)` no longer shows it")
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        if let replica = database.replicas.first(where: { $0.nodeState != .active || $0.isMoving }) {
            throw Problem(
                .conflict,
                "cannot upgrade database `\(name)`: replica \(replica.number) cannot get a new task on its node",
                hint: "run `hivemind node ls`, and uncordon that node or wait for the replica to move")
        }
        var request: PutAppRequest = PutAppRequest(services: [])
        request.patches = [ServicePatch(service: database.service.name, fields: ["image": .text(image)])]
        (request.pull, request.strict) = ([database.service.name: Self.pull(image, database)], true)
        _ = try await DatabaseAdmission.$upgraded.withValue(database.volume) {
            try await Deployer(backend).plan(request, for: app)
        }
    }

    /// With the present name, the user means a newer image behind the same tag.
    private static func pull(_ image: String, _ database: Database) -> PullPolicy {
        image == database.service.spec.image ? .always : .missing
    }

    func proceed(_ volume: ObjectKey) async throws {
        let found: (StoredState, Database?, UpgradeStep)? = try await backend.state.read { view in
            guard let stored = try StoredState.find(volume, view) else { return nil }
            let database: Database? = try stored.database(view)
            let facts: UpgradeStep.Facts = try Self.facts(stored, database, view)
            return UpgradeStep.next(stored.state, facts, now: Clock.now()).map { (stored, database, $0) }
        }
        guard let (stored, database, step) = found else { return }
        switch step {
        case .fail(let reason): try await change(stored) { $0.failUpgrade(reason) }
        case .goBack(let reason): try await change(stored) { $0.goBack(reason) }
        case .removeJob(let id):
            try await removeJob(volume.sibling(id))
            try await change(stored) { state in
                if state.upgrade?.job == id { state.upgrade?.job = nil } else { state.upgrade?.earlierJob = nil }
            }
        case .enterEpoch:
            let earlier: [DatabaseImage] = try await backend.state.read { view in
                try view.releases(of: volume.sibling(stored.state.app))
                    .filter { $0.rollout?.state == .succeeded }.flatMap(\.services)
                    .filter { DatabaseService.volume(of: $0) == volume.name }.map { DatabaseImage(of: $0) }
            }
            try await change(stored) { $0.enterUpgradeEpoch(earlier: earlier, now: Clock.now()) }
        case .startJob, .deploy:
            guard let database else { return }
            do {
                guard case .deploy(let image) = step else { return try await startJob(stored, database) }
                try await deploy(image, stored, database)
                guard stored.state.upgrade?.progress.phase != .switching else { return }
                try await change(stored) { $0.upgrade?.redeployedAt = Clock.now() }
            } catch let problem as Problem
                where ![.noLeader, .timeout, .busy, .preconditionFailed].contains(problem.code)
            {
                // The deploy may have failed after its release was written.
                let image: String? = try await backend.state.read { try stored.database($0)?.service.spec.imageDigest }
                guard [.checking, .switching].contains(stored.state.upgrade?.progress.phase),
                    image == database.service.spec.imageDigest
                else { throw problem }
                try await change(stored) { $0.failUpgrade(problem.detail) }
            }
        }
    }

    private static func facts(_ stored: StoredState, _ database: Database?, _ view: StateView) throws
        -> UpgradeStep.Facts
    {
        let namespace: String = stored.volume.namespace
        var facts: UpgradeStep.Facts = UpgradeStep.Facts(
            image: database.flatMap { $0.view.status == .stopped ? nil : DatabaseImage(of: $0.service.spec) })
        if let id = stored.state.upgrade?.job, let job = try view.job(ObjectKey(namespace: namespace, name: id)) {
            let task: TaskRow? = try view.tasks(app: job.key).last
            (facts.job, facts.isJobStarted) = (job.state, task?.status.startedAt != nil)
            facts.jobFault = (job.reason ?? task?.status.reason)?.message
        }
        let rollout: RolloutRow? = try view.rollout(app: ObjectKey(namespace: namespace, name: stored.state.app))
        facts.isRollingOut = rollout?.state == .running && rollout?.rollingBack == false
        facts.rolloutFault = rollout?.reason?.message
        return facts
    }

    private func startJob(_ stored: StoredState, _ database: Database) async throws {
        guard let upgrade = stored.state.upgrade else { return }
        let name: String = "database-upgrade", namespace: String = stored.volume.namespace
        let spec: JobSpec = try Validation.job(
            DatabaseService.upgradeJob(database.service.spec, replica: upgrade.replica, upgrade.progress), named: name)
        let request: JobRequest = JobRequest(name: name, spec: spec, pull: Self.pull(upgrade.target.name, database))
        let job: JobView = try await backend.perform(as: Self.work(of: stored)) {
            // With the key, the next leader finds the job if this one fails before it has stored the ID.
            try await Jobs(backend).runJob(
                request, namespace: namespace,
                idempotencyKey: "upgrade/\(stored.state.id)/\(upgrade.since.milliseconds)")
        }.value
        guard job.spec.service.image == spec.service.image, job.spec.service.entrypoint == spec.service.entrypoint
        else {
            throw Problem(.conflict, "job `\(job.id)` does not belong to this upgrade")
        }
        try await change(stored) { state in
            state.upgrade?.job = job.id
            state.upgrade?.target = DatabaseImage(of: job.spec.service)
        }
    }

    private func removeJob(_ key: ObjectKey) async throws {
        guard let job = try await backend.state.read({ try $0.job(key) }) else { return }
        if !job.state.isEnded { _ = try await Jobs(backend).cancelJob(key) }
        _ = try await Jobs(backend).removeJob(key)
    }

    private func deploy(_ image: DatabaseImage, _ stored: StoredState, _ database: Database) async throws {
        let app: ObjectKey = database.service.app
        let (version, rows, stopped): (UInt64?, [ServiceRow], [String]) = try await backend.state.read {
            (
                try $0.app(app)?.version, try $0.services(of: app).filter { !$0.removed },
                try $0.serviceStopTimes(of: app).keys.sorted()
            )
        }
        guard let version else { return }
        let services: [ServiceSpec] = rows.map { row in
            var spec: ServiceSpec = row.spec
            if !spec.isGlobal { spec.replicas = row.replicas }
            if row.name == database.service.name {
                (spec.image, spec.imageDigest, spec.imageOwner) = (image.name, image.digest, image.owner)
            }
            return spec
        }
        try await backend.perform(as: Self.work(of: stored)) {
            _ = try await Deployer(backend).apply(
                PutAppRequest(services: services), for: app,
                Deployer.Options(condition: .version(version), choosesImages: false))
            // A deploy starts all services, but the user may have stopped some for the upgrade.
            for name in stopped { _ = try await Apps(backend).changeService(name, of: app, .stop, idempotencyKey: nil) }
        }
    }

    /// Applies a decision unless the upgrade has moved on. The keeper changes other parts of the state meanwhile.
    private func change(_ seen: StoredState, _ body: (inout DatabaseState) -> Void) async throws {
        try await backend.updateRecords(of: "the state of the database") { () -> (ChangeRecords?, Void) in
            guard let stored = try await backend.state.read({ try StoredState.find(seen.volume, $0) }),
                stored.state.upgrade == seen.state.upgrade
            else { return (nil, ()) }
            var state: DatabaseState = stored.state
            body(&state)
            return (ChangeRecords([try stored.replaced(by: state)]), ())
        }
    }
}
