// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import HTTPClient
internal import Model
internal import Store

/// One caller's share of the state's readers.
private struct CallerReaders: ReaderShare {
    /// Two readers stay free for the daemon and for admins. The limits on connections bound the waiting reads.
    private static let slots: FairSlots = FairSlots(
        of: "reads",
        limits: FairQueue.Limits(
            slots: StateMachine.readersMax - 2, slotsPerShare: 2, waitingPerShare: .max, waiting: .max))

    let share: String
    let cpu: CPUShare? = CPUShare.current

    func measure<Value>(_ read: () throws -> Value) throws -> Value {
        guard let cpu else { return try read() }
        return try cpu.measure(read)
    }

    func use<Value: Sendable>(_ read: @Sendable () async throws -> Value) async throws -> Value {
        let own = try await cpu?.takeReadSlot()
        defer { own?.release() }
        return try await Self.slots.withSlot(for: share, within: nil) { try await read() }
    }
}

extension Caller {
    private static let turns: FairSlots = FairSlots(
        of: "requests", limits: FairQueue.Limits(slots: 512, slotsPerShare: 1, waitingPerShare: .max, waiting: .max))

    /// The caller's namespace, or the caller itself if it is bound to none. Nil for an admin, who has no share.
    package var shareName: String? {
        guard case .user(let group, _) = poolClient else { return nil }
        return namespace ?? group
    }

    /// Runs the handler of a request within all of the caller's shares. Health checks and logins never wait for CPU time.
    /// - Throws: `busy`, or the error of `handler`.
    package func serve<Value: Sendable>(_ handler: () async throws -> Value) async throws -> Value {
        try await CPUShare.run(for: kind == .anybody ? nil : shareName) { try await withShare(handler) }
    }

    /// Runs one such `body` of the share at a time. Use it for work that holds many specs while it waits for further reads.
    package func oneAtATime<Value>(_ body: () async throws -> Value) async throws -> Value {
        guard let share = shareName else { return try await body() }
        let slot = try await Self.turns.take(for: share, within: nil)
        defer { slot.release() }
        return try await body()
    }

    /// Counts the reads of the state and the outgoing HTTP requests of `body` against the caller's share.
    package func withShare<Value>(_ body: () async throws -> Value) async rethrows -> Value {
        guard let share: String = shareName else { return try await body() }
        return try await HTTPClient.$share.withValue(share) {
            try await StateMachine.$readerShare.withValue(CallerReaders(share: share)) { try await body() }
        }
    }
}
