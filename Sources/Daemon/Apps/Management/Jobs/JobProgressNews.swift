// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Logs
package import Model
package import ModelWeights
package import Store

/// How far jobs are, for lists and events.
extension NodeBackend {
    /// Running jobs that say something else of how far they are than what is known, with that. It is looked at every second, and
    /// only while somebody asks.
    package func progressedJobs(
        since known: [ObjectKey: JobProgress], namespace: String?, _ installations: RunningInstallations
    ) async throws -> [JobView] {
        let news = await jobProgress.current().filter { key, progress in
            (namespace == nil || key.namespace == namespace) && known[key] != progress
        }
        let installing = try await installations.runningInstallations().filter { job in
            (namespace == nil || job.namespace == namespace)
                && known[ObjectKey(namespace: job.namespace, name: job.id)] != JobProgress(job)
        }
        guard !news.isEmpty else { return installing }
        return try await state.read { view in
            var jobs = installing
            for (key, progress) in news.sorted(by: { $0.key < $1.key }) {
                // It may have ended since.
                guard let row = try view.job(key), row.state == .running else { continue }
                jobs.append(try Self.view(row, view, saying: progress))
            }
            return jobs
        }
    }

    /// - Parameter said: nil when it has not said how far it is.
    package static func view(_ row: JobRow, _ state: StateView, saying said: JobProgress?) throws -> JobView {
        var job = try view(row, state)
        if row.state == .running, let said { (job.progress, job.progressText) = (said.percent, said.text) }
        return job
    }
}
