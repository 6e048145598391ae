// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
package import Model

/// Decides which work the leader starts and cancels. Pure. Times are monotonic milliseconds, so a wrong clock delays nothing.
package struct SourceSchedule: Sendable {
    package enum Slot: Hashable, Sendable {
        /// Lists the branches of a source's repository.
        case check(ObjectKey)
        /// Deploys or removes an app.
        case change(ObjectKey)
    }

    package struct Work: Sendable {
        package let slot: Slot
        package let source: Source
        let startedAt: Int64
    }

    private static let checksMax: Int = 8
    private static let changesMax: Int = 4
    private static let delayMin: Int64 = 1_000
    /// A newer commit cancels a deploy that has run for this long. The next deploy is not cancelled, so that one finishes.
    private static let patienceMilliseconds: Int64 = 30_000

    private var running: [Slot: Work] = [:]
    private var endedAt: [Slot: Int64] = [:]
    private(set) var requested: Set<ObjectKey> = []
    /// The start time of the deploy that a newer commit has cancelled.
    private var superseded: [Slot: Int64] = [:]

    /// When the last `step` must be repeated, unless a source changes or some work ends before.
    package private(set) var wakeAt: Int64?

    package init() {}

    package mutating func requestCheck(of key: ObjectKey) { requested.insert(key) }

    package mutating func end(_ slot: Slot, now: Int64) {
        if superseded[slot] != running[slot]?.startedAt { superseded[slot] = nil }
        (running[slot], endedAt[slot]) = (nil, now)
    }

    /// Work counts as running until `end`, also after it was cancelled.
    package mutating func step(_ sources: [Source], paused: Set<ObjectKey>, now: Int64) -> (
        start: [Work], cancel: [Slot]
    ) {
        var cancel: [Slot] = []
        for work in running.values where isObsolete(work, sources.first { $0.id == work.source.id }, now: now) {
            cancel.append(work.slot)
        }
        var due: [Work] = []
        var known: [Slot: Int64] = [:]
        var times: [Int64] = running.values.filter { !$0.isCheck }.map { $0.startedAt + Self.patienceMilliseconds }
        for source in sources {
            for slot in [Slot.check(source.key)] + source.deployments.map({ Slot.change($0.app) }) {
                known[slot] = endedAt[slot]
                guard running[slot] == nil, let delay = delay(of: slot, source, paused) else { continue }
                if let time = endedAt[slot].map({ $0 + max(delay, Self.delayMin) }), time > now {
                    times.append(time)
                    continue
                }
                due.append(Work(slot: slot, source: source, startedAt: now))
            }
        }
        endedAt = known
        requested.formIntersection(sources.map(\.key))
        superseded = superseded.filter { [running] in known[$0.key] != nil || running[$0.key] != nil }
        var start: [Work] = []
        for work in due.sorted(by: { (known[$0.slot] ?? .min) < (known[$1.slot] ?? .min) }) where hasCapacity(for: work)
        {
            running[work.slot] = work
            if case .check(let key) = work.slot { requested.remove(key) }
            if !work.isCheck { times.append(now + Self.patienceMilliseconds) }
            start.append(work)
        }
        wakeAt = times.filter { $0 > now }.min()
        return (start, cancel)
    }

    /// The time from the end of a slot's work to its next start; nil if it has nothing to do.
    private func delay(of slot: Slot, _ source: Source, _ paused: Set<ObjectKey>) -> Int64? {
        switch slot {
        case .check(let key):
            guard !source.isDeleting else { return nil }
            if source.checkedRevision != source.revision || requested.contains(key) { return 0 }
            return min(source.settings.intervalMilliseconds, source.checkFailure == nil ? .max : 60_000)
        case .change(let app):
            guard let deployment: Deployment = source[app] else { return nil }
            if deployment.phase == .removing { return deployment.failure == nil ? 0 : 10_000 }
            return source.isChecked ? deployment.delay(revision: source.revision, isPaused: paused.contains(app)) : nil
        }
    }

    private mutating func isObsolete(_ work: Work, _ source: Source?, now: Int64) -> Bool {
        guard let source, source.revision == work.source.revision else { return true }
        guard case .change(let app) = work.slot else { return false }
        guard let deployment: Deployment = source[app], deployment.phase == work.source[app]?.phase else { return true }
        guard deployment.run != nil, deployment.head != nil, deployment.head != deployment.attempted,
            now - work.startedAt >= Self.patienceMilliseconds, superseded[work.slot] == nil
        else { return false }
        superseded[work.slot] = work.startedAt
        return true
    }

    /// Previews leave capacity for production. The common limits are twice as high for a namespace's first work of a kind, so that
    /// the hung work of others does not delay it.
    private func hasCapacity(for work: Work) -> Bool {
        let alike: [Work] = running.values.filter { $0.isCheck == work.isCheck }
        let limit: Int = work.isCheck ? Self.checksMax : Self.changesMax
        let own: [Work] = alike.filter { $0.source.key.namespace == work.source.key.namespace }
        let factor: Int = own.contains { $0.isPreview == work.isPreview } ? 1 : 2
        guard own.count < limit - 1, alike.count < factor * limit else { return false }
        return !work.isPreview || alike.count(where: \.isPreview) < factor * 2
    }
}

extension SourceSchedule.Work {
    fileprivate var isCheck: Bool { slot == .check(source.key) }
    fileprivate var isPreview: Bool { !isCheck && slot != .change(source.key) }
}
