// SPDX-License-Identifier: Apache-2.0
internal import Idioms
package import Model

/// The address of a repository. Git and ssh cannot mistake it for an option, another scheme or a helper program.
package struct GitURL: Hashable, Sendable {
    package enum Scheme: String, CaseIterable, Sendable { case https, http, ssh, git, file }

    package let text: String
    package let scheme: Scheme
    /// The scheme, host and port.
    package let origin: String
    /// The host is an IPv4 address that is neither loopback nor link-local. A name could resolve to either.
    package let hasRemoteAddress: Bool

    /// - Throws: `badRequest`, without repeating the text, which may contain a password.
    package init(_ text: String) throws(Problem) {
        if ["/", ".", "~", "file://"].contains(where: { text.hasPrefix($0) }) {
            guard text.hasPrefix("/") || text.hasPrefix("file:///"), text.utf8.count <= 1_000,
                !text.unicodeScalars.contains(where: Validation.isControl)
            else {
                throw Problem(
                    .badRequest, "invalid git URL: a repository on the node needs a valid absolute path",
                    hint: "use a path such as /srv/shop.git or file:///srv/shop.git")
            }
            (self.text, scheme, origin, hasRemoteAddress) = (text, .file, "file://", false)
            return
        }
        let invalid = Problem(
            .badRequest, "invalid git URL: it must be an absolute path, or name an https, http, ssh or git server",
            hint: "use a URL such as https://git.example.com/team/shop.git or git@git.example.com:team/shop.git")
        let named: Scheme? = Scheme.allCases.first { text.hasPrefix("\($0.rawValue)://") }
        let rest: Substring = text.dropFirst(named.map { $0.rawValue.count + 3 } ?? 0)
        let authority: Substring = rest.prefix { $0 != (named == nil ? ":" : "/") }
        let path: Substring = rest.dropFirst(authority.count + 1)
        let parts: [Substring] = authority.parts(between: "@")
        let scheme: Scheme = named ?? .ssh
        guard parts.count == 1 || scheme == .ssh && !parts[0].contains(":") else {
            let set: FixAction = FixAction(.secretSet, ["NAME"], needsInput: true)
            throw Problem(
                .badRequest, "the git URL must not contain a user name, password or token",
                advice: "store it with `\(set)`, and add --credentials NAME")
        }
        // Git decodes percent signs in the other schemes, which would let control characters through.
        let signs: String = scheme == .https || scheme == .http ? "/._-~+@%" : "/._-~+@"
        guard text.utf8.count <= 1_000, parts.count <= 2, let host = parts.last, RegistryName.isValid(host),
            parts.count == 1 || Self.isPlain(parts[0], allowing: "._-"), Self.isPlain(path, allowing: signs),
            named != nil || !path.isEmpty && !path.hasPrefix("//")
        else { throw invalid }
        self.text = text
        self.scheme = scheme
        origin = "\(scheme.rawValue)://\(host)"
        let name = String(host.prefix { $0 != ":" })
        hasRemoteAddress = IPv4Address(name)?.description == name && !RegistryName.isLocal(name)
    }

    private static func isPlain(_ text: Substring, allowing signs: String) -> Bool {
        !text.hasPrefix("-") && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || signs.contains($0)) }
    }
}
