// SPDX-License-Identifier: Apache-2.0

internal import Model
internal import Store

/// What was asked to run and what became of it, from what is committed: a request makes one job however often it is said, and
/// each job begins once, ends once and is never lost; no time of a schedule is.
struct JobBooks {
    /// Requests by their ids that have made no job yet, and the jobs of the others.
    private var unanswered: Set<String> = []
    private var made: [String: UInt64] = [:]
    private var open: [ObjectKey: JobRow] = [:]
    private var ended: [ObjectKey: JobState] = [:]
    private var lastTimes: [ObjectKey: Timestamp] = [:]

    var endedCount: Int { ended.count }

    mutating func ask(_ request: String) { unanswered.insert(request) }

    func isAnswered(_ request: String) -> Bool { made[request] != nil }

    /// - Parameter version: of the job that this request made, as its client is told.
    mutating func answer(_ request: String, _ version: UInt64) -> Violation? {
        if let job = made[request], job != version {
            return Violation(.jobsOnce, "request \(request) made the jobs \(job) and \(version)")
        }
        made[request] = version
        unanswered.remove(request)
        return nil
    }

    /// - Parameter row: nil when it is gone.
    /// - Returns: whether it has ended just now.
    mutating func follow(_ key: ObjectKey, _ row: JobRow?) throws(Violation) -> Bool {
        guard let row else {
            guard let lost = open.removeValue(forKey: key) else { return false }
            throw Violation(.jobsOnce, "job \(key) was lost while it was \(lost.state.rawValue)")
        }
        if let state = ended[key] {
            guard row.state != state else { return false }
            throw Violation(.jobsOnce, "job \(key) was \(state.rawValue) and is \(row.state.rawValue)")
        }
        if let old = open[key] {
            if old.startedAt != nil, old.startedAt != row.startedAt {
                throw Violation(.jobsOnce, "job \(key) began at \(old.startedAt?.description ?? "-") and again")
            }
        } else if let cron = row.cron, let at = row.scheduledAt {
            let schedule = ObjectKey(namespace: key.namespace, name: cron)
            // They come due every minute.
            if let last = lastTimes[schedule], at <= last || at > last + 60_000 {
                throw Violation(.jobsOnce, "schedule \(schedule) made a job for \(last) and the next one for \(at)")
            }
            lastTimes[schedule] = at
        }
        open[key] = row.state.isEnded ? nil : row
        if row.state.isEnded { ended[key] = row.state }
        return row.state.isEnded
    }

    /// Some job that has been there for so long without an end, or a request that made none.
    func unfinished(after milliseconds: Int64, now: Timestamp) -> String? {
        if let job = open.values.first(where: { now - $0.createdAt > milliseconds }) {
            return "job \(job.key) is still \(job.state.rawValue), one of \(open.count)"
        }
        return unanswered.min().map { "request \($0) has made no job yet" }
    }
}
