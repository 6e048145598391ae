// SPDX-License-Identifier: Apache-2.0
import APIModel
import BaseText
import Expectations
import Foundation
import Model
import Synchronization
import TestSupport
import Testing

@testable import Alerts

/// Mail for alerts, against a server that keeps to the dialogue of RFC 5321.
@Suite struct MailTests {
    /// What a mail server heard.
    private final class Heard: Sendable {
        let commands = Mutex<[String]>([])
        let message = Mutex<[String]>([])
        private let isReading = Mutex(false)
        /// Numbers of connections.
        private let greeted = Mutex<Set<Int>>([])
        private let secured = Mutex<Set<Int>>([])

        /// - Parameter refusals: what it says to a command that begins like that, in the place of yes.
        func answer(_ refusals: [String: String] = [:], offers: String) -> LoopbackServer.Answer {
            { bytes, connection in
                var steps: [LoopbackServer.Step] = []
                if self.greeted.withLock({ $0.insert(connection).inserted }) {
                    steps.append(.say("220 mail.example ready\r\n"))
                }
                while let line = LoopbackServer.line(&bytes) {
                    if self.isReading.withLock({ $0 }) {
                        if line == "." {
                            self.isReading.withLock { $0 = false }
                            steps.append(.say("250 2.0.0 queued as 4711\r\n"))
                        } else {
                            self.message.withLock { $0.append(line) }
                        }
                        continue
                    }
                    self.commands.withLock { $0.append(line) }
                    if let refusal = refusals.first(where: { line.hasPrefix($0.key) })?.value {
                        steps.append(.say(refusal))
                        continue
                    }
                    switch line.prefix(4) {
                    case "EHLO":
                        let isSecure = self.secured.withLock { $0.contains(connection) }
                        steps.append(
                            .say(
                                "250-mail.example\r\n250-SIZE 1000\r\n250 \(isSecure ? "AUTH PLAIN LOGIN" : offers)\r\n"
                            ))
                    case "STAR":
                        _ = self.secured.withLock { $0.insert(connection) }
                        steps += [.say("220 go ahead\r\n"), .secure]
                    case "AUTH": steps.append(.say("235 welcome\r\n"))
                    case "DATA":
                        self.isReading.withLock { $0 = true }
                        steps.append(.say("354 end with a dot\r\n"))
                    case "QUIT": steps += [.say("221 bye\r\n"), .close]
                    default: steps.append(.say("250 ok\r\n"))
                    }
                }
                return steps
            }
        }
    }

    private static func alert(_ text: String, event: String = "alert.began") -> MailMessage {
        MailMessage(
            Notifier.Message(
                event: event,
                alert: AlertView(
                    id: "app_short/default/web", rule: "app_short", kind: "app", namespace: "default", name: "web",
                    message: text, advice: "hivemind why web", since: Timestamp(milliseconds: 1_772_368_205_250),
                    endedAt: event == "alert.ended" ? Timestamp(milliseconds: 1_772_368_300_000) : nil, ackedBy: nil,
                    silencedUntil: nil)))
    }

    private static let now = Timestamp(milliseconds: 1_772_368_205_250)

