// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import Logging
internal import Model
internal import NodeMetrics
internal import Replication
internal import ServiceLifecycle
internal import Store

/// Measures the durations of the cluster's jobs and model installations for `/metrics`, on every node.
package struct JobTimer: Service {
    private static let pause: Duration = .milliseconds(250)
    private static let eventsMax: Int = 5000

    private let backend: NodeBackend
    private let durations: DurationHistogram

    package init(backend: NodeBackend, metrics: APIMetrics) {
        self.backend = backend
        let results: [JobState] = JobState.allCases.filter(\.isEnded)
        durations = DurationHistogram(
            "hivemind_job", of: "jobs that ended in the cluster", bounds: [1, 5, 15, 60, 300, 900, 3600, 14400, 86400],
            labels: [false, true].flatMap { isInstallation in results.map { Self.labels($0, isInstallation) } })
        metrics.include { [durations] in durations.text(counter: "hivemind_jobs_ended_total") }
    }

    package func run() async throws {
        let first: UInt64 = try await backend.state.read { try $0.meta().appliedIndex }
        await cancelWhenGracefulShutdown {
            var index: UInt64 = first
            // Installations have no row with a start time, and the row of a job may be deleted when it ends.
            var starts: [ObjectKey: Timestamp] = [:]
            while !Task.isCancelled {
                do {
                    try await backend.waitForIndex(beyond: index, limit: .seconds(60))
                    index = try await observe(after: index, &starts)
                } catch {
                    backend.log.debug("cannot measure job durations", metadata: ["error": "\(failureText(error))"])
                }
                do { try await Task.sleep(for: Self.pause) } catch { return }
            }
        }
    }

    /// - Returns: the index to continue after.
    private func observe(after start: UInt64, _ starts: inout [ObjectKey: Timestamp]) async throws -> UInt64 {
        let (events, steps, index): ([StateEvent], [StateEvent: JobState], UInt64) = try await backend.state.read {
            guard try $0.hasEvents(of: .job, after: start) else { return ([], [:], try $0.meta().appliedIndex) }
            switch try $0.events(after: start, limit: Self.eventsMax) {
            case .compacted(_, let applied): return ([], [:], applied)
            case .events(let all, let through):
                let events: [StateEvent] = all.filter { $0.kind == .job }
                return (events, try $0.jobSteps(of: events), through)
            }
        }
        for event in events {
            let step: JobState? = steps[event]
            let key: ObjectKey = ObjectKey(namespace: event.namespace, name: event.name)
            if step == .running { starts[key] = Clock.now() }
            guard step?.isEnded == true || event.change == .deleted else { continue }
            let seen: Timestamp? = starts.removeValue(forKey: key)
            guard let step else { continue }
            let model: String? = InstallationJob.model(of: key.name)
            let milliseconds: Int64 = try await backend.state.read { view in
                if let job = try view.job(key), let start = job.startedAt, let end = job.endedAt { return end - start }
                let weights: WeightsRow? = try model.flatMap {
                    try view.weights(key.sibling($0))
                }
                return (seen ?? weights?.createdAt).map { Clock.now() - $0 } ?? 0
            }
            durations.observe(Double(max(0, milliseconds)) / 1000, labels: Self.labels(step, model != nil))
        }
        return max(start, index)
    }

    private static func labels(_ result: JobState, _ isInstallation: Bool) -> String {
        "type=\"\(isInstallation ? ManagerJob.installation : "job")\",result=\"\(result.rawValue)\""
    }
}
