// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Raft

/// Streams of log lines that other nodes read page by page. The session of a reader that stops asking is dropped.
actor LogSessions {
    /// Open sessions per node. The limit is above that of its streams, so that its administrator's reserve holds here too.
    static let perNodeMax = 640
    static let sessionsMax = 4_096
    /// A page waits so long for a first line.
    static let patience = Duration.seconds(1)
    /// Without a question for so long, a session ends.
    let silenceMax: Duration

    private struct Key: Hashable {
        var member: MemberID
        var number: UInt64
    }

    private var sessions: [Key: LogSession] = [:]
    private var next: UInt64 = 1

    init(silenceMax: Duration = .seconds(15)) { self.silenceMax = silenceMax }

    /// - Returns: the session's number.
    /// - Throws: `busy`.
    func open(_ lines: LogLines, for member: MemberID) async throws(Problem) -> UInt64 {
        await sweep()
        guard sessions.count < Self.sessionsMax, sessions.keys.count(where: { $0.member == member }) < Self.perNodeMax
        else {
            throw Problem(
                .busy, "too many log streams are open on this node", hint: "close some log streams and try again")
        }
        let key = Key(member: member, number: next)
        next += 1
        let session = LogSession()
        sessions[key] = session
        await session.start(lines)
        Task { [weak self, weak session, silenceMax] in
            while let session, await session.silence < silenceMax {
                try? await Task.sleep(for: silenceMax / 3)
            }
            await self?.close(key.number, for: key.member)
        }
        return key.number
    }

    /// The next lines, none when there were none in time.
    func page(_ number: UInt64, for member: MemberID) async throws -> LogPage {
        let key = Key(member: member, number: number)
        guard let session = sessions[key] else {
            throw Problem(.notFound, "this node has no log session \(number)", hint: "request the logs again")
        }
        let page = try await session.page(within: Self.patience)
        if page.isEnd { sessions[key] = nil }
        return page
    }

    func close(_ number: UInt64, for member: MemberID) async {
        await sessions.removeValue(forKey: Key(member: member, number: number))?.stop()
    }

    private func sweep() async {
        for (key, session) in sessions where await session.silence >= silenceMax {
            await close(key.number, for: key.member)
        }
    }
}

struct LogPage {
    var lines: [AppLogLine]
    /// A line that is longer than a page has one to itself.
    var isLong: Bool
    var isEnd: Bool
    /// All that was stored when the session began has been said.
    var isCurrent: Bool
}

/// One stream of lines. It reads one page ahead at most.
private actor LogSession {
    private static let linesMax = 2_048
    private static let textBytesMax = 256 << 10

    private var lines: [AppLogLine] = []
    private var bytes = 0
    private var isCurrent = false
    private var isCurrentSaid = false
    private var isEnded = false
    private var failure: (any Error)?
    private var asked = ContinuousClock.now
    private var work: Task<Void, Never>?
    private var room: CheckedContinuation<Void, Never>?
    private var reader: CheckedContinuation<Void, Never>?
    private var turn: UInt64 = 0

    var silence: Duration { ContinuousClock.now - asked }

    func start(_ stream: LogLines) {
        work = Task { [weak self] in
            do {
                for try await lines in stream {
                    guard let self, await self.add(lines) else { return }
                }
                await self?.end(nil)
            } catch {
                await self?.end(error)
            }
        }
    }

    func stop() {
        isEnded = true
        work?.cancel()
        wake()
    }

    /// Waits for room. False when nobody wants more.
    private func add(_ batch: [AppLogLine]) async -> Bool {
        for line in batch {
            let size = line.text.utf8.count + (line.bytes?.utf8.count ?? 0) + 128
            // The longest lines come alone: an answer may have 8 MiB, and one of nothing but zeros has most of that in JSON.
            while !isEnded, lines.count >= Self.linesMax || (!lines.isEmpty && bytes + size > Self.textBytesMax) {
                wakeReader()
                await withCheckedContinuation { room = $0 }
            }
            if isEnded { return false }
            lines.append(line)
            bytes += size
        }
        if batch.isEmpty { isCurrent = true }
        wakeReader()
        return true
    }

    private func end(_ error: (any Error)?) {
        isEnded = true
        failure = error
        wake()
    }

    func page(within limit: Duration) async throws -> LogPage {
        asked = .now
        if lines.isEmpty, !isEnded, !isCurrent || isCurrentSaid {
            turn += 1
            let own = turn
            let clock = Task {
                try? await Task.sleep(for: limit)
                self.expire(own)
            }
            // A second question of the same reader answers the first with what there is.
            wakeReader()
            await withCheckedContinuation { reader = $0 }
            clock.cancel()
        }
        asked = .now
        let page = lines, isLong = bytes > Self.textBytesMax
        (lines, bytes) = ([], 0)
        room?.resume()
        room = nil
        if page.isEmpty, let failure { throw failure }
        isCurrentSaid = isCurrent
        return LogPage(
            lines: page, isLong: isLong, isEnd: isEnded && failure == nil, isCurrent: isCurrent)
    }

    private func expire(_ number: UInt64) {
        if number == turn { wakeReader() }
    }

    private func wakeReader() {
        reader?.resume()
        reader = nil
    }

    private func wake() {
        wakeReader()
        room?.resume()
        room = nil
    }
}
