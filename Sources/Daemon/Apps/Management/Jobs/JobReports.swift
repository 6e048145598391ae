// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import Idioms
package import Logs
package import Model
internal import ModelWeights
internal import Store

/// Reads jobs together with the progress and the results that they print.
package struct JobReports: Sendable {
    private let backend: NodeBackend
    private let logs: AppLogs
    private let jobProgress: JobProgressBoard
    private let installations: RunningInstallations

    package init(_ backend: NodeBackend, logs: AppLogs, local: LocalJobProgress) {
        self.backend = backend
        self.logs = logs
        jobProgress = JobProgressBoard(calls: backend.calls, local: local, log: backend.log)
        installations = RunningInstallations(backend)
    }

    /// Newest first.
    /// - Parameters:
    ///   - name: of the job or its schedule.
    ///   - limit: of them, at most.
    package func jobs(namespace: String?, name: String?, state: JobState?, limit: Int) async throws -> ItemList<JobView>
    {
        let said = await jobProgress.current()
        let reasons = PlacementReasons(backend.core)
        return try await backend.list { view in
            try Jobs.listedJobs(
                view, namespace: namespace, name: name, wanted: state, limit: limit, reasons: reasons, said: said)
        }
    }

    /// By its id, or the newest of that name.
    package func job(_ key: ObjectKey) async throws -> JobView { await withProgress(try await Jobs(backend).job(key)) }

    package func withProgress(_ job: JobView) async -> JobView {
        guard job.startedAt != nil, let said = await progress(of: job) else { return job }
        var view = job
        if view.state != .completed { view.progress = said.percent }
        view.progressText = said.text
        return view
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
            for try await lines in try await logs.read(selection) {
                for line in lines where line.notice == nil && line.at >= last?.at ?? line.at { last = line }
            }
        } catch {
            backend.log.debug("cannot read job progress", metadata: ["job": "\(key)", "error": "\(error)"])
        }
        return last.flatMap { JobProgress($0.text) }
    }

    package func results(ofJob key: ObjectKey) async throws -> JobResults {
        let found = try await Jobs(backend).job(key)
        let id = ObjectKey(namespace: found.namespace, name: found.id)
        var results = JobResults(job: found.id, state: found.state, copies: found.copies.total, items: [])
        guard found.startedAt != nil else { return results }
        var last: [Int: JobResults.Copy] = [:]
        let tasks = try await backend.state.read { try $0.tasks(app: id) }
        for task in tasks.sorted(on: \.sequence) {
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
        for try await lines in try await logs.read(selection) { results.take(lines) }
        return results
    }

    /// Running jobs that say something else of how far they are than what is known, with that. It is looked at every second, and
    /// only while somebody asks.
    package func progressedJobs(since known: [ObjectKey: JobProgress], namespace: String?) async throws -> [JobView] {
        let news = await jobProgress.current().filter { key, progress in
            (namespace == nil || key.namespace == namespace) && known[key] != progress
        }
        let installing = try await installations.runningInstallations().filter { job in
            (namespace == nil || job.namespace == namespace)
                && known[ObjectKey(namespace: job.namespace, name: job.id)] != JobProgress(job)
        }
        guard !news.isEmpty else { return installing }
        return try await backend.state.read { view in
            var jobs = installing
            for (key, progress) in news.sorted(on: \.key) {
                // It may have ended since.
                guard let row = try view.job(key), row.state == .running else { continue }
                jobs.append(try Self.view(row, view, saying: progress))
            }
            return jobs
        }
    }

    /// - Parameter said: nil when it has not said how far it is.
    static func view(_ row: JobRow, _ state: StateView, saying said: JobProgress?) throws -> JobView {
        var job = try Jobs.view(row, state)
        if row.state == .running, let said { (job.progress, job.progressText) = (said.percent, said.text) }
        return job
    }
}
