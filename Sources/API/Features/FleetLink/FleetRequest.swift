// SPDX-License-Identifier: Apache-2.0
internal import Idioms
package import Model

/// `PUT /v1/fleet`
package struct FleetRequest: Hashable, Codable, Sendable {
    package var url: String
    package var name: String
    package var token: Secret
    /// Viewer if absent.
    package var role: APIRole?
    package var namespace: String?
    package var labels: [String: String]?
    /// The CA certificates to trust for the hub instead of the system's, in PEM format.
    package var ca: String?
    /// Accepts an http:// URL that is not a loopback address.
    package var allowHttp: Bool?

    package init(url: String, name: String, token: Secret) { (self.url, self.name, self.token) = (url, name, token) }

    package func validate() throws(Problem) {
        let address: String = try Problem.at("url", HubAddress.checked(url, allowsHTTP: allowHttp == true))
        guard (1...63).contains(name.utf8.count), percentEncoded(name) == name, name.first?.isPunctuation == false
        else {
            throw Problem(
                .invalidName, "invalid cluster name \(Validation.shown(name))",
                hint: "use up to 63 letters, digits, `-`, `_` and `.`, and start with a letter or digit"
            ).at("name")
        }
        guard (1...4096).contains(token.text.utf8.count), token.text.utf8.allSatisfy({ (33...126).contains($0) }) else {
            throw Problem(
                .badRequest, token.text.isEmpty ? "the token is empty" : "the token is not one word of ASCII text",
                hint: "create one on the hub with `hivemind-fleet token create`"
            ).at("token")
        }
        guard role != .admin else {
            throw Problem(.badRequest, "a hub cannot have the role admin", hint: "use viewer or operator").at("role")
        }
        if let namespace { try Problem.at("namespace", Validation.name(namespace, kind: "namespace")) }
        let texts: [String] = (labels ?? [:]).flatMap { [$0.key, $0.value] }
        guard texts.count <= 64, labels?[""] == nil,
            texts.allSatisfy({ $0.utf8.count <= 128 && !$0.unicodeScalars.contains(where: Validation.isControl) })
        else {
            throw Problem(
                .badRequest, "invalid labels",
                hint: "use up to 32 labels, with a name and a value of up to 128 bytes without control characters"
            ).at("labels")
        }
        if let ca { try Problem.at("ca", Self.validate(ca: ca, for: address)) }
    }

    private static func validate(ca: String, for address: String) throws(Problem) {
        guard address.hasPrefix("https:") else {
            throw Problem(
                .badRequest, "a CA certificate needs an https:// URL", hint: "omit --ca-file, or use https://")
        }
        // The CA is stored unencrypted, so it must not include a key.
        let headers: [Substring] = ca.split(whereSeparator: \.isNewline).filter { $0.hasPrefix("-----BEGIN") }
        guard ca.utf8.count <= 512 << 10, !headers.isEmpty,
            headers.allSatisfy({ $0.hasPrefix("-----BEGIN CERTIFICATE-----") })
        else {
            throw Problem(
                .badRequest, "the CA must consist of certificates in PEM format, up to 512 KiB",
                hint: "use the CA's certificate, without its private key")
        }
    }
}

package enum HubAddress {
    /// - Returns: the URL without trailing slashes.
    /// - Throws: for a URL that is invalid, or that would send a token unencrypted across a network without `allowsHTTP`.
    package static func checked(_ text: String, allowsHTTP: Bool = false) throws(Problem) -> String {
        // `URLComponents` needs the ICU data that the programs leave out. The error omits the URL: it may have a password.
        let invalid = Problem(
            .badRequest, "the hub's URL is invalid",
            hint: "write it like https://hub.example.com, without a user name or a query")
        let parts: [Substring] = text.parts(between: "/")
        guard parts.count > 2, ["http:", "https:"].contains(parts[0]), parts[1].isEmpty, text.utf8.count <= 1024,
            percentEncoded(text, keeping: ":/[]") == text
        else { throw invalid }
        let authority: Substring = parts[2]
        let end = authority.hasPrefix("[") ? authority.firstIndex(of: "]").map { authority.index(after: $0) } : nil
        let host: Substring = authority[..<(end ?? authority.firstIndex(of: ":") ?? authority.endIndex)]
        let port: Substring = authority[host.endIndex...]
        guard !host.isEmpty, port.isEmpty || (port.hasPrefix(":") && (UInt16(port.dropFirst()) ?? 0) > 0) else {
            throw invalid
        }
        let numbers: [UInt8?] = host.parts(between: ".").map { UInt8($0) }
        let isLoopback: Bool =
            ["localhost", "[::1]"].contains(host)
            || (host.hasPrefix("127.") && numbers.count == 4 && !numbers.contains(nil))
        guard parts[0] == "https:" || isLoopback || allowsHTTP else {
            throw Problem(
                .badRequest, "plain HTTP is allowed only to a loopback address",
                hint: "use the hub's https:// URL, or add --allow-http on a network that you trust, such as a VPN")
        }
        var url: String = text
        while url.hasSuffix("/") { url.removeLast() }
        return url
    }
}
