// SPDX-License-Identifier: Apache-2.0
internal import Model

/// An installation of a model is a job without a row: its state follows from its volumes, and is told as that of any job.
extension Applier {
    /// Notes the event and the end that `change` brings about.
    func notingInstallation<Value>(of model: ObjectKey, _ change: () throws -> Value) throws -> Value {
        let view = StateView(db: db)
        let before = Self.installationState(try view.weightsVolumes(of: model))
        let value = try change()
        let volumes = try view.weightsVolumes(of: model)
        let after = Self.installationState(volumes)
        guard after != before else { return value }
        let job = ObjectKey(namespace: model.namespace, name: InstallationJob.id(of: model.name))
        guard let after else {
            note(.job, job, .deleted)
            if before == .running {
                try happened(
                    .job, job, JobState.cancelled.rawValue,
                    detail: "the installation was cancelled")
            }
            return value
        }
        // One that is tried again begins anew, as other jobs do.
        note(.job, job, after == .running ? .created : .updated)
        if after.isEnded {
            try happened(.job, job, after.rawValue, detail: volumes.compactMap(\.reason).first?.message)
        }
        return value
    }

    /// - Returns: nil when there is no such model.
    private static func installationState(_ volumes: [WeightsVolumeRow]) -> JobState? {
        guard !volumes.isEmpty else { return nil }
        if volumes.allSatisfy({ $0.phase == .ready }) { return .completed }
        return volumes.allSatisfy(\.phase.isOver) ? .failed : .running
    }
}
