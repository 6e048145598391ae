// SPDX-License-Identifier: Apache-2.0
internal import NIOCore
internal import Raft
internal import Synchronization

/// Requests to one peer and their answers, many at a time over one connection, made when first needed.
final class ForwardLink: Sendable {
    let peer: Peer
    private static let deadlineMax = Duration.seconds(3_600)

    /// Requests that expire within this time of each other are given up together.
    private static let sweepPauseMin: TimeAmount = .milliseconds(20)
    /// Bounds the number of timers that an earlier one has replaced.
    private static let sweepPauseMax: TimeAmount = .seconds(1)

    fileprivate let limits: PeerLimits
    private let state = Mutex(State())
    private let stream: ForwardLinkStream
    private let dialler: Dialer

    private typealias Answer = Result<[UInt8], PeerError>

    private struct Pending {
        var continuation: CheckedContinuation<Answer, Never>
        var deadline: NIODeadline
        var bytes: Int
        var isSent = false
    }

    private struct State {
        var pending: [UInt64: Pending] = [:]
        /// Not sent yet, in order; answered or given up ones are skipped.
        var queue: [(id: UInt64, payload: [UInt8])] = []
        var bytes = 0
        var nextID: UInt64 = 1
        var isScheduled = false
        /// The time of the next look for late requests; nil while none is planned.
        var sweepAt: NIODeadline?
        var isStopped = false

        mutating func remove(_ ids: [UInt64]) -> [Pending] {
            var isQueueTouched = false
            let gone = ids.compactMap { id -> Pending? in
                guard let found = pending.removeValue(forKey: id) else { return nil }
                bytes -= found.bytes
                if !found.isSent { isQueueTouched = true }
                return found
            }
            // Payloads nobody waits for must not pile up behind a peer that does not read.
            if isQueueTouched { queue.removeAll { pending[$0.id] == nil } }
            return gone
        }

        /// - Returns: the time for a new timer, or nil if the planned one is early enough.
        mutating func planSweep(for deadline: NIODeadline) -> NIODeadline? {
            let now: NIODeadline = .now()
            let at: NIODeadline = min(max(deadline, now + ForwardLink.sweepPauseMin), now + ForwardLink.sweepPauseMax)
            if let sweepAt, sweepAt <= at { return nil }
            sweepAt = at
            return at
        }
    }

    /// - Parameter removed: called when the peer reports that this node was removed from the cluster.
    init(
        _ peer: Peer, _ kind: StreamKind = .forward, loop: any EventLoop, environment: PeerEnvironment,
        removed: @escaping @Sendable () -> Void = {}
    ) {
        self.peer = peer
        limits = environment.limits
        let stream = ForwardLinkStream(loop: loop)
        self.stream = stream
        dialler = Dialer(
            peer, kind, stream: stream, isEager: false, loop: loop, environment: environment,
            failed: { error in
                if error.isOtherSide, error.refusal == .removed { removed() }
                stream.link?.attemptFailed(error)
            })
        stream.link = self
    }

