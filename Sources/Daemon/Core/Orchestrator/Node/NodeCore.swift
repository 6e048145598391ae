// SPDX-License-Identifier: Apache-2.0
public import Model
public import Raft
public import Store

/// What follows from the log on one node: state, placement, rollouts, reconciliation, tables.
///
/// Consensus (`RaftNode`) decides what happens in which order; this decides what follows from it. Events go in with the
/// time, effects come out; nothing in here waits, sleeps or asks. One owner feeds it, so that a cluster of these can be
/// run from one seed.
public struct NodeCore {
    public enum Event: Sendable {
        case tick
        case leadership(Leadership)
        /// Committed entries, in order, each once; the first follows the applied index.
        case committed([Entry])
        /// The state was replaced by a snapshot's; committed entries go on after it.
        case stateReplaced
        /// The state is current at this index: once it is applied, the node may act on what it says.
        case current(at: UInt64)
        /// False before `current` when no leader has confirmed the state since the start; true once one has.
        case confirmed(Bool)
        /// One of `Effect.propose` has a place in the log.
        case accepted(Accepted)
        /// One of `Effect.propose` has none, or lost it.
        case refused(Refused)
        case observed(Observation)
        /// Names and rules follow the state at this index.
        case programmed(UInt64)
        /// So do those of every other node that answers: the answer to `Effect.release`.
        case released(UInt64)
    }

    /// Who decides now, as far as this node knows.
    public struct Leadership: Hashable, Sendable {
        /// This node leads and knows everything that was acknowledged: it places and rolls out.
        public var isReady: Bool
        /// Somebody leads: proposals have a chance.
        public var hasLeader: Bool
        /// The scheduler's writes are accepted only in this term.
        public var term: UInt64?

        public init(isReady: Bool, hasLeader: Bool, term: UInt64? = nil) {
            self.term = term
            self.isReady = isReady
            self.hasLeader = hasLeader
        }
    }

    public enum Effect: Sendable {
        case propose([Proposal])
        /// Entries the state now holds, in order.
        case applied([AppliedEntry])
        /// Follows `applied`, with the objects of those entries. Nil after the whole state was replaced.
        case touched(Touched?)
        case perform(Action)
        case publish(NameTable, BalancingTable)
        /// The names and rules in force say what the state at this index asks for: nothing has to be published.
        case inForce(UInt64)
        /// Tasks are stopped once no node sends anything to them: say when the rules of all nodes follow this index.
        case release(UInt64)
        /// All members compare their state as it was at this index.
        case compare(StatePicture)
        /// Why tasks of an app cannot be placed now; nil when they can again.
        case placement(ObjectKey, Reason?)
        /// Nodes, or who of them votes, changed.
        case nodes
        /// The state is current: the node acts from here on.
        case caughtUp(index: UInt64)
        /// Enough was applied that the log may be cut.
        case checkpoint(applied: UInt64)
        /// The node must stop applying: it can no longer follow the log.
        case halt(String)
    }

    /// What became of one entry. Whoever waits for an index compares the term: another's entry may stand there.
    public struct AppliedEntry: Sendable {
        public var position: LogPosition
        /// Nil for entries without a command.
        public var result: Applied?

        public init(position: LogPosition, result: Applied?) {
            self.position = position
            self.result = result
        }
    }

    private let node: NodeID
    private let state: StateMachine
    private var planner: LeaderPlanner
    private var leadership = Leadership(isReady: false, hasLeader: false)
    private var currentAt: UInt64?
    public private(set) var appliedIndex: UInt64
    public private(set) var appliedTerm: UInt64
    /// No applied entry after this index has changed an app.
    public private(set) var appsChangedThrough: UInt64
    private var reconciler = NodeReconciler()

    private var lastStamp: Timestamp
    /// Of the last step, by the clock of the machine.
    private var lastStep: Timestamp?
    /// Proposals of the core itself, by token. The owner's tokens are below 2^63.
    private var own: [UInt64: OwnProposal] = [:]
    private var nextOwnToken = NodeCore.ownTokens
    /// Own proposals in the log and not yet applied, by index.
    private var waiting: [UInt64: Accepted] = [:]

