// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ContainerRuntime
internal import DaemonSupport
internal import Glibc
internal import Logging
internal import Model
internal import Store
internal import TaskLogs

/// Sends what tasks of this node write to one target, for as long as the cluster has it.
///
/// Lines stay in their files until the target has taken them: in memory is one batch, whatever becomes of the target, and
/// an app never waits for it.
struct LogShipment {
    /// Of text in one batch, about.
    static let batchBytesMax = 512 << 10
    private static let spansMax = 500
    /// The log of a task that ended so long ago is complete. It is looked at again now and then.
    private static let drainMilliseconds: Int64 = 10_000
    private static let restPaces = 30
    private static let pausePacesMax = 60

    /// What is wanted, as the state has it now.
    struct Picture: Sendable {
        var target: LogTargetRow
        /// The name of this node.
        var node: String
        /// All of this node, older ones first.
        var tasks: [LoggedTask]
    }

    /// What it works with.
    struct Means: Sendable {
        /// Nil when there is no such target any more.
        var look: @Sendable () async throws -> Picture?
        var client: @Sendable (LogTargetRow) async throws -> LogTargetClient
        var pages: @Sendable (TaskID, TaskLogPlace?, Timestamp) -> TaskLogPages?
        /// What is sent in the place of lines to targets for traces.
        var traces = TraceQueue()
        var progress: LogProgress
        /// Where places are kept.
        var file: String
        var log: Logger
        /// Between two looks at logs and state, and before a target is tried again the first time.
        var pace = Duration.seconds(1)
    }

    private struct Reader {
        var task: LoggedTask
        var pages: TaskLogPages?
        /// Up to here lines were read.
        var place: TaskLogPlace?
        /// Up to here the target has them.
        var sent: TaskLogPlace?
        var isCaughtUp = false
        /// Its task has no row any more: what is left is read from the file that is open.
        var isOrphan = false
        /// Nothing will follow.
        var isOver = false
        var restsUntil = ContinuousClock.now
    }

    /// Whose lines follow one another: a task takes another's place.
    private struct Seat: Hashable {
        var app: ObjectKey
        var service: String
        var replica: Int?
    }

    let name: String
    let means: Means
    private var picture: Picture?
    private var client: LogTargetClient?
    private var readers: [TaskID: Reader] = [:]
    private var places: [String: TaskLogPlace] = [:]
    private var progress = LogTargetProgress(node: "")
    private var lookedAt: ContinuousClock.Instant?
    private var savedAt = ContinuousClock.now
    private var saved: ShipmentRecord?
    private var isAway = false
    private var turn = 0
    /// Of the next span.
    private var span: UInt64 = 0

    init(name: String, means: Means) {
        self.name = name
        self.means = means
    }

    /// Ends with the target, or when its task is cancelled.
    mutating func run() async {
        while !Task.isCancelled {
            guard await look() else {
                means.progress.remove(name)
                unlink(means.file)
                return
            }
            let batch = await gather()
            if batch.count > 0 {
                guard await deliver(batch) else { continue }
            }
            settle()
            if ContinuousClock.now - savedAt >= means.pace { await save() }
            if batch.count == 0 { try? await Task.sleep(for: means.pace) }
        }
        await save()
    }

    // MARK: What is wanted

    /// False when the target is gone.
    private mutating func look() async -> Bool {
        if let lookedAt, ContinuousClock.now - lookedAt < means.pace { return true }
        do {
            guard let now = try await means.look() else { return false }
            take(now)
            lookedAt = .now
        } catch {
            means.log.debug("cannot read log targets", metadata: ["error": "\(error)"])
            try? await Task.sleep(for: means.pace)
        }
        return true
    }

    private mutating func take(_ now: Picture) {
        if picture == nil { restore(now) }
        if picture?.target.sealed != now.target.sealed { client = nil }
        picture = now
        progress.node = now.node
        let all = Set(now.tasks.map(\.id)), wanted = now.tasks.filter { now.target.wants($0.app) }
        for task in wanted {
            if readers[task.id] == nil {
                let place = places[task.id.raw]
                readers[task.id] = Reader(task: task, place: place, sent: place)
            }
            // It has a container again.
            if task.endedAt == nil, readers[task.id]?.task.endedAt != nil { readers[task.id]?.restsUntil = .now }
            readers[task.id]?.task = task
        }
        let kept = Set(wanted.map(\.id))
        for id in readers.keys where !kept.contains(id) {
            // One that is not wanted any more has a row; the last lines of a task that was deleted are wanted.
            if all.contains(id) || readers[id]?.pages == nil { readers[id] = nil } else { readers[id]?.isOrphan = true }
        }
    }

