// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Logs
package import Model
internal import ModelWeights
internal import Orchestrator
package import Store

/// Jobs: what runs to its end.
extension NodeBackend {
    /// Newest first.
    /// - Parameters:
    ///   - name: of the job or its schedule.
    ///   - limit: of them, at most.
    package func jobs(namespace: String?, name: String?, state: JobState?, limit: Int) async throws -> ItemList<JobView>
    {
        let said = await jobProgress.current()
        let reasons = PlacementReasons(core)
        return try await list { view in
            try Self.listedJobs(
                view, namespace: namespace, name: name, wanted: state, limit: limit, reasons: reasons, said: said)
        }
    }

    /// By its id, or the newest of that name.
    package func job(_ key: ObjectKey) async throws -> JobView {
        let reasons = PlacementReasons(core)
        let found = try await state.read { state -> JobView? in
            // By its id, else the newest of that name.
            guard let row = try state.job(key) ?? state.jobs(namespace: key.namespace, name: key.name, limit: 1).first
            else { return nil }
            var view = try Self.view(row, state)
            if view.reason == nil { view.reason = try Self.delay(of: row, state, reasons) }
            guard row.state == .running, view.copies.running == 0 else { return view }
            var asked = reasons
            return view.waiting(for: try Self.lack(ofJob: row.key, state, &asked))
        }
        guard var view = found else {
            throw Problem(.notFound, "no job `\(key)`", hint: "run `hivemind job ls` to list the jobs")
        }
        if view.startedAt != nil, let said = await progress(of: view) {
            if view.state != .completed { view.progress = said.percent }
            view.progressText = said.text
        }
        return view
    }

