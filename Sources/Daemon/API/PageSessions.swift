// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
internal import Synchronization

/// Who is logged in to the page of this node, and links that log somebody in once. In memory: whoever was logged in when the daemon
/// starts again logs in anew.
package final class PageSessions: Sendable {
    /// What a browser shows of who it is, both halves each time. It sends a cookie to every port of a machine, and so to apps that
    /// people open from the page; what a page keeps in its storage no other port sees.
    package struct Login: Sendable {
        package var cookie: String
        package var proof: String
        package var until: Timestamp
    }

    static let linkMilliseconds: Int64 = 120_000
    static let sessionMilliseconds: Int64 = 43_200_000
    /// Of each; the oldest give way.
    static let countMax = 1_000

    private struct Entry {
        var caller: Caller
        var until: Timestamp
        /// Of a login.
        var proof: [UInt8] = []
    }

    private struct State {
        var links: [String: Entry] = [:]
        var sessions: [String: Entry] = [:]
    }

    private let state = Mutex(State())
    /// A browser keeps one cookie of a name for an address: a login at another port of it, of another node, is not to end this one.
    let cookieName = "hivemind_\(PageSessions.secret().prefix(8))"

    package init() {}

    /// - Returns: the code of a link.
    package func invite(_ caller: Caller, now: Timestamp) -> (code: String, until: Timestamp) {
        let code = Self.secret(), until = now + Self.linkMilliseconds
        state.withLock { Self.add(Entry(caller: caller, until: until), code, to: &$0.links, now: now) }
        return (code, until)
    }

    /// - Returns: nil for a link that is used or old.
    package func enter(_ code: String, now: Timestamp) -> Login? {
        let link = state.withLock { $0.links.removeValue(forKey: code) }
        return link.flatMap { $0.until > now ? begin($0.caller, now: now) : nil }
    }

    package func begin(_ caller: Caller, now: Timestamp) -> Login {
        let until = min(now + Self.sessionMilliseconds, caller.expiresAt ?? Timestamp(milliseconds: .max))
        let login = Login(cookie: Self.secret(), proof: Self.secret(), until: until)
        let entry = Entry(caller: caller, until: until, proof: Array(login.proof.utf8))
        state.withLock { Self.add(entry, login.cookie, to: &$0.sessions, now: now) }
        return login
    }

    /// - Returns: who logged in, as they were then; nil where a half is wrong or it is over.
    package func caller(_ cookie: String, proof: String, now: Timestamp) -> Caller? {
        guard let entry = state.withLock({ $0.sessions[cookie] }), entry.until > now,
            ConstantTime.isEqual(entry.proof, Array(proof.utf8))
        else { return nil }
        return entry.caller
    }

    package func end(_ cookie: String) { state.withLock { _ = $0.sessions.removeValue(forKey: cookie) } }

    private static func add(_ entry: Entry, _ key: String, to entries: inout [String: Entry], now: Timestamp) {
        if entries.count >= countMax { entries = entries.filter { $0.value.until > now } }
        if entries.count >= countMax, let oldest = entries.min(by: { $0.value.until < $1.value.until }) {
            entries[oldest.key] = nil
        }
        entries[key] = entry
    }

    /// 256 random bits.
    private static func secret() -> String {
        var generator = SystemRandomNumberGenerator()
        return Hexadecimal.text((0..<32).map { _ in UInt8.random(in: 0...255, using: &generator) })
    }
}
