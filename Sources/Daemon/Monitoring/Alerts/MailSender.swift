// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import BaseText
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
package import Model
internal import NIOSSL

/// Hands messages to a mail server, as RFC 5321 has it.
package struct MailSender: Sendable {
    /// Some servers let everybody wait before they greet.
    package static let limit = Duration.seconds(20)

    /// Whose certificates are believed; nil for the system's.
    var roots: NIOSSLTrustRoots?
    package var limit = Self.limit

    /// What a server says to a command.
    package struct Reply: Hashable, Sendable {
        package var code: Int
        /// After the code, a line each.
        var lines: [String]
        /// In the reply to a message: the server's answer for each recipient that it rejected.
        var rejected: [String] = []

        package var text: String { "\(code) \(lines.joined(separator: " "))" }
    }

    /// - Returns: what the server said when it took the message.
    /// - Throws: `Problem`, with the words of a server that does not.
    package func send(_ message: MailMessage, by target: MailTarget, now: Timestamp) async throws -> Reply {
        let connection = try await OutgoingConnection.open(
            host: target.host, port: target.port, within: min(limit, .seconds(10)))
        let talk = MailConversation(connection: connection, host: target.host)
        let text = message.text(from: target.from, to: target.to, at: now)
        return try await connection.within(limit) {
            if target.encryption == .tls { try await connection.secure(roots: roots) }
            try await talk.expect(220, to: "the connection")
            var offers = try await talk.hello()
            if target.encryption == .starttls {
                guard offers.contains("STARTTLS") else {
                    throw Problem(
                        .conflict, "mail server `\(target.host)` does not offer STARTTLS on port \(target.port)",
                        hint: "try port 465 for implicit TLS, or use --tls none to send without encryption")
                }
                try await talk.say("STARTTLS", 220)
                try await connection.secure(roots: roots)
                offers = try await talk.hello()
            }
            if let user = target.user, let password = target.password {
                try await talk.logIn(user, password, offers)
            }
            try await talk.say("MAIL FROM:<\(target.from)>", 250)
            let rejected = try await talk.addRecipients(target.to)
            try await talk.say("DATA", 354)
            var taken = try await talk.say(Self.data(text), 250, shownAs: "the message")
            taken.rejected = rejected
            // It has the message: what it says to this is of no interest.
            try? await connection.write(Array("QUIT\r\n".utf8))
            return taken
        }
    }

    /// The argument of EHLO: a fully qualified name, or else an address literal (RFC 5321, 4.1.4). Servers reject bare host names.
    static func clientName(host: String, address: String?) -> String {
        let labels = host.splitBytes(at: ".", omittingEmpty: false)
        let isValid = labels.allSatisfy { label in
            !label.isEmpty && !label.hasPrefix("-") && !label.hasSuffix("-")
                && label.allSatisfy { $0.isASCIIAlphanumeric(or: "-") }
        }
        let last = labels.last?.lowercased() ?? ""
        if isValid, labels.count > 1, last != "localdomain", !last.allSatisfy(\.isNumber) { return host }
        let address = address ?? "127.0.0.1"
        return address.contains(":") ? "[IPv6:\(address)]" : "[\(address)]"
    }

    /// A line that begins with a dot would end the message. What follows the last line end is its end.
    package static func data(_ text: [UInt8]) -> [UInt8] {
        var data: [UInt8] = []
        var isAtStart = true
        for byte in text {
            if isAtStart, byte == UInt8(ascii: ".") { data.append(byte) }
            data.append(byte)
            isAtStart = byte == UInt8(ascii: "\n")
        }
        return data + Array((isAtStart ? "." : "\r\n.").utf8)
    }
}

/// Commands and replies, one after the other.
private struct MailConversation: Sendable {
    private static let replyLinesMax = 100

    let connection: OutgoingConnection
    let host: String

