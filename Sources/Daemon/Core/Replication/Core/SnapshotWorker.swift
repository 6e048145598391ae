// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Logging
internal import Model
package import Raft
package import Store
internal import Synchronization

/// The thread that takes, reads, writes and compares whole states, so that nobody else waits for it.
package final class SnapshotWorker: Sendable {
    /// Taking snapshots may use this share of the time, as its reciprocal.
    static let timeShare: Int64 = 20
    /// Entries left in the log behind a snapshot, for members that are a little behind.
    static let entriesKept: UInt64 = 5_000
    /// A snapshot this many entries old is still worth sending.
    package static let ageMax: UInt64 = 1_000

    /// A snapshot for people is taken only if there is room for this many copies: the disk must not get full because of
    /// it.
    static let roomCopies: UInt64 = 2
    static let manualKept = 2

    /// Of the log: what it is cut behind and what members are sent.
    package let store: SnapshotStore
    /// Taken every so often, for people.
    package let scheduled: SnapshotStore
    /// Taken because somebody asked.
    package let manual: SnapshotStore
    private let state: StateMachine
    private let log: Logger
    private let mailbox = Mailbox<@Sendable () -> Void>()
    private let ended = Signal()
    private let hasBegun = Atomic(false)
    /// No routine snapshot is taken before this time.
    private let pauseUntil = Mutex<Int64>(0)
    /// The state is known to be wrong, so no snapshot is taken of it.
    private let isDistrusted = Mutex(false)

    /// - Parameter dataDirectory: in which the others of `store` lie.
    init(store: SnapshotStore, dataDirectory: String, state: StateMachine, log: Logger) throws {
        self.store = store
        scheduled = try SnapshotStore(
            path: "\(dataDirectory)/\(NodeDirectory.scheduledName)", kept: SnapshotSchedule.kept)
        manual = try SnapshotStore(path: "\(dataDirectory)/\(NodeDirectory.manualName)", kept: Self.manualKept)
        self.state = state
        self.log = log
    }

    package func start() {
        hasBegun.store(true, ordering: .relaxed)
        Thread.spawn(named: "state-snapshot") { [self] in
            defer { ended.raise() }
            while true {
                let (jobs, isClosed) = mailbox.take(waitMilliseconds: 60_000)
                for job in jobs { job() }
                if isClosed, jobs.isEmpty { return }
            }
        }
    }

    package func stop() {
        mailbox.close()
        if hasBegun.load(ordering: .relaxed) { ended.wait(seconds: 10) }
    }

    /// Runs `body` on the thread, after what waits there.
    package func run<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            mailbox.put { continuation.resume(with: Result { try body() }) }
        }
    }

    /// Does `body` on the thread, when it gets to it.
    package func put(_ body: @escaping @Sendable () -> Void) { mailbox.put(body) }

    /// Removes all snapshots of a state that is wrong: neither another node nor this one may begin from them.
    func distrust() {
        isDistrusted.withLock { $0 = true }
        put { [self] in
            do {
                for store in [store, scheduled, manual] { try store.forget() }
            } catch {
                log.warning("cannot delete the snapshots of a diverged state", metadata: ["error": "\(error)"])
            }
        }
    }

    /// The state was replaced.
    package func trust() { isDistrusted.withLock { $0 = false } }

    /// On the thread.
    package func take() throws -> SnapshotManifest {
        let began = Clock.monotonic()
        let manifest = try take(into: store, copies: 1)
        let took = Clock.monotonic() - began
        pauseUntil.withLock { $0 = began + took * Self.timeShare }
        return manifest
    }

    /// A node that loses its state's file starts from its newest snapshot, or from the first entry. Either must lead to
    /// the state that it had, which old snapshots and old logs do not.
    func replaceOutdated() {
        put { [self] in
            do {
                let meta: MetaRow = try state.read { try $0.meta() }
                let isOutdated: Bool =
                    store.newest.map { StateMigration.isOld(level: $0.schemaVersion) } ?? (meta.level < .newest)
                if isOutdated, meta.appliedIndex > 0 { _ = try take() }
            } catch {
                log.warning("cannot replace an outdated snapshot", metadata: ["error": "\(error)"])
            }
        }
    }

    /// On the thread: the state as it is now, ready to be read.
    package func fresh() throws -> SnapshotReader {
        try store.reader(of: try take(into: store, copies: Self.roomCopies).name)
    }

    /// On the thread.
    func takeScheduled() throws -> SnapshotManifest { try take(into: scheduled, copies: Self.roomCopies) }

    /// On the thread.
    package func takeManual() throws -> SnapshotManifest { try take(into: manual, copies: Self.roomCopies) }

    private func take(into store: SnapshotStore, copies: UInt64) throws -> SnapshotManifest {
        guard !isDistrusted.withLock({ $0 }) else {
            throw SnapshotError(
                .failed, "cannot create a snapshot: this node's copy of the cluster state differs from the majority",
                hint: "use another node, or try again in a moment, after the copy has been replaced")
        }
        let began = Clock.monotonic()
        let manifest = try store.take(from: state, at: Clock.now(), copies: copies)
        let took = Clock.monotonic() - began
        log.debug(
            "snapshot created",
            metadata: [
                "index": "\(manifest.position.index)", "bytes": "\(manifest.bytes)", "milliseconds": "\(took)",
            ])
        return manifest
    }

    /// A routine snapshot, because enough entries were applied. Skipped if snapshots would take too much of the time.
    func takeByTheWay(then body: @escaping @Sendable (SnapshotManifest) -> Void) {
        guard Clock.monotonic() >= pauseUntil.withLock({ $0 }) else { return }
        put { [self] in
            do {
                body(try take())
            } catch {
                log.warning("cannot create a snapshot; the Raft log keeps growing", metadata: ["error": "\(error)"])
            }
        }
    }
}

