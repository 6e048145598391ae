// SPDX-License-Identifier: Apache-2.0
import Model
import Synchronization

@testable import Daemon

extension FakeBackend {
    func jobs(
        namespace: String?, name: String?, state wanted: JobState?, limit: Int
    ) async throws -> ItemList<JobView> {
        state.withLock { state in
            let jobs = state.jobs.filter { (name ?? $0.name, wanted ?? $0.state) == ($0.name, $0.state) }
            return ItemList(items: Array(jobs.prefix(limit)), index: state.index)
        }
    }

    func job(_ key: ObjectKey) async throws -> JobView {
        guard let job = state.withLock({ $0.jobs.last { $0.id == key.name || $0.name == key.name } }) else {
            throw Problem(.notFound, "no job `\(key)`")
        }
        return job
    }

    func progressedJobs(since known: [ObjectKey: JobProgress], namespace: String?) async throws -> [JobView] {
        state.withLock { $0.jobs }.filter { job in
            let key = ObjectKey(namespace: job.namespace, name: job.id)
            return job.state == .running && job.progress != nil && known[key] != JobProgress(job)
        }
    }

    func runJob(_ request: JobRequest, namespace: String, idempotencyKey: String?) async throws -> Written<JobView> {
        state.withLock { state in
            state.index += 1
            state.idempotencyKeys.append(idempotencyKey)
            let job = JobView(
                id: "\(request.name)-\(state.index)", name: request.name, namespace: namespace, state: .queued,
                exitCode: nil, reason: nil, cron: nil, scheduledAt: nil, createdAt: Timestamp(milliseconds: 0),
                startedAt: nil, endedAt: nil,
                copies: .init(total: request.spec.service.replicas, running: 0, completed: 0, failed: 0),
                version: state.index, spec: request.spec)
            state.jobs.append(job)
            return Written(value: job, created: true, index: state.index)
        }
    }

    func cancelJob(_ key: ObjectKey) async throws -> Written<JobView> {
        Written(value: try await job(key), created: false, index: 1)
    }

    func retryJob(_ key: ObjectKey, idempotencyKey: String?, change: JobSpecChange) async throws -> Written<JobView> {
        var again = try await job(key)
        again.spec = try change(again.spec)
        return Written(value: again, created: true, index: 1)
    }

    func results(ofJob key: ObjectKey) async throws -> JobResults {
        let found = try await job(key)
        return JobResults(job: found.id, state: found.state, copies: found.copies.total, items: [])
    }

    func removeJob(_ key: ObjectKey) async throws -> UInt64 { try await job(key).version }

    func crons(namespace: String?) async throws -> ItemList<CronView> {
        state.withLock { ItemList(items: $0.crons, index: $0.index) }
    }

    func cron(_ key: ObjectKey) async throws -> CronView {
        guard let cron = state.withLock({ $0.crons.first { $0.name == key.name } }) else {
            throw Problem(.notFound, "no schedule `\(key)`")
        }
        return cron
    }

    func putCron(_ key: ObjectKey, _ request: CronRequest) async throws -> Written<CronView> {
        state.withLock { state in
            let cron = CronView(
                name: key.name, namespace: key.namespace, schedule: request.schedule, zone: request.zone ?? "UTC",
                overlap: request.overlap ?? .skip, windowMilliseconds: nil, paused: false, nextAt: nil, lastAt: nil,
                lastJob: nil, lastState: nil, createdAt: Timestamp(milliseconds: 0), version: 1, spec: request.spec)
            state.crons.append(cron)
            return Written(value: cron, created: true, index: 1)
        }
    }

    func pauseCron(_ key: ObjectKey, _ paused: Bool) async throws -> Written<CronView> {
        Written(value: try await cron(key), created: false, index: 1)
    }

    func triggerCron(_ key: ObjectKey, idempotencyKey: String?, change: JobSpecChange) async throws -> Written<JobView>
    {
        try await runJob(
            JobRequest(name: key.name, spec: try change(try await cron(key).spec)), namespace: key.namespace,
            idempotencyKey: idempotencyKey)
    }

    func deleteCron(_ key: ObjectKey) async throws -> UInt64 { try await cron(key).version }
}
