// SPDX-License-Identifier: Apache-2.0

/// Decides which keys of a controller run when. A key never runs twice at a time, and a change during a run causes one
/// more run. Times are monotonic milliseconds.
package struct WorkQueue<Key: Hashable & Sendable>: Sendable {
    /// The number makes timers of the same millisecond distinct, and fires them in the order in which they were set.
    private typealias Timer = (at: Int64, number: UInt64)

    private enum Phase {
        /// Waits for a worker.
        case due
        case running(isChanged: Bool)
        /// Runs when its timer fires.
        case waiting
        /// Needs no run. It is kept until its pause ends, so that a change cannot run it earlier.
        case resting
    }

    private struct Item {
        let namespace: String
        var phase: Phase = .due
        /// The deadline while it runs.
        var timer: Timer?
        /// No change runs it before this time.
        var earliest: Int64 = .min
        var failures: Int = 0
    }

    private let limits: WorkLimits
    private var items: [Key: Item] = [:]
    /// Sorted by timer.
    private var timers: [(timer: Timer, key: Key)] = []
    private var timersSet: UInt64 = 0
    private var due: [String: ArraySlice<Key>] = [:]
    /// The namespaces with due keys. The one that has waited longest is first.
    private var turns: [String] = []
    private var running: [String: Int] = [:]

    /// Keys that wait for a worker, and not for a timer.
    package private(set) var dueCount: Int = 0
    package private(set) var runningCount: Int = 0

    package init(limits: WorkLimits) { self.limits = limits }

    /// When to call `advance` if nothing else happens before.
    package var wakeAt: Int64? { timers.first?.timer.at }
    package var isEmpty: Bool { items.isEmpty }

    /// Notes that a key has changed. This shortens a timer or a backoff, but not the pause.
    package mutating func add(_ key: Key, namespace: String, now: Int64) {
        guard let item = items[key] else {
            items[key] = Item(namespace: namespace)
            return makeDue(key)
        }
        switch item.phase {
        case .due: break
        case .running: items[key]?.phase = .running(isChanged: true)
        case .waiting, .resting:
            items[key]?.phase = .waiting
            setTimer(of: key, to: min(max(now, item.earliest), item.timer?.at ?? .max))
        }
    }

    /// - Returns: the keys to run now, and the running keys to cancel. An overdue key keeps its worker until `finish`.
    package mutating func advance(to now: Int64) -> (start: [Key], overdue: [Key]) {
        var overdue: [Key] = []
        let fired = timers.prefix { $0.timer.at <= now }.map(\.key)
        timers.removeFirst(fired.count)
        for key in fired {
            items[key]?.timer = nil
            switch items[key]?.phase {
            case .running: overdue.append(key)
            case .waiting: makeDue(key)
            case .resting: items[key] = nil
            case .due, nil: break
            }
        }
        var start: [Key] = []
        while runningCount < limits.workers, let key = takeDue() {
            items[key]?.phase = .running(isChanged: false)
            setTimer(of: key, to: limits.deadline.map { now + Self.milliseconds($0) })
            start.append(key)
        }
        return (start, overdue)
    }

    /// Ends the run of a key.
    /// - Parameter next: nil if the run failed.
    package mutating func finish(_ key: Key, next: NextRun?, now: Int64) {
        guard var item = items[key], case .running(let isChanged) = item.phase else { return }
        runningCount -= 1
        running[item.namespace] = running[item.namespace].flatMap { $0 > 1 ? $0 - 1 : nil }
        item.failures = next == nil ? item.failures + 1 : 0
        // A failing run may change its own key, so a change does not remove the first step of the backoff.
        let pause = next == nil ? max(limits.pause, limits.backoff.lowerBound) : limits.pause
        let delay: Duration =
            switch next {
            case .done: pause
            case .after(let delay): delay
            case nil: min(limits.backoff.lowerBound * (1 << min(item.failures - 1, 20)), limits.backoff.upperBound)
            }
        item.earliest = now + Self.milliseconds(pause)
        item.phase = next == .done && !isChanged ? .resting : .waiting
        items[key] = item
        setTimer(of: key, to: isChanged ? item.earliest : max(item.earliest, now + Self.milliseconds(delay)))
    }

    private mutating func makeDue(_ key: Key) {
        guard let namespace = items[key]?.namespace else { return }
        items[key]?.phase = .due
        if due[namespace] == nil { turns.append(namespace) }
        due[namespace, default: []].append(key)
        dueCount += 1
    }

    /// Gives a worker to the namespace that has the fewest.
    private mutating func takeDue() -> Key? {
        var best: (turn: Int, workers: Int)?
        for (turn, namespace) in turns.enumerated() {
            let workers = running[namespace] ?? 0
            if workers < best?.workers ?? limits.workersPerNamespace { best = (turn, workers) }
            if workers == 0 { break }
        }
        guard let best else { return nil }
        let namespace = turns.remove(at: best.turn)
        let key = due[namespace]?.popFirst()
        if due[namespace]?.isEmpty == false { turns.append(namespace) } else { due[namespace] = nil }
        running[namespace] = best.workers + 1
        dueCount -= 1
        runningCount += 1
        return key
    }

    private mutating func setTimer(of key: Key, to time: Int64?) {
        if let old = items[key]?.timer {
            guard old.at != time else { return }
            timers.remove(at: position(of: old))
        }
        timersSet += 1
        let timer: Timer? = time.map { ($0, timersSet) }
        items[key]?.timer = timer
        if let timer { timers.insert((timer, key), at: position(of: timer)) }
    }

    private func position(of timer: Timer) -> Int {
        var (low, high) = (0, timers.count)
        while low < high {
            let middle = (low + high) / 2
            if timers[middle].timer < timer { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Limited to a year, because a delay may come from a user's setting.
    private static func milliseconds(_ duration: Duration) -> Int64 {
        Int64((min(max(duration, .zero), .seconds(365 * 86_400)) / .milliseconds(1)).rounded(.up))
    }
}