    /// Sends a request and waits for the answer.
    /// - Parameters:
    ///   - payload: at most 8 MiB.
    ///   - deadline: for the whole of it, the other side's work included.
    /// - Throws: `PeerError`; `isWithoutEffect` says whether the other side may have acted.
    func send(_ payload: [UInt8], deadline: Duration) async throws(PeerError) -> [UInt8] {
        guard payload.count <= ForwardedBody.payloadBytesMax else {
            throw PeerError(
                .tooLarge,
                "a request of \(payload.count) bytes to `\(peer.name)` exceeds the limit of "
                    + "\(ForwardedBody.payloadBytesMax)"
            )
        }
        let end = NIODeadline.now() + TimeAmount(min(max(deadline, .zero), Self.deadlineMax))
        let id = state.withLock { state in
            defer { state.nextID += 1 }
            return state.nextID
        }
        let answer = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                begin(id, Pending(continuation: continuation, deadline: end, bytes: payload.count + 256), payload)
            }
        } onCancel: {
            self.finish(id, .failure(PeerError(.cancelled, "the request to `\(peer.name)` was cancelled")))
        }
        return try answer.get()
    }

    func stop() -> EventLoopFuture<Void> {
        state.withLock { $0.isStopped = true }
        finishAll(where: { _ in true }) { _ in PeerError(.stopped, "this node is shutting down") }
        return dialler.stop()
    }

    private enum Start { case refused(PeerError), queued(drain: Bool, sweep: NIODeadline?) }

    private func begin(_ id: UInt64, _ pending: Pending, _ payload: [UInt8]) {
        let start: Start = state.withLock { state in
            if state.isStopped { return .refused(PeerError(.stopped, "this node is shutting down")) }
            guard state.pending.count < limits.requestsMax, state.bytes + pending.bytes <= limits.requestBytesMax else {
                return .refused(
                    PeerError(
                        .busy, "too many requests to `\(peer.name)` are waiting for a response", hint: "try again"))
            }
            state.pending[id] = pending
            state.bytes += pending.bytes
            state.queue.append((id, payload))
            defer { state.isScheduled = true }
            let sweep: NIODeadline? = state.planSweep(for: pending.deadline)
            return .queued(drain: !state.isScheduled, sweep: sweep)
        }
        switch start {
        case .refused(let error): pending.continuation.resume(returning: .failure(error))
        case .queued(let drain, let sweep):
            // A task cancelled before this point was not found by its handler.
            if Task.isCancelled {
                finish(id, .failure(PeerError(.cancelled, "the request to `\(peer.name)` was cancelled")))
            }
            if drain { stream.loop.execute { [stream] in stream.drain() } }
            if let sweep { scheduleSweep(at: sweep) }
        }
    }

    private func finish(_ id: UInt64, _ answer: Answer) {
        for pending in state.withLock({ $0.remove([id]) }) { pending.continuation.resume(returning: answer) }
    }

    private func finishAll(where isMeant: (Pending) -> Bool, _ error: (Pending) -> PeerError) {
        let gone = state.withLock { state in
            state.remove(state.pending.filter { isMeant($0.value) }.map(\.key).sorted())
        }
        for pending in gone { pending.continuation.resume(returning: .failure(error(pending))) }
    }

    private func scheduleSweep(at time: NIODeadline) {
        stream.loop.scheduleTask(deadline: time) { [weak self] in self?.sweep(plannedFor: time) }
    }

    /// Gives up what is late. Runs while anything is pending.
    private func sweep(plannedFor time: NIODeadline) {
        let now = NIODeadline.now()
        finishAll(where: { $0.deadline <= now }) { pending in
            pending.isSent
                ? PeerError(.timeout, "`\(peer.name)` did not respond in time")
                : PeerError(.notConnected, "timed out connecting to `\(peer.name)`; nothing was sent")
        }
        let next: NIODeadline? = state.withLock { state in
            guard state.sweepAt == time else { return nil }
            state.sweepAt = nil
            guard let first = state.pending.values.lazy.map(\.deadline).min() else { return nil }
            return state.planSweep(for: first)
        }
        if let next { scheduleSweep(at: next) }
    }

    // MARK: - For the stream, on its loop

    fileprivate func connect() { dialler.connect() }

    fileprivate var hasRequests: Bool { state.withLock { !$0.pending.isEmpty } }

    /// There is no connection to be had now. Whoever waits is told at once: to try another member is better than to wait.
    fileprivate func attemptFailed(_ cause: PeerError) {
        state.withLock { $0.isScheduled = false }
        finishAll(where: { !$0.isSent }) { _ in
            PeerError(
                cause.code == .refused ? .refused : .notConnected, cause.message, hint: cause.hint,
                refusal: cause.refusal)
        }
    }

    /// What is to be sent now, with the milliseconds left for it.
    fileprivate func takeQueue() -> [(id: UInt64, milliseconds: UInt32, payload: [UInt8])] {
        let now = NIODeadline.now()
        return state.withLock { state in
            state.isScheduled = false
            let queue = state.queue
            state.queue = []
            return queue.compactMap { id, payload in
                guard let deadline = state.pending[id]?.deadline, deadline > now else { return nil }
                state.pending[id]?.isSent = true
                return (id, UInt32(clamping: (deadline - now).nanoseconds / 1_000_000), payload)
            }
        }
    }

    fileprivate func answered(_ id: UInt64, _ status: UInt32, _ payload: [UInt8]) {
        switch ForwardedBody.Status(rawValue: status) {
        case .done: finish(id, .success(payload))
        case .busy:
            finish(
                id, .failure(PeerError(.busy, "`\(peer.name)` is handling too many requests", hint: "try again")))
        case .unanswerable:
            finish(id, .failure(PeerError(.connectionLost, "`\(peer.name)` could not send its response")))
        case nil: finish(id, .failure(PeerError(.protocolFault, "`\(peer.name)` responded with status \(status)")))
        }
    }

    fileprivate func closed(_ error: PeerError?) {
        finishAll(where: { $0.isSent }) { _ in
            PeerError(
                .connectionLost,
                "the connection to `\(peer.name)` was lost before it responded: \(error?.message ?? "closed")")
        }
        let isWaiting = state.withLock { state in
            // What came too late for the connection that ended goes to the next one.
            state.isScheduled = !state.queue.isEmpty
            return state.isScheduled
        }
        if isWaiting { stream.loop.execute { [stream] in stream.drain() } }
    }
}

