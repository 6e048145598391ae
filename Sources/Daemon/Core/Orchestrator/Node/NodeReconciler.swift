// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Compares what this node should run with what it does run, and asks for the next action of each task.
///
/// Pure: desired rows, observations and time go in, actions and reports come out. It needs no leader: restarts go on
/// while the cluster cannot agree on anything. Memory is rebuilt from an inventory after a start of the daemon, so
/// nothing in here has to survive.
public struct NodeReconciler: Sendable {
    struct Local: Sendable {
        enum Phase: Hashable, Sendable {
            /// The next attempt starts at this time.
            case waiting(until: Timestamp)
            case starting
            case up(StartedContainer, since: UInt64)
            /// Out of service from this index on; stops once no rule of any node names it.
            case draining(StartedContainer, since: UInt64)
            /// Answers what it was asked before.
            case finishing(StartedContainer)
            case stopping
            /// Then the task has ended as `final` says.
            case cleaning(final: TaskState, underWay: Bool)
            case ended
        }

        var row: TaskRow
        var phase: Phase
        /// Of the current container, or the next one while waiting.
        var attempt: Int
        /// In a row, without a long run in between.
        var failures = 0
        var pull: PullWait = PullWait()
        var status: TaskStatus
        /// Containers of earlier attempts still on the node.
        var leftovers: [ContainerID] = []
        /// An exit seen before the start was reported.
        var earlyExit: ExitStatus?
        /// Of the container that runs.
        var health: Health?
        /// Of the same container.
        var freeze = Freeze()
        /// Of the same container.
        var fileSwap = FileSwap()
        /// The last one, of any of its containers.
        var incident: TaskIncident?
        /// Of the container after which no other comes.
        var exitedAt: Timestamp?
        /// Reported for a standalone container.
        var lastExit: ContainerExit?
        /// Where its container, or the next one, has its network from; nil for one with its own.
        var host: NetworkHost?
        /// Why the container that runs is being ended for another one.
        var replacing: Reason?
        /// Set on the main container of a task that has several.
        var pod: PodRun?
        var cancelling = false
        /// When every node had stopped sending traffic to the draining task.
        var releasedAt: Timestamp?
        /// When cleaning is tried again, draining ends at the latest, or a start counts as getting on.
        var retryAt: Timestamp?

        var container: ContainerID { ContainerID(task: row.id, attempt: attempt) }

        /// Nil where nobody is to get traffic from it any more.
        var taskHealth: TaskHealth? {
            guard row.goal == .run, status.state == .running else { return nil }
            return health?.state ?? .starting
        }

        /// A container of it runs.
        mutating func isUp(
            _ started: StartedContainer, since clock: UInt64, _ health: Health, isPaused: Bool = false
        ) {
            phase = .up(started, since: clock)
            self.health = health
            if row.spec.standalone != nil { self.health?.makeAdvisory() }
            freeze = Freeze(isFrozen: isPaused)
            status.state = max(status.state, .running)
            status.container = container
            status.pid = started.pid
            status.startedAt = started.startedAt
            showHealth()
        }

        mutating func showHealth() {
            guard row.goal == .run, let health else { return status.ready = false }
            status.ready = health.isReady && !isResting
            status.reason = freeze.isFrozen ? Freeze.reason : freeze.trouble ?? fileSwap.trouble ?? health.reason
        }

        /// It is asked nothing, and gets no traffic.
        var isResting: Bool { row.isPaused || freeze.isFrozen }
    }

    enum VolumeDeletion: Hashable, Sendable {
        case due(Timestamp)
        case underWay
        case done
    }

    public internal(set) var isAdopted = false
    var locals: [TaskID: Local] = [:]
    /// Tasks whose row has ended: their logs are kept.
    var endedRows: Set<TaskID> = []
    /// Standalone containers, whose file systems are kept as long as they have a row.
    var standalones: Set<TaskID> = []
    /// The origin of the files that each task holds, also after it has ended.
    var heldFiles: [TaskID: TaskID] = [:]
    /// When to delete the logs of removed standalone containers.
    var expiringLogs: [TaskID: Timestamp] = [:]
    var deletingVolumes: [ObjectKey: VolumeDeletion] = [:]
    /// Tasks that mount one of these do not start: the volume may have been restored elsewhere while this node was away.
    var heldVolumes: Set<ObjectKey> = []
    /// Counts changes, so that an inventory can be told apart from what happened after it was asked for.
    var clock: UInt64 = 0
    var inventoryPending = false
    var inventoryDue: Timestamp?
    var programmedIndex: UInt64 = 0
    var releasedIndex: UInt64 = 0