    private enum OwnProposal: Hashable {
        /// The last change of a step of the leader's.
        case step(LeaderPlanner.Step)
        case partOfStep
        case reports
        case volume(ObjectKey)
    }

    private var isCaughtUp = false
    public private(set) var isHalted = false

    private var reported: [TaskID: TaskReport] = [:]
    private var tables: TableParts
    /// The index of the newest tables that were handed out.
    private var publishedIndex: UInt64?
    private var pace = TablePace()
    /// When to hand out changed tables that were held back.
    private var publishWake: Timestamp?
    private var reconcilerWake: Timestamp?
    /// The newest index whose release was asked for.
    private var awaited: UInt64 = 0
    /// When to say again what the log did not take.
    private var retryWake: Timestamp?
    private var sinceCheckpoint: UInt64 = 0

    /// After a proposal of its own was refused, for instance because too many wait.
    public static let retryMilliseconds: Int64 = 100
    /// So many fit an entry even with the longest reasons.
    public static let reportsPerEntry = 100

    /// Applied entries between two requests to cut the log.
    public static let checkpointEntries: UInt64 = 10_000

    /// Tokens of the core's own proposals are from here on; everybody else's are below.
    public static let ownTokens: UInt64 = 1 << 63

    public init(node: NodeID, state: StateMachine, seed: UInt64, meta: MetaRow) {
        self.node = node
        self.state = state
        planner = LeaderPlanner(state: state, seed: seed)
        tables = TableParts(node: node)
        lastStamp = meta.logTime
        appliedIndex = meta.appliedIndex
        appliedTerm = meta.appliedTerm
        appsChangedThrough = meta.appliedIndex
    }

    /// What runs on this node is known: its reconciler acts.
    public var isAdopted: Bool { reconciler.isAdopted }

    /// So long the tasks of a new release must have been well before it counts, while this node leads.
    public var minHealthyMilliseconds: Int64 {
        get { planner.minHealthyMilliseconds }
        set { planner.minHealthyMilliseconds = newValue }
    }

    public var scheduleGuard: JobQueue.ScheduleGuard? {
        get { planner.scheduleGuard }
        set { planner.scheduleGuard = newValue }
    }

    /// Returns the CPU time of the calling thread. Without it, no tenant waits for its `PlanningShare`.
    public var cpuMilliseconds: @Sendable () -> Int64 {
        get { planner.cpuMilliseconds }
        set { planner.cpuMilliseconds = newValue }
    }

    /// While this node leads; made when a task is first placed.
    public var cluster: ClusterPicture? { planner.cluster }

    /// When to call again with `.tick` if nothing happens before.
    public var wakeAt: Timestamp? {
        [reconcilerWake, retryWake, publishWake, planner.wakeAt].compactMap { $0 }.min()
    }

    /// Whether to call with `.tick` now. A clock that was set back would have the time come late, after hours perhaps.
    public func isDue(at now: Timestamp) -> Bool {
        lastStep.map { now < $0 } ?? false || wakeAt.map { $0 <= now } ?? false
    }

    // MARK: - One step

