// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import Findings
internal import Model
internal import ModelWeights
internal import Orchestrator
internal import Store

extension Why {
    /// So many of those before it are named.
    private static let namedMax = 10

    /// Why a job has yet to start, does not get on or ended as it did.
    func whyJob(_ key: ObjectKey, visible: String?) async throws -> WhyView {
        if let name = InstallationJob.model(of: key.name) {
            return Installations.why(
                try await InstalledModels(backend).weights(key.sibling(name)))
        }
        let job: JobView = try await Jobs(backend).job(key)
        let id = ObjectKey(namespace: job.namespace, name: job.id)
        let object = Finding.Object("job", id)
        var report: FindingReport = try await diagnoses.findings(
            in: FindingScope(apps: [id], visibleNamespace: visible))
        report.findings = FindingMerge.selected(report.findings) { $0.concerns(object) && job.state != .completed }
        let reason: Reason? = job.reason
        let isExplained: Bool = report.findings.contains { $0.severity == .error }
        if let reason, !isExplained, job.state != .completed {
            report.findings.append(Finding(reason, object, severity: job.state == .failed ? .error : .note))
        }
        // A job that finds no node has had its turn.
        // Finding `job_queued`: a job waits for other jobs.
        report.findings += try await backend.state.read { state -> [WhyView.Item] in
            try state.job(id)?.state == .queued ? Self.turn(of: id, priority: job.spec.priority, state) : []
        }.compactMap { item in
            item.reason.map { Finding($0, object, code: "job_queued", about: item.about, severity: .note) }
        }
        let summary: String = "job `\(job.id)` is \(job.state.rawValue)"
        return WhyView(
            kind: "job", name: job.id, answer: reason.map { "\(summary): \($0.message)" } ?? summary, summary: summary,
            report)
    }

    private static func turn(of key: ObjectKey, priority: Int, _ state: StateView) throws -> [WhyView.Item] {
        let followed = try state.jobsFollowed(by: key)
        guard followed.isEmpty else {
            return try followed.map { other in
                let state = try state.job(other)?.state.rawValue ?? "gone"
                return WhyView.Item(
                    about: "job \(other.name)", reason: Reason(.waiting, "must finish first and is \(state)"))
            }
        }
        if let cron = try state.job(key)?.cron,
            let run = try state.endingRun(of: key.sibling(cron))
        {
            let reason = Reason(.waiting, "has finished, but the next run waits for its containers to stop")
            return [WhyView.Item(about: "job \(run)", reason: reason)]
        }
        // Names of another namespace are its own business.
        return try state.jobs(before: key, limit: namedMax).map { other in
            let isOwn = other.job.namespace == key.namespace
            return WhyView.Item(
                about: isOwn ? "job \(other.job.name)" : "a job in another namespace",
                reason: Reason(
                    .waiting,
                    other.priority > priority
                        ? "is ahead in the queue because it has priority \(other.priority)"
                        : "is ahead in the queue because it was submitted earlier")
            )
        }
    }
}
