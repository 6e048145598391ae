// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import DaemonSupport
internal import HTTPAPI
internal import Logs
internal import Model
internal import NIOCore

/// Which events a client wants.
struct EventFilter: Hashable, Sendable {
    /// Nil for all.
    var kinds: Set<String>?
    /// Nil for all; objects without a namespace are in none.
    var namespace: String?

    var wantsJobs: Bool { kinds?.contains("job") ?? true }

    func matches(_ event: EventView) -> Bool {
        if let kinds, !kinds.contains(event.kind) { return false }
        if let namespace, event.namespace != namespace { return false }
        return true
    }
}

/// Events as server-sent events, read from the state page by page as the client takes them: a slow client costs no
/// memory. When the events it has not seen yet are no longer kept, it is told so instead of losing them unnoticed.
///
/// Ids are positions to resume from: `57` after the last event of entry 57, `57.2` after one in the middle. Source:
/// WHATWG HTML, 9.2 (server-sent events).
struct EventStream: BodySource {
    let backend: NodeBackend
    let events: Events
    let caller: Caller
    let filter: EventFilter
    /// Where the client resumes.
    let start: EventPosition
    /// The first events after `start`. Read before the answer began, while it could still be the error `compacted`.
    let first: EventBatch
    /// For clients of model managers: marks the replay, and names the frames of model and hub events by their type.
    var isForManagers: Bool = false

    /// Events read at once.
    static let pageEventsMax = 128
    /// What is gathered before a write, in bytes.
    private static let writeBytesMax = 32 << 10
    /// All who follow are told the same news, and writing it as JSON is most of the work.
    private static let news = SharedAnswers<News, ByteBuffer>(countMax: 256)

    private struct News: Hashable, Sendable {
        var id: EventPosition
        var name: String
        var event: EventView
    }

    var contentType: String { "text/event-stream" }
    var isEndless: Bool { true }
    var resumes: Bool { true }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        var position = start
        var page = first
        var isLive = false
        var progress = ToldProgress()
        try await writer.write(Self.bookmark(position, applied: backend.appliedIndex))
        if isForManagers { try await writer.write(try Self.mark("stream.seed.start")) }
        var sentAt = ContinuousClock.now
        while true {
            if try await send(page, isLive: isLive, &progress, to: writer) { sentAt = .now }
            position = max(position, page.end)
            if !page.hasMore {
                isLive = true
                var pause = limits.bookmark - (ContinuousClock.now - sentAt)
                if filter.wantsJobs {
                    try await sendProgress(&progress, at: position, every: limits.progress, to: writer)
                    pause = min(pause, limits.progress)
                }
                try await backend.waitForIndex(beyond: position.index, limit: pause)
            }
            if ContinuousClock.now - sentAt >= limits.bookmark {
                try await writer.write(Self.bookmark(position, applied: backend.appliedIndex))
                sentAt = .now
            }
            do {
                page = try await events.events(after: position, limit: Self.pageEventsMax)
            } catch let problem as Problem where problem.code == .compacted {
                return try await writer.write(Self.frame(event: "compacted", id: nil, data: problem))
            }
        }
    }

    /// - Parameter isLive: the client has had all there was when it came, and knows it.
    /// - Returns: whether there was an event to send.
    private func send(
        _ page: EventBatch, isLive: Bool, _ progress: inout ToldProgress, to writer: BodyStreamWriter
    ) async throws -> Bool {
        var buffer = ByteBuffer()
        var hasSent = false
        for (index, event) in page.events.enumerated() where filter.matches(event) {
            let name = isForManagers && event.data != nil ? event.type : event.kind
            let news = News(id: page.position(after: index), name: name, event: event)
            for frame in isLive ? try await liveFrames(news, &progress) : [try await replayedFrame(news)] {
                // All streams share a large frame, so it is not copied.
                if buffer.readableBytes + frame.readableBytes < Self.writeBytesMax {
                    buffer.writeImmutableBuffer(frame)
                    continue
                }
                if buffer.readableBytes > 0 { try await writer.write(buffer) }
                buffer.clear()
                try await writer.write(frame)
            }
            hasSent = true
        }
        // What was is told; from here on it is news.
        if !isLive, !page.hasMore {
            if isForManagers { buffer.writeImmutableBuffer(try Self.mark("stream.seed.complete")) }
            buffer.writeString("event: live\n\n")
        }
        if buffer.readableBytes > 0 { try await writer.write(buffer) }
        return hasSent
    }

    private func liveFrames(_ news: News, _ progress: inout ToldProgress) async throws -> [ByteBuffer] {
        var event = news.event
        if event.change != .deleted { event.object = try await events.object(of: event) }
        let last = try progress.last(before: event).map { try Self.frame(event: $0.kind, id: nil, data: $0) }
        let told = News(id: news.id, name: news.name, event: event)
        let frame = try await Self.news.answer(to: told) {
            try Self.frame(event: told.name, id: told.id, data: told.event)
        }
        return [last, frame].compactMap(\.self)
    }

    /// A client can request a replay at any time, so the work counts against its share.
    private func replayedFrame(_ news: News) async throws -> ByteBuffer {
        try await caller.oneAtATime {
            try await caller.serve {
                var event = news.event
                if event.change != .deleted { event.object = try await events.readObject(of: event) }
                return try Self.frame(event: news.name, id: news.id, data: event)
            }
        }
    }

    /// What running jobs say of how far they are. It is no entry of the log: its frames have no id, and do not come again.
    private func sendProgress(
        _ progress: inout ToldProgress, at position: EventPosition, every interval: Duration,
        to writer: BodyStreamWriter
    ) async throws {
        let now = ContinuousClock.now
        if let last = progress.lookedAt, now - last < interval { return }
        progress.lookedAt = now
        var buffer = ByteBuffer()
        try await caller.serve {
            for job in try await events.jobs.progressedJobs(since: progress.jobs, namespace: filter.namespace) {
                progress.jobs[ObjectKey(namespace: job.namespace, name: job.id)] = JobProgress(job)
                let event = EventView(progressOf: job, index: position.index)
                buffer.writeImmutableBuffer(try Self.frame(event: event.kind, id: nil, data: event))
            }
        }
        if buffer.readableBytes > 0 { try await writer.write(buffer) }
    }

    /// Tells the client how far it is when nothing happens that it wants. A frame without data moves the client's
    /// position and is not an event.
    static func bookmark(_ position: EventPosition, applied: UInt64) -> ByteBuffer {
        // A client that is ahead of this node keeps its position.
        ByteBuffer(
            string: applied < position.index
                ? ": bookmark \(applied)\n\n" : ": bookmark \(position.index)\nid: \(position)\n\n")
    }

    private static func mark(_ type: String) throws -> ByteBuffer {
        try frame(event: type, id: nil, data: ["kind": "stream", "type": type])
    }

    static func frame(event: String, id: EventPosition?, data: some Encodable) throws -> ByteBuffer {
        var buffer = ByteBuffer()
        if let id { buffer.writeString("id: \(id)\n") }
        buffer.writeString("event: \(event)\ndata: ")
        // One line: JSON writes line ends in text as `\n`.
        buffer.writeBytes(try JSON.encode(data))
        buffer.writeString("\n\n")
        return buffer
    }
}

