// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Logging
package import Model
package import Orchestrator
package import Raft
internal import RaftLog
internal import Store
internal import Synchronization

/// The one owner of the applied state and of what follows from it: a thread that blocks on SQLite so that consensus does
/// not have to.
///
/// `@unchecked Sendable`: `core` and the variables beside it are touched by the thread alone, after `start`; the rest is
/// immutable or behind a Mutex.
package final class StateOwner: @unchecked Sendable {
    package enum Job: Sendable {
        case event(NodeCore.Event)
        case committed(Committed)
        case install(Install)
        /// Agreed entries a member told this observer of; what is here already is skipped.
        case followed([Entry])
        /// The same for a whole state. Forced: this state belongs to another history, so that it is replaced by one
        /// that ends earlier, too.
        case replace(SnapshotMeta, isForced: Bool)
    }

    /// Where effects go. Called on the thread, in order.
    package struct Sinks: Sendable {
        /// Outside of the core.
        package var node: CoreOwner.Sinks
        package var propose: @Sendable ([Proposal]) -> Void
        package var applied: @Sendable (UInt64) -> Void
        var touched: @Sendable (Touched?) -> Void
        var installed: @Sendable (Install) -> Void
        var compare: @Sendable (StatePicture) -> Void
        package var checkpoint: @Sendable (UInt64) -> Void
        /// Of an observer: the members its state names.
        package var members: @Sendable (ConfigurationPoint) -> Void
        /// The log of this node, an observer until now, begins here, durably.
        package var begin: @Sendable (LogPosition, ConfigurationPoint) throws -> Void
    }

    package struct Status: Sendable {
        /// Of the entries whose results were given out, none after this index has changed an app.
        package var appsChangedThrough: UInt64 = 0
        package var isCaughtUp: Bool = false
        package var isAdopted: Bool = false
        /// The node applies no more: it met a command it does not know.
        package var halted: String?
        /// The disk of the state is full.
        var isOutOfSpace: Bool = false
        /// Batches of entries.
        package var applies: WorkTotals = WorkTotals()
    }

    /// Entries of one transaction.
    static let batchEntriesMax = 256
    static let retryMilliseconds: Int64 = 1_000
    private static let hurryMilliseconds: Int64 = 100

    private var core: NodeCore
    /// Nil unless this node observes: its id, should it become a member.
    private var observer: MemberID?
    /// The members may have changed since they were looked at.
    private var looksAtMembers = true
    /// Committed and not applied, because the disk is full.
    private var held: [Entry] = []
    private var retryAt: Int64 = 0
    private var pace: ApplyPace = ApplyPace()
    /// Until this time, committed entries do not gather.
    private let hurriesUntil: Atomic<Int64> = Atomic(0)
    private let mailbox = Mailbox<Job>()
    private let shared = Mutex(Status())
    private let placed = Mutex<[ObjectKey: Reason]>([:])
    private let ended = Signal()
    private let hasBegun = Atomic(false)
    private let state: StateMachine
    private let writer: LogWriter
    private let snapshots: SnapshotStore
    private let proposals: Proposals
    private let log: Logger
    private let sinks: Mutex<Sinks?> = Mutex(nil)

    /// - Parameter observer: the node's member id when it is none yet.
    init(
        core: NodeCore, observer: MemberID?, state: StateMachine, writer: LogWriter, snapshots: SnapshotStore,
        proposals: Proposals,
        log: Logger
    ) {
        self.core = core
        self.observer = observer
        self.state = state
        self.writer = writer
        self.snapshots = snapshots
        self.proposals = proposals
        self.log = log
        proposals.replaced(through: core.appliedIndex)
    }

    package var status: Status { shared.withLock { $0 } }
    package var placements: [ObjectKey: Reason] { placed.withLock { $0 } }

    package func connect(_ sinks: Sinks) { self.sinks.withLock { $0 = sinks } }

    package func start() {
        hasBegun.store(true, ordering: .relaxed)
        Thread.spawn(named: "state-apply") { self.loop() }
    }

    package func stop() {
        mailbox.close()
        // When the node's start failed before this thread began, there is nothing to wait for.
        if hasBegun.load(ordering: .relaxed) { ended.wait(seconds: 5) }
    }

    /// Drops the receivers of its effects, after `stop`: they hold a reference to this in turn.
    package func disconnect() { sinks.withLock { $0 = nil } }

    package func put(_ job: Job) { mailbox.put(job) }

    /// - Parameter canWait: the entries may gather with later ones, as `ApplyPace` decides.
    func put(_ committed: Committed, canWait: Bool) {
        let isAwaited: Bool = Clock.monotonic() < hurriesUntil.load(ordering: .relaxed)
        mailbox.put(.committed(committed), canWait: canWait && !isAwaited)
    }

    /// A request on this node waits for entries to be applied, so none gather for a while.
    func hurry() {
        let now: Int64 = Clock.monotonic()
        let wasHurried: Bool = now < hurriesUntil.exchange(now + Self.hurryMilliseconds, ordering: .relaxed)
        if !wasHurried { mailbox.nudge() }
    }

    // MARK: - The thread

    private func loop() {
        defer { ended.raise() }
        guard let sinks = sinks.withLock({ $0 }) else { return }
        do {
            while true {
                let (jobs, isClosed) = nextJobs()
                if isClosed, jobs.isEmpty { return }
                if !held.isEmpty, Clock.monotonic() >= retryAt { try apply([], sinks) }
                if jobs.isEmpty {
                    if core.isDue(at: Clock.now()) { try step(.tick, sinks) }
                } else {
                    try work(jobs, sinks)
                }
                if looksAtMembers, held.isEmpty {
                    // Votes are not in the rows of nodes, so a change of them has to be reported separately.
                    sinks.node.nodes()
                    if let observer { try lookAtMembers(observer, sinks) } else { looksAtMembers = false }
                }
                publish()
            }
        } catch {
            sinks.node.fail(
                DaemonError(
                    "cannot write the cluster state: \(error)", hint: "check the disk, then start the daemon again"))
        }
    }

    private func nextJobs() -> (items: [Job], isClosed: Bool) {
        let pause: Int64 = pace.pause(at: Clock.monotonic())
        guard pause > 0 else { return mailbox.take(waitMilliseconds: wait()) }
        mailbox.wait(milliseconds: min(pause, wait()), isPatient: true)
        return mailbox.takeAll()
    }

    private func wait() -> Int64 {
        var due: Int64 = 1_000
        if let wake = core.wakeAt { due = min(due, max(0, wake - Clock.now())) }
        if !held.isEmpty { due = min(due, max(0, retryAt - Clock.monotonic())) }
        if observer != nil, looksAtMembers, held.isEmpty { due = min(due, 20) }
        return due
    }

    private func work(_ jobs: [Job], _ sinks: Sinks) throws {
        // What was committed while the thread was busy goes into as few transactions as fit.
        var entries: [Entry] = []
        for job in jobs {
            if case .committed(let committed) = job {
                if !committed.fromLog.isEmpty {
                    if !entries.isEmpty { try apply(entries, sinks) }
                    entries = []
                    try applyFromLog(committed.fromLog, sinks)
                }
                entries += committed.entries
                continue
            }
            if !entries.isEmpty {
                try apply(entries, sinks)
                entries = []
            }
            switch job {
            case .event(let event): try step(event, sinks)
            case .install(let install): try self.install(install, sinks)
            case .followed(let entries): try follow(entries, sinks)
            case .replace(let meta, let isForced): try replace(meta, isForced: isForced, sinks)
            case .committed: break
            }
        }
        if !entries.isEmpty { try apply(entries, sinks) }
    }

    private func apply(_ entries: [Entry], _ sinks: Sinks) throws {
        held += entries
        while !held.isEmpty {
            let batch = Array(held.prefix(StateMachine.batch(of: held, max: Self.batchEntriesMax)))
            do {
                let start = ContinuousClock.now
                pace.countTransaction(at: Clock.monotonic())
                try step(.committed(batch), sinks)
                shared.withLock { $0.applies.add(ContinuousClock.now - start) }
            } catch let error as StateMachine.NoSpace {
                // Nothing of the batch is in the state. Reads go on; the entries wait until there is room.
                retryAt = Clock.monotonic() + Self.retryMilliseconds
                return outOfSpace(error)
            }
            held.removeFirst(batch.count)
            if core.isHalted { held = [] }
        }
        if shared.withLock({ $0.isOutOfSpace }) {
            log.info("disk space for the cluster state is available again")
            shared.withLock { $0.isOutOfSpace = false }
        }
    }

    private func outOfSpace(_ error: StateMachine.NoSpace) {
        let isNews = shared.withLock { status in
            defer { status.isOutOfSpace = true }
            return !status.isOutOfSpace
        }
        guard isNews else { return }
        log.error("the disk of the cluster state is full; changes are on hold", metadata: ["error": "\(error)"])
        do {
            // Makes room for entries that are committed already. They are few, as new changes are refused.
            try writer.giveUpBallast()
        } catch {
            log.warning(
                "cannot release the Raft log's reserved disk space for the cluster state",
                metadata: ["error": "\(error)"])
        }
    }

    private func step(_ event: NodeCore.Event, _ sinks: Sinks) throws {
        for effect in try core.step(event, now: Clock.now()) {
            switch effect {
            case .propose(let proposals): sinks.propose(proposals)
            case .applied(let entries):
                // First: whoever gets a result looks at it.
                let through = core.appsChangedThrough
                shared.withLock { $0.appsChangedThrough = through }
                proposals.applied(entries)
                if let last = entries.last { sinks.applied(last.position.index) }
            case .touched(let touched): sinks.touched(touched)
            case .perform(let action): sinks.node.perform(action)
            case .publish(let names, let balancing): sinks.node.publish(names, balancing)
            case .inForce(let index): sinks.node.inForce(index)
            case .release(let index): sinks.node.release(index)
            case .placement(let app, let reason): placed.withLock { $0[app] = reason }
            case .caughtUp(let index):
                shared.withLock { $0.isCaughtUp = true }
                log.info("cluster state is up to date", metadata: ["index": "\(index)"])
            case .compare(let picture): sinks.compare(picture)
            case .nodes: sinks.node.nodes()
            case .checkpoint(let applied): sinks.checkpoint(applied)
            case .halt(let message):
                log.critical("this node can no longer apply the Raft log", metadata: ["error": "\(message)"])
                shared.withLock { $0.halted = message }
            }
        }
    }

    /// Entries of an earlier run, in pieces of bounded size. Waits for the log's thread.
    private func applyFromLog(_ range: Range<UInt64>, _ sinks: Sinks) throws {
        var next = range.lowerBound
        while next < range.upperBound {
            let answer = Mutex<Result<[Entry], LogError>?>(nil)
            let done = Signal()
            writer.read(next..<range.upperBound, bytesMax: 4 << 20) { result in
                answer.withLock { $0 = result }
                done.raise()
            }
            while answer.withLock({ $0 == nil }) { done.wait(seconds: 1) }
            guard let piece = try answer.withLock({ try $0?.get() }), !piece.isEmpty else {
                throw LogError(.notAvailable, "the Raft log has no entries from index \(next) onward")
            }
            try apply(piece, sinks)
            next += UInt64(piece.count)
        }
    }

    // MARK: - Outside of the log

    private func follow(_ entries: [Entry], _ sinks: Sinks) throws {
        // This node became a member meanwhile: consensus says now what comes next.
        guard observer != nil else { return }
        let last = held.last?.index ?? core.appliedIndex
        let fresh = entries.filter { $0.index > last }
        guard let first = fresh.first else { return }
        // Entries that were asked for before the state was replaced leave a gap and are dropped.
        guard first.index == last + 1 else { return }
        if fresh.contains(where: { $0.kind == .configuration }) { looksAtMembers = true }
        try apply(fresh, sinks)
    }

    private func replace(_ meta: SnapshotMeta, isForced: Bool, _ sinks: Sinks) throws {
        guard observer != nil, isForced || meta.position.index > core.appliedIndex else { return }
        looksAtMembers = true
        try install(Install(meta: meta, keepsLog: true), isOtherHistory: isForced, sinks)
    }

    /// Begins a log when this observer has become a member: at the position of its state, as after a snapshot, and
    /// before another node hears of it.
    private func lookAtMembers(_ own: MemberID, _ sinks: Sinks) throws {
        let meta = try state.read { try $0.meta() }
        sinks.members(meta.configuration)
        guard meta.configuration.membership.contains(own) else {
            looksAtMembers = false
            return
        }
        // The state must be durable first: after a power cut it could otherwise end before the log begins. Tried again
        // in the next round.
        guard try state.checkpoint() else { return }
        let position = LogPosition(index: meta.appliedIndex, term: meta.appliedTerm)
        try resetLog(to: position)
        try sinks.begin(position, meta.configuration)
        observer = nil
        log.notice("this node is now a Raft member", metadata: ["index": "\(position.index)"])
    }

    /// Waits for the log's thread.
    private func resetLog(to position: LogPosition) throws {
        let answer = Mutex<Result<Void, LogError>?>(nil)
        let done = Signal()
        writer.reset(to: position) { result in
            answer.withLock { $0 = result }
            done.raise()
        }
        while answer.withLock({ $0 == nil }) { done.wait(seconds: 1) }
        try answer.withLock { try $0?.get() }
    }

    /// First the state, then the log, each durable; the marker in the store lets the next start finish the rest.
    private func install(_ install: Install, isOtherHistory: Bool = false, _ sinks: Sinks) throws {
        guard let snapshot = snapshots.snapshots.last(where: { $0.meta == install.meta }) else {
            throw SnapshotError(.notFound, "the snapshot at entry \(install.meta.position.index) no longer exists")
        }
        try snapshots.beginInstall(snapshot)
        try state.install(snapshot, from: snapshots)
        if !install.keepsLog { try resetLog(to: install.meta.position) }
        try snapshots.endInstall()
        held = []
        proposals.replaced(through: install.meta.position.index, isOtherHistory: isOtherHistory)
        log.info("snapshot installed", metadata: ["index": "\(install.meta.position.index)"])
        try step(.stateReplaced, sinks)
        sinks.installed(install)
    }

    private func publish() {
        let isAdopted: Bool = core.isAdopted
        shared.withLock { $0.isAdopted = isAdopted }
    }
}