    @Test(.enabled(if: TestAuthority.isAvailable, "needs openssl"))
    func `a message goes over to TLS before its password, and the server's words come back`() async throws {
        try await withTemporaryDirectory("mail") { directory in
            let (tls, roots) = try await LoopbackServer.certificate(in: directory)
            let heard = Heard()
            let server = try await LoopbackServer.start(tls: tls, answer: heard.answer(offers: "STARTTLS"))
            let target = try MailTarget(
                server: "localhost:\(server.port)", to: ["ops@example.com", "b@example.com"], from: "hive@example.com",
                user: "ü", password: Secret("pass word"))
            let reply = try await MailSender(roots: roots).send(Self.alert("..."), by: target, now: Self.now)
            expectEqual(reply.text, "250 2.0.0 queued as 4711")
            let commands = heard.commands.withLock { $0 }
            #expect(commands.first?.hasPrefix("EHLO ") == true && commands[1] == "STARTTLS", "\(commands)")
            expectEqual(commands[2], commands[0], "what was offered in clear counts no more")
            expectEqual(commands[3], "AUTH PLAIN \(Data("\0ü\0pass word".utf8).base64EncodedString())")
            expectEqual(
                commands[4...7],
                [
                    "MAIL FROM:<hive@example.com>", "RCPT TO:<ops@example.com>", "RCPT TO:<b@example.com>", "DATA",
                ])
            let message = heard.message.withLock { $0 }
            #expect(
                message.contains("Subject: [hivemind] ...") && message.contains("...."), "dots are doubled on the way")

            // Nobody vouches for it.
            let problem = await #expect(throws: Problem.self) {
                try await MailSender().send(Self.alert("x"), by: target, now: Self.now)
            }
            expectEqual(problem?.detail.contains("cannot connect securely"), true, "\(String(describing: problem))")
            try await server.stop()
        }
    }

    @Test func `nothing is said in clear unless that was asked for`() async throws {
        let heard = Heard()
        let server = try await LoopbackServer.start(answer: heard.answer(offers: "AUTH LOGIN"))
        var target = try MailTarget(
            server: "127.0.0.1:\(server.port)", to: ["ops@example.com"], from: "hive@example.com")
        let problem = await #expect(throws: Problem.self) {
            try await MailSender().send(Self.alert("x"), by: target, now: Self.now)
        }
        expectEqual(problem?.detail.contains("does not offer STARTTLS"), true)
        expectEqual(heard.commands.withLock { $0.count }, 1)
        heard.commands.withLock { $0 = [] }
        target.encryption = .none
        try await expectEqual(MailSender().send(Self.alert("x"), by: target, now: Self.now).code, 250)
        try await server.stop()
    }

    @Test func `what is said in clear after the agreement on TLS is believed by nobody`() async throws {
        let heard = Heard()
        let server = try await LoopbackServer.start(
            answer: heard.answer(["STARTTLS": "220 go ahead\r\n250 AUTH PLAIN\r\n"], offers: "STARTTLS"))
        let target = try MailTarget(
            server: "127.0.0.1:\(server.port)", to: ["a@example.com"], from: "h@example.com", user: "u",
            password: Secret("word"))
        let problem = await #expect(throws: Problem.self) {
            try await MailSender().send(Self.alert("x"), by: target, now: Self.now)
        }
        expectEqual(
            problem?.detail.contains("unexpected data before the TLS handshake"), true,
            "\(String(describing: problem))")
        expectEqual(heard.commands.withLock { $0.count }, 2)
        try await server.stop()
    }

    @Test func `a server that refuses is quoted, one that is silent is given up, one that is away is named`()
        async throws
    {
        let heard = Heard()
        let server = try await LoopbackServer.start(
            answer: heard.answer(["RCPT": "550-5.1.1 nobody\r\n550 \u{1B}[31mof that name\r\n"], offers: "HELP"))
        func problem(_ port: Int, limit: Duration = .seconds(20)) async throws -> Problem? {
            let target = try MailTarget(
                server: "127.0.0.1:\(port)", encryption: MailTarget.Encryption.none, to: ["a@example.com"],
                from: "h@example.com")
            return await #expect(throws: Problem.self) {
                try await MailSender(limit: limit).send(Self.alert("x"), by: target, now: Self.now)
            }
        }
        let refused = try await problem(server.port)
        expectEqual(
            refused?.detail.hasSuffix("550 5.1.1 nobody [31mof that name"), true, "\(String(describing: refused))")
        try await server.stop()
        let away = try await problem(server.port)
        expectEqual(away?.code, .conflict)
        expectEqual(away?.detail.contains("cannot reach"), true)
        let silent = try await LoopbackServer.start { _, _ in [] }
        try await expectEqual(problem(silent.port, limit: .milliseconds(200))?.code, .timeout)
        try await silent.stop()
    }

    @Test func `headers are of one line each, whatever an alert is called`() throws {
        let message = Self.alert("Größe\r\nBcc: all@example.com\r\n\r\n" + String(repeating: "ä", count: 100))
        let text = String(
            decoding: message.text(from: "hive@example.com", to: ["ops@example.com"], at: Self.now), as: UTF8.self)
        let parts = text.split(separator: "\r\n\r\n", maxSplits: 1).map(String.init)
        let head = parts[0].split(separator: "\r\n").map(String.init)
        expectEqual(head[0], "Date: Sun, 01 Mar 2026 12:30:05 +0000")
        #expect(!head.contains { $0.hasPrefix("Bcc") } && head.allSatisfy { $0.utf8.count <= 76 }, "\(head)")
        #expect(head.contains("Content-Type: text/plain; charset=utf-8"))
        // Encoded words end with whole characters.
        let words = head.drop { !$0.hasPrefix("Subject:") }.prefix { $0.contains("=?utf-8?B?") }
        let subject = words.map { line in
            let word = line.split(separator: "?")[3]
            return Data(base64Encoded: String(word)).flatMap { String(data: $0, encoding: .utf8) } ?? "damaged"
        }.joined()
        #expect(
            subject.hasPrefix("[hivemind] Größe  Bcc: all@example.com    ää") && subject.hasSuffix("ä"), "\(subject)")
        #expect(parts[1].split(separator: "\r\n").allSatisfy { $0.utf8.count <= 76 })
        #expect(parts[1].contains("Gr=C3=B6=C3=9Fe"))
        let end = Self.alert("x", event: "alert.ended")
        #expect(end.answered == Self.alert("x").id && end.id != Self.alert("x").id)
    }

    @Test func `a rejected recipient is reported, and the others get the message`() async throws {
        let heard = Heard()
        // A combining mark must not hide the hyphen that continues a reply.
        let refusals = ["RCPT TO:<a@": "550-\u{301}no\r\n550 such user\r\n", "EHLO": "502 not implemented\r\n"]
        let server = try await LoopbackServer.start(answer: heard.answer(refusals, offers: "HELP"))
        defer { server.close() }
        let target = try MailTarget(
            server: "127.0.0.1:\(server.port)", encryption: MailTarget.Encryption.none,
            to: ["a@example.com", "b@example.com"], from: "h@example.com")
        let reply = try await MailSender().send(Self.alert("x"), by: target, now: Self.now)
        #expect(reply.text.hasSuffix("queued as 4711"))
        expectEqual(reply.rejected, ["a@example.com: 550 \u{301}no such user"])
        #expect(heard.commands.withLock { $0[1] }.hasPrefix("HELO "))
    }

    @Test func `EHLO names a fully qualified host, or else its address`() {
        expectEqual(MailSender.clientName(host: "node1.example.com", address: "10.0.0.1"), "node1.example.com")
        for host in ["node1", "", "localhost.localdomain", "a_b.example.com", "10.0.0.1", "a..b", "ä.example.com"] {
            expectEqual(MailSender.clientName(host: host, address: "10.0.0.1"), "[10.0.0.1]", "\(host)")
        }
        expectEqual(MailSender.clientName(host: "node1", address: "fd00::1"), "[IPv6:fd00::1]")
    }

    private static func randomText(_ random: inout SeededRandom) -> String {
        let pieces: [String] = [
            "\r", "\n", "\r\n", "\u{600}", "\u{301}", "\u{200D}", "\u{85}", "\u{2028}", "\0", ".", "=", "=?", "?=", " ",
            "\t", "<", ">", "&", "&lt;", "Bcc: x@example.com", "a", "😀", String(repeating: "\u{301}", count: 300),
        ]
        return (0..<Int.random(in: 0...25, using: &random)).map { _ in pieces.randomElement(using: &random) ?? "" }
            .joined()
    }

    @Test(arguments: UInt64(1)...4)
    func `no text adds a header, ends the message early or makes a line too long`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        func lines(_ text: String) -> [String] {
            let data = MailSender.data(
                Self.alert(text).text(from: "h@example.com", to: ["a@example.com"], at: Self.now))
            return String(decoding: data, as: UTF8.self).replacingBytes("\r\n", with: "\n")
                .splitBytes(at: "\n", omittingEmpty: false)
        }
        func headers(_ lines: [String]) -> [String] {
            lines.prefix { !$0.isEmpty }.filter { !$0.hasPrefix(" ") }.map { $0.splitBytes(at: ":")[0] }
        }
        let usual = headers(lines("x"))
        for _ in 0..<50 {
            let text = Self.randomText(&random), all = lines(text)
            let context: Comment = "\(text.debugDescription)"
            #expect(headers(all) == usual && all.prefix { !$0.isEmpty }.count < 40, context)
            expectEqual(all.firstIndex(of: "."), all.count - 1, context)
            #expect(all.allSatisfy { $0.utf8.count <= 200 && $0.utf8.allSatisfy { (32..<127).contains($0) } }, context)
        }
    }

    @Test(arguments: UInt64(1)...4)
    func `no text becomes a link or a mention in Slack`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        for _ in 0..<50 {
            let text = Self.randomText(&random)
            let message = Notifier.Message(
                JobEndView(id: "a-1", name: "a", namespace: "default", state: .failed, message: text, endedAt: Self.now)
            )
            let sent = message.slackText
            #expect(!sent.containsBytes("<") && !sent.containsBytes(">"), "\(text.debugDescription)")
            let shown = sent.replacingBytes("&lt;", with: "<").replacingBytes("&gt;", with: ">")
                .replacingBytes("&amp;", with: "&")
            expectEqual(shown, message.line, "\(text.debugDescription)")
        }
    }

    @Test func `the end of a job is told with its cause, and without its variables`() throws {
        let end = JobEndView(
            id: "load-5", name: "load", namespace: "shop", state: .failed, exitCode: 7, message: "it ended with code 7",
            endedAt: Self.now)
        let message = Notifier.Message(end), mail = MailMessage(message)
        expectEqual(mail.subject, "[hivemind] job `shop/load-5` failed: it ended with code 7")
        #expect(mail.body.contains("Exit code:  7\n") && mail.body.contains("2026-03-01 12:30:05 UTC"))
        #expect(message.line.hasSuffix(mail.subject.dropFirst(11)))
        let text = String(decoding: try JSON.encode(message), as: UTF8.self)
        #expect(text.contains(#""event":"job.failed""#) && text.contains(#""exit_code":7"#), "\(text)")
        #expect(!text.contains("alert") && !text.contains("spec"), "\(text)")
    }

    @Test func `addresses and servers that could say something else are refused`() throws {
        for address in [
            "", "ops", "a b@example.com", "a@b@c", "a@example.com>\r\nRCPT TO:<b@example.com", "ö@example.com",
        ] {
            #expect(throws: Problem.self, "\(address)") {
                try MailTarget(server: "smtp.example.com", to: [address], from: "a@example.com")
            }
        }
        for server in ["", "smtp.example.com:x", "smtp.example.com:0", "a b"] {
            #expect(throws: Problem.self, "\(server)") {
                try MailTarget(server: server, to: ["a@example.com"], from: "a@example.com")
            }
        }
        func server(_ text: String) throws -> MailTarget {
            try MailTarget(server: text, to: ["a@example.com"], from: "a@example.com")
        }
        #expect(try server("smtp.example.com").port == 587 && server("smtp.example.com").encryption == .starttls)
        try expectEqual(server("smtp.example.com:465").encryption, .tls)
        #expect(try server("[::1]:25").host == "::1" && server("[::1]:25").port == 25 && server("::1").port == 587)
    }

    @Test func `who refuses is said once and left alone longer each time`() {
        var trouble = Notifier.Trouble(until: Self.now)
        let words = ["550 no", "550 no", "451 later", "451 later"].map { why in
            let isNew = trouble.add(why, now: Self.now)
            return "\(isNew) \(trouble.until - Self.now)"
        }
        expectEqual(words, ["true 10000", "false 30000", "true 90000", "false 270000"])
        for _ in 0..<20 { _ = trouble.add("451 later", now: Self.now) }
        expectEqual(trouble.until - Self.now, 600_000)
    }
}
