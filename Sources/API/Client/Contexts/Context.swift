// SPDX-License-Identifier: Apache-2.0
public import Model

/// A cluster as this user reaches it from elsewhere: where, how to know it, and the token to show.
///
/// The token is never shown: descriptions and mirrors leave it out.
public struct Context: Hashable, Codable, Sendable, CustomStringConvertible, CustomReflectable {
    /// A login through single sign-on.
    public struct Session: Hashable, Codable, Sendable {
        /// The ID of its token. The context may have been given another token since.
        public var token: String
        public var expiresAt: Timestamp
        /// Whether a CI system's token was exchanged for it.
        public var isExchanged: Bool

        public init(token: String, expiresAt: Timestamp, isExchanged: Bool) {
            self.token = token
            self.expiresAt = expiresAt
            self.isExchanged = isExchanged
        }
    }

    public static let addressesMax = 16

    public var name: String
    /// `host:port` of nodes, tried in order.
    public var addresses: [String]
    /// Without one only requests are made that need no permission.
    public var token: String?
    /// PEM of the authorities that are trusted; nil before the first contact, when none is.
    public var authority: String?
    /// SHA-256 of the public key of the authority this context began with, hexadecimal.
    public var digest: String
    /// The namespace of commands that name none.
    public var namespace: String?
    /// The token that a renewal has proposed. It is saved before the request, so a lost reply does not lose it.
    public var nextToken: String?
    /// Lets the client explain a rejected token after the cluster has forgotten the session.
    public var session: Session?
    /// For an SSH context: other destinations that the user has typed, those of the cluster's nodes, and its ID.
    public var servers: [String]?
    public var nodes: [String]?
    public var cluster: String?

    public init(name: String, addresses: [String], token: String? = nil, authority: String? = nil, digest: String) {
        self.name = name
        self.addresses = addresses
        self.token = token
        self.authority = authority
        self.digest = digest
    }

    /// The context that is always there: this machine's daemon, over its socket.
    public static let local = "local"

    /// Starts the only address of an SSH context. The space stops clients from using it as a URL.
    public static let sshPrefix: String = "ssh "

    /// The machine of an SSH context, such as `user@host`. Nil for a context that uses the API's port.
    public var sshDestination: String? {
        guard let address: String = addresses.first, address.hasPrefix(Self.sshPrefix) else { return nil }
        return String(address.dropFirst(Self.sshPrefix.count))
    }

    public var description: String { "context `\(name)`" }
    public var customMirror: Mirror { Mirror(self, children: ["name": name, "addresses": addresses]) }

    /// - Throws: usage errors naming what is wrong.
    public static func checkName(_ name: String) throws(CLIError) {
        guard name != local else {
            throw .usage(
                "the context name `\(local)` is reserved for the daemon on this machine",
                hint: "choose another name for the context")
        }
        let isPlain = name.utf8.allSatisfy {
            (48...57).contains($0) || (65...90).contains($0) || (97...122).contains($0) || [45, 46, 95].contains($0)
        }
        guard (1...63).contains(name.utf8.count), isPlain else {
            throw .usage(
                "invalid context name `\(name)`", hint: "use at most 63 letters, digits, `-`, `_` and `.`")
        }
    }

    /// `host:port`, port 4483 when none is said.
    public static func address(_ text: String) throws(CLIError) -> String {
        let hint = "use the format 10.0.0.1:4483 or [fd00::1]:4483"
        let isPlain = text.utf8.allSatisfy { $0 > 32 && $0 < 127 && $0 != UInt8(ascii: "/") && $0 != UInt8(ascii: "@") }
        guard isPlain, (1...255).contains(text.utf8.count) else {
            throw .usage("invalid address `\(text)`", hint: hint)
        }
        guard let colon = text.lastIndex(of: ":"), !text.hasSuffix("]") else { return "\(text):\(StandardPorts.api)" }
        let (host, port) = (text[..<colon], text[text.index(after: colon)...])
        let isWhole = !host.isEmpty && (!host.contains(":") || host.hasPrefix("[") && host.hasSuffix("]"))
        guard isWhole, let number = UInt16(port), number > 0 else {
            throw .usage("invalid address `\(text)`", hint: hint)
        }
        return text
    }
}

/// `contexts.json`: every context of this user, and which one is used.
public struct SavedContexts: Hashable, Codable, Sendable {
    public static let countMax = 100

    /// Nil: the local daemon.
    public var current: String?
    public var contexts: [Context] = []

    /// The context with this name. Setting it keeps the list sorted by name.
    public subscript(name: String) -> Context? {
        get { contexts.first { $0.name == name } }
        set {
            contexts.removeAll { $0.name == name }
            if let newValue { contexts.append(newValue) }
            contexts.sort { $0.name < $1.name }
        }
    }

    /// - Throws: `notFound` if no context has this name.
    public func required(_ name: String) throws(CLIError) -> Context {
        guard let context = self[name] else {
            throw CLIError(
                .notFound, "context `\(name)` does not exist",
                hint: contexts.isEmpty
                    ? "add it: hivemind context create \(name) --address HOST:4483 --token hm_…"
                    : "use one of: \(contexts.map(\.name).joined(separator: ", ")); run `hivemind context ls` for "
                        + "details")
        }
        return context
    }
}
