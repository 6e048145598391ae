// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
package import Logging
internal import Model
internal import Programs
internal import Synchronization

/// Keeps the `ClockTrust` of this process, and stores it in the data directory. Before `start`, the system clock counts.
package enum TrustedClock {
    private struct Stored: Codable, Sendable {
        var trust: ClockTrust
        /// The monotonic time at which it was written.
        var at: Int64
    }

    private struct State: Sendable {
        var trust: ClockTrust
        var path: String
        var stored: Stored?
        /// The last word of the cluster, which overrules this node's system clock for a while.
        var advisedAt: Int64?
        /// The trusted time at which the system clock began to differ.
        var jumpedAt: Int64?
    }

    private static let adviceMilliseconds: Int64 = 30_000
    private static let saveMilliseconds: Int64 = 3_600_000
    private static let state: Mutex<State?> = Mutex(nil)

    static var jumpedAt: Int64? { state.withLock { $0?.jumpedAt } }

    package static func start(dataDirectory: String, log: Logger) {
        let path: String = "\(dataDirectory)/clock.json"
        let stored: Stored? = readText(path).flatMap { try? JSON.decodeExact(Stored.self, from: Data($0.utf8)) }
        let system: Int64 = WallClock.system - WallClock.monotonic
        var trust: ClockTrust = stored?.trust ?? ClockTrust(boot: ProcessIdentity.boot, offset: system)
        if let stored, trust.boot != ProcessIdentity.boot { trust.rebooted(as: ProcessIdentity.boot, after: stored.at) }
        state.withLock { $0 = State(trust: trust, path: path, stored: stored) }
        tick(log: log)
    }

    /// Reads the system clock. Call it every few seconds; it blocks while it writes the file.
    package static func tick(log: Logger) {
        let isSynchronized: Bool = WallClock.isSynchronized
        change { state, now in
            let system: Int64 = WallClock.system - now
            let isAdvised: Bool = state.advisedAt.map { now - $0 < adviceMilliseconds } ?? false
            guard !isAdvised || abs(system - state.trust.offset) <= ClockTrust.tolerance else { return }
            state.trust.observe(system, isSynchronized: isSynchronized, at: now)
        }
        noteJump(log: log)
        save(log: log)
    }

    /// For a node that has heard the leader's time.
    package static func follow(_ time: Int64) {
        change { state, now in
            state.trust.follow(time - now)
            state.advisedAt = now
        }
    }

    /// For the leader. Each offset is one on which most voters agree, and nil if they do not.
    package static func lead(system: Int64?, trusted: Int64?) {
        change { state, now in
            state.advisedAt = now
            guard let system else { return }
            if let trusted, abs(system - trusted) <= ClockTrust.tolerance { state.trust.follow(trusted) }
            guard abs(system - state.trust.offset) > ClockTrust.tolerance else { return }
            let isOwn: Bool = abs(WallClock.system - now - system) <= ClockTrust.tolerance
            state.trust.observe(system, isSynchronized: isOwn && WallClock.isSynchronized, at: now)
        }
    }

    private static func change(_ body: (inout State, _ monotonic: Int64) -> Void) {
        state.withLock { state in
            guard var known = state else { return }
            body(&known, WallClock.monotonic)
            WallClock.trust(offset: known.trust.offset)
            state = known
        }
    }

    private static func noteJump(log: Logger) {
        let skew: Int64 = WallClock.skew
        guard (skew != 0) != (jumpedAt != nil) else { return }
        change { state, _ in state.jumpedAt = skew == 0 ? nil : WallClock.now }
        if skew == 0 {
            log.notice("the system clock agrees with the cluster's time again")
        } else {
            log.warning(
                "the system clock has jumped; keeping the previous time", metadata: ["seconds": "\(skew / 1000)"])
        }
    }

    private static func save(log: Logger) {
        guard let known = state.withLock({ $0 }) else { return }
        let current: Stored = Stored(trust: known.trust, at: WallClock.monotonic)
        if let old = known.stored, current.at - old.at < saveMilliseconds, current.trust.isLike(old.trust) { return }
        // Also after a failure, so that a full disk causes one attempt an hour.
        change { state, _ in state.stored = current }
        do { try replaceFile(known.path, with: try JSON.encodeExact(current)) } catch {
            log.warning("cannot store the node's time", metadata: ["error": "\(error)"])
        }
    }
}
