// SPDX-License-Identifier: Apache-2.0
package import Model

/// Decides when a leader calls its hub, and when the hub's commands run. Times are monotonic milliseconds.
package struct FleetPlan: Sendable {
    package enum Call: Hashable, Sendable {
        case register, heartbeat, status, poll
        case result(String)
    }

    package enum Action: Hashable, Sendable {
        case register, heartbeat
        case status(onlyIfChanged: Bool)
        case poll(waitSeconds: Int)
        /// Brings a command to its stored result; see `CommandRecord.step`.
        case run(Offer)
        case sendResult(String)
        /// The result is not sent again unless the hub offers the command again.
        case close(String)
    }

    package struct Failure: Error, Hashable, Sendable {
        /// Nil without a usable reply.
        package var status: Int?
        package var problem: Problem

        package init(status: Int?, _ problem: Problem) { (self.status, self.problem) = (status, problem) }
    }

    package enum Event: Sendable {
        case succeeded(Call)
        case failed(Call, Failure)
        /// A poll has succeeded.
        case offered([Offer])
        /// No status was sent, because nothing in it has changed.
        case statusUnchanged
        case stateChanged
        case ran(String, hasResult: Bool)
    }

    /// The timing of one kind of call. At most one call of a kind is in flight.
    private struct Pace: Sendable {
        var dueAt: Int64 = .min
        var startedAt: Int64 = 0
        var isInFlight: Bool = false
        var failures: Int = 0
        var failure: Failure?
    }

    private struct Delivery: Sendable {
        var pace = Pace()
        var wasNotFound: Bool = false
        /// When a change ended. Its result waits briefly for a status, so that the hub shows what the result reports.
        var awaitsStatusAfter: Int64?
    }

    private static let heartbeatInterval: Int64 = 30_000
    private static let statusInterval: Int64 = 60_000
    private static let changeInterval: Int64 = 5000
    private static let runningMax: Int = 128
    /// Each read can hold megabytes of logs.
    private static let readingMax: Int = 8
    private static let openMax: Int = 5000
    private static let waitingBytesMax: Int = 64 << 20
    private static let sendingMax: Int = 4
    private static let deliveryAttemptsMax: Int = 100
    /// In the order in which their failures are reported.
    private static let regular: [Call] = [.register, .heartbeat, .poll, .status]

    private var isRegistered: Bool = false
    private var paces: [Call: Pace] = [:]
    private var hasChanged: Bool = false
    private var changeDueAt: Int64 = .min
    /// Polls in a row that the hub has answered immediately, without commands.
    private var idlePolls: Int = 0
    private var lastOffered: Set<String> = []
    private var waiting: [Offer]
    private var running: [String: Offer] = [:]
    private var deliveries: [String: Delivery] = [:]
    /// Open commands that were new in their poll, or that an earlier leader has left.
    private var fresh: Set<String>

    /// - Parameters:
    ///   - unfinished: commands that an earlier leader has started.
    ///   - undelivered: the ids of results that the hub has not confirmed.
    package init(unfinished: [Offer], undelivered: [String]) {
        waiting = unfinished
        fresh = Set(unfinished.map(\.id) + undelivered)
        for id in undelivered { deliveries[id] = Delivery() }
    }

    package var failure: Failure? { Self.regular.lazy.compactMap { self[$0].failure }.first }
    /// Whether the hub sees this cluster and can send it commands.
    package var isHealthy: Bool { isRegistered && self[.heartbeat].failure == nil && self[.poll].failure == nil }

    /// When `next` has work without another event.
    package var wakeAt: Int64? {
        guard isRegistered else { return dueAt(.register) }
        let results: [Call] = sending < Self.sendingMax ? deliveries.keys.map(Call.result) : []
        return ([.heartbeat, .poll, .status] + results).compactMap(dueAt).min()
    }

    package mutating func next(now: Int64) -> [Action] {
        guard isRegistered else { return begin(.register, now) ? [.register] : [] }
        var actions: [Action] = startCommands()
        if begin(.heartbeat, now) { actions.append(.heartbeat) }
        if begin(.status, now) {
            actions.append(.status(onlyIfChanged: self[.status].dueAt > now))
            hasChanged = false
        }
        if begin(.poll, now) {
            // After a failure, a quick reply shows that the link works again.
            actions.append(.poll(waitSeconds: self[.poll].failure == nil ? 25 : 0))
        }
        var free: Int = Self.sendingMax - sending
        for id in free > 0 ? deliveries.keys.sorted() : [] where free > 0 && begin(.result(id), now) {
            actions.append(.sendResult(id))
            free -= 1
        }
        return actions
    }

    package mutating func handle(_ event: Event, now: Int64, using random: inout some RandomNumberGenerator) -> [Action]
    {
        switch event {
        case .stateChanged: hasChanged = true
        case .statusUnchanged:
            self[.status].isInFlight = false
            // Reading a large cluster takes long, and must not keep the leader busy.
            changeDueAt = now + min(max(1000, (now - self[.status].startedAt) * 10), Self.statusInterval)
            releaseResults(now)
        case .offered(let offers): take(offers, now)
        case .ran(let id, let hasResult):
            let isChange: Bool = running.removeValue(forKey: id)?.lane != nil
            guard hasResult else {
                fresh.remove(id)
                break
            }
            var delivery = Delivery()
            if isChange, fresh.contains(id) {
                (delivery.awaitsStatusAfter, delivery.pace.dueAt) = (now, now + 1000)
                (hasChanged, changeDueAt) = (true, now)
            }
            deliveries[id] = delivery
        case .succeeded(.result(let id)): return close(id, now)
        case .succeeded(let call):
            if call == .status {
                changeDueAt = now + Self.changeInterval
                releaseResults(now)
            }
            recover(call, now)
            let interval: Int64 = call == .status ? Self.statusInterval : Self.heartbeatInterval
            self[call].dueAt = now + interval - .random(in: 0...(interval / 10), using: &random)
            guard call == .register else { break }
            isRegistered = true
            self[.register].dueAt = now + 1000
            for call in [Call.heartbeat, .status] where self[call].failure == nil { self[call].dueAt = now }
        case .failed(let call, let failure): return fail(call, failure, now, &random)
        }
        return []
    }

    // MARK: - Calls

    private subscript(call: Call) -> Pace {
        get { if case .result(let id) = call { deliveries[id]?.pace ?? Pace() } else { paces[call] ?? Pace() } }
        set { if case .result(let id) = call { deliveries[id]?.pace = newValue } else { paces[call] = newValue } }
    }

    private var sending: Int { deliveries.values.count { $0.pace.isInFlight } }

    private func dueAt(_ call: Call) -> Int64? {
        let pace: Pace = self[call]
        guard !pace.isInFlight else { return nil }
        return call == .status && hasChanged && pace.failure == nil ? min(pace.dueAt, changeDueAt) : pace.dueAt
    }

    private mutating func begin(_ call: Call, _ now: Int64) -> Bool {
        guard let due = dueAt(call), due <= now else { return false }
        self[call].isInFlight = true
        self[call].startedAt = now
        return true
    }

    /// When the hub is back, the other calls need not wait for the end of their backoff.
    private mutating func recover(_ call: Call, _ now: Int64) {
        if self[call].failure != nil {
            for other in [.heartbeat, .poll, .status] + deliveries.keys.map(Call.result)
            where self[other].failure != nil { self[other].dueAt = now }
        }
        self[call] = Pace()
    }

    private mutating func fail(
        _ call: Call, _ failure: Failure, _ now: Int64, _ random: inout some RandomNumberGenerator
    ) -> [Action] {
        let isDenied: Bool = failure.status == 401 || failure.status == 403
        func pause(after failures: Int) -> Int64 {
            let (first, longest): (Int64, Int64) = isDenied ? (30_000, 300_000) : (1000, 60_000)
            let pause: Int64 = min(first << Int64(min(failures - 1, 10)), longest)
            return pause - .random(in: 0...(pause / 5), using: &random)
        }
        var pace: Pace = self[call]
        (pace.isInFlight, pace.failures, pace.failure) = (false, pace.failures + 1, failure)
        pace.dueAt = now + pause(after: pace.failures)
        self[call] = pace
        if isRegistered, isDenied || failure.status == 404 {
            isRegistered = false
            if isDenied { (self[.register].dueAt, self[.register].failure) = (pace.dueAt, failure) }
        }
        guard case .result(let id) = call else { return [] }
        let isFinal: Bool =
            [400, 409, 410, 413, 422].contains(failure.status ?? 0) || pace.failures >= Self.deliveryAttemptsMax
            || (failure.status == 404 && deliveries[id]?.wasNotFound == true)
        if failure.status == 404 { deliveries[id]?.wasNotFound = true }
        return isFinal ? close(id, now) : []
    }

    // MARK: - Commands

    private mutating func take(_ offers: [Offer], _ now: Int64) {
        let wasHeld: Bool = now - self[.poll].startedAt >= 500 || self[.poll].failure != nil
        recover(.poll, now)
        var open = Set(waiting.map(\.id)).union(running.keys).union(deliveries.keys)
        var bytes: Int = waiting.reduce(0) { $0 + $1.payload.utf8.count }
        var hasNew: Bool = false
        for offer in offers where open.count < Self.openMax && bytes < Self.waitingBytesMax {
            guard open.insert(offer.id).inserted else { continue }
            waiting.append(offer)
            bytes += offer.payload.utf8.count
            guard !lastOffered.contains(offer.id) else { continue }
            fresh.insert(offer.id)
            hasNew = true
        }
        lastOffered = Set(offers.map(\.id))
        idlePolls = wasHeld || !offers.isEmpty ? 0 : idlePolls + 1
        // A hub without long polling is asked less and less often, down to every 10 s.
        let pause: Int64 = min(1000 << Int64(min(max(idlePolls - 1, 0) / 2, 4)), 10_000)
        self[.poll].dueAt = wasHeld || hasNew ? now : now + pause
    }

    private mutating func startCommands() -> [Action] {
        guard running.count < Self.runningMax else { return [] }
        var lanes = Set(running.values.compactMap(\.lane))
        var reading: Int = running.count - lanes.count
        var (actions, rest): ([Action], [Offer]) = ([], [])
        for offer in waiting {
            if running.count < Self.runningMax,
                offer.lane.map({ lanes.insert($0).inserted }) ?? (reading < Self.readingMax)
            {
                running[offer.id] = offer
                if offer.lane == nil { reading += 1 }
                actions.append(.run(offer))
            } else {
                rest.append(offer)
            }
        }
        waiting = rest
        return actions
    }

    private mutating func releaseResults(_ now: Int64) {
        for (id, delivery) in deliveries {
            guard let ended = delivery.awaitsStatusAfter else { continue }
            guard ended <= self[.status].startedAt else {
                changeDueAt = now
                continue
            }
            deliveries[id]?.awaitsStatusAfter = nil
            if delivery.pace.failure == nil { deliveries[id]?.pace.dueAt = now }
        }
    }

    private mutating func close(_ id: String, _ now: Int64) -> [Action] {
        deliveries[id] = nil
        // Only a fresh command may speed up polling, or a hub that offers a command forever would cause a busy loop.
        if fresh.remove(id) != nil {
            idlePolls = 0
            if self[.poll].failure == nil { self[.poll].dueAt = now }
        }
        return [.close(id)]
    }
}
