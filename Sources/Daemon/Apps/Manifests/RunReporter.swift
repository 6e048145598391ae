// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Deploys
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import NIOCore
internal import Synchronization

/// Passes the output of a run to its client, and the client's Ctrl-C to the run. The run never waits for the client.
final class RunReporter: Reporter {
    private struct State {
        var isFollowed: Bool = false
        var notes: Set<String> = []
        /// The waits that an interrupt would end.
        var listeners: [Int: AsyncStream<Void>.Continuation] = [:]
        var nextListener: Int = 0
        /// An interrupt has come while nothing listened.
        var isInterrupted: Bool = false
    }

    let isErrorTTY: Bool
    let elapsed: @Sendable () -> Duration = { [start = ContinuousClock.now] in ContinuousClock.now - start }
    let sleep: @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) }
    /// A deploy starts to listen only when it has the lock, and must not miss an earlier interrupt.
    private let keepsInterrupts: Bool
    private let events: AsyncStream<ManifestEvent>
    private let sink: AsyncStream<ManifestEvent>.Continuation
    private let state: Mutex<State> = Mutex(State())

    init(_ run: ManifestRun) {
        isErrorTTY = run.isTerminal
        keepsInterrupts = if case .deploy = run.work { true } else { false }
        (events, sink) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(4096))
        // It tells the client that the run has started.
        sink.yield(.progress(lines: []))
    }

    var isDetached: Bool { state.withLock { !$0.isFollowed } }

    func print(_ text: String) { sink.yield(.output(text: text)) }
    func note(_ text: String) { sink.yield(.note(text: text)) }
    func progress() -> any ProgressDisplay { StreamedProgress(sink: sink) }

    /// For the API's warnings, which many requests repeat.
    func noteOnce(_ text: String) { if state.withLock({ $0.notes.insert(text).inserted }) { note(text) } }

    func finish(_ result: ManifestEvent) {
        sink.yield(result)
        sink.finish()
    }

    /// - Returns: false if the run ignores it.
    func interrupt() -> Bool {
        state.withLock { state in
            for listener in state.listeners.values { listener.yield() }
            state.isInterrupted = state.listeners.isEmpty && keepsInterrupts
            return state.isInterrupted || !state.listeners.isEmpty
        }
    }

    func untilInterrupted<Value: Sendable>(_ operation: @escaping @Sendable () async throws -> Value) async throws
        -> Value?
    {
        let (signals, listener) = AsyncStream<Void>.makeStream()
        let number = state.withLock { state in
            if state.isInterrupted { listener.yield() }
            state.isInterrupted = false
            state.nextListener += 1
            state.listeners[state.nextListener] = listener
            return state.nextListener
        }
        defer { state.withLock { $0.listeners[number] = nil } }
        return try await untilInterrupted(by: signals, operation)
    }
}

extension RunReporter: BodySource {
    var contentType: String { "application/x-ndjson" }
    /// The server then notices a client that has gone.
    var isEndless: Bool { true }
    var hasOwnLimit: Bool { true }
    var heartbeat: ByteBuffer? { ByteBuffer(string: "\n") }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        state.withLock { $0.isFollowed = true }
        defer { state.withLock { $0.isFollowed = false } }
        for await event in events {
            try await writer.write(ByteBuffer(bytes: Array(try JSON.encode(event)) + [UInt8(ascii: "\n")]))
        }
    }
}

private struct StreamedProgress: ProgressDisplay {
    let sink: AsyncStream<ManifestEvent>.Continuation
    var sent: [ManifestEvent.Line] = []

    mutating func update(_ lines: [(key: String, text: String)]) {
        let lines = lines.map { ManifestEvent.Line(key: $0.key, text: $0.text) }
        if lines != sent { sink.yield(.progress(lines: lines)) }
        sent = lines
    }

    mutating func clear() { update([]) }
}
