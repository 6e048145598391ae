// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The password checks of routes. Pure.
///
/// A check blocks one of the proxy's threads. So a correct login is remembered, and each namespace may use a fifth of one CPU
/// for all other checks. Both memories end when the proxy reloads, as it does when a password changes.
struct ProxyLogins: Sendable {
    private static let table: String = "logins"
    /// A check holds back further ones of its namespace for this many times its own duration.
    private static let factor: Int = 5

    /// Routes with the same users share one list, because the proxy computes every hash of every list at each reload.
    private let lists: [SecretBytes: (name: String, file: PasswordFile)]
    /// The user lists, and the table of correct logins.
    let sections: String

    init(_ targets: [WebTarget]) {
        var lists: [SecretBytes: (name: String, file: PasswordFile)] = [:]
        var text: String = ""
        for target in targets {
            guard let content = target.users, lists[content] == nil else { continue }
            let (name, file) = ("users_\(ProxyConfiguration.backend(target.address))", PasswordFile(content))
            lists[content] = (name, file)
            text += "userlist \(name)\n"
            for user in file.users {
                text += "    user \(ProxyConfiguration.quoted(user.name, isFormat: false))"
                text += " password \(ProxyConfiguration.quoted(user.hash, isFormat: false))\n"
            }
        }
        if !lists.isEmpty {
            text += "backend \(Self.table)\n    stick-table type binary len 32 size 10k expire 1h store gpc0\n"
        }
        self.lists = lists
        sections = text
    }

    /// Rules for the route's backend.
    func lines(for target: WebTarget) -> [String] {
        guard let content = target.users, let list = lists[content] else { return [] }
        // The time, in milliseconds, until which the namespace has used up its share.
        let busy: String = "proc.busy_\(String(StableHash.of(target.namespace.utf8), radix: 16))"
        let charge: Int = (list.file.users.map(\.milliseconds).max() ?? 0) * Self.factor
        let burst: Int = PasswordFile.checkMillisecondsMax * Self.factor
        let needsCheck: String = "if has_login !is_known"
        let realm: String = ProxyConfiguration.quoted(target.address.domain, isFormat: false)
        return [
            "    acl has_login var(txn.login) -m found",
            "    acl is_known var(txn.is_known) -m found",
            "    http-request set-var(txn.login) req.fhdr(authorization,1),concat(:\(list.name)),sha2(256)",
            "    http-request set-var(txn.is_known) bool(true) if { var(txn.login),in_table(\(Self.table)) }",
            "    http-request set-var(txn.now) date(0,ms) \(needsCheck)",
            // The upper bound recovers from a clock that was set back.
            "    http-request set-var(\(busy)) var(txn.now) \(needsCheck) !{ var(\(busy)),sub(txn.now) -m int 1:60000 }",
            "    http-request return status 429 content-type text/plain string \"too many login attempts\\n\" "
                + "hdr Retry-After 2 \(needsCheck) { var(\(busy)),sub(txn.now) -m int gt \(burst) }",
            // The time of SHA-crypt grows with the length of the password.
            "    http-request set-var(\(busy)) http_auth_pass,length,div(64),add(1),mul(\(charge)),add(\(busy)) "
                + needsCheck,
            "    http-request auth realm \(realm) unless is_known || { http_auth(\(list.name)) }",
            "    http-request track-sc1 var(txn.login) table \(Self.table)",
            "    http-request set-var(txn.user) http_auth_user",
        ]
    }
}