    /// A job with the image, variables, secrets, volumes and networks of a service, as for a declared schedule.
    /// - Parameter service: nil for the only one, or the one with the app's name.
    package func jobSpec(of app: ObjectKey, service: String?) async throws -> JobSpec {
        let rows: [ServiceRow] = try await state.read { try $0.services(of: app).filter { !$0.removed } }
        guard !rows.isEmpty else { throw Self.unknownApp(app) }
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

    package static func view(_ row: JobRow, _ state: StateView) throws -> JobView {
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
                return Reason(.waiting, problem.detail, hint: problem.hint)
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

    private func progress(of job: JobView) async -> JobProgress? {
        let key = ObjectKey(namespace: job.namespace, name: job.id)
        // A file is there as long as its container runs.
        if job.spec.progressFile != nil, job.state == .running, let said = await jobProgress.now()[key] { return said }
        return await lastWord(of: key)
    }

    /// What the output of a job said of itself last: `::progress 42 words`.
    private func lastWord(of key: ObjectKey) async -> JobProgress? {
        guard let pattern = try? LinePattern("^::progress ") else { return nil }
        var selection = LogSelection(namespace: key.namespace, targets: [.init(app: key.name)])
        selection.showsEnded = true
        selection.tail = 1
        selection.pattern = pattern
        var last: AppLogLine?
        do {
            for try await lines in try await logs(selection) {
                for line in lines where line.notice == nil && line.at >= last?.at ?? line.at { last = line }
            }
        } catch {
            log.debug("cannot read job progress", metadata: ["job": "\(key)", "error": "\(error)"])
        }
        return last.flatMap { JobProgress($0.text) }
    }

    package func results(ofJob key: ObjectKey) async throws -> JobResults {
        let found = try await job(key)
        let id = ObjectKey(namespace: found.namespace, name: found.id)
        var results = JobResults(job: found.id, state: found.state, copies: found.copies.total, items: [])
        guard found.startedAt != nil else { return results }
        var last: [Int: JobResults.Copy] = [:]
        let tasks = try await state.read { try $0.tasks(app: id) }
        for task in tasks.sorted(by: { $0.sequence < $1.sequence }) {
            let copy = task.replica ?? 1
            last[copy] = JobResults.Copy(
                copy: copy, task: task.id.raw, exitCode: task.status.exitCode)
        }
        results.items = last.values.sorted { $0.copy < $1.copy }
        guard !last.isEmpty else { return results }
        var selection = LogSelection(namespace: id.namespace, targets: [.init(app: id.name)])
        selection.showsEnded = true
        selection.tail = 1
        selection.pattern = try LinePattern("^\(JobResults.mark)")
        for try await lines in try await logs(selection) { results.take(lines) }
        return results
    }

    // MARK: - Writing

    /// What a request that is repeated made the first time. By now that job itself may stand in the way of another.
    /// - Parameter namespace: what others have made with the same key is theirs.
    package func job(madeBy idempotencyKey: String?, in namespace: String) async throws -> Written<JobView>? {
        guard let idempotencyKey, let made = try await state.read({ try $0.job(madeBy: idempotencyKey) }),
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
        try await enforcePolicies(
            on: .putJob(PutJob(namespace: namespace, name: request.name, spec: spec)), judgesScans: false)
        spec.after = try await followed(spec.after ?? [], in: namespace)
        try await refuseTakenPorts(of: [spec.service])
        spec.service = try await withImageOwners([spec.service], in: namespace) { _ in request.pull ?? .missing }[0]
        spec.service.imageDigest = try await digest(of: spec.service.storedImage, request.pull ?? .missing)
        spec.service = try await chooseOtherImages(
            of: spec.service, in: ObjectKey(namespace: namespace, name: request.name), present: nil,
            pull: request.pull ?? .missing, resolve
        ).service
        spec.service = try await withArchitectures(spec.service)
        return try await enqueue(
            PutJob(namespace: namespace, name: request.name, spec: spec), idempotencyKey: idempotencyKey)
    }

    /// Without installations of models, which have to be complete; nil where no job is left.
    private func followed(_ ids: [String], in namespace: String) async throws -> [String]? {
        for name in ids.compactMap({ InstallationJob.model(of: $0) }) {
            let model: WeightsView = try await InstalledModels(self).weights(
                ObjectKey(namespace: namespace, name: name))
            try Installations.checkFollowable(model)
        }
        let others = ids.filter { InstallationJob.model(of: $0) == nil }
        return others.isEmpty ? nil : others
    }

    /// As `docker run` does, a job takes the image that is there: short work does not wait for a registry each time.
    private func digest(of image: String, _ pull: PullPolicy) async throws -> String {
        if pull == .never {
            guard let stored = try await storedImage(image) else { throw Self.neverPulled(ScopedName(image).name) }
            return stored.digest
        }
        if pull == .missing {
            do {
                if let held = try await effects.runtime.held(image: image), held.arrival == nil { return held.digest }
            } catch {
                log.debug(
                    "image lookup failed; trying another source", metadata: ["image": "\(image)", "reason": "\(error)"])
            }
        }
        return try await resolve(image).digest
    }

    func enqueue(_ job: PutJob, idempotencyKey: String?) async throws -> Written<JobView> {
        var job: PutJob = job
        // The spec of a schedule has no digests, and its tags could move between the check and the start.
        if job.spec.service.containers.contains(where: { $0.imageDigest == nil }) {
            try await enforcePolicies(on: .putJob(job), judgesScans: false)
            if try await enforcesScans(in: job.namespace) { job.spec.service = try await pinned(job.spec.service) }
        }
        let (index, _) = try await write(.putJob(job), idempotencyKey: idempotencyKey)
        let view = try await self.job(ObjectKey(namespace: job.namespace, name: "\(job.name)-\(index)"))
        return Written(value: view, created: true, index: index)
    }

    package func cancelJob(_ key: ObjectKey) async throws -> Written<JobView> {
        let id = try await id(of: key)
        let reason = Reason(.stopped, "the job was cancelled")
        let (index, _) = try await write(.endJob(EndJob(job: id, state: .cancelled, reason: reason)))
        return Written(value: try await job(id), created: false, index: index)
    }

    /// Another job with the same spec, but for `change`.
    package func retryJob(_ key: ObjectKey, idempotencyKey: String?, change: JobSpecChange) async throws -> Written<
        JobView
    > {
        if let made = try await job(madeBy: idempotencyKey, in: key.namespace) { return made }
        let id = try await id(of: key)
        guard let row = try await state.read({ try $0.job(id) }) else {
            throw Problem(.notFound, "no job `\(id)`", hint: "run `hivemind job ls` to list the jobs")
        }
        guard row.state.isEnded else {
            throw Problem(.conflict, "job `\(id)` is \(row.state.rawValue)", hint: "hivemind job cancel \(id.name)")
        }
        try await state.read { [grants] in try JobAuthor.permit(retrying: row, grants, in: $0) }
        var spec = row.spec
        spec.after = nil
        return try await enqueue(
            PutJob(namespace: id.namespace, name: row.name, spec: try change(spec), cron: row.cron),
            idempotencyKey: idempotencyKey)
    }

    package func removeJob(_ key: ObjectKey) async throws -> UInt64 {
        try await write(.removeJob(JobChange(job: try await id(of: key)))).index
    }

    private func id(of key: ObjectKey) async throws -> ObjectKey {
        ObjectKey(namespace: key.namespace, name: try await job(key).id)
    }
}

/// Throws where the job is not to run so.
package typealias JobSpecChange = @Sendable (JobSpec) throws -> JobSpec
