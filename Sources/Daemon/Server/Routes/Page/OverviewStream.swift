// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import HTTPAPI
internal import Model
internal import NIOCore

/// Events, and between them all else that the web page always shows, so that an open page asks nothing.
///
/// A node has hundreds of these: one wakes no oftener than it has something to say, and what it says is made once for all.
struct OverviewStream: BodySource {
    let backend: NodeBackend
    let news: OverviewNews
    let audience: OverviewNews.Audience
    /// Where the client resumes.
    let start: EventPosition
    /// The first events after `start`.
    let first: EventBatch

    /// After news. A change is mostly several entries: the first is told at once, and those that follow it together.
    private static let rest = Duration.milliseconds(200)

    var contentType: String { "text/event-stream" }
    var isEndless: Bool { true }
    var resumes: Bool { true }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        try await writer.write(EventStream.bookmark(start, applied: backend.appliedIndex))
        // Apart, as other nodes are asked for the one: events do not wait for a node that is silent.
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await followLog(to: writer, limits: limits) }
            group.addTask { try await followClock(to: writer, every: limits.overview) }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func followLog(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        var told = Told(position: start)
        var next: OverviewNews.Step? = try await news.step(of: first, isFirst: true, for: audience, backend)
        var sentAt = ContinuousClock.now
        var progressBeat: Int64?
        while true {
            var buffer = ByteBuffer()
            if let next { buffer = told.take(next) }
            let beat = Beat(every: limits.progress)
            if told.hasRunningJobs, beat.number != progressBeat {
                progressBeat = beat.number
                let said = try await news.progress(at: told.position, beat: beat.number, for: audience)
                buffer.writeImmutableBuffer(told.take(progress: said))
            }
            // A wait may end a moment before its time.
            if buffer.readableBytes > 0 || ContinuousClock.now - sentAt >= limits.bookmark - .milliseconds(2) {
                buffer.writeImmutableBuffer(EventStream.bookmark(told.position, applied: backend.appliedIndex))
                try await writer.write(buffer)
                sentAt = ContinuousClock.now
            }
            if next?.hasMore != true {
                if next != nil { try await Task.sleep(for: Self.rest) }
                var pause: Duration = limits.bookmark - (ContinuousClock.now - sentAt)
                if told.hasRunningJobs { pause = min(pause, Beat(every: limits.progress).left) }
                try await backend.waitForIndex(beyond: told.position.index, limit: pause)
            }
            let applied: UInt64 = backend.appliedIndex
            next = nil
            guard told.position < EventPosition(index: applied) else { continue }
            do {
                next = try await news.step(after: told.position, for: audience, backend)
            } catch let problem as Problem where problem.code == .compacted {
                return try await writer.write(EventStream.frame(event: "compacted", id: nil, data: problem))
            }
        }
    }

    private func followClock(to writer: BodyStreamWriter, every interval: Duration) async throws {
        var isFirst = true
        while true {
            let beat = Beat(every: interval).number
            let state = try await news.state(beat: beat, for: audience, backend)
            try await writer.write(state)
            if !audience.isBound, isFirst || beat % 2 == 0 {
                var use = ByteBuffer()
                do {
                    use = try await news.use(beat: beat)
                } catch is Problem {
                    // The history is busy or cannot be read, which is no reason to end the events: the last measures stay.
                }
                if use.readableBytes > 0 { try await writer.write(use) }
            }
            isFirst = false
            try await Task.sleep(for: Beat(every: interval).left)
        }
    }
}

/// What one client knows.
private struct Told {
    var position: EventPosition
    var hasRunningJobs = false
    var isLive = false
    var lists: [String: ByteBuffer] = [:]
    var progress: [ObjectKey: ByteBuffer] = [:]

    /// - Returns: what is new to it.
    mutating func take(_ step: OverviewNews.Step) -> ByteBuffer {
        var buffer = step.frames
        for (name, frame) in step.lists where lists[name] != frame { buffer.writeImmutableBuffer(frame) }
        lists = step.lists
        position = max(position, step.end)
        hasRunningJobs = step.hasRunningJobs ?? hasRunningJobs
        if !isLive, !step.hasMore {
            isLive = true
            buffer.writeString("event: live\n\n")
        }
        return buffer
    }

    mutating func take(progress frames: [ObjectKey: ByteBuffer]) -> ByteBuffer {
        var buffer = ByteBuffer()
        for (job, frame) in frames where progress[job] != frame { buffer.writeImmutableBuffer(frame) }
        progress = frames
        return buffer
    }
}
