// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
internal import FoundationEssentials
package import Logging
package import Model
package import Orchestrator
package import Raft
internal import RaftLog
package import Store
package import Synchronization

/// One node's core and its threads: consensus, log, state. Everybody else proposes, reads and observes through it.
package final class CoreOwner: Sendable {
    /// What others may know of the core without asking it.
    package struct Status: Sendable {
        package var consensus: ConsensusOwner.Status = ConsensusOwner.Status()
        package var state: StateOwner.Status = StateOwner.Status()
        /// Why changes are not taken now.
        package var condition: String?

        package var term: UInt64 { consensus.term }
        package var commitIndex: UInt64 { consensus.commitIndex }
        package var isLeader: Bool { consensus.isLeader }
        package var isCaughtUp: Bool { state.isCaughtUp }
        package var isAdopted: Bool { state.isAdopted }
    }

    /// What the core wants done outside of it.
    package struct Sinks: Sendable {
        /// On this node.
        package var perform: @Sendable (Action) -> Void
        package var publish: @Sendable (NameTable, BalancingTable) -> Void
        /// Nothing to publish: what is in force follows the state at this index.
        package var inForce: @Sendable (UInt64) -> Void
        /// Asks for a call of `released`, once the rules of all nodes follow the state at this index.
        package var release: @Sendable (UInt64) -> Void
        /// Nodes, or who of them votes, changed.
        package var nodes: @Sendable () -> Void
        package var fail: @Sendable (DaemonError) -> Void

        package init(
            perform: @escaping @Sendable (Action) -> Void,
            publish: @escaping @Sendable (NameTable, BalancingTable) -> Void,
            inForce: @escaping @Sendable (UInt64) -> Void, release: @escaping @Sendable (UInt64) -> Void,
            nodes: @escaping @Sendable () -> Void, fail: @escaping @Sendable (DaemonError) -> Void
        ) {
            self.perform = perform
            self.publish = publish
            self.inForce = inForce
            self.release = release
            self.nodes = nodes
            self.fail = fail
        }
    }

    /// Without a leader for this long, a write or a current read is given up.
    package static let noLeaderMilliseconds: Int64 = 5_000
    static let retryMilliseconds = 10
    /// A member that cannot say in this time what is current is asked again: another one may lead by then.
    static let currentMilliseconds: Int64 = 1_500
    /// With less free on the disk only changes that remove something are taken.
    package static let freeBytesMin = 256 << 20
    /// A reserve on the disk. It is given up when the disk is full all the same, so that removals can still be written.
    static let ballastBytes = 32 << 20

    /// Largest change. With what is put around it, it has to fit a message between members and a record of the log: a
    /// larger one could be accepted and never be committed.
    static let entryBytesMax = MessageCodec.messageBytesMax - 4_096

    package let member: MemberID
    package let proposals = Proposals()
    package let consensus: ConsensusOwner
    package let snapshots: SnapshotWorker
    package let scheduledSnapshots: ScheduledSnapshots
    /// From this node to others and the other way.
    package let transfers: SnapshotTransfers
    /// Of the log's disk.
    package let fsync: LatencyWindow
    package let logDirectory: String
    package let stateOwner: StateOwner
    package let state: StateMachine
    private let writer: LogWriter
    package let feed: EntryFeed
    package let leaderFeed: LeaderFeed
    /// What an observer has in the place of consensus.
    package let follower: LogFollower
    private let seed: UInt64
    /// Records, durably, that this node has a log from now on.
    private let logBegun: @Sendable () throws -> Void
    package let log: Logger
    package let condition = Mutex<String?>(nil)
    /// A leader has confirmed the state since this node started. Until then its volumes may be stale copies.
    package let isConfirmed = Mutex(false)
    let isShortOfSpace = Mutex(false)
    let peers = Mutex<(any PeerLink)?>(nil)
    private let sinks = Mutex<Sinks?>(nil)
    /// Proposals of this node's own core that another member has to take.
    let forwards: AsyncStream<[Proposal]>
    let forwardsInput: AsyncStream<[Proposal]>.Continuation
    let comparer: StateComparer

    /// Reports of the log's thread, which exists before its owner does.
    private final class Relay: Sendable {
        /// A bare closure in a Mutex is wrapped once more on every access, without end.
        private struct Sink { var report: @Sendable (LogWriter.Report) -> Void }
        private let sink = Mutex<Sink?>(nil)
        func connect(_ body: @escaping @Sendable (LogWriter.Report) -> Void) {
            sink.withLock { $0 = Sink(report: body) }
        }
        func report(_ report: LogWriter.Report) { sink.withLock { $0 }?.report(report) }
    }

    /// Opens log and snapshots and puts the core on what it finds; finishes what a crash interrupted.
    ///
    /// A state that is behind the log, because its file was lost or damaged, begins from the newest snapshot.
    /// A node that came by a token and never was a member observes: it has promised nothing to anybody, and what there may
    /// be of a log is empty.
    /// - Parameters:
    ///   - hasLog: there was a log in an earlier run, so that another one must not be begun.
    ///   - mayObserve: without a log the node follows that of others until it is made a member.
    ///   - minHealthy: so long the tasks of a new release must have been well before it counts.
    ///   - logBegun: records `hasLog`, durably, when such a node becomes a member.
    /// - Throws: `LogError` when the log is damaged, missing or belongs to another state, `SnapshotError`; nothing is
    ///   changed then.
    package init(
        node: NodeID, member: MemberID, state: StateMachine, dataDirectory: String, hasLog: Bool,
        mayObserve: Bool = false, seed: UInt64, minHealthy: Duration = .seconds(10),
        scheduleGuard: JobQueue.ScheduleGuard? = nil,
        logBegun: @escaping @Sendable () throws -> Void = {}, log: Logger
    ) throws {
        let fsync = LatencyWindow()
        let logDirectory = dataDirectory + "/log"
        let store = try SnapshotStore(path: dataDirectory + "/snapshots")
        var meta = try state.read { try $0.meta() }
        let pending = try store.pendingInstall()
        if let snapshot = pending ?? (meta.appliedIndex == 0 ? store.newest : nil) {
            log.notice("restored the cluster state from a snapshot", metadata: ["index": "\(snapshot.position.index)"])
            try state.install(snapshot, from: store)
            meta = try state.read { try $0.meta() }
        }
        let isNew = meta.appliedIndex == 0 && meta.configuration.membership.contains(member)
        let observes = mayObserve && !hasLog && !isNew
        var options = LogFile.Options()
        options.ballastBytes = Self.ballastBytes
        options.mustExist = hasLog
        if observes, pathExists(logDirectory) {
            try FileManager.default.removeItem(atPath: logDirectory)
        }
        let file = try LogFile(
            directory: TimedDisk(try POSIXLogDirectory(path: logDirectory), into: fsync),
            minimumIndex: observes ? 0 : meta.appliedIndex,
            installing: observes ? nil : pending?.position, options: options)
        if pending != nil { try store.endInstall() }
        let recovered = file.recovered
        let raft =
            observes
            ? nil
            : RaftNode(
                configuration: Self.configuration(of: member, seed: seed), hardState: recovered.hardState,
                log: recovered.extent, termStarts: recovered.termStarts, appliedIndex: meta.appliedIndex,
                configurations: [meta.configuration]
                    + recovered.configurations.filter { $0.index > meta.configuration.index })
        let relay = Relay()
        self.member = member
        self.fsync = fsync
        self.logDirectory = logDirectory
        self.state = state
        self.seed = seed
        self.logBegun = logBegun
        self.log = log
        snapshots = try SnapshotWorker(store: store, dataDirectory: dataDirectory, state: state, log: log)
        scheduledSnapshots = ScheduledSnapshots(snapshots, log: log)
        (forwards, forwardsInput) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(4_096))
        writer = try LogWriter(log: file, freeBytesMin: Self.freeBytesMin) { relay.report($0) }
        feed = EntryFeed(writer: writer, proposals: proposals)
        consensus = ConsensusOwner(raft: raft, meta: meta, writer: writer, proposals: proposals, log: log)
        leaderFeed = LeaderFeed { [consensus, proposals] in
            let status = consensus.status
            return status.isLeader && proposals.applied.term == status.term ? status.term : nil
        }
        var core = NodeCore(node: node, state: state, seed: seed, meta: meta)
        core.minHealthyMilliseconds = Int64(minHealthy / .milliseconds(1))
        core.scheduleGuard = scheduleGuard
        core.cpuMilliseconds = { Int64(CPUShare.threadTime() / .milliseconds(1)) }
        stateOwner = StateOwner(
            core: core, observer: observes ? member : nil,
            state: state, writer: writer, snapshots: store, proposals: proposals, log: log)
        comparer = StateComparer(own: member, consensus: consensus, snapshots: snapshots, log: log)
        follower = LogFollower(
            node: node, state: state, stateOwner: stateOwner, consensus: consensus, proposals: proposals, log: log)
        transfers = SnapshotTransfers(
            snapshots: snapshots, state: state, stateOwner: stateOwner, consensus: consensus, proposals: proposals,
            comparer: comparer, follower: follower, log: log)
        if recovered.cutTornTail { log.info("removed an incomplete Raft log record left by a crash") }
        relay.connect { [weak self] report in self?.logReported(report) }
    }

    private static func configuration(of member: MemberID, seed: UInt64) -> RaftNode.Configuration {
        var configuration = RaftNode.Configuration(id: member)
        configuration.seed = seed
        configuration.entryBytesMax = entryBytesMax
        return configuration
    }

    private func logReported(_ report: LogWriter.Report) {
        switch report {
        case .persisted(let receipt, let unlocked):
            consensus.send(unlocked)
            // On this thread, if nobody is at the core: another one would have to wake first.
            consensus.take([.persisted(receipt)])
            let wasFull = condition.withLock { condition in
                defer { condition = nil }
                return condition != nil
            }
            if wasFull { log.info("disk space for the Raft log is available again; accepting changes") }
        case .noSpace(let error):
            log.error("the disk of the Raft log is full; changes are on hold", metadata: ["error": "\(error.message)"])
            condition.withLock { $0 = "the disk of the Raft log is full: changes are rejected until space is freed" }
        case .space(let isShort):
            isShortOfSpace.withLock { $0 = isShort }
            if isShort {
                log.error("the disk of the Raft log is nearly full; only deletions are accepted")
            } else {
                log.info("disk space for the Raft log is available again; accepting changes")
            }
        case .failed(let error):
            fail(DaemonError("cannot write the Raft log: \(error.message)", hint: error.hint))
        }
    }

    package var status: Status {
        let state = stateOwner.status
        let condition =
            condition.withLock { $0 }
            ?? (isShortOfSpace.withLock { $0 }
                ? "less than \(Self.freeBytesMin >> 20) MiB of disk space is free: only deletions are accepted" : nil)
            ?? (comparer.isWrong
                ? "this node's copy of the cluster state differs from the majority and is being replaced" : nil)
            ?? (state.isOutOfSpace
                ? "the disk of the cluster state is full: changes are rejected until space is freed" : nil)
        return Status(consensus: consensus.status, state: state, condition: condition)
    }

    package var logLacksSpace: Bool { condition.withLock { $0 != nil } }
    package var stateLacksSpace: Bool { stateOwner.status.isOutOfSpace }

    package var placements: [ObjectKey: Reason] { stateOwner.placements }

    // MARK: - Life

    package func connect(_ link: any PeerLink) {
        peers.withLock { $0 = link }
        consensus.connect(link)
        comparer.connect(link)
    }

    package func start(_ sinks: Sinks) {
        self.sinks.withLock { $0 = sinks }
        var node = sinks
        node.fail = { [self] in fail($0) }
        stateOwner.connect(
            StateOwner.Sinks(
                node: node,
                propose: { [self] in propose($0) },
                // On the state's thread, if nobody is at the core: waking another one costs more than the turn.
                applied: { [consensus] in consensus.take([.applied($0)]) },
                touched: { [leaderFeed] in leaderFeed.note($0) },
                installed: { [self] install in
                    comparer.trust()
                    consensus.put(.installed(install))
                    follower.installed()
                },
                compare: { [comparer] in comparer.compare($0) }, checkpoint: { [self] in checkpoint($0) },
                members: { [consensus] in consensus.follow($0) },
                begin: { [self] in try beginLog(at: $0, $1) }))
        consensus.connect(
            ConsensusOwner.Sinks(
                committed: { [stateOwner, consensus, feed] committed in
                    if consensus.size.isLarge { feed.recent.append(committed.entries) }
                    stateOwner.put(committed, canWait: !consensus.status.isLeader)
                },
                install: { [stateOwner] in stateOwner.put(.install($0)) },
                leadership: { [stateOwner, leaderFeed] in
                    stateOwner.put(.event(.leadership($0)))
                    leaderFeed.note(Touched())
                },
                accepted: { [stateOwner] in stateOwner.put(.event(.accepted($0))) },
                refused: { [stateOwner] in stateOwner.put(.event(.refused($0))) },
                snapshot: { [transfers] in transfers.want($0) },
                fail: { [self] in fail($0) }))
        snapshots.start()
        snapshots.replaceOutdated()
        stateOwner.start()
        consensus.start()
    }

    /// Ends the threads after what they have at hand, and lets go of everybody: a node that restarts in this process
    /// keeps nothing of its last run.
    package func stop() {
        consensus.stop()
        stateOwner.stop()
        snapshots.stop()
        writer.shutdown()
        proposals.close()
        forwardsInput.finish()
        transfers.stop()
        comparer.stop()
        consensus.disconnect()
        stateOwner.disconnect()
        sinks.withLock { $0 = nil }
        peers.withLock { $0 = nil }
    }

    package func observed(_ observation: Observation) { stateOwner.put(.event(.observed(observation))) }
    package func programmed(_ index: UInt64) { stateOwner.put(.event(.programmed(index))) }
    package func released(_ index: UInt64) { stateOwner.put(.event(.released(index))) }

    private func fail(_ error: DaemonError) {
        log.error("replication stopped", metadata: ["error": "\(error.message)"])
        proposals.close()
        sinks.withLock { $0 }?.fail(error)
    }

    // MARK: - Observing

    /// This node is not a member of the log: it follows that of the members.
    package var isObserver: Bool { consensus.isObserver }
    /// Of an observer: the member it follows now.
    var followed: MemberID? { consensus.isObserver ? follower.member : nil }

    /// Follows the members' log as long as this node observes.
    package func followLog(over link: any PeerLink) async { await follower.run(over: link) }

    /// On the state's thread, between two entries.
    private func beginLog(at position: LogPosition, _ configuration: ConfigurationPoint) throws {
        try logBegun()
        consensus.begin(
            RaftNode(
                configuration: Self.configuration(of: member, seed: seed),
                hardState: HardState(term: position.term, commit: position.index),
                log: LogExtent(base: position, last: position), appliedIndex: position.index,
                configurations: [configuration]))
    }

    // MARK: - Comparing

    /// Has every node compare its state at one index, from time to time, as long as this one leads and something changed.
    package func compareStates(every interval: Duration) async {
        var compared: UInt64 = 0
        while !Task.isCancelled {
            do { try await Task.sleep(for: interval) } catch { return }
            let applied = proposals.appliedIndex
            let status = consensus.status
            guard status.isReady, peers.withLock({ $0 != nil }), applied != compared else { continue }
            do {
                compared = try await propose(.compareState, as: .leader(term: status.term), deadline: .seconds(5)).index
            } catch {
                log.debug("cannot start a comparison of the cluster state", metadata: ["error": "\(error)"])
            }
        }
    }

    /// Tells the others what this state was, and has it replaced when it is wrong, until the node stops.
    package func exchangeDigests() async { await comparer.exchange { [self] in _ = await handOver() } }

    // MARK: - Snapshots and cutting the log

    /// Enough was applied: a snapshot makes what came before it unnecessary.
    private func checkpoint(_ applied: UInt64) {
        // An observer has nothing to cut.
        guard !isObserver else { return }
        snapshots.takeByTheWay { [self] manifest in
            do {
                // The state's own file must reach as far, or a power cut would leave a gap between it and the log.
                guard try state.checkpoint() else { return }
                let index = manifest.position.index
                consensus.put(.compact(through: index - min(index, SnapshotWorker.entriesKept)))
            } catch {
                log.warning("cannot compact the Raft log", metadata: ["error": "\(error)"])
            }
        }
    }
}
