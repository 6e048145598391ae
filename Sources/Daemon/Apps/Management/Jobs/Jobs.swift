// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import HTTPAPI
package import Model
internal import ModelWeights
internal import Orchestrator
internal import Store

/// Jobs: what runs to its end.
package struct Jobs: Sendable {
    let backend: NodeBackend
    private var images: ImageChoice { ImageChoice(backend) }

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// By its id, or the newest of that name. `JobReports` adds its progress.
    package func job(_ key: ObjectKey) async throws -> JobView {
        let reasons = PlacementReasons(backend.core)
        let found = try await backend.state.read { state -> JobView? in
            // By its id, else the newest of that name.
            guard let row = try state.job(key) ?? state.jobs(namespace: key.namespace, name: key.name, limit: 1).first
            else { return nil }
            var view = try Self.view(row, state)
            if view.reason == nil { view.reason = try Self.delay(of: row, state, reasons) }
            guard row.state == .running, view.copies.running == 0 else { return view }
            var asked = reasons
            return view.waiting(for: try Self.lack(ofJob: row.key, state, &asked))
        }
        guard let view = found else {
            throw Problem(.notFound, "no job `\(key)`", hint: "run `hivemind job ls` to list the jobs")
        }
        return view
    }

    /// A job with the image, variables, secrets, volumes and networks of a service, as for a declared schedule.
    /// - Parameter service: nil for the only one, or the one with the app's name.
    package func jobSpec(of app: ObjectKey, service: String?) async throws -> JobSpec {
        let rows: [ServiceRow] = try await backend.state.read { try $0.services(of: app).filter { !$0.removed } }
        guard !rows.isEmpty else { throw Apps.unknownApp(app) }
        guard let row = WebPlan.service(named: service, of: app.name, rows) else {
            throw Problem(
                .badRequest,
                service.map { "app `\(app)` has no service \(Validation.shown($0))" }
                    ?? "app `\(app)` has more than one service",
                hint: "specify one of its services: \(rows.map(\.name).joined(separator: ", "))")
        }
        guard row.spec.operatorName == nil else {
            throw Problem(
                .conflict, "service `\(row.name)` is a database: a job with its settings would open its data files",
                hint: "use the settings of a service that connects to the database")
        }
        var job: JobSpec = DeclaredSchedule(name: row.name, schedule: "").job(of: row.deployed, in: app.name)
        job.service.labels[DeclaredSchedule.label] = nil
        return job
    }

    static func view(_ row: JobRow, _ state: StateView) throws -> JobView {
        let tasks = row.startedAt == nil ? [] : try state.tasks(app: row.key)
        let wanted = tasks.filter { $0.goal == .run }
        return JobView(
            id: row.key.name, name: row.name, namespace: row.key.namespace, state: row.state, exitCode: row.exitCode,
            reason: row.reason, cron: row.cron, scheduledAt: row.scheduledAt, createdAt: row.createdAt,
            startedAt: row.startedAt, endedAt: row.endedAt,
            copies: JobView.Copies(
                total: row.spec.service.replicas, running: wanted.count { !$0.hasEnded },
                completed: wanted.count(where: \.hasEndedWell),
                failed: tasks.count { $0.status.state == .failed || $0.hasEnded && !$0.hasEndedWell }),
            version: row.version, spec: row.spec)
    }

    /// Why a job that is not over does not get on; nil when it does.
    private static func delay(of row: JobRow, _ state: StateView, _ reasons: PlacementReasons) throws -> Reason? {
        switch row.state {
        case .queued where row.waitsFor > 0:
            return Reason(
                .waiting,
                row.waitsFor == 1
                    ? "waiting for another job to finish" : "waiting for \(row.waitsFor) other jobs to finish")
        case .queued:
            if let problem = try quotaProblem(of: row, state) {
                return Reason(.waiting, problem.detail, advice: problem.advice)
            }
            let ahead = try state.jobsAhead(of: row.key)
            let slots = JobQueue.slots(try state.nodes())
            let stuck = try state.jobsWithoutTask().count
            if stuck > 0, try state.runningJobCount() - stuck < slots {
                return Reason(
                    .waiting, "waiting for a node with enough free resources; other jobs are also waiting for one")
            }
            return Reason(
                .waiting,
                "\(ahead == 0 ? "next in the queue" : "\(plural(ahead, "job")) ahead in the queue"); at most "
                    + "\(plural(slots, "job")) can run at a time",
                hint: "use a higher --priority to start a job sooner")
        case .running:
            guard let picture = try AppPicture(state, row.key) else { return nil }
            var reasons = reasons
            let waiting = picture.tasks.first {
                $0.goal == .run && $0.status.pid == nil && $0.status.reason != nil && !$0.hasEndedWell
            }
            return try waiting?.status.reason ?? reasons.reason(for: picture, state)
        default: return nil
        }
    }

    /// Why the quota of its namespace has no room for it now.
    private static func quotaProblem(of row: JobRow, _ state: StateView) throws -> Problem? {
        let namespace = row.key.namespace
        guard let quota = try state.quota(of: namespace) else { return nil }
        let use = try state.use(of: namespace)
        return quota.limits.refusal(in: namespace, before: use, after: use.adding(row.spec, id: row.key.name))
    }

    // MARK: - Writing

    /// What a request that is repeated made the first time. By now that job itself may stand in the way of another.
    /// - Parameter namespace: what others have made with the same key is theirs.
    package func job(madeBy idempotencyKey: String?, in namespace: String) async throws -> Written<JobView>? {
        guard let idempotencyKey, let made = try await backend.state.read({ try $0.job(madeBy: idempotencyKey) }),
            made.job.key.namespace == namespace
        else { return nil }
        return Written(value: try await job(made.job.key), created: true, index: made.index)
    }

    package func runJob(_ request: JobRequest, namespace: String, idempotencyKey: String?) async throws -> Written<
        JobView
    > {
        if let made = try await job(madeBy: idempotencyKey, in: namespace) { return made }
        var spec = request.spec
        // Before the images are looked up, so that a denied registry is not contacted.
        try await backend.enforcePolicies(
            on: .putJob(PutJob(namespace: namespace, name: request.name, spec: spec)), judgesScans: false)
        spec.after = try await followed(spec.after ?? [], in: namespace)
        try await PortConflicts(backend).refuseTakenPorts(of: [spec.service])
        let wish: PullPolicy = request.pull ?? .missing
        let origins: [ServiceSpec] = wish == .always ? [] : try await services(running: spec.service, in: namespace)
        spec.service = try await images.withImageOwners([spec.service], in: namespace, present: origins) { _ in wish }[
            0]
        let pull: PullPolicy = try await images.safePolicy(wish, for: spec.service)
        if origins.isEmpty {
            spec.service.imageDigest = try await images.naming(otherTagsOf: spec.service.image, in: namespace) {
                try await digest(of: spec.service.storedImage, pull)
            }
        }
        spec.service = try await images.chooseOtherImages(
            of: spec.service, in: ObjectKey(namespace: namespace, name: request.name), present: nil,
            pull: pull, images.resolve
        ).service
        try await images.confirmCopies(of: spec.service, besides: origins.filter(Authorization.reachesNode))
        spec.service = try await images.withArchitectures(spec.service)
        return try await enqueue(
            PutJob(namespace: namespace, name: request.name, spec: spec), idempotencyKey: idempotencyKey)
    }

    /// The services with the image and digest of a job. A copy of one keeps that digest, wherever the tag points.
    private func services(running job: ServiceSpec, in namespace: String) async throws -> [ServiceSpec] {
        guard let digest = job.imageDigest else { return [] }
        let rows: [ServiceRow] = try await backend.state.read { try $0.services(namespace: namespace) }
        return rows.filter { !$0.removed && $0.spec.image == job.image && $0.spec.imageDigest == digest }.map(\.spec)
    }

    /// Without installations of models, which have to be complete; nil where no job is left.
    private func followed(_ ids: [String], in namespace: String) async throws -> [String]? {
        for name in ids.compactMap({ InstallationJob.model(of: $0) }) {
            let model: WeightsView = try await InstalledModels(backend).weights(
                ObjectKey(namespace: namespace, name: name))
            try Installations.checkFollowable(model)
        }
        let others = ids.filter { InstallationJob.model(of: $0) == nil }
        return others.isEmpty ? nil : others
    }

    /// As `docker run` does, a job takes the image that is there: short work does not wait for a registry each time.
    private func digest(of image: String, _ pull: PullPolicy) async throws -> String {
        if pull == .never {
            guard let stored = try await images.storedImage(image) else {
                throw ImageChoice.neverPulled(ScopedName(image).name)
            }
            return stored.digest
        }
        if pull == .missing {
            do {
                if let held = try await backend.effects.runtime.held(image: image), held.arrival == nil {
                    return held.digest
                }
            } catch {
                backend.log.debug(
                    "image lookup failed; trying another source", metadata: ["image": "\(image)", "reason": "\(error)"])
            }
        }
        return try await images.resolve(image).digest
    }

    /// The service with the current digests of its images.
    func pinned(_ service: ServiceSpec) async throws -> ServiceSpec {
        var pinned: ServiceSpec = service
        pinned.imageDigest = try await images.resolve(service.storedImage).digest
        for (index, other) in service.otherContainers.enumerated() {
            let digest: String = try await images.resolve(other.spec.storedImage).digest
            pinned.pod?.containers?[index].spec.imageDigest = digest
        }
        return pinned
    }

    /// Queues a job whose spec the daemon wrote, with the image digest in that spec. The namespace's quota applies.
    package func runOwnJob(_ spec: JobSpec, named name: String, in namespace: String) async throws -> ObjectKey {
        var valid: JobSpec = try Validation.job(spec, named: name)
        valid.service.imageDigest = spec.service.imageDigest
        let job: JobView = try await NodeBackend.$isStartingOwnJob.withValue(true) {
            try await enqueue(PutJob(namespace: namespace, name: name, spec: valid), idempotencyKey: nil).value
        }
        return ObjectKey(namespace: job.namespace, name: job.id)
    }

    func enqueue(_ job: PutJob, idempotencyKey: String?) async throws -> Written<JobView> {
        var job: PutJob = job
        // The spec of a schedule has no digests, and its tags could move between the check and the start.
        if job.spec.service.containers.contains(where: { $0.imageDigest == nil }) {
            try await backend.enforcePolicies(on: .putJob(job), judgesScans: false)
            if try await backend.enforcesScans(in: job.namespace) {
                job.spec.service = try await pinned(job.spec.service)
            }
        }
        let (index, _) = try await backend.write(.putJob(job), idempotencyKey: idempotencyKey)
        let view = try await self.job(ObjectKey(namespace: job.namespace, name: "\(job.name)-\(index)"))
        return Written(value: view, created: true, index: index)
    }

    package func cancelJob(_ key: ObjectKey) async throws -> Written<JobView> {
        let id = try await id(of: key)
        let reason = Reason(.stopped, "the job was cancelled")
        let (index, _) = try await backend.write(.endJob(EndJob(job: id, state: .cancelled, reason: reason)))
        return Written(value: try await job(id), created: false, index: index)
    }

    /// Another job with the same spec, but for `change`.
    package func retryJob(_ key: ObjectKey, idempotencyKey: String?, change: JobSpecChange) async throws -> Written<
        JobView
    > {
        if let made = try await job(madeBy: idempotencyKey, in: key.namespace) { return made }
        let id = try await id(of: key)
        guard let row = try await backend.state.read({ try $0.job(id) }) else {
            throw Problem(.notFound, "no job `\(id)`", hint: "run `hivemind job ls` to list the jobs")
        }
        guard row.state.isEnded else {
            throw Problem(.conflict, "job `\(id)` is \(row.state.rawValue)", advice: "\(FixAction(.jobCancel, id))")
        }
        try await backend.state.read { try JobAuthor.permit(retrying: row, backend.grants, in: $0) }
        var spec = row.spec
        spec.after = nil
        return try await enqueue(
            PutJob(namespace: id.namespace, name: row.name, spec: try change(spec), cron: row.cron),
            idempotencyKey: idempotencyKey)
    }

    package func removeJob(_ key: ObjectKey) async throws -> UInt64 {
        try await backend.write(.removeJob(JobChange(job: try await id(of: key)))).index
    }

    private func id(of key: ObjectKey) async throws -> ObjectKey {
        key.sibling(try await job(key).id)
    }
}

/// Throws where the job is not to run so.
package typealias JobSpecChange = @Sendable (JobSpec) throws -> JobSpec