    private mutating func restore(_ now: Picture) {
        guard let record = ShipmentRecord.read(means.file), record.createdAt == now.target.createdAt else { return }
        (places, progress, isAway) = (record.places, record.progress, record.progress.error != nil)
    }

    // MARK: Reading

    private mutating func gather() async -> LogBatch {
        if picture?.target.isForTraces == true { return gatherSpans() }
        var batch = LogBatch()
        turn += 1
        /// Those that have no more for now: one that has much must not have all others asked again and again.
        var quiet: Set<TaskID> = []
        while batch.bytes < Self.batchBytesMax, !Task.isCancelled {
            let next = due().filter { !quiet.contains($0) }
            if next.isEmpty { break }
            for id in next where batch.bytes < Self.batchBytesMax {
                if await !read(id, into: &batch) { quiet.insert(id) }
            }
        }
        if let oldest = batch.oldest { means.progress.set(name, progress, oldest: oldest) }
        return batch
    }

    private mutating func gatherSpans() -> LogBatch {
        let found = means.traces.spans(from: span, max: Self.spansMax)
        span = found.next
        progress.lostLines += Int64(found.lost)
        var batch = LogBatch()
        (batch.node, batch.spans) = (progress.node, found.spans)
        return batch
    }

    /// Each begins once. Lines of a task come after those of the ones whose place it took.
    private func due() -> [TaskID] {
        var held: Set<Seat> = [], due: [TaskID] = []
        let orphans = readers.values.filter(\.isOrphan).map(\.task)
        for task in orphans + (picture?.tasks ?? []) {
            guard let reader = readers[task.id], !reader.isOver else { continue }
            let seat = Seat(app: task.app, service: task.service, replica: task.replica)
            if !held.contains(seat), reader.restsUntil <= .now { due.append(task.id) }
            if reader.isOrphan || task.endedAt != nil, !reader.isCaughtUp { held.insert(seat) }
        }
        guard !due.isEmpty else { return [] }
        let start = turn % due.count
        return Array(due[start...] + due[..<start])
    }

    /// - Returns: whether there is more.
    private mutating func read(_ id: TaskID, into batch: inout LogBatch) async -> Bool {
        guard var reader = readers[id], let target = picture?.target else { return false }
        guard let pages = reader.pages ?? means.pages(id, reader.place, target.createdAt) else { return false }
        reader.pages = pages
        let page: TaskLogPage
        do { page = try await pages.next() } catch {
            means.log.warning(
                "cannot read a task log for forwarding",
                metadata: ["target": "\(name)", "task": "\(id)", "error": "\(error.reason.message)"])
            reader.pages = nil
            reader.restsUntil = .now + means.pace * Self.restPaces
            // Nobody waits for its lines.
            reader.isCaughtUp = true
            readers[id] = reader
            return false
        }
        let task = reader.task
        let source = LineSource(
            node: progress.node, task: id.pod, app: task.app, service: task.service, replica: task.replica)
        if page.isAfterGap {
            progress.lostLines += page.lostLines
            let count = page.lostLines > 0 ? "\(page.lostLines)" : "some"
            means.log.warning(
                "log rotation deleted lines before they were sent to a log target",
                metadata: ["target": "\(name)", "app": "\(task.app)", "task": "\(id)", "lines": "\(count)"])
            let missing = page.lostLines > 0 ? plural(page.lostLines, "line is", "lines are") : "some lines are"
            let text = "[\(missing) missing here: deleted by log rotation before forwarding]"
            let line = TaskLogLine(at: page.lines.first?.at ?? Clock.now(), stream: .stderr, text: text)
            batch.add([line], first: max(0, page.first - 1), of: source)
        }
        batch.add(page.lines, first: page.first, of: source)
        reader.place = page.next
        reader.isCaughtUp = page.isWaiting
        reader.isOver = page.isEnd
        if page.isWaiting, let end = task.endedAt, !reader.isOrphan, Clock.now() - end > Self.drainMilliseconds {
            reader.pages = nil
            reader.restsUntil = .now + means.pace * Self.restPaces
        }
        readers[id] = reader
        return !page.isWaiting
    }

