// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import HTTPAPI
package import Model

/// Sessions that clients of this node have open. Each is its opener's alone, and ends with the stream of its output.
package actor OpenSessions {
    static let sessionsMax = 256
    /// For the stream of its output to begin.
    static let patience = Duration.seconds(15)

    private struct Entry {
        var session: any ContainerSession
        /// See `Caller.identity`.
        var owner: String
        var slot: CallerPool.Slot
        var isRead = false
    }

    private var entries: [String: Entry] = [:]
    private let pool = CallerPool(of: "sessions", capacity: OpenSessions.sessionsMax)

    package init() {}

    package var isBusy: Bool { !entries.isEmpty }

    /// Takes it over.
    /// - Parameter suffix: ends the id.
    /// - Returns: its id, which nobody can guess.
    /// - Throws: `busy`; the session is closed then.
    package func add(_ session: any ContainerSession, of owner: Caller, suffix: String = "") async throws(Problem)
        -> String
    {
        let slot: CallerPool.Slot
        do { slot = try pool.take(for: owner) } catch {
            await session.close()
            throw error
        }
        let id = newID() + newID() + suffix
        entries[id] = Entry(session: session, owner: owner.identity, slot: slot)
        Task { [weak self] in
            try? await Task.sleep(for: Self.patience)
            await self?.closeUnread(id)
        }
        return id
    }

    /// For whoever reads the output, once.
    package func begin(_ id: String, _ owner: String) throws(Problem) -> any ContainerSession {
        let session = try find(id, owner)
        guard entries[id]?.isRead == false else {
            throw Problem(
                .conflict, "another client is already reading the output of this session", hint: "open another session")
        }
        entries[id]?.isRead = true
        return session
    }

    package func find(_ id: String, _ owner: String) throws(Problem) -> any ContainerSession {
        // That there is one is nobody else's to know.
        guard let entry = entries[id], entry.owner == owner else {
            throw Problem(
                .notFound, "session not found on this node",
                hint: "open a new session: this session has ended or was opened through another node")
        }
        return entry.session
    }

    package func close(_ id: String) async {
        guard let entry = entries.removeValue(forKey: id) else { return }
        entry.slot.release()
        await entry.session.close()
    }

    private func closeUnread(_ id: String) async {
        if entries[id]?.isRead == false { await close(id) }
    }
}

extension Caller {
    /// The caller and its permissions, without its secret and its address, which can change during a session.
    package var identity: String {
        "\(kind.rawValue) \(token ?? "") \(role.rawValue) \(namespace ?? "") \(without.map(\.rawValue)) \(name)"
    }
}
