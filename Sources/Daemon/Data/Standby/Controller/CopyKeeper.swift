// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Logging
internal import Model
internal import Replication
internal import Sessions
internal import StandbyPlan
internal import Store
internal import VolumeData
internal import VolumeDelta

/// The standby's side: fetches copies, takes volumes over, and deletes unused copies. Each copy has one job at a time.
actor CopyKeeper {
    private struct Job {
        var task: Task<Void, Never>
        /// Set for a transfer, which is cancelled when its record no longer asks for it.
        var epoch: Int?
        var namespace: String?
    }

    /// The last transfer of a volume.
    private struct Attempt {
        var startedAt: Int64
        var requested: Int
        var notBefore: Int64
        /// In a row.
        var failures: Int
    }

    /// First copies take long, so they leave slots free for updates.
    private static let firstCopies: SharedLimit = SharedLimit(unreserved: 3, total: 12)
    private static let updates: SharedLimit = SharedLimit(unreserved: 6, total: 16)

    private let host: StandbyHost
    private let backend: NodeBackend
    private var jobs: [String: Job] = [:]
    private var attempts: [String: Attempt] = [:]

    init(host: StandbyHost, backend: NodeBackend) {
        self.host = host
        self.backend = backend
    }

    func stop() async {
        for job in jobs.values { job.task.cancel() }
        for job in jobs.values { await job.task.value }
    }

    func advance() async throws {
        // A job that ends while the state is being read may have changed it.
        let busy: Set<String> = Set(jobs.keys)
        let stored: [String] = try host.store.ids(.copies)
        let book: LeaseBook = await host.fence.book
        let all: [StoredStandby] = try await host.records()
        let node: NodeID = host.node
        let mine: [StoredStandby] = all.filter {
            $0.record.target == node || $0.record.copy?.node == node || $0.record.isArriving && $0.home == node
        }
        let records: [String: StandbyRecord] = Dictionary(keepingFirst: mine.map { ($0.record.id, $0.record) })
        attempts = attempts.filter { records[$0.key] != nil }
        for (id, job) in jobs where job.epoch != nil && (records[id]?.epoch != job.epoch || records[id]?.claim != nil) {
            job.task.cancel()
        }
        for id in stored where records[id] == nil && !busy.contains(id) {
            start([StandbyRecord(id: id)]) { [host] in try await blocking { try host.store.delete(.copies, id) } }
        }
        let groups: [[StoredStandby]] = Dictionary(grouping: mine, by: \.record.group).values
            .filter { busy.isDisjoint(with: $0.map(\.record.id)) }.sorted { dueTime($0) < dueTime($1) }
        for group in groups {
            let members: [StandbyRecord] = group.map(\.record)
            if group[0].home == node, members[0].isArriving {
                start(members) { try await self.failingOver(group) { try await self.install(group) } }
            } else if members.allSatisfy({
                $0.copy?.node == node && book.allowsTakeover(of: $0, now: Clock.monotonic())
            }) {
                start(members) { try await self.failingOver(group) { try await self.takeOver(group, book) } }
            } else if group.allSatisfy({
                $0.record.target == node && $0.record.claim == nil && $0.home == $0.record.source
            }),
                dueTime(group) <= Clock.monotonic(),
                (members[0].copy?.node == node ? Self.updates : Self.firstCopies)
                    .allowsAnother(for: group[0].volume.namespace, among: transferring)
            {
                start(members, transferFor: group[0].volume.namespace) { try await self.update(group) }
            }
        }
    }

    /// The namespace of each running transfer.
    private var transferring: [String] {
        Dictionary(grouping: jobs.values, by: \.task).values.compactMap { $0[0].namespace }
    }

    private func dueTime(_ group: [StoredStandby]) -> Int64 {
        group.map { (member: StoredStandby) -> Int64 in
            guard let last = attempts[member.record.id], last.requested == member.record.requested else { return 0 }
            return max(last.notBefore, last.failures > 0 ? 0 : last.startedAt + member.record.rule.everySeconds * 1000)
        }.min() ?? 0
    }

    private func start(
        _ records: [StandbyRecord], transferFor namespace: String? = nil,
        _ work: @escaping @Sendable () async throws -> Void
    ) {
        let isTransfer: Bool = namespace != nil
        let task: Task<Void, Never> = Task {
            do { try await work() } catch {
                if !Task.isCancelled {
                    backend.log.warning(
                        "standby operation failed; will retry",
                        metadata: ["standby": "\(records[0].id)", "reason": "\(failureText(error))"])
                }
                if !isTransfer { try? await Task.sleep(for: .seconds(3)) }
            }
            for record in records { jobs[record.id] = nil }
        }
        for record in records {
            jobs[record.id] = Job(task: task, epoch: isTransfer ? record.epoch : nil, namespace: namespace)
        }
    }

    // MARK: - Copies

    private func update(_ group: [StoredStandby]) async throws {
        let (source, index): (NodeRow?, UInt64) = try await host.state.read {
            (try group[0].home.flatMap($0.node), try $0.meta().appliedIndex)
        }
        guard let source, source.liveness != .down else { return }
        let start: Int64 = Clock.monotonic()
        let failures: Int = attempts[group[0].record.id]?.failures ?? 0
        func pause(_ milliseconds: Int64, failures: Int) {
            for record in group.map(\.record) {
                attempts[record.id] = Attempt(
                    startedAt: start, requested: record.requested, notBefore: Clock.monotonic() + milliseconds,
                    failures: failures)
            }
        }
        let copy: StandbyRecord.Copy
        do { copy = try await fetch(group, from: source, index: index) } catch {
            let isBrief: Bool =
                Task.isCancelled || error is PeerError || [.busy, .notFound].contains((error as? Problem)?.code)
            // A failure that repeats must not keep the app frozen or the network busy.
            let backoff: Int64 = isBrief ? 0 : min(3_600_000, (Clock.monotonic() - start) << min(failures, 7))
            pause(failures == 0 ? 1000 : max(5000, backoff), failures: failures + 1)
            if Task.isCancelled || isBrief && failures == 0 { throw error }
            let failure: Reason = explain(error, source: source)
            try await Standbys(backend).updateStandbys(group) { record, old in
                (record.failure, record.served) = (failure, old.requested)
            }
            throw error
        }
        // A short interval must not keep the app frozen for more than a tenth of the time.
        let rest: Int64 = 9 * copy.cost.frozenMilliseconds
        pause(max(rest, 10_000), failures: 1)
        try await Standbys(backend).updateStandbys(group) { record, old in
            (record.copy, record.isFromSource, record.failure, record.served) = (copy, true, nil, old.requested)
        }
        pause(rest, failures: 0)
    }

    private func explain(_ error: any Error, source: NodeRow) -> Reason {
        if let own = (error as? DeltaError)?.reason {
            return Reason(
                own.code, "the copy failed on standby node `\(backend.identity.name)`: \(own.message)",
                advice: own.advice)
        }
        let problem: Problem? = error as? Problem
        return Reason(
            problem?.code == .preconditionFailed ? .mountSourceMissing : .volumeFailed,
            "cannot copy from node `\(source.name)`: \(failureText(error))", advice: problem?.advice)
    }

    private nonisolated func fetch(
        _ group: [StoredStandby], from source: NodeRow, index: UInt64
    ) async throws -> StandbyRecord.Copy {
        let version: String = newID()
        let receiver: DeltaReceiver = try await blocking(for: group.first?.volume) { [host] in
            try DeltaReceiver(group.map(\.record.id), version: version, store: host.store)
        }
        let start: ClockReading = NodeClocks.own
        let session: RemoteSession = try await RemoteSession(
            StandbyCall.standbyChanges(.init(bases: receiver.bases, version: version, index: index)), on: source,
            backend.calls)
        let result: Result<CopySummary, any Error> = await Result.catching { try await Self.receive(session, receiver) }
        await session.close()
        try await blocking(for: group.first?.volume) { try receiver.settle() }
        var summary: CopySummary = try result.get()
        summary.cost.durationMilliseconds = Clock.monotonic() - start.uptimeMilliseconds
        return StandbyRecord.Copy(
            node: host.node, taken: start.advanced(by: summary.delayMilliseconds), cost: summary.cost)
    }

    private static func receive(_ session: RemoteSession, _ receiver: DeltaReceiver) async throws -> CopySummary {
        var bytes: Int64 = 0
        while let output = try await session.read() {
            if case .output(let chunk) = output {
                bytes += Int64(chunk.count)
                try await blocking { try receiver.feed(chunk) }
            } else if case .errorOutput(let json) = output {
                var summary: CopySummary = try JSON.decode(CopySummary.self, from: Data(json))
                summary.cost.sentBytes = bytes
                try await blocking { try receiver.commit() }
                return summary
            }
        }
        throw Problem(.busy, "the transfer ended early")
    }

    // MARK: - Failover

    private nonisolated func failingOver(_ group: [StoredStandby], _ step: () async throws -> Void) async throws {
        do { try await step() } catch let problem as Problem where problem.code != .conflict {
            // The write may yet take effect, or has lost a race. The next round reads the outcome.
            throw problem
        } catch {
            try Task.checkCancellation()
            let failure: Reason = Reason(
                .startFailed, "the failover to node `\(backend.identity.name)` failed: \(failureText(error))",
                advice: (error as? Problem)?.advice ?? "check the disk of that node, or restore a backup")
            try await Standbys(backend).updateStandbys(group) { record, _ in
                (record.claim, record.failure) = (nil, failure)
            }
            throw error
        }
    }

    /// The trees are built first, so that a damaged copy or a full disk leaves the volumes where they are.
    private nonisolated func takeOver(_ group: [StoredStandby], _ book: LeaseBook) async throws {
        for member in group {
            try await blocking(for: member.volume) { [host] in try host.store.prepareTree(of: member.record.id) }
        }
        let change: ChangeRecords? = try await host.state.read { [host] view in
            try StandbyGroup(of: group[0].volume, view).takeover(by: host.node, book, view, now: NodeClocks.own)
        }
        guard let change else { return }
        try await backend.write(.changeRecords(change))
        backend.log.notice(
            "volumes failed over to this node", metadata: ["volumes": "\(group.map(\.volume.description))"])
    }

    /// Can be repeated after a crash: no container gets a volume before its copy has left the ledger.
    private nonisolated func install(_ group: [StoredStandby]) async throws {
        let store: CopyStore = host.store
        for member in group {
            let id: String = member.record.id
            guard try await blocking({ try store.state(of: id) }) != nil else { continue }
            let staged: String = try await host.driver.stage(member.volume)
            if try await blocking(for: member.volume, { try store.moveTree(of: id, to: staged) }) {
                try await host.driver.replaceByStaged(member.volume)
            } else {
                try await host.driver.delete(member.volume)
                if let data = try await host.state.read({ try $0.volume(member.volume)?.data }) {
                    try await host.driver.label(member.volume, as: DataLabel(data.id))
                }
            }
            try await blocking { try store.forget(id) }
        }
        // Until then, each file has one link too many.
        for member in group { try await blocking { try store.delete(.copies, member.record.id) } }
        try await Standbys(backend).updateStandbys(group) { record, _ in
            (record.isArriving, record.failure) = (false, nil)
        }
    }
}
