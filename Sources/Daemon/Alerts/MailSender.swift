// SPDX-License-Identifier: Apache-2.0
package import APIModel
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
                        .conflict, "`\(target.host)` offers no TLS at port \(target.port)",
                        hint: "some have it from the first byte on, at port 465; --tls none does without")
                }
                try await talk.say("STARTTLS", 220)
                try await connection.secure(roots: roots)
                offers = try await talk.hello()
            }
            if let user = target.user, let password = target.password {
                try await talk.logIn(user, password, offers)
            }
            try await talk.say("MAIL FROM:<\(target.from)>", 250)
            for address in target.to { try await talk.say("RCPT TO:<\(address)>", 250, 251) }
            try await talk.say("DATA", 354)
            let taken = try await talk.say(Self.data(text), 250, shownAs: "the message")
            // It has the message: what it says to this is of no interest.
            try? await connection.write(Array("QUIT\r\n".utf8))
            return taken
        }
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
        let own = String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        let isName = isKnown && !own.isEmpty && own.utf8.allSatisfy { $0 > 32 && $0 < 127 }
        return try await say("EHLO \(isName ? own : "localhost")", 250).lines.dropFirst().map { $0.uppercased() }
    }

    func logIn(_ user: String, _ password: Secret, _ offers: [String]) async throws {
        let ways = offers.filter { $0.hasPrefix("AUTH") }.flatMap { $0.split { $0 == " " || $0 == "=" } }
        func base64(_ text: String) -> String { Data(text.utf8).base64EncodedString() }
        if ways.contains("PLAIN") {
            try await say("AUTH PLAIN \(base64("\0\(user)\0\(password.text)"))", 235, shownAs: "the login")
        } else if ways.contains("LOGIN") {
            try await say("AUTH LOGIN", 334)
            try await say(base64(user), 334, shownAs: "the user")
            try await say(base64(password.text), 235, shownAs: "the login")
        } else {
            throw Problem(
                .conflict, "`\(host)` takes no password",
                hint: "leave the user out, or see whether it is the right port")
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
        var reply = MailSender.Reply(code: 0, lines: [])
        while reply.lines.count < Self.replyLinesMax {
            let line = try await connection.line()
            guard let code = Int(line.prefix(3)), code >= 200 else { break }
            reply.code = code
            // Somebody else's words end up in logs and on terminals.
            let words = line.dropFirst(4).unicodeScalars.filter { $0.value >= 32 && $0.value != 127 }.prefix(300)
            reply.lines.append(String(String.UnicodeScalarView(words)))
            guard line.dropFirst(3).first == "-" else {
                guard !codes.contains(code) else { return reply }
                throw Problem(.conflict, "`\(host)` answers to \(what): \(reply.text)", hint: Self.hint(code))
            }
        }
        throw Problem(.conflict, "`\(host)` does not speak as mail servers do", hint: "is it the right port?")
    }

    private static func hint(_ code: Int) -> String? {
        switch code {
        case 421, 450...452: "it may take it later"
        case 530, 534, 535, 538: "are user and password still good?"
        default: nil
        }
    }
}