    /// - Throws: what SQLite throws when the state cannot be written; the node must stop then.
    public mutating func step(_ event: Event, now: Timestamp) throws -> [Effect] {
        guard !isHalted else { return [] }
        var effects: [Effect] = []
        if let lastStep, now < lastStep { clockWasSetBack(by: lastStep - now) }
        lastStep = now
        if let at = retryWake, at <= now { retryWake = nil }
        switch event {
        case .tick: break
        case .leadership(let new):
            leadership = new
            try carryOut(planner.lead(new.isReady), now: now, &effects)
        case .committed(let entries): try apply(entries, now: now, &effects)
        case .stateReplaced: try stateReplaced(now: now, &effects)
        case .current(let index):
            currentAt = max(currentAt ?? 0, index)
            try catchUp(now: now, &effects)
        case .confirmed(true): reconciler.heldVolumes = []
        case .confirmed(false):
            // Only volumes with backups or a standby are held, so that other apps start without a quorum.
            reconciler.heldVolumes = try state.read {
                try $0.nodes().count > 1 ? $0.volumesWithBackups().union($0.volumesWithStandbys()) : []
            }
        case .accepted(let accepted): try self.accepted(accepted, now: now)
        case .refused(let refused): ended(refused.token, nil, now: now)
        case .observed(let observation):
            perform(reconciler.observe(observation, now: now), &effects)
        case .programmed(let index): reconciler.programmed(index)
        case .released(let index): reconciler.released(index)
        }
        if isCaughtUp {
            if let at = publishWake, at <= now { handOutTables(now: now, &effects) }
            try carryOut(planner.next(appliedIndex: appliedIndex, now: now), now: now, &effects)
            try reconcile(now: now, &effects)
        }
        return effects
    }

    private mutating func clockWasSetBack(by milliseconds: Int64) {
        retryWake = retryWake.map { $0 + -milliseconds }
        publishWake = publishWake.map { $0 + -milliseconds }
        pace = TablePace()
        planner.clockWasSetBack(by: milliseconds)
        reconciler.clockWasSetBack(by: milliseconds)
    }

    private func perform(_ actions: [Action], _ effects: inout [Effect]) {
        effects += actions.map(Effect.perform)
    }

    // MARK: - Log

    private mutating func propose(
        _ propositions: [Proposition], in term: UInt64? = nil, now: Timestamp, _ effects: inout [Effect]
    ) throws {
        lastStamp = max(lastStamp, now)
        effects.append(
            .propose(
                try propositions.map { proposition in
                    Proposal(
                        token: proposition.token,
                        payload: try Command(at: lastStamp, change: proposition.change).encoded(), term: term)
                }))
    }

    private mutating func accepted(_ accepted: Accepted, now: Timestamp) throws {
        guard own[accepted.token] != nil else { return }
        // The answer of another node may come after the entry itself: then nobody knows any more what became of it, and
        // it is looked at as if it had been refused.
        if accepted.position.index <= appliedIndex {
            ended(accepted.token, nil, now: now)
        } else {
            waiting[accepted.position.index] = accepted
        }
    }

    private mutating func apply(_ entries: [Entry], now: Timestamp, _ effects: inout [Effect]) throws {
        var inputs: [StateMachine.Input] = []
        for entry in entries {
            do {
                let input = try StateMachine.Input(entry)
                if case .command(let command) = input.content { noteStamp(of: command) }
                inputs.append(input)
            } catch {
                // Skipping it would make this replica differ from the others for ever.
                isHalted = true
                effects.append(.halt("entry \(entry.index): \(error)"))
                break
            }
        }
        guard let last = inputs.last else { return }
        let (results, touched) = try state.apply(inputs)
        appliedIndex = last.index
        appliedTerm = last.term
        if !touched.apps.isEmpty { appsChangedThrough = last.index }
        sinceCheckpoint += UInt64(inputs.count)
        var outcomes = results[...]
        var applied: [AppliedEntry] = []
        applied.reserveCapacity(inputs.count)
        for input in inputs {
            let result = outcomes.first?.index == input.index ? outcomes.removeFirst() : nil
            applied.append(AppliedEntry(position: LogPosition(index: input.index, term: input.term), result: result))
            if let accepted = waiting.removeValue(forKey: input.index) {
                ended(accepted.token, accepted.position.term == input.term ? result?.outcome : nil, now: now)
            }
        }
        try planner.note(touched)
        effects.append(.applied(applied))
        effects.append(.touched(touched))
        effects += touched.pictures.map(Effect.compare)
        if touched.nodes || !touched.keys(NodeAddresses.records).isEmpty { effects.append(.nodes) }
        if isCaughtUp { try follow(touched, now: now, &effects) } else { try catchUp(now: now, &effects) }
        if sinceCheckpoint >= Self.checkpointEntries {
            sinceCheckpoint = 0
            effects.append(.checkpoint(applied: last.index))
        }
    }

