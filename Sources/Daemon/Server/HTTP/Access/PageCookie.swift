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

    package static func text(_ value: String, until: Timestamp, _ request: APIRequest, _ sessions: PageSessions)
        -> String
    {
        let seconds = max(0, until - Clock.now()) / 1000
        return "\(sessions.cookieName)=\(value); Path=/; HttpOnly; SameSite=Strict; Max-Age=\(seconds)"
            + (request.isEncrypted ? "; Secure" : "")
    }

    package static func value(_ headers: HTTPFields, _ sessions: PageSessions) -> String? {
        for line in headers[values: .cookie] {
            for pair in line.split(separator: ";") {
                let halves = pair.split(separator: "=", maxSplits: 1).map { $0.drop { $0 == " " } }
                if halves.count == 2, halves[0] == sessions.cookieName, !halves[1].isEmpty { return String(halves[1]) }
            }
        }
        return nil
    }
}

extension HTTPField.Name {
    /// - Precondition: it is a legal field name.
    package static let pageProof: Self = {
        guard let name = Self(PageCookie.proof) else { preconditionFailure("invalid field name `\(PageCookie.proof)`") }
        return name
    }()
}
