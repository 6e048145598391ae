// SPDX-License-Identifier: Apache-2.0
public import Model

/// A mail server, and whom it brings messages.
public struct MailTarget: Hashable, Codable, Sendable {
    public enum Encryption: String, Hashable, Codable, Sendable, CaseIterable {
        /// Begins in clear and must go over to TLS before anything is said.
        case starttls
        /// From the first byte on.
        case tls
        /// Everybody on the way reads it, the password too.
        case none
    }

    public static let recipientsMax = 20

    public var host: String
    public var port: Int
    public var encryption: Encryption
    /// Addresses without names.
    public var to: [String]
    public var from: String
    /// Nil if the server needs no login.
    public var user: String?
    public var password: Secret?

    /// - Parameter server: `smtp.example.com:587`, with 587 where no port is given.
    /// - Parameter encryption: nil for what the port stands for: TLS on 465, STARTTLS everywhere else.
    /// - Throws: `badRequest`.
    public init(
        server: String, encryption: Encryption? = nil, to: [String], from: String, user: String? = nil,
        password: Secret? = nil
    ) throws(Problem) {
        var (host, port) = (server[...], 587)
        // More than one colon without brackets is an IPv6 address.
        if let colon = server.lastIndex(of: ":"),
            server.hasPrefix("[") ? server[colon...].last != "]" : server.firstIndex(of: ":") == colon
        {
            guard let number = Int(server[colon...].dropFirst()) else {
                throw Problem(
                    .badRequest, "mail server \(Validation.shown(server)) has no valid port after the colon",
                    hint: "use HOST:PORT, such as smtp.example.com:587")
            }
            (host, port) = (server[..<colon], number)
        }
        if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
        self.host = String(host)
        self.port = port
        self.encryption = encryption ?? (port == 465 ? .tls : .starttls)
        (self.to, self.from, self.user, self.password) = (to, from, user, password)
        try check()
    }

    /// Whatever somebody wrote into these ends up in a conversation of lines: nothing in them may end one.
    /// - Throws: `badRequest`.
    public func check() throws(Problem) {
        guard !host.isEmpty, host.utf8.allSatisfy({ $0 > 32 && $0 < 127 }), (1...65_535).contains(port) else {
            throw Problem(
                .badRequest, "invalid mail server address \(Validation.shown("\(host):\(port)"))",
                hint: "use HOST:PORT, such as smtp.example.com:587"
            ).at("host")
        }
        guard (1...Self.recipientsMax).contains(to.count) else {
            throw Problem(
                .badRequest, "an email needs 1 to \(Self.recipientsMax) recipients, not \(to.count)",
                hint: "use a mailing list to reach more people"
            ).at("to")
        }
        for address in to + [from] where !Self.isAddress(address) {
            throw Problem(
                .badRequest, "invalid email address \(Validation.shown(address))",
                hint: "use an address without a display name, such as ops@example.com"
            ).at(address == from ? "from" : "to")
        }
        guard (user == nil) == (password == nil), user?.isEmpty != true, password?.text.isEmpty != true else {
            throw Problem(.badRequest, "the user and the password of a mail server must be set together").at("password")
        }
        let login = (user ?? "") + (password?.text ?? "")
        guard login.unicodeScalars.allSatisfy({ $0.value != 0 && $0.value != 10 && $0.value != 13 }) else {
            throw Problem(.badRequest, "the user or password of the mail server contains a line break").at("password")
        }
    }

    /// As they are in use: one `@`, something on both sides, nothing that means something else to a server.
    private static func isAddress(_ text: String) -> Bool {
        let parts = text.utf8.split(separator: UInt8(ascii: "@"), omittingEmptySubsequences: false)
        return parts.count == 2 && parts.allSatisfy { !$0.isEmpty } && text.utf8.count <= 254
            && text.utf8.allSatisfy { $0 > 32 && $0 < 127 && !#"<>()[],;:\""#.utf8.contains($0) }
    }
}