/// How far jobs are, as far as one client knows.
private struct ToldProgress {
    var jobs: [ObjectKey: JobProgress] = [:]
    var lookedAt: ContinuousClock.Instant?

    /// What a job that has ended said since the last look, which no other look will find.
    mutating func last(before end: EventView) -> EventView? {
        guard end.kind == "job" else { return nil }
        guard case .job(let job)? = end.object else {
            if end.change == .deleted, let namespace = end.namespace {
                jobs[ObjectKey(namespace: namespace, name: end.name)] = nil
            }
            return nil
        }
        guard job.state.isEnded else { return nil }
        let known = jobs.removeValue(forKey: ObjectKey(namespace: job.namespace, name: job.id))
        let last = JobProgress(job)
        guard last.percent != nil || last.text != nil else { return nil }
        // Every job that has completed is at 100 %, also one that never said how far it was.
        let hasSpoken = known != nil || last.text != nil || (job.state != .completed && last.percent != nil)
        return hasSpoken && last != known ? EventView(progressOf: job, index: end.index - 1) : nil
    }
}

extension EventBatch {
    /// - Parameter index: of one of its events.
    func position(after index: Int) -> EventPosition {
        let event = events[index]
        let next = index + 1 < events.count ? EventPosition(index: events[index + 1].index) : end
        // The last one of its entry stands for the whole entry.
        let isLast = next.index > event.index || next.sub == nil && index + 1 == events.count
        return EventPosition(index: event.index, sub: isLast ? nil : event.sub)
    }
}

extension EventView {
    /// - Parameter index: of the last entry before it.
    init(progressOf job: JobView, index: UInt64) {
        self.init(
            index: index, sub: 0, kind: "job", namespace: job.namespace, name: job.id, change: .updated,
            version: job.version, object: .job(job), type: "job.progress")
    }
}