    private mutating func noteStamp(of command: Command) {
        if case .correctTime = command.change { lastStamp = command.at } else { lastStamp = max(lastStamp, command.at) }
    }

    private mutating func stateReplaced(now: Timestamp, _ effects: inout [Effect]) throws {
        let meta = try state.read { try $0.meta() }
        appliedIndex = meta.appliedIndex
        appliedTerm = meta.appliedTerm
        appsChangedThrough = meta.appliedIndex
        lastStamp = meta.logTime
        // Whether their entries are in the snapshot cannot be told.
        for accepted in waiting.values.sorted(by: { $0.token < $1.token }) { ended(accepted.token, nil, now: now) }
        waiting = [:]
        reported = [:]
        planner.forgetState()
        effects.append(.touched(nil))
        effects.append(.nodes)
        if isCaughtUp {
            isCaughtUp = false
            currentAt = appliedIndex
        }
        try catchUp(now: now, &effects)
    }

    /// Once the state is current, the node acts on it.
    private mutating func catchUp(now: Timestamp, _ effects: inout [Effect]) throws {
        guard !isCaughtUp, let currentAt, appliedIndex >= currentAt else { return }
        isCaughtUp = true
        let (rows, ended, volumes, apps) = try state.read { state in
            (
                try state.livingTasks(node: node), try state.taskIDs(node: node), try state.volumes(),
                try state.apps().map(\.key)
            )
        }
        var desired: [TaskID: TaskRow?] = [:]
        for row in rows { desired[row.id] = .some(row) }
        // A snapshot may have replaced the state, and removed tasks with it.
        for id in Set(reconciler.heldFiles.keys).subtracting(ended) where desired[id] == nil {
            desired[id] = .some(nil)
        }
        for id in ended where desired[id] == nil {
            if let row = try state.read({ try $0.task(id) }) { desired[id] = .some(row) }
        }
        perform(reconciler.update(desired, now: now), &effects)
        reconciler.updateVolumes(
            deleting: volumes.filter { $0.deleting && ($0.node ?? node) == node }.map(\.key), gone: [])
        planner.lookAgain(at: apps)
        try publish(nil, now: now, &effects)
        effects.append(.caughtUp(index: appliedIndex))
    }

    private mutating func follow(_ touched: Touched, now: Timestamp, _ effects: inout [Effect]) throws {
        // A deploy's operation waits until every node confirms the index of the app's last event.
        guard touched.hasCoreObjects || touched.events.contains(where: { $0.kind == .app }) else { return }
        var hasOwnTasks: Bool = false
        if !touched.tasks.isEmpty {
            var desired: [TaskID: TaskRow?] = [:]
            var ended: [TaskID] = []
            try state.read { state in
                for id in touched.tasks.sorted() {
                    let found = try state.node(of: id)
                    if found?.isEnded ?? true { ended.append(id) }
                    // Most are other nodes' and of no interest here.
                    if found == nil || found?.node == node { desired[id] = .some(try state.task(id)) }
                }
            }
            hasOwnTasks = !desired.isEmpty
            for id in ended { reported[id] = nil }
            if !ended.isEmpty { try planner.tasksEnded() }
            perform(reconciler.update(desired, now: now), &effects)
        }
        if !touched.volumes.isEmpty {
            let rows = try state.read { state in try touched.volumes.sorted().map { ($0, try state.volume($0)) } }
            reconciler.updateVolumes(
                deleting: rows.filter { $0.1?.deleting == true && ($0.1?.node ?? node) == node }.map(\.0),
                gone: rows.filter { $0.1 == nil }.map(\.0))
        }
        try publish(touched, hasOwnTasks: hasOwnTasks, now: now, &effects)
    }

