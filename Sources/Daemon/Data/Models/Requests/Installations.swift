// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// Installations of models as jobs, `NAME.install`. Each is a view of its model: it has no row, and is there as long as that is.
package enum Installations {
    /// With the command that begins it in our own words.
    package static func own(_ job: JobView, _ model: WeightsView) -> JobView {
        var job = job
        job.spec.service.command = ["hivemind", "model", "install", model.model]
        return job
    }

    package static func job(_ model: WeightsView, index: UInt64) -> JobView {
        own(JobView(installing: model, index: index), model)
    }

    /// Why it is as it is: what each volume that lacks files does or waits for.
    package static func why(_ model: WeightsView) -> WhyView {
        let job = JobView(installing: model, index: 0)
        var answer = "job `\(job.id)` is \(job.state.rawValue)"
        if let reason = job.reason { answer += ": \(reason.message)" }
        let report = FindingReport(findings: findings(model), checked: ["its volumes"])
        return WhyView(kind: "job", name: job.id, answer: answer, report)
    }

    package static func findings(_ model: WeightsView) -> [Finding] {
        model.volumes.compactMap { volume -> Finding? in
            let doing: String
            switch volume.phase {
            case .ready: return nil
            case .waiting: doing = "is waiting until another volume has the files"
            case .fetching: doing = "is downloading from the hub to node `\(volume.node)`"
            case .copying: doing = "is being copied to node `\(volume.node)` from another node"
            case .failed: doing = "has failed"
            }
            // Finding `model_incomplete`: the weights are not completely installed.
            return Finding(
                volume.reason ?? Reason(.waiting, doing),
                Finding.Object("model", namespace: model.namespace, name: model.name),
                code: "model_incomplete", about: "volume \(volume.volume)",
                severity: volume.phase == .failed ? .error : .note)
        }
    }

    /// The queue does not know installations: a job can follow only one that has completed.
    /// - Throws: `conflict` for any other.
    package static func checkFollowable(_ model: WeightsView) throws(Problem) {
        guard !model.isReady else { return }
        let id = InstallationJob.id(of: model.name)
        let job: ObjectKey = ObjectKey(namespace: model.namespace, name: id)
        let next: Hint = model.isUnderWay ? "hivemind job wait \(job.argument)" : "\(FixAction(.jobRetry, job))"
        throw Problem(
            .conflict, "installation `\(id)` has not completed, and a queued job cannot wait for an installation",
            advice: "\(next), then run this job")
    }
}
