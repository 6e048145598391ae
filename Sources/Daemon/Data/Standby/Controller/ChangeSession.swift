// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Sessions
internal import StandbyPlan
internal import Synchronization
internal import VolumeDelta

/// The source's side of one copy.
final class ChangeSession: ReadOnlySession {
    /// A bounded queue from the thread that reads the files to the session's reader.
    private final class Queue: Sendable {
        let isClosed: Atomic<Bool> = Atomic(false)
        private let items: Mutex<[Result<SessionOutput, Problem>]> = Mutex([])
        private let hasRoom: Signal = Signal()
        private let hasItem: Signal = Signal()

        func check() throws { if isClosed.load(ordering: .relaxed) { throw CancellationError() } }

        func add(_ item: Result<SessionOutput, Problem>) {
            items.withLock { $0.append(item) }
            hasItem.raise()
        }

        func send(_ chunk: [UInt8]) throws {
            while items.withLock({ $0.count >= 8 }) {
                try check()
                hasRoom.wait(milliseconds: 200)
            }
            add(.success(.output(chunk)))
        }

        func take() async throws -> SessionOutput {
            while true {
                if let item = items.withLock({ $0.isEmpty ? nil : $0.removeFirst() }) {
                    hasRoom.raise()
                    return try item.get()
                }
                guard !isClosed.load(ordering: .relaxed) else { throw Problem(.busy, "the copy was cancelled") }
                try await blocking { self.hasItem.wait(milliseconds: 1000) }
            }
        }
    }

    private let queue: Queue
    private let work: Task<Void, Never>
    private let hasEnded: Atomic<Bool> = Atomic(false)

    /// - Parameter earlier: sessions for the same volumes, which end first.
    init(
        _ request: StandbyCall.Changes, of volumes: [StoredStandby], after earlier: [ChangeSession], _ host: StandbyHost
    ) {
        let queue: Queue = Queue()
        self.queue = queue
        work = Task {
            for session in earlier { await session.close() }
            do {
                let summary: CopySummary = try await Self.send(request, volumes, host, queue)
                queue.add(.success(.errorOutput(Array(try JSON.encode(summary)))))
                queue.add(.success(.ended(code: 0)))
            } catch {
                let cause: Reason = reason(for: error)
                let code: Problem.Code = error is CancellationError ? .busy : .conflict
                queue.add(.failure(error as? Problem ?? Problem(code, cause.message, advice: cause.advice)))
            }
        }
    }

    private static func send(
        _ request: StandbyCall.Changes, _ volumes: [StoredStandby], _ host: StandbyHost, _ queue: Queue
    ) async throws -> CopySummary {
        let start: Int64 = Clock.monotonic()
        var sources: [(path: String, base: CopyState)] = []
        for (member, base) in zip(volumes, request.bases) {
            let path: String = try await host.volumes(forContainers: false).ensure(member.volume).path
            // After a restore the directory is new on purpose, and its ID protects the copy.
            let isRestored: Bool = try await host.driver.inspect(member.volume)?.label?.replaces != nil
            let isRequired: Bool = member.record.isFromSource && !isRestored
            guard try await blocking({ try SourceMark.ensure(besideData: path, isRequired: isRequired) })
            else {
                throw Problem(
                    .preconditionFailed, "the directory or disk of volume `\(member.volume)` was lost or replaced",
                    hint: "to use the copy, shut that node down and run `hivemind volume failover`; "
                        + "to discard the copy, turn the standby off and on")
            }
            sources.append((path, base))
        }
        let sender: SenderWorker = try await blocking { [sources] in
            try SenderWorker(
                sources, store: host.store, share: volumes.first?.volume.namespace, check: { try queue.check() },
                send: { try queue.send($0) })
        }
        var summary: CopySummary = CopySummary()
        if try await blocking({ try sender.precopy() }) {
            var usesReflinks = false
            // A container that restarts at this moment must not cost the whole transfer.
            for attempt in 1...4 {
                summary.delayMilliseconds = Clock.monotonic() - start
                do {
                    summary.cost.frozenMilliseconds = try await host.fence.freezing(volumes.map(\.volume)) { _ in
                        usesReflinks = try await blocking { try sender.capture(within: NodeFence.freezeLimit) }
                    }
                    break
                } catch let problem as Problem where problem.code == .busy {
                    guard attempt < 4 else { throw Problem(.conflict, problem.detail, advice: problem.advice) }
                    try await Task.sleep(for: .seconds(attempt))
                    try queue.check()
                }
            }
            summary.cost.method = usesReflinks ? .reflink : .freeze
        }
        try await blocking { try sender.finish(as: request.version) }
        return summary
    }

    func read() async throws -> SessionOutput? {
        if hasEnded.load(ordering: .relaxed) { return nil }
        let output: SessionOutput = try await queue.take()
        if case .ended = output { hasEnded.store(true, ordering: .relaxed) }
        return output
    }

    func close() async {
        queue.isClosed.store(true, ordering: .relaxed)
        await work.value
    }
}
