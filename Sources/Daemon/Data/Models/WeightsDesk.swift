// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Synchronization

/// How far this node is with the files of models, for whoever asks; and what it is asked to check. In memory alone.
package final class WeightsDesk: Sendable {
    /// At the same time.
    private static let checksMax = 100

    private struct Progress {
        /// Of the files, what is there.
        var bytes: Int64 = 0
        /// What the disk still has to take; nil until that is known.
        var left: Int64?
        /// Of that, what came over the network since it began.
        var arrived: Int64 = 0
        var mark = ContinuousClock.now
        var arrivedAtMark: Int64 = 0
        var bytesPerSecond: Int64 = 0
        /// Why the hub is left alone, and until when.
        var rest: (reason: Reason, until: ContinuousClock.Instant)?

        mutating func measure(_ now: ContinuousClock.Instant) {
            let (seconds, attoseconds) = (now - mark).components
            let milliseconds = seconds * 1_000 + attoseconds / 1_000_000_000_000_000
            guard milliseconds >= 2_000 else { return }
            bytesPerSecond = (arrived - arrivedAtMark) * 1_000 / milliseconds
            (mark, arrivedAtMark) = (now, arrived)
        }
    }

    private struct State {
        var progress: [ObjectKey: Progress] = [:]
        var checks: [ObjectKey: WeightsCheckView] = [:]
        var wanted: Set<ObjectKey> = []
        /// Digests of what comes from hubs now.
        var fetched: Set<String> = []
    }

    private let state = Mutex(State())

    package init() {}

    // MARK: - Files that come

    package func begin(_ volume: ObjectKey) { state.withLock { $0.progress[volume] = Progress() } }
    package func end(_ volume: ObjectKey) { state.withLock { $0.progress[volume] = nil } }

    /// - Parameter isNew: it came now.
    package func add(_ bytes: Int64, to volume: ObjectKey, isNew: Bool) {
        state.withLock { state in
            state.progress[volume]?.bytes += bytes
            // What is lost comes once more.
            if isNew || bytes < 0, let left = state.progress[volume]?.left {
                state.progress[volume]?.left = max(0, left - bytes)
            }
            guard isNew else { return }
            state.progress[volume]?.arrived += bytes
            state.progress[volume]?.measure(.now)
        }
    }

    func wait(for time: Duration, with volume: ObjectKey, because reason: Reason) {
        let until = ContinuousClock.now + time
        state.withLock { $0.progress[volume]?.rest = (reason: reason, until: until) }
    }

    /// What the disk of this node still has to take: for one volume, and for all others that are being filled.
    struct Coming: Hashable, Sendable {
        var own: Int64
        var others: Int64
    }

    /// - Parameter bytes: for this volume, from now on; nil leaves it. Of two that ask at the same time, one sees the other.
    func coming(_ bytes: Int64?, to volume: ObjectKey) -> Coming {
        state.withLock { state in
            if let bytes { state.progress[volume]?.left = bytes }
            var coming = Coming(own: 0, others: 0)
            for (key, progress) in state.progress {
                if key == volume { coming.own = progress.left ?? 0 } else { coming.others += progress.left ?? 0 }
            }
            return coming
        }
    }

    /// - Returns: false when another volume of this node is fetching the same; else the caller does from now on.
    func beginFetching(_ file: WeightsFile, from hub: String) -> Bool {
        guard let digest = file.digest else { return true }
        return state.withLock { $0.fetched.insert("\(hub) \(digest)").inserted }
    }

    /// By whoever began.
    func endFetching(_ file: WeightsFile, from hub: String) {
        guard let digest = file.digest else { return }
        state.withLock { _ = $0.fetched.remove("\(hub) \(digest)") }
    }

    func isFetching(_ file: WeightsFile, from hub: String) -> Bool {
        guard let digest = file.digest else { return false }
        return state.withLock { $0.fetched.contains("\(hub) \(digest)") }
    }

    // MARK: - Checks

    /// Begins one, unless one is under way.
    /// - Throws: `busy`.
    package func want(_ volume: ObjectKey) throws(Problem) {
        let isTaken = state.withLock { state in
            if state.checks[volume]?.isOver == false { return true }
            guard state.checks.values.count(where: { !$0.isOver }) < Self.checksMax else { return false }
            state.checks[volume] = WeightsCheckView()
            state.wanted.insert(volume)
            return true
        }
        guard !isTaken else { return }
        throw Problem(
            .busy, "this node is already verifying \(Self.checksMax) volumes",
            hint: "try again when some of them have finished")
    }

    func takeWanted() -> Set<ObjectKey> {
        state.withLock { state in
            defer { state.wanted = [] }
            return state.wanted
        }
    }

    func checked(_ bytes: Int, of volume: ObjectKey) {
        state.withLock { $0.checks[volume]?.checkedBytes += Int64(bytes) }
    }

    /// What it said first counts.
    package func end(check volume: ObjectKey, damaged: [String] = [], reason: Reason? = nil) {
        state.withLock { state in
            guard state.checks[volume]?.isOver == false else { return }
            state.checks[volume]?.isOver = true
            state.checks[volume]?.damaged = damaged
            state.checks[volume]?.reason = reason
        }
    }

    /// Volumes that are gone need no memory.
    package func keep(only volumes: Set<ObjectKey>) {
        state.withLock { state in state.checks = state.checks.filter { volumes.contains($0.key) } }
    }

    // MARK: - For whoever asks

    package var work: [WeightsWorkView] {
        state.withLock { state in
            let now = ContinuousClock.now
            return Set(state.progress.keys).union(state.checks.keys).sorted().map { volume in
                state.progress[volume]?.measure(now)
                let progress = state.progress[volume]
                var delay: Reason?
                if let rest = progress?.rest, now < rest.until { delay = rest.reason }
                return WeightsWorkView(
                    volume: volume, receivedBytes: progress?.bytes, bytesPerSecond: progress?.bytesPerSecond,
                    leftBytes: progress?.left, check: state.checks[volume], delay: delay)
            }
        }
    }
}

/// What a node does with one volume.
package struct WeightsWorkView: Hashable, Codable, Sendable {
    package var volume: ObjectKey
    package var receivedBytes: Int64?
    package var bytesPerSecond: Int64?
    /// What its disk still has to take; nil until that is known.
    var leftBytes: Int64?
    package var check: WeightsCheckView?
    /// Why nothing comes now.
    package var delay: Reason?
}
