// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import HTTPClient
internal import Model
internal import Programs
internal import Store

/// One caller's share of the state's readers.
private struct CallerReaders: ReaderShare {
    /// Two readers stay free for the daemon and for admins. The limits on connections bound the waiting reads.
    private static let slots: FairSlots = FairSlots(of: "reads", slots: StateMachine.readersMax - 2, perShare: 2)

    let share: String
    let cpu: CPUShare? = CPUShare.current ?? CPUShare.ofStream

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
    private static let turns: FairSlots = FairSlots(of: "requests", slots: 512, perShare: 1)

    /// The caller's namespace, or the caller itself if it is bound to none. Nil for an admin, who has no share.
    package var shareName: String? {
        guard case .user(let group, _) = poolClient else { return nil }
        return namespace ?? group
    }

    /// Runs the handler of a request within all of the caller's shares. Health checks and logins never wait for CPU time.
    /// - Throws: `busy`, or the error of `handler`.
    package func serve<Value: Sendable>(_ handler: () async throws -> Value) async throws -> Value {
        try await CPUShare.paceStream()
        return try await CPUShare.run(for: kind == .anybody ? nil : shareName) { try await withShare(handler) }
    }

    /// Runs the body of a streamed reply within the caller's shares. It may pause at each write, read of the state and `serve`.
    package func stream(_ body: () async throws -> Void) async throws {
        try await CPUShare.stream(for: shareName) { try await withShare(body) }
    }

    /// Runs one such `body` of the share at a time. Use it for work that holds many specs while it waits for further reads.
    package func oneAtATime<Value>(_ body: () async throws -> Value) async throws -> Value {
        guard let share = shareName else { return try await body() }
        // Requests need the slot too, so a stream pauses before it takes it.
        try await CPUShare.paceStream()
        let slot = try await Self.turns.take(for: share, within: nil)
        defer { slot.release() }
        return try await CPUShare.$ofStream.withValue(nil) { try await body() }
    }

    /// Counts the reads of the state and the outgoing HTTP requests of `body` against the caller's share.
    package func withShare<Value>(_ body: () async throws -> Value) async rethrows -> Value {
        guard let share: String = shareName else { return try await body() }
        return try await HTTPClient.$share.withValue(share) {
            try await StateMachine.$readerShare.withValue(CallerReaders(share: share)) { try await body() }
        }
    }
}
