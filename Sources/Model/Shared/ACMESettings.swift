// SPDX-License-Identifier: Apache-2.0

/// Who makes certificates that browsers believe: `PUT /v1/certificate-authority`.
public struct ACMESettings: Hashable, Codable, Sendable {
    public static let letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

    /// The contact for problems with certificates.
    public var email: String?
    /// Address of its directory (RFC 8555).
    public var directory: String
    /// PEM of the CA to trust for the server; nil for the system's.
    public var authority: String?
    /// Publishes DNS challenges: `POST …/present` and `…/cleanup` with `{"fqdn": …, "value": …}`. Nil uses HTTP
    /// challenges, which wildcards cannot.
    public var dnsHook: String?
    /// A secret in the default namespace, with `user:password` or a token for the hook.
    public var dnsSecret: String?
    /// The wait between the hook and the CA's check. Default 10 s.
    public var dnsWaitMilliseconds: Int64?
    /// Key ID for external account binding (RFC 8555, 7.3.4).
    public var eabKeyId: String?
    /// The secret, in the default namespace, that holds the HMAC key for `eabKeyId` in base64url.
    public var eabSecret: String?

    public init(email: String? = nil, directory: String = Self.letsEncrypt, authority: String? = nil) {
        self.email = email
        self.directory = directory
        self.authority = authority
    }
}

extension ACMESettings {
    /// - Throws: `badRequest` with what the authority or the hook could not be asked by.
    public func validate() throws(Problem) {
        guard directory.hasPrefix("https://"), !directory.contains(where: \.isWhitespace) else {
            throw Problem(
                .badRequest,
                "ACME directory \(Validation.shown(directory)) is not an https:// URL",
                hint: "for Let's Encrypt, use \(Self.letsEncrypt)"
            ).at("directory")
        }
        if let email, !email.contains("@") || email.contains(where: \.isWhitespace) {
            throw Problem(.badRequest, "invalid email address \(Validation.shown(email))").at("email")
        }
        try validateBinding()
        guard let dnsHook else {
            guard dnsSecret == nil, dnsWaitMilliseconds == nil else {
                throw Problem(.badRequest, "dns_secret and dns_wait_milliseconds require dns_hook").at("dns_hook")
            }
            return
        }
        let rest = ["https://", "http://"].first { dnsHook.hasPrefix($0) }.map { dnsHook.dropFirst($0.count) }
        guard let rest, let host = rest.split(separator: "/", omittingEmptySubsequences: false).first, !host.isEmpty,
            dnsHook.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }), !rest.contains("?"), !rest.contains("#")
        else {
            // It is not shown: there may be a password in it.
            throw Problem(.badRequest, "dns_hook must be a URL such as https://dns.example.com/acme").at("dns_hook")
        }
        guard !host.contains("@") else {
            throw Problem(
                .badRequest, "dns_hook must not contain a password, because all users can read the URL",
                hint: "store user:password in a secret and pass it with --dns-secret NAME"
            ).at("dns_hook")
        }
        if let dnsWaitMilliseconds, !(0...600_000).contains(dnsWaitMilliseconds) {
            throw Problem(.badRequest, "dns_wait_milliseconds \(dnsWaitMilliseconds) is not between 0 and 10 minutes")
                .at("dns_wait_milliseconds")
        }
    }

    private func validateBinding() throws(Problem) {
        guard eabKeyId != nil || eabSecret != nil else { return }
        guard let eabKeyId, let eabSecret else {
            throw Problem(
                .badRequest, "external account binding needs both eab_key_id and eab_secret",
                hint: "specify both: `hivemind route acme --eab-kid ID --eab-secret SECRET`"
            ).at(eabKeyId == nil ? "eab_key_id" : "eab_secret")
        }
        guard (1...1024).contains(eabKeyId.utf8.count), eabKeyId.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) else {
            throw Problem(.badRequest, "eab_key_id must be 1 to 1024 printable ASCII characters").at("eab_key_id")
        }
        guard !eabSecret.isEmpty else {
            throw Problem(.badRequest, "eab_secret must be the name of a secret").at("eab_secret")
        }
    }
}