    /// How often the node is compared with memory even when no event was seen.
    public static let inventoryIntervalMilliseconds: Int64 = 30_000
    /// A task whose rules cannot be taken away is stopped all the same after so long.
    public static let drainMillisecondsMax: Int64 = 30_000
    /// Grace for the answer to a probe that has a timeout of its own.
    static let idleAnswerMilliseconds: Int64 = 5_000
    /// A start that goes on for so long is getting on, as with a large image: it ends sooner when nothing comes.
    static let arrivingMilliseconds: Int64 = 300_000
    /// Characters kept of a reason an effect gave: it goes through the log.
    static let reasonCharactersMax = 1000

    public init() {}

    public struct Output: Sendable {
        public var actions: [Action] = []
        /// Tasks wait for `released` at this index.
        public var awaited: UInt64?
        public var reports: [TaskReport] = []
        public var removedVolumes: [ObjectKey] = []
        public var wakeAt: Timestamp?
    }

    // MARK: - Desired

    /// Rows of this node that were touched; nil for rows that are gone.
    public mutating func update(_ rows: [TaskID: TaskRow?], now: Timestamp) -> [Action] {
        var actions: [Action] = updateHeldFiles(rows)
        for (id, row) in rows.sorted(by: { $0.key < $1.key }) {
            if row == nil, standalones.contains(id) {
                actions.append(removeStandalone(id, now: now))
                continue
            }
            guard let row else {
                let others = removeMembers(of: id)
                if let local = locals.removeValue(forKey: id), local.phase != .ended {
                    actions.append(.clean(id, local.leftovers + [local.container] + others))
                }
                endedRows.remove(id)
                actions.append(.forgetLogs(id))
                continue
            }
            if row.spec.standalone != nil, beginsRun(row, now: now) { continue }
            if row.status.state.isTerminal {
                endedRows.insert(id)
                removeMembers(of: id)
                // The cluster gave it up while this node was cut off: its container must not run until the next inventory.
                if let local = locals.removeValue(forKey: id), local.phase != .ended, isAdopted {
                    actions.append(local.cleaning)
                }
            } else if var local = locals[id] {
                if row.goal == .stop, local.row.goal == .run {
                    local.status.reason = row.status.reason
                    local.status.ready = false
                }
                let isTold = local.row.isPaused != row.isPaused
                // Its new files may be what it lacked.
                if isAdopted, local.row.reload?.index != row.reload?.index, case .waiting = local.phase {
                    local.phase = .waiting(until: now)
                }
                local.row = row
                if isTold, case .up = local.phase, local.replacing == nil { local.showHealth() }
                locals[id] = local
            } else if isAdopted {
                locals[id] = Local(row: row, phase: .waiting(until: now), attempt: 0, status: row.status)
                addMembers(of: id)
            } else {
                // Before the first inventory nothing is known of its containers.
                locals[id] = Local(row: row, phase: .waiting(until: .distantFuture), attempt: 0, status: row.status)
                addMembers(of: id)
            }
        }
        return actions
    }

    /// Deletes the files that no task holds any more. If a container may still use them, the next inventory does.
    private mutating func updateHeldFiles(_ rows: [TaskID: TaskRow?]) -> [Action] {
        var dropped: Set<TaskID> = []
        for (id, row) in rows {
            if let origin = heldFiles[id], locals[id]?.phase ?? .ended == .ended { dropped.insert(origin) }
            heldFiles[id] = row?.files?.origin
        }
        // One command passes files from a task to the next, so both rows arrive together.
        return dropped.subtracting(rows.values.compactMap { $0?.files?.origin }).sorted().map { .clean($0, []) }
    }

    public mutating func updateVolumes(deleting: [ObjectKey], gone: [ObjectKey]) {
        for key in deleting where deletingVolumes[key] == nil {
            deletingVolumes[key] = .due(Timestamp(milliseconds: 0))
        }
        for key in gone { deletingVolumes[key] = nil }
    }

    /// Every rule of this node now follows the state at `index`.
    public mutating func programmed(_ index: UInt64) { programmedIndex = max(programmedIndex, index) }
    public func hasProgrammed(_ index: UInt64) -> Bool { programmedIndex >= index }

    /// So do the rules of every other node that answers.
    public mutating func released(_ index: UInt64) { releasedIndex = max(releasedIndex, index) }
}

extension Timestamp {
    static let distantFuture = Timestamp(milliseconds: Int64.max / 4)
}
