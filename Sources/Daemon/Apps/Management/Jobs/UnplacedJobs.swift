// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import Logs
internal import Model
internal import Orchestrator
internal import Store

/// A job whose turn has come runs as far as the state knows. For people it is queued as long as no node has ever taken a copy.
extension Jobs {
    /// Why no node takes it; nil when one has, or is about to.
    static func lack(ofJob key: ObjectKey, _ state: StateView, _ reasons: inout PlacementReasons) throws -> Reason? {
        guard reasons.mayLack(key), let picture = try AppPicture(state, key), picture.job?.state == .running,
            picture.tasks.isEmpty
        else { return nil }
        return try reasons.reason(for: picture, state)
    }

    /// Newest first.
    /// - Parameter wanted: as people see it; nil for any.
    static func listedJobs(
        _ state: StateView, namespace: String?, name: String?, wanted: JobState?, limit: Int,
        reasons: PlacementReasons, said: [ObjectKey: JobProgress]
    ) throws -> [JobView] {
        var reasons = reasons
        var lacks: [ObjectKey: Reason] = [:]
        for (key, _) in try state.jobsWithoutTask() { lacks[key] = try lack(ofJob: key, state, &reasons) }
        var rows = try state.jobs(namespace: namespace, name: name, state: wanted, limit: limit + lacks.count)
        if wanted == .running { rows.removeAll { lacks[$0.key] != nil } }
        if wanted == .queued, !lacks.isEmpty {
            rows += try state.jobs(namespace: namespace, name: name, state: .running).filter { lacks[$0.key] != nil }
            rows.sort { $0.createdAt > $1.createdAt }
        }
        return try rows.prefix(limit).map { row in
            try JobReports.view(row, state, saying: said[row.key]).waiting(for: lacks[row.key])
        }
    }
}

extension JobView {
    /// - Parameter lack: why no node takes it; nil leaves it as it is.
    func waiting(for lack: Reason?) -> JobView {
        guard let lack else { return self }
        var job = self
        job.state = .queued
        job.startedAt = nil
        job.reason = lack
        return job
    }
}
