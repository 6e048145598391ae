// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// How many replicas a service needs for what they use. Pure.
///
/// More come when they are wanted twice in a row; fewer only when no moment of the last five minutes wanted as many, and half of
/// what is too much at a time: what swings does not make replicas come and go.
public struct AutoscalePlan: Sendable {
    static let calmMilliseconds: Int64 = 300_000
    /// Within it all is as it should be.
    static let tolerance = 0.1
    /// A container that others went before counts once it has run for so long.
    static let loopMilliseconds: Int64 = 60_000

    /// Of one replica.
    public struct Use: Hashable, Sendable {
        /// Of one processor.
        public var cpuPercent: Double
        public var memoryBytes: Int64

        public init(cpuPercent: Double, memoryBytes: Int64) {
            self.cpuPercent = cpuPercent
            self.memoryBytes = memoryBytes
        }
    }

    /// No request has come since then, as far as somebody knew all the time.
    private var quietSince: Timestamp?
    private var wishes: [(at: Timestamp, replicas: Int)] = []
    /// What each node had counted when it last told.
    private var forwarded: [NodeID: Int64] = [:]

    public init() {}

    /// Begins the quiet time anew when a count has moved. Rates are up to twenty seconds behind: by them alone a service would
    /// fall asleep right after a request.
    /// - Parameter counts: all requests that went on to the service until this moment, by the nodes that tell.
    public mutating func note(forwarded counts: [NodeID: Int64]) {
        for (node, count) in counts {
            if count != (forwarded[node] ?? 0) { quietSince = nil }
            forwarded[node] = count
        }
    }

    /// - Parameters:
    ///   - use: of every replica that answers; with none nobody can tell.
    ///   - requestsPerSecond: of all replicas together; with nil nobody can tell, and none is taken away.
    ///   - queue: what the rule's command said, the same for nil.
    ///   - isSettled: no release is on its way, and all replicas answer.
    ///   - mayGrow: no release is on its way, and some replicas work. More may come though others do not answer, as one that is
    ///     overloaded: those that `use` lacks count as if they used nothing, so that none comes for what has just begun.
    ///   - isReleasing: a release is on its way, paused, or rests as a canary. The number stays, also outside the rule's
    ///     limits: with fewer replicas a canary may have none.
    /// - Returns: the new number; nil: it stays. 0: it may sleep, unless somebody is still connected.
    public mutating func next(
        _ rule: AutoscaleRequest, _ resources: Resources, replicas: Int, use: [Use], requestsPerSecond: Double? = nil,
        queue: Double? = nil, isSettled: Bool, mayGrow: Bool = false, isReleasing: Bool = false, now: Timestamp
    ) -> Int? {
        if replicas == 0 {
            // What is woken has its whole idle time: it may take the last job off the queue before the next look.
            quietSince = nil
            return rule.command != nil && (queue ?? 0) > 0 ? 1 : nil
        }
        if isReleasing {
            quietSince = nil
            wishes = []
            return nil
        }
        // Whether it sleeps is another question than how many it takes to work.
        let least = max(rule.min, 1)
        let inside = min(max(replicas, least), rule.max)
        let isQuiet = isQuiet(
            rule.command == nil || queue == 0 ? requestsPerSecond : nil, isSettled: isSettled, now: now)
        guard inside == replicas else {
            wishes = []
            return inside
        }
        if rule.min == 0, isQuiet, let quietSince, now - quietSince >= rule.idle { return 0 }
        let isMeasured = !use.isEmpty || rule.cpuPercent == nil && rule.memoryPercent == nil
        guard isSettled || mayGrow, isMeasured else { return nil }
        let sharing = isSettled ? use.count : max(use.count, replicas)
        let wanted = max(
            Self.wish(rule, resources, replicas: replicas, use, sharing: sharing),
            Self.wish(rule.requestsPerSecond, replicas: replicas, requestsPerSecond),
            Self.wish(rule.perReplica, replicas: replicas, queue))
        // Where some do not answer nobody knows that there are too many.
        let wish = min(max(wanted, isSettled ? least : replicas), rule.max)
        wishes.append((now, wish))
        wishes.removeAll { now - $0.at > Self.calmMilliseconds || $0.at > now }
        let lately = wishes.suffix(2).map(\.replicas)
        if lately.count == 2, let least = lately.min(), least > replicas { return least }
        guard isSettled, let first = wishes.first, now - first.at >= Self.calmMilliseconds * 9 / 10,
            let most = wishes.map(\.replicas).max(), most < replicas
        else { return nil }
        return replicas - max(1, (replicas - most) / 2)
    }

    private mutating func isQuiet(_ requests: Double?, isSettled: Bool, now: Timestamp) -> Bool {
        guard isSettled, requests == 0 else {
            quietSince = nil
            return false
        }
        quietSince = quietSince ?? now
        return true
    }

    /// - Parameters:
    ///   - limit: of one replica; nil where it does not count.
    ///   - sum: of all of them; nil: nobody knows.
    private static func wish(_ limit: Int?, replicas: Int, _ sum: Double?) -> Int {
        guard let limit, limit > 0 else { return 0 }
        guard let sum else { return replicas }
        let wanted = sum / Double(limit)
        return abs(wanted / Double(replicas) - 1) <= tolerance ? replicas : Int(min(wanted.rounded(.up), 1e6))
    }

    /// - Parameter sharing: how many replicas the use is of.
    private static func wish(
        _ rule: AutoscaleRequest, _ resources: Resources, replicas: Int, _ use: [Use], sharing: Int
    ) -> Int {
        func wanted(_ used: Double, _ limit: Double, _ percent: Int?) -> Int {
            guard let percent, limit > 0, !use.isEmpty else { return 0 }
            let ratio = used / Double(sharing) / limit * 100 / Double(percent)
            return abs(ratio - 1) <= tolerance ? replicas : Int((Double(replicas) * ratio).rounded(.up))
        }
        let processors = use.reduce(0) { $0 + $1.cpuPercent }
        let memory = use.reduce(0) { $0 + Double($1.memoryBytes) }
        return max(
            wanted(processors, Double(resources.cpuMillis ?? 1000) / 10, rule.cpuPercent),
            wanted(memory, Double(resources.memoryBytes ?? 0), rule.memoryPercent))
    }
}

extension AutoscalePlan {
    /// Those of a service's tasks whose use counts: they answer, or did and are too busy to. What has yet to begin, or ends again and
    /// again, needs no more replicas for what it uses.
    public static func working(
        _ tasks: [TaskRow], health: [TaskID: TaskHealthRow], now: Timestamp
    ) -> [TaskRow] {
        tasks.filter { task in
            guard task.status.pid != nil, task.status.ready || health[task.id]?.state == .unhealthy else {
                return false
            }
            guard task.status.restarts >= Rollout.restartsUntilCrashLoop, let started = task.status.startedAt else {
                return true
            }
            // A clock that is wrong by more says nothing.
            let ran = now - started
            return ran >= loopMilliseconds || ran < -Rollout.clockDifferenceMilliseconds
        }
    }
}
