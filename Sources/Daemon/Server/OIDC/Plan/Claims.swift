// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Model

/// The payload of an OIDC token. Its signature is checked elsewhere.
package struct Claims: Sendable {
    /// The issuer's clock may be ahead by this much. The expiry has no such allowance.
    private static let skewMilliseconds: Int64 = 60_000
    /// Bounds how long the cluster must remember a used token.
    private static let ageMillisecondsMax: Int64 = 86_400_000

    package var json: JSONValue

    package init(_ json: JSONValue) { self.json = json }

    package var issuer: String { json["iss"]?.text ?? "" }
    package var subject: String { json["sub"]?.text ?? "" }

    /// The values of a claim as text. `realm_access.roles` names a member of an object.
    package func values(_ name: String) -> [String] {
        let value: JSONValue = json[name] ?? json.member(name.split(separator: ".").map { String($0) })
        return (value.array ?? [value]).compactMap { element -> String? in
            switch element {
            case .null, .array, .object: nil
            default: element.plainText
            }
        }
    }

    /// Like `values`, but without an e-mail address that the provider has not verified: users can often choose it.
    package func trustedValues(_ name: String) -> [String] {
        name == "email" && values("email_verified") == ["false"] ? [] : values(name)
    }

    /// Checks the issuer, the subject and the times.
    /// - Returns: the time from which this check fails.
    package func validUntil(issuer expected: String, now: Timestamp) throws(Problem) -> Timestamp {
        guard issuer == expected else {
            throw Self.rejection("has the wrong issuer \(Self.shown(issuer))", hint: "check the issuer's URL")
        }
        guard !subject.isEmpty, let expiry: Timestamp = time("exp"), let issued: Timestamp = time("iat"),
            let start: Timestamp = json["nbf"] == nil ? issued : time("nbf")
        else {
            throw Self.rejection("needs valid claims `sub`, `exp` and `iat`", hint: "use an OpenID Connect ID token")
        }
        let hint: String = "request a new token, and check the clocks of the node and the issuer"
        guard now < expiry else { throw Self.rejection("expired at \(expiry)", hint: hint) }
        guard max(start, issued) <= now + Self.skewMilliseconds else {
            throw Self.rejection("is not valid before \(max(start, issued))", hint: hint)
        }
        guard now - issued < Self.ageMillisecondsMax else {
            throw Self.rejection("was issued more than 24 hours ago", hint: hint)
        }
        return min(expiry, issued + Self.ageMillisecondsMax)
    }

    /// OpenID Connect Core, section 3.1.3.7.
    package func check(client: String, nonce: String?) throws(Problem) {
        guard values("aud").contains(client) else { throw wrongAudience(hint: "check the client ID") }
        if let party: String = values("azp").first(where: { $0 != client }) {
            throw Self.rejection("was issued to another client, \(Self.shown(party))", hint: "check the client ID")
        }
        guard !values("azp").isEmpty || values("aud").allSatisfy({ $0 == client }) else {
            throw wrongAudience(hint: "a token with several audiences must name this client in its claim `azp`")
        }
        if let nonce, json["nonce"]?.text != nonce {
            throw Self.rejection("has the wrong nonce, so it belongs to another login", hint: "log in again")
        }
    }

    func wrongAudience(hint: String) -> Problem {
        Self.rejection("has the wrong audience \(Self.shown(values("aud").joined(separator: ", ")))", hint: hint)
    }

    package static func rejection(_ reason: String, hint: String) -> Problem {
        Problem(.unauthenticated, "the OIDC token \(reason)", hint: hint)
    }

    /// Text of another party on one line, without characters that change how a terminal shows it.
    package static func line(_ text: String) -> String {
        var result: String = ""
        for scalar in text.unicodeScalars {
            guard result.utf8.count < 200 else { return result + "..." }
            let hidden: [Unicode.GeneralCategory] = [.control, .format, .lineSeparator, .paragraphSeparator]
            result.unicodeScalars.append(hidden.contains(scalar.properties.generalCategory) ? "?" : scalar)
        }
        return result
    }

    package static func shown(_ text: String) -> String { "`\(line(text))`" }

    private func time(_ name: String) -> Timestamp? {
        let seconds: Double
        switch json[name] {
        case .integer(let value)?: seconds = Double(value)
        case .real(let value)?: seconds = value
        default: return nil
        }
        // The end of the year 9999.
        return (0..<253_402_300_799).contains(seconds) ? Timestamp(milliseconds: Int64(seconds * 1_000)) : nil
    }
}
