// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
internal import Store
internal import Synchronization

/// The logins to the web UI of this node, and the links that log a user in once. They end when the daemon is stopped, but
/// logins survive a restart that the node performs itself.
package final class PageSessions: Sendable {
    /// What a browser shows of who it is, both halves each time. It sends a cookie to every port of a machine, and so to apps that
    /// people open from the page; what a page keeps in its storage no other port sees.
    package struct Login: Sendable {
        package var cookie: String
        package var proof: String
        package var until: Timestamp

        package init(of caller: Caller, now: Timestamp) {
            cookie = PageSessions.secret()
            proof = PageSessions.secret()
            until = min(now + PageSessions.sessionMilliseconds, caller.expiresAt ?? Timestamp(milliseconds: .max))
        }
    }

    package static let linkMilliseconds: Int64 = 120_000
    static let sessionMilliseconds: Int64 = 43_200_000
    /// The limit for logins, and for links. Beyond it the token that has the most loses its oldest.
    static let countMax = 1_000

    private struct Entry {
        var caller: Caller
        var until: Timestamp
        /// Of a login.
        var proof: [UInt8] = []
    }

    private struct Entries {
        private(set) var all: [String: Entry] = [:]
        private var pool = EvictingPool<String>(capacity: PageSessions.countMax)

        mutating func add(_ entry: Entry, as key: String, now: Timestamp) {
            if all.count >= pool.capacity {
                for (key, entry) in all where entry.until <= now { remove(key) }
            }
            all[key] = entry
            let caller = entry.caller
            // A tenant can start many containers and single sign-on sessions, but cannot make API tokens.
            let holder: String = caller.session?.owner ?? caller.token ?? caller.name
            let owner: String = caller.kind == .task ? caller.namespace ?? "" : holder
            if let evicted = pool.add(key, of: "\(caller.kind.rawValue) \(owner)") { all[evicted] = nil }
        }

        @discardableResult
        mutating func remove(_ key: String) -> Entry? {
            pool.remove(key)
            return all.removeValue(forKey: key)
        }
    }

    private struct State {
        var links = Entries()
        var sessions = Entries()
        var cookieName: String = "hivemind_\(PageSessions.secret().prefix(8))"
    }

    private let state = Mutex(State())
    /// A browser keeps one cookie of a name for an address: a login at another port of it, of another node, is not to end this one.
    var cookieName: String { state.withLock { $0.cookieName } }

    package init() {}

    /// - Returns: the code of a link.
    package func invite(_ caller: Caller, now: Timestamp) -> (code: String, until: Timestamp) {
        let code = Self.secret(), until = now + Self.linkMilliseconds
        state.withLock { $0.links.add(Entry(caller: caller, until: until), as: code, now: now) }
        return (code, until)
    }

    /// - Returns: nil for a link that is used or old.
    package func enter(_ code: String, now: Timestamp) -> Login? {
        let link = state.withLock { $0.links.remove(code) }
        return link.flatMap { $0.until > now ? begin($0.caller, now: now) : nil }
    }

    package func begin(_ caller: Caller, now: Timestamp) -> Login {
        let login = Login(of: caller, now: now)
        let entry = Entry(caller: caller, until: login.until, proof: Array(login.proof.utf8))
        state.withLock { $0.sessions.add(entry, as: login.cookie, now: now) }
        return login
    }

    /// - Returns: who logged in, as they were then; nil where a half is wrong or it is over.
    package func caller(_ cookie: String, proof: String, now: Timestamp) -> Caller? {
        guard let entry = state.withLock({ $0.sessions.all[cookie] }), entry.until > now,
            ConstantTime.isEqual(entry.proof, Array(proof.utf8))
        else { return nil }
        return entry.caller
    }

    package func end(_ cookie: String) { state.withLock { _ = $0.sessions.remove(cookie) } }

    /// The logins of a node that restarts. A later version reads them, so fields may only be added.
    package struct Saved: Codable, Sendable {
        fileprivate struct Item: Codable, Sendable {
            var cookie: String
            var proof: String
            var until: Timestamp
            /// Nil for the user of the socket.
            var token: String?
            var secretHash: String?
        }

        fileprivate var cookieName: String
        fileprivate var logins: [Item]
    }

    /// Nil if no user is logged in. It leaves out logins with a node's certificate, whose name means nothing in another cluster.
    package func saved(now: Timestamp) -> Saved? {
        let logins: [Saved.Item] = state.withLock { $0.sessions.all }.compactMap { cookie, entry in
            let caller: Caller = entry.caller
            guard entry.until > now, caller == .root || caller.kind == .token && caller.token != nil else { return nil }
            return Saved.Item(
                cookie: cookie, proof: String(utf8: entry.proof), until: entry.until,
                token: caller.token, secretHash: caller.secretHash)
        }
        return logins.isEmpty ? nil : Saved(cookieName: cookieName, logins: logins)
    }

    package func restore(_ saved: Saved, now: Timestamp) {
        state.withLock { state in
            state.cookieName = saved.cookieName
            for login in saved.logins {
                // Each request takes the permissions from the token's row.
                var caller: Caller =
                    login.token.map { Caller(kind: .token, name: "", token: $0, role: .viewer) } ?? .root
                caller.secretHash = login.secretHash
                let entry = Entry(caller: caller, until: login.until, proof: Array(login.proof.utf8))
                state.sessions.add(entry, as: login.cookie, now: now)
            }
        }
    }

    /// 256 random bits.
    package static func secret() -> String {
        Hexadecimal.text((0..<32).map { _ in UInt8.random(in: 0...255) })
    }
}
