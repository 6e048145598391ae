// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import HTTPTypes
package import Model

/// The half of a login that no script can read, and that no other site has sent.
package enum PageCookie {
    /// The other half, from the page's own scripts.
    package static let proof = "X-Hivemind-Page"

    package static let stranger = Problem(
        .forbidden, "the request does not come from this node's web UI",
        hint: "open the web UI, or send a token instead of the cookie")

    /// The cookie of a login at `hivemind.DOMAIN`. Browsers let no other host set a cookie with this prefix, so an app on a
    /// sibling name cannot replace it.
    package static let sharedName: String = "__Host-hivemind"

    package static func text(_ value: String, until: Timestamp, _ request: APIRequest, _ sessions: PageSessions)
        -> String
    {
        let seconds = max(0, until - Clock.now()) / 1000
        return "\(name(for: request, sessions))=\(value); Path=/; HttpOnly; SameSite=Strict; Max-Age=\(seconds)"
            + (request.isEncrypted ? "; Secure" : "")
    }

    package static func name(for request: APIRequest, _ sessions: PageSessions) -> String {
        request.isProxied ? sharedName : sessions.cookieName
    }

    /// Whether the browser says that a page of another origin caused the request. `SameSite` does not stop sibling names.
    package static func isForeign(_ headers: HTTPFields) -> Bool {
        headers[.secFetchSite].map { $0 != "same-origin" && $0 != "none" } ?? false
    }

    package static func value(_ headers: HTTPFields, named name: String) -> String? {
        for line in headers[values: .cookie] {
            for pair in line.split(separator: ";") {
                let halves = pair.split(separator: "=", maxSplits: 1).map { $0.drop { $0 == " " } }
                if halves.count == 2, halves[0] == name, !halves[1].isEmpty { return String(halves[1]) }
            }
        }
        return nil
    }
}

/// Reads the logins at `hivemind.DOMAIN`, which all nodes share.
package protocol SharedLoginReader: Sendable {
    /// - Returns: the caller as it logged in; nil if a half is wrong or the login has ended.
    func caller(_ cookie: String, proof: String) async throws -> Caller?
}

extension HTTPField.Name {
    package static let pageProof: Self = hivemind(PageCookie.proof)
    static let secFetchSite: Self = hivemind("Sec-Fetch-Site")
    static let realIP: Self = hivemind("X-Real-IP")
}
