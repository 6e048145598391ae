// SPDX-License-Identifier: Apache-2.0
package import Model
package import Raft

/// Sessions of this node's containers that other nodes use for their clients.
package actor ServedSessions {
    /// For each other node, whose callers together have fewer. The rest is for backups, builds and moves.
    package static let sessionsMax = 1_024
    private static let allSessionsMax = 4_096
    /// A page waits so long for a first byte.
    package static let patience = Duration.seconds(1)
    /// Without a word for so long, a session ends.
    package let silenceMax: Duration

    private struct Key: Hashable {
        var member: MemberID
        var number: UInt64
    }

    private struct Entry {
        var session: any ContainerSession
        var buffer: SessionBuffer
        var heard = ContinuousClock.now
        /// The last answers, for a question that is asked again because they were lost.
        var page: (sequence: UInt32, bytes: [UInt8])?
        var taken: (sequence: UInt32, count: Int)?
    }

    private var entries: [Key: Entry] = [:]
    private var next: UInt64 = 1

    package init(silenceMax: Duration = .seconds(20)) { self.silenceMax = silenceMax }

    package var isBusy: Bool { !entries.isEmpty }

    package func add(_ session: any ContainerSession, for member: MemberID) async throws(Problem) -> UInt64 {
        guard entries.count < Self.allSessionsMax, entries.keys.count(where: { $0.member == member }) < Self.sessionsMax
        else {
            await session.close()
            throw Problem(.busy, "too many sessions are open on the node", hint: "close some sessions and try again")
        }
        let key = Key(member: member, number: next)
        next += 1
        entries[key] = Entry(session: session, buffer: SessionBuffer(session))
        Task { [weak self, silenceMax] in
            while let self, await self.silence(key).map({ $0 < silenceMax }) ?? false {
                try? await Task.sleep(for: silenceMax / 4)
            }
            await self?.close(key.number, for: key.member)
        }
        return key.number
    }

    private func silence(_ key: Key) -> Duration? { entries[key].map { .now - $0.heard } }

    private func find(_ key: Key) throws(Problem) -> Entry {
        guard let entry = entries[key] else {
            throw Problem(.notFound, "session \(key.number) no longer exists on the node", hint: "open a new session")
        }
        entries[key]?.heard = .now
        return entry
    }

    /// Frames that came out, one after the other; nothing when none came in time.
    package func page(_ number: UInt64, _ sequence: UInt32, for member: MemberID) async throws -> [UInt8] {
        let key = Key(member: member, number: number)
        let entry = try find(key)
        if let page = entry.page, page.sequence == sequence { return page.bytes }
        var bytes: [UInt8] = []
        // A client that stops reading leaves two pages here, so pages shrink when there are many sessions.
        let bytesMax = min(1 << 20, max(32 << 10, (8 << 20) / entries.count))
        for frame in await entry.buffer.next(within: Self.patience, bytesMax: bytesMax) ?? [] {
            frame.append(to: &bytes)
        }
        entries[key]?.page = (sequence, bytes)
        entries[key]?.heard = .now
        return bytes
    }

    package func write(_ bytes: [UInt8], _ number: UInt64, _ sequence: UInt32, for member: MemberID) async throws -> Int
    {
        let key = Key(member: member, number: number)
        let entry = try find(key)
        if let taken = entry.taken, taken.sequence == sequence { return taken.count }
        let count = try await entry.session.write(bytes, within: Self.patience)
        entries[key]?.taken = (sequence, count)
        return count
    }

    package func carryOut(_ order: SessionOrder, _ number: UInt64, for member: MemberID) async throws {
        let session = try find(Key(member: member, number: number)).session
        switch order {
        case .stay: break
        case .endInput: try await session.endInput()
        case .resize(let size): try await session.resize(size)
        case .signal(let signal): try await session.signal(signal)
        case .close: await close(number, for: member)
        }
    }

    private func close(_ number: UInt64, for member: MemberID) async {
        guard let entry = entries.removeValue(forKey: Key(member: member, number: number)) else { return }
        await entry.session.close()
        await entry.buffer.stop()
    }
}

/// What a node tells another one of a session there, beside its input.
package enum SessionOrder: Codable, Sendable {
    /// The client is still there, though it takes nothing now.
    case stay
    case endInput
    case resize(TerminalSize)
    case signal(String)
    case close
}
