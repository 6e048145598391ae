// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Crypto
internal import DaemonSupport
internal import FoundationEssentials
package import HTTPAPI
internal import HTTPTypes
package import Model
internal import Store

/// The logins and login links at `hivemind.DOMAIN`. They are replicated, because DNS may send each request to another node.
/// The state has only the hashes of their secrets.
package struct SharedLogins: SharedLoginReader {
    struct Entry: Codable, Sendable {
        var kind: String
        var name: String
        var token: String?
        var secretHash: String?
        var limits: CallerLimits
        /// Nil for a link.
        var proofHash: String?
        var until: Timestamp
        /// The token or user whose entries count together.
        var holder: String

        init(_ caller: Caller, until: Timestamp) {
            kind = caller.kind.rawValue
            name = caller.name
            token = caller.token
            secretHash = caller.secretHash
            limits = caller.limits
            self.until = until
            holder = "\(kind) \(caller.session?.owner ?? caller.token ?? caller.name)"
        }

        var caller: Caller? {
            guard let kind = Caller.Kind(rawValue: kind) else { return nil }
            var caller: Caller = Caller(
                kind: kind, name: name, token: token, role: limits.role, namespace: limits.namespace,
                without: limits.without)
            caller.secretHash = secretHash
            return caller
        }
    }

    /// Beyond it, a holder loses its oldest login or link.
    private static let countMaxPerHolder: Int = 100
    /// By the hash of the cookie or of the link's code. `SetDomain` deletes them when the name is no longer served.
    static let records: RecordType<String, Entry> = RecordType(
        "ui_login", coding: .snakeCase, limits: RecordLimits(perNamespace: 200, perCluster: 10_000))

    private let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func caller(_ cookie: String, proof: String) async throws -> Caller? {
        guard let entry = try await find(cookie)?.value, entry.proofHash == Self.hash(proof) else { return nil }
        return entry.caller
    }

    /// - Returns: the code of a link that logs in once.
    package func invite(_ caller: Caller) async throws -> (code: String, until: Timestamp) {
        let code: String = PageSessions.secret()
        let entry: Entry = Entry(caller, until: Clock.now() + PageSessions.linkMilliseconds)
        try await backend.writePrerequisite(.records(try await items(adding: entry, for: code)))
        return (code, entry.until)
    }

    /// - Returns: nil for a link that is used or expired.
    package func enter(_ code: String, from address: String?) async throws -> PageSessions.Login? {
        guard let link = try await find(code), link.value.proofHash == nil, let caller = link.value.caller else {
            return nil
        }
        do { return try await begin(caller, from: address, using: link) } catch
            where error.hasCode(.preconditionFailed)
        {
            return nil
        }
    }

    /// Logs a browser in. At a node's own address, the login is that node's alone.
    /// - Returns: the reply with both halves of the login.
    package func logIn(_ caller: Caller, for request: APIRequest) async throws -> APIReply {
        let login: PageSessions.Login =
            try await request.isProxied
            ? begin(caller, from: request.remoteAddress, using: nil) : backend.page.begin(caller, now: Clock.now())
        var reply: APIReply = APIReply(.noContent)
        reply.headers[.setCookie] = PageCookie.text(login.cookie, until: login.until, request, backend.page)
        reply.headers[.pageProof] = login.proof
        reply.headers[.cacheControl] = "no-store"
        return reply
    }

    package func end(_ cookie: String, from address: String?) async throws {
        guard let login = try await find(cookie), let caller = login.value.caller else { return }
        try await write([Self.records.delete(login.key)], as: "logout", by: caller, from: address)
    }

    private func begin(_ caller: Caller, from address: String?, using link: StoredRecord<String, Entry>?) async throws
        -> PageSessions.Login
    {
        let login: PageSessions.Login = PageSessions.Login(of: caller, now: Clock.now())
        var entry: Entry = Entry(caller, until: login.until)
        entry.proofHash = Self.hash(login.proof)
        entry.holder = link?.value.holder ?? entry.holder
        var items: [ChangeRecords.Item] = try await items(adding: entry, for: login.cookie)
        if let link { items = items.filter { $0.id != link.deletion.id } + [link.deletion] }
        try await write(items, as: "login", by: caller, from: address)
        return login
    }

    /// Also deletes the expired entries, and those that exceed the holder's limit.
    private func items(adding entry: Entry, for secret: String) async throws -> [ChangeRecords.Item] {
        let all: [StoredRecord<String, Entry>] = try await backend.state.read { Array(try $0.list(Self.records)) }
        let now: Timestamp = Clock.now()
        let expired = all.filter { $0.value.until <= now }.prefix(500)
        let own = all.filter { $0.value.holder == entry.holder && $0.value.until > now }
        let surplus = own.sorted(on: \.version).dropLast(Self.countMaxPerHolder - 1)
        let added: ChangeRecords.Item = try Self.records.put(Self.hash(secret), entry).counted(in: entry.holder)
        return (expired + surplus).map { Self.records.delete($0.key) } + [added]
    }

    private func find(_ secret: String) async throws -> StoredRecord<String, Entry>? {
        let key: String = Self.hash(secret)
        var found: StoredRecord<String, Entry>? = try await backend.state.read { try $0.get(Self.records, key) }
        // Another node may have written it a moment ago. Without a leader, this node's state decides.
        if found == nil, backend.leaderlessMilliseconds == nil {
            try await backend.catchUp()
            found = try await backend.state.read { try $0.get(Self.records, key) }
        }
        return found.flatMap { $0.value.until > Clock.now() ? $0 : nil }
    }

    /// The routes of logins are public, so they have neither a caller nor an audit record of their own.
    private func write(_ items: [ChangeRecords.Item], as action: String, by caller: Caller, from address: String?)
        async throws
    {
        var act: Act = Act(by: caller, what: action, kind: .token, namespace: "", name: caller.token ?? "")
        act.address = address
        try await RequestContext(caller: caller, act: act).perform {
            _ = try await backend.write(.records(items))
        }
    }

    private static func hash(_ secret: String) -> String {
        Hexadecimal.text(Array(SHA256.hash(data: Data(secret.utf8))))
    }
}