    // MARK: Sending

    /// Tries until the target has taken the lines or will never do.
    /// - Returns: false when nobody wants that any more.
    private mutating func deliver(_ batch: LogBatch) async -> Bool {
        var failures = 0
        while !Task.isCancelled {
            guard let target = picture?.target else { return false }
            do {
                let open: LogTargetClient
                if let client { open = client } else { open = try await means.client(target) }
                client = open
                took(batch, try await open.send(batch))
                return true
            } catch is CancellationError {
                return false
            } catch {
                failures += 1
                let away = error as? LogTargetClient.Away
                failed(away?.why ?? (error as? Problem)?.detail ?? "\(error)", batch.oldest)
                guard await pause(failures, atLeast: away?.pause, since: target) else { return false }
            }
        }
        return false
    }

    /// Twice as long each time, up to a minute, and not all nodes at once. An address that was written anew is tried at once.
    /// - Returns: false when the target is gone.
    private mutating func pause(_ failures: Int, atLeast least: Duration?, since target: LogTargetRow) async -> Bool {
        let paces = min(Self.pausePacesMax, 1 << min(failures - 1, 10))
        let end = ContinuousClock.now + max(means.pace * paces * Double.random(in: 0.75...1.25), least ?? .zero)
        while ContinuousClock.now < end, !Task.isCancelled {
            try? await Task.sleep(for: min(means.pace, end - ContinuousClock.now))
            guard await look() else { return false }
            if picture?.target.sealed != target.sealed { break }
        }
        return true
    }

    private mutating func took(_ batch: LogBatch, _ refusal: LogTargetClient.Refusal?) {
        progress.sentLines += Int64(max(0, batch.count - (refusal?.lines ?? 0)))
        progress.sentAt = Clock.now()
        if isAway {
            means.log.notice("log target is accepting lines again", metadata: ["target": "\(name)"])
            progress.error = nil
        }
        isAway = false
        if let refusal {
            progress.refusedLines += Int64(refusal.lines)
            if progress.error != refusal.why {
                means.log.warning(
                    "log target permanently rejected lines",
                    metadata: ["target": "\(name)", "lines": "\(refusal.lines)", "error": "\(refusal.why)"])
            }
            progress.error = refusal.why
        }
        means.progress.set(name, progress, oldest: nil)
    }

    /// The same reason is said once.
    private mutating func failed(_ why: String, _ oldest: Timestamp?) {
        if !isAway || progress.error != why {
            means.log.warning(
                "cannot send to log target; lines stay in the log files until it recovers",
                metadata: ["target": "\(name)", "error": "\(why)"])
        }
        (isAway, progress.error) = (true, why)
        means.progress.set(name, progress, oldest: oldest)
    }

    // MARK: What is remembered

    /// Nothing of what was read is on its way any more.
    private mutating func settle() {
        readers = readers.filter { !$0.value.isOver }.mapValues { reader in
            var reader = reader
            reader.sent = reader.place
            return reader
        }
        if picture != nil { means.progress.set(name, progress, oldest: nil) }
    }

    private mutating func save() async {
        guard let target = picture?.target else { return }
        savedAt = .now
        places = Dictionary(
            uniqueKeysWithValues: readers.compactMap { id, reader in reader.sent.map { (id.raw, $0) } })
        let record = ShipmentRecord(createdAt: target.createdAt, places: places, progress: progress)
        // A node where nobody writes leaves its disk alone.
        guard record != saved else { return }
        let file = means.file
        let fault = await Thread.value { () -> String? in
            do { try record.write(file) } catch { return "\(error)" }
            return nil
        }
        if let fault {
            means.log.warning(
                "cannot save the position of a log target: lines will be sent twice after a restart",
                metadata: ["target": "\(name)", "error": "\(fault)"])
        }
        saved = fault == nil ? record : nil
    }
}