/// The asking end of a forward stream. Touched on `loop` only; hence `@unchecked Sendable`, to be hopped to.
private final class ForwardLinkStream: PeerStream, @unchecked Sendable {
    let loop: any EventLoop
    /// Set once, before the first connection.
    weak var link: ForwardLink?
    private var connection: PeerConnection?
    /// Since the last request.
    private var pings: Int = 0
    /// The unused connection is being closed. New requests stay queued, and `ForwardLink.closed` dials again for them.
    private var isClosing: Bool = false

    init(loop: any EventLoop) {
        self.loop = loop
    }

    var expected: Set<FrameKind> { [.reply] }

    func opened(_ connection: PeerConnection) {
        self.connection = connection
        (pings, isClosing) = (0, false)
        drain()
    }

    func pinged(_ connection: PeerConnection) {
        guard let link, self.connection === connection, !isClosing else { return }
        pings = link.hasRequests ? 0 : pings + 1
        guard pings > link.limits.unusedPings else { return }
        isClosing = true
        connection.close()
    }

    func received(_ frame: Frame, on connection: PeerConnection) throws(PeerError) {
        let (id, status, payload) = try ForwardedBody.split(frame.payload)
        link?.answered(id, status, payload)
    }

    func writabilityChanged(_ connection: PeerConnection) {
        if connection.isWritable { drain() }
    }

    func closed(_ connection: PeerConnection, _ error: PeerError?) {
        guard self.connection === connection else { return }
        self.connection = nil
        link?.closed(error)
    }

    func drain() {
        guard let link else { return }
        guard let connection else { return link.connect() }
        // Requests wait here, bounded and with their deadlines, while the peer does not read.
        guard connection.isWritable, !isClosing else { return }
        pings = 0
        var writer = ByteWriter()
        for (id, milliseconds, payload) in link.takeQueue() {
            writer.putFrame(.request, payloadBytes: ForwardedBody.headerBytes + payload.count)
            writer.put(id)
            writer.put(milliseconds)
            writer.put(payload)
        }
        guard !writer.bytes.isEmpty else { return }
        connection.write(writer.bytes)
        connection.flush()
    }
}
