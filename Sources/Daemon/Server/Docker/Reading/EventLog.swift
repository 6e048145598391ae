// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import HTTPAPI
internal import Model
internal import Programs
internal import Synchronization

/// The recent events, in memory. Each stream keeps only its position.
package final class EventLog: Sendable {
    private struct State {
        var events: [DockerEvent] = []
        var dropped: Int = 0
        var streams: [Int: AsyncStream<Void>.Continuation] = [:]
        var lastStream: Int = 0
    }

    private static let keptMin: Int = 2048
    private let state: Mutex<State> = Mutex(State())

    package func publish(_ event: DockerEvent) { publish([event]) }

    package func publish(_ events: [DockerEvent]) {
        guard !events.isEmpty else { return }
        let now: Int64 = Clock.now().milliseconds * 1_000_000
        state.withLock { state in
            if state.events.count > Self.keptMin + Self.keptMin / 8 {
                state.dropped += state.events.count - Self.keptMin
                state.events = Array(state.events.suffix(Self.keptMin))
            }
            for var event in events {
                event.nanoseconds = max(now, (state.events.last?.nanoseconds ?? 0) + 1)
                // Most events of a container have equal attributes, which take about 1 KB unless they are shared.
                let twin = state.events.suffix(64).last { $0.id == event.id && $0.attributes == event.attributes }
                if let twin { (event.id, event.attributes) = (twin.id, twin.attributes) }
                state.events.append(event)
            }
            for stream in state.streams.values { stream.yield() }
        }
    }

    /// `GET /events`
    func reply(to request: DockerRequest) throws -> DockerReply {
        let filters: DockerFilters = try request.filters(DockerEvent.filterKeys)
        let (since, until): (Timestamp?, Timestamp?) = (try request.time("since"), try request.time("until"))
        let (first, last): (Int64, Int64) = (since?.milliseconds ?? .min, until?.milliseconds ?? .max)
        guard first <= last else { throw DockerError(400, "`since` must not be after `until`") }
        let start: Int = state.withLock { $0.dropped + (since == nil && until == nil ? $0.events.count : 0) }
        return .stream { [self] output in
            try await follow(from: start, until: until) { event in
                guard (first...last).contains(event.nanoseconds / 1_000_000),
                    let shown = Self.shown(event, to: request),
                    shown.matches(filters)
                else { return }
                try await output.write(json: shown.json)
            }
        }
    }

    private static func shown(_ event: DockerEvent, to request: DockerRequest) -> DockerEvent? {
        guard let namespace = event.namespace else { return request.caller.namespace == nil ? event : nil }
        guard request.isVisible(namespace) else { return nil }
        var shown: DockerEvent = event
        shown.attributes["name"] = event.attributes["name"].map { request.shownName($0, in: namespace) }
        if event.type == "volume" { shown.id = request.shownName(event.id, in: namespace) }
        // The command of an exec may contain a password.
        if request.isRedacted, event.action.hasPrefix("exec_") {
            shown.action = String(event.action.prefix { $0 != ":" })
        }
        return shown
    }

    private func follow(from start: Int, until: Timestamp?, _ send: (DockerEvent) async throws -> Void) async throws {
        let (signals, signal) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        let id: Int = state.withLock { state in
            state.lastStream += 1
            state.streams[state.lastStream] = signal
            return state.lastStream
        }
        signal.yield()
        let timer: Task<Void, any Error> = Task {
            guard let until else { return }
            while until > Clock.now() {
                try await Timeout.sleep(for: .milliseconds(min(until - Clock.now(), 3_600_000)))
            }
            signal.finish()
        }
        defer {
            timer.cancel()
            state.withLock { $0.streams[id] = nil }
        }
        var position: Int = start
        for await _ in signals {
            while let event = try event(at: position) {
                try await send(event)
                position += 1
            }
        }
    }

    private func event(at position: Int) throws -> DockerEvent? {
        try state.withLock { state in
            // A broken stream makes the client list again, whereas a gap would leave it with stale data.
            guard position >= state.dropped else { throw DockerError(500, "the client reads events too slowly") }
            return state.events.dropFirst(position - state.dropped).first
        }
    }
}