    /// - Returns: what the server can do, as `AUTH PLAIN LOGIN`.
    func hello() async throws -> [String] {
        var name = [CChar](repeating: 0, count: 256)
        let isKnown = gethostname(&name, name.count - 1) == 0
        let own = String(utf8: name.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) })
        let client = MailSender.clientName(host: isKnown ? own : "", address: connection.localAddress)
        let reply = try await say("EHLO \(client)", 250, 500, 502)
        guard reply.code == 250 else {
            // A server without extensions.
            try await say("HELO \(client)", 250)
            return []
        }
        return reply.lines.dropFirst().map { $0.uppercased() }
    }

    /// One address that no longer exists must not stop the alerts of the others.
    /// - Returns: the server's answer for each address that it rejected.
    /// - Throws: the first rejection, if the server accepts none.
    func addRecipients(_ addresses: [String]) async throws -> [String] {
        var rejections: [(address: String, reply: MailSender.Reply)] = []
        for address in addresses {
            try await connection.write(Array("RCPT TO:<\(address)>\r\n".utf8))
            let reply = try await read()
            // With 421 the server closes the connection.
            guard reply.code != 421 else { throw problem(reply, to: "`RCPT TO:<\(address)>`") }
            if !(250...252).contains(reply.code) { rejections.append((address, reply)) }
        }
        if rejections.count == addresses.count, let first = rejections.first {
            throw problem(first.reply, to: "`RCPT TO:<\(first.address)>`")
        }
        return rejections.map { "\($0.address): \($0.reply.text)" }
    }

    func logIn(_ user: String, _ password: Secret, _ offers: [String]) async throws {
        let ways = offers.filter { $0.hasPrefix("AUTH") }.flatMap { $0.split { $0 == " " || $0 == "=" } }
        func base64(_ text: String) -> String { Data(text.utf8).base64EncodedString() }
        if ways.contains("PLAIN") {
            try await say("AUTH PLAIN \(base64("\0\(user)\0\(password.text)"))", 235, shownAs: "the login")
        } else if ways.contains("LOGIN") {
            try await say("AUTH LOGIN", 334)
            try await say(base64(user), 334, shownAs: "the user name")
            try await say(base64(password.text), 235, shownAs: "the login")
        } else {
            throw Problem(
                .conflict, "mail server `\(host)` does not support password authentication",
                hint: "omit the user name, or check the port")
        }
    }

    @discardableResult
    func say(_ command: String, _ codes: Int..., shownAs name: String? = nil) async throws -> MailSender.Reply {
        try await connection.write(Array("\(command)\r\n".utf8))
        return try await expect(codes, to: name ?? "`\(command)`")
    }

    func say(_ data: [UInt8], _ code: Int, shownAs name: String) async throws -> MailSender.Reply {
        try await connection.write(data + Array("\r\n".utf8))
        return try await expect([code], to: name)
    }

    func expect(_ code: Int, to what: String) async throws { _ = try await expect([code], to: what) }

    private func expect(_ codes: [Int], to what: String) async throws -> MailSender.Reply {
        let reply = try await read()
        guard codes.contains(reply.code) else { throw problem(reply, to: what) }
        return reply
    }

    private func problem(_ reply: MailSender.Reply, to what: String) -> Problem {
        Problem(.conflict, "mail server `\(host)` rejected \(what): \(reply.text)", hint: Self.hint(reply.code))
    }

    private func read() async throws -> MailSender.Reply {
        var reply = MailSender.Reply(code: 0, lines: [])
        while reply.lines.count < Self.replyLinesMax {
            let line = Array(try await connection.line().utf8)
            guard let code = Int(String(utf8: line.prefix(3))), code >= 200 else { break }
            reply.code = code
            // Somebody else's words end up in logs and on terminals.
            let words = String(utf8: line.dropFirst(4)).unicodeScalars
                .filter { $0.value >= 32 && !(127..<160).contains($0.value) }.prefix(300)
            reply.lines.append(String(String.UnicodeScalarView(words)))
            guard line.dropFirst(3).first == UInt8(ascii: "-") else { return reply }
        }
        throw Problem(
            .conflict, "`\(host)` did not send a valid SMTP response", hint: "check that the port is an SMTP port")
    }

    private static func hint(_ code: Int) -> String? {
        switch code {
        case 421, 450...452: "try again later: the error is temporary"
        case 530, 534, 535, 538: "check that the user name and password are still valid"
        default: nil
        }
    }
}