    /// Hands out new tables only when something in them changed.
    /// - Parameter touched: nil for everything.
    private mutating func publish(
        _ touched: Touched?, hasOwnTasks: Bool = false, now: Timestamp, _ effects: inout [Effect]
    ) throws {
        let state: StateMachine = self.state
        let isChanged: Bool = try state.read { view in
            if let touched {
                return try tables.update(
                    view, apps: touched.apps, rewritten: touched.rewrittenApps, nodes: touched.nodes,
                    policies: touched.policies, jobs: touched.jobs)
            }
            try tables.read(view)
            return true
        }
        if !isChanged, publishWake == nil, let publishedIndex, reconciler.hasProgrammed(publishedIndex) {
            // The rules in force say already what this index asks for.
            reconciler.programmed(appliedIndex)
            effects.append(.inForce(appliedIndex))
            return
        }
        // A container starts without waiting for its names and rules, and a failure must not wait either.
        let tasksMayWait: Bool = pace.delaysTasks && !hasOwnTasks && !tables.isUrgent
        let mayWait: Bool =
            touched.map { ($0.tasks.isEmpty || tasksMayWait) && !$0.nodes && !$0.policies && !$0.jobs } ?? false
        publishWake = mayWait ? pace.nextTurn(after: now) : nil
        if publishWake == nil { handOutTables(now: now, &effects) }
    }

    private mutating func handOutTables(now: Timestamp, _ effects: inout [Effect]) {
        let made = tables.joined(index: appliedIndex)
        publishedIndex = appliedIndex
        publishWake = nil
        pace.count(services: made.names.services.count, tasks: made.names.clients.count, now: now)
        effects.append(.publish(made.names, made.balancing))
    }

    // MARK: - Own proposals

    private struct Proposition {
        var token: UInt64
        var change: Change
    }

    /// - Parameter outcome: what the command did; nil when it did nothing or nobody can tell.
    private mutating func ended(_ token: UInt64, _ outcome: Applied.Outcome?, now: Timestamp) {
        guard let proposal = own.removeValue(forKey: token) else { return }
        if outcome == nil { retryWake = now + Self.retryMilliseconds }
        switch proposal {
        case .step(let step): planner.ended(step, isFruitful: outcome == .done(.changed), now: now)
        case .reports:
            // The log did not take the reports, so all of them are sent again.
            if outcome == nil { reported = [:] }
        case .partOfStep, .volume: break
        }
    }

    private mutating func proposition(_ proposal: OwnProposal, _ change: Change) -> Proposition {
        nextOwnToken += 1
        own[nextOwnToken] = proposal
        return Proposition(token: nextOwnToken, change: change)
    }

    /// What the leader decided for all nodes becomes commands.
    private mutating func carryOut(
        _ decisions: [LeaderPlanner.Decision], now: Timestamp, _ effects: inout [Effect]
    ) throws {
        for decision in decisions {
            switch decision {
            case .placement(let app, let refusal): effects.append(.placement(app, refusal))
            case .change(let changes, let step):
                // They are applied in order, so the last one ends the step.
                let propositions = changes.enumerated().map { offset, change in
                    proposition(offset == changes.count - 1 ? .step(step) : .partOfStep, change)
                }
                try propose(propositions, in: leadership.term, now: now, &effects)
            }
        }
    }

    // MARK: - This node

    private mutating func reconcile(now: Timestamp, _ effects: inout [Effect]) throws {
        let output = reconciler.next(now: now)
        perform(output.actions, &effects)
        reconcilerWake = output.wakeAt
        if let index = output.awaited, index > awaited {
            awaited = index
            effects.append(.release(index))
        }
        for key in output.removedVolumes where !own.values.contains(.volume(key)) {
            let removal = proposition(.volume(key), .removeVolume(VolumeChange(volume: key)))
            try propose([removal], now: now, &effects)
        }
        // One batch at a time: what changes meanwhile goes with the next.
        guard !own.values.contains(.reports), leadership.hasLeader else { return }
        let news = Array(output.reports.filter { reported[$0.task] != $0 }.prefix(Self.reportsPerEntry))
        guard !news.isEmpty else { return }
        for report in news { reported[report.task] = report }
        try propose(
            [proposition(.reports, .recordTasks(RecordTasks(reports: news)))], now: now, &effects)
    }

}