/// A snapshot another member sends, on its way into the store.
private final class Reception: SnapshotReception {
    private let worker: SnapshotWorker
    private let receiver: Mutex<SnapshotReceiver>
    private let received: @Sendable (SnapshotManifest) -> Void
    let resumeOffset: UInt64

    init(
        _ receiver: sending SnapshotReceiver, worker: SnapshotWorker,
        received: @escaping @Sendable (SnapshotManifest) -> Void
    ) {
        self.worker = worker
        self.received = received
        resumeOffset = receiver.offset
        self.receiver = Mutex(receiver)
    }

    func write(_ chunk: SnapshotChunk) async throws {
        try await worker.run { [self] in try receiver.withLock { try $0.write(chunk) } }
    }

    func finish() async throws -> SnapshotVerdict {
        let manifest = try await worker.run { [self] in try receiver.withLock { try $0.finish() } }
        received(manifest)
        return .accepted
    }

    // What has arrived stays, and the next attempt goes on after it.
    func abort() async {}
}

extension SnapshotWorker {
    /// Begins to receive what another member offers.
    package func receive(
        _ offer: SnapshotOffer, clusterID: String, received: @escaping @Sendable (SnapshotManifest) -> Void
    ) async throws -> any SnapshotReception {
        try await run { [self] in
            let manifest = try SnapshotManifest(decoding: offer.manifest)
            guard manifest.meta == offer.meta, manifest.bytes == offer.bytes else {
                throw SnapshotError(.damaged, "the snapshot offer does not match its manifest")
            }
            let receiver = try SnapshotReceiver(manifest, into: store, clusterID: clusterID)
            return Reception(receiver, worker: self, received: received)
        }
    }

    /// A snapshot fresh enough to be sent, ready to be read.
    package func source(
        term: UInt64, applied: UInt64, logBase: UInt64, isCurrent: Bool
    ) async throws -> (SnapshotSource, SnapshotMeta) {
        let reader = try await run { [self] in
            var newest = store.newest
            let meta: MetaRow = try state.read { try $0.meta() }
            if isCurrent || newest?.continues(meta) != true
                || newest.map({ $0.position.index < logBase || $0.position.index + Self.ageMax < applied }) ?? true
            {
                newest = try take()
            }
            guard let newest else { throw SnapshotError(.notFound, "no snapshot is available") }
            return try store.reader(of: newest.name)
        }
        let manifest = reader.manifest
        let offer = SnapshotOffer(
            term: term, meta: manifest.meta, bytes: manifest.bytes, manifest: try manifest.encoded())
        let source = SnapshotSource(offer: offer) { [self] offset in
            try await run {
                guard let chunk = try reader.chunk(at: offset) else {
                    throw SnapshotError(.outOfOrder, "the snapshot ends before byte \(offset)")
                }
                return chunk
            }
        }
        return (source, manifest.meta)
    }
}
