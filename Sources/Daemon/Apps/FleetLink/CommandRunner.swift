// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FleetProtocol
internal import HTTPAPI
internal import Model
internal import Store

/// Brings a command to its result, and makes its change at most once, whichever leaders work on it.
///
/// The record names an idempotency key before the change is made with that key. A later attempt writes the record with the
/// same key. The state machine applies only the first of the two writes. So either the later attempt gets the outcome of
/// the change, or the change can never be made with that key, not even by a deposed leader that is still running.
struct CommandRunner: Sendable {
    private static let changeAttemptsMax: Int = 3
    private static let attemptsMax: Int = 6
    /// The state machine keeps a key for an hour, and for 100,000 log entries.
    private static let keyMilliseconds: Int64 = 1_800_000
    private static let keyEntries: UInt64 = 50_000

    let backend: NodeBackend
    let hub: HubConnection
    let records: CommandRecords
    var work: CommandWork

    /// - Throws: when the command has no result yet. It continues when the hub offers it again, or on the next leader.
    func run(_ offer: Offer) async throws -> CommandResult {
        var failures: [Problem] = []
        while true {
            do {
                return try await attempt(
                    offer, givingUpWith: failures.count < Self.changeAttemptsMax ? nil : failures.last)
            } catch let problem as Problem {
                failures.append(problem)
                // A write that timed out may still create the record.
                let isInDoubt: Bool = failures.contains { $0.code == .timeout }
                if failures.count == Self.attemptsMax {
                    guard !isInDoubt, [.noSpace, .conflict].contains(problem.code),
                        try await records.read(offer.id) == nil
                    else { throw problem }
                    return .failure("cannot record the command, so it was not run: \(problem.detail)")
                }
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    private func attempt(_ offer: Offer, givingUpWith problem: Problem?) async throws -> CommandResult {
        let stored: CommandRecords.Stored? = try await records.read(offer.id)
        switch CommandRecord.step(for: offer, from: hub.link.url, record: stored?.value, hubNow: hub.hubNow) {
        case .answer(let result): return result
        case .read:
            return try await withCurrentGrant { try await $0.read(offer) }
        case .start:
            let record = CommandRecord(offer, hub: hub.link.url, key: Self.newKey())
            let version: UInt64 = try await records.write(
                record, id: offer.id, offer: offer, over: stored?.version
            ).index
            return try await store(await change(offer, record), of: offer, in: record, over: version)
        case .resume:
            guard let stored else { preconditionFailure("command \(offer.id) is resumed without a record") }
            return try await resume(offer, stored, givingUpWith: problem)
        }
    }

    private func resume(_ offer: Offer, _ stored: CommandRecords.Stored, givingUpWith problem: Problem?) async throws
        -> CommandResult
    {
        // A `request` can have effects outside the Raft log, which no key guards.
        guard offer.type != CommandType.request.rawValue, Clock.now() - stored.updatedAt < Self.keyMilliseconds,
            backend.appliedIndex < stored.version + Self.keyEntries
        else {
            let result: CommandResult = .failure(
                "the command was interrupted, so its outcome is unknown; it was not run again")
            return try await store(result, of: offer, in: stored.value, over: stored.version)
        }
        var record: CommandRecord = stored.value
        record.key = Self.newKey()
        let outcome: Result<Applied.Effect, Problem>
        do {
            let written = try await records.write(
                record, id: offer.id, offer: offer, over: stored.version, request: stored.value.key)
            outcome = .success(written.effect)
        } catch let refusal as Problem where !refusal.isTransient { outcome = .failure(refusal) }
        guard let current = try await records.read(offer.id),
            current.value.key == record.key || current.version == stored.version
        else { throw Problem(.busy, "another node has taken over the command") }
        let result: CommandResult
        if current.value.key != record.key {
            result = try await work.follow(offer, outcome, until: deadline(offer))
        } else if let problem {
            result = .failure(problem)
        } else {
            result = record.expiresAt > hub.hubNow ? try await change(offer, record) : .expired(at: record.expiresAt)
        }
        return try await store(result, of: offer, in: current.value, over: current.version)
    }

    private func change(_ offer: Offer, _ record: CommandRecord) async throws -> CommandResult {
        try await withCurrentGrant { try await $0.change(offer, key: record.key, until: deadline(offer)) }
    }

    private func store(_ result: CommandResult, of offer: Offer, in record: CommandRecord, over version: UInt64)
        async throws -> CommandResult
    {
        // A request that was cancelled has failed for a reason that is not the command's.
        try Task.checkCancellation()
        var (result, record) = (result, record)
        result.timestamp = Clock.now()
        record.result = result
        // A record is not encrypted, and a reply can be large or confidential.
        if offer.type == CommandType.request.rawValue { record.result?.output = nil }
        try await records.write(record, id: offer.id, over: version)
        return result
    }

    /// No command may start with the rights of a link that an admin has just replaced or deleted.
    private func withCurrentGrant(_ body: (CommandWork) async throws -> CommandResult) async throws -> CommandResult {
        guard let link: StoredLink = try await StoredLink.read(backend)?.value, link.key == hub.link.key else {
            throw CancellationError()
        }
        var current: CommandWork = work
        do {
            current.caller = try await backend.state.read { try HubGrants.caller(of: link, backend.grants, in: $0) }
        } catch let problem as Problem where problem.code == .forbidden { return .failure(problem) }
        return try await body(current)
    }

    private func deadline(_ offer: Offer) -> Int64 {
        Clock.monotonic() + offer.timeLimitMilliseconds(hubNow: hub.hubNow)
    }

    private static func newKey() -> String { "fleet \(newID())" }
}

extension Problem {
    /// Whether the same request may succeed in a moment.
    var isTransient: Bool { [.busy, .noLeader, .timeout, .noSpace, .runtimeUnavailable].contains(code) }
}
