// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import FoundationEssentials
package import Model

/// A message of plain text, as RFC 5322 and MIME write it. Pure.
package struct MailMessage: Hashable, Sendable {
    private static let subjectScalarsMax = 180

    package var subject: String
    package var body: String
    /// The same message has the same one whenever it is sent: mailboxes show it once.
    package var id: UInt64
    /// The message this one belongs to.
    var answered: UInt64?

    init(_ message: Notifier.Message) {
        switch message.subject {
        case .alert(let alert):
            let isOver = message.event == "alert.ended"
            subject = "[hivemind] \(isOver ? "resolved: " : "")\(alert.message)"
            body = "\(alert.message)\n\n"
            if !isOver, let affects = alert.affects { body += "Affects:    \(affects.summary())\n" }
            if !isOver, let hint = alert.hint { body += "Hint:       \(hint)\n" }
            body += "Started:    \(Self.readable(alert.since))\n"
            if isOver, let end = alert.endedAt { body += "Resolved:   \(Self.readable(end))\n" }
            body += "Alert:      \(alert.id)\n"
            if alert.consequences != nil {
                body += "\nConsequences:\n" + alert.consequenceLines.map { "\($0)\n" }.joined()
            }
            func id(_ event: String) -> UInt64 { StableHash.of("\(event) \(alert.id) \(alert.since)".utf8) }
            self.id = id(message.event)
            if isOver { answered = id("alert.began") }
        case .job(let job):
            subject = "[hivemind] \(job.sentence)"
            body = "\(job.sentence)\n\n"
            if let hint = job.hint { body += "Hint:       \(hint)\n" }
            if let code = job.exitCode { body += "Exit code:  \(code)\n" }
            if let cron = job.cron { body += "Schedule:   \(cron)\n" }
            if let start = job.startedAt { body += "Started:    \(Self.readable(start))\n" }
            body += "Finished:   \(Self.readable(job.endedAt))\n"
            id = StableHash.of("\(message.event) \(job.namespace)/\(job.id)".utf8)
        }
        if let place: MessagePlace = message.place { body += "\n\(place.line)\n" }
    }

    /// `2026-03-01 12:30:05 UTC`
    private static func readable(_ time: Timestamp) -> String {
        "\(time.description.prefix(19).replacing("T", with: " ")) UTC"
    }

    /// With its headers, and `\r\n` at the end of each line.
    package func text(from: String, to: [String], at time: Timestamp) -> [UInt8] {
        let domain = from.split(separator: "@").last ?? "localhost"
        func name(_ id: UInt64) -> String { "<\(String(id, radix: 16)).hivemind@\(domain)>" }
        var lines = [
            "Date: \(Self.date(time))", "From: Hivemind <\(from)>", "To: \(to.joined(separator: ",\r\n "))",
            "Subject: \(Self.header(subject))", "Message-ID: \(name(id))",
        ]
        if let answered { lines += ["In-Reply-To: \(name(answered))", "References: \(name(answered))"] }
        lines += [
            // Nobody's absence is to be told to us.
            "Auto-Submitted: auto-generated", "MIME-Version: 1.0", "Content-Type: text/plain; charset=utf-8",
            "Content-Transfer-Encoding: quoted-printable", "",
        ]
        lines += body.replacingBytes("\r\n", with: "\n").replacingBytes("\r", with: "\n")
            .splitBytes(at: "\n", omittingEmpty: false).map { Self.quotedPrintable($0) }
        return Array(lines.joined(separator: "\r\n").utf8)
    }

    /// `Sun, 01 Mar 2026 12:30:05 +0000`
    static func date(_ time: Timestamp) -> String {
        let text = time.description
        let days = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"]
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        let parts = text.prefix(10).split(separator: "-")
        let day = days[Int(max(0, time.milliseconds) / 86_400_000 % 7)]
        let month = parts.count == 3 ? Int(parts[1]).map { months[$0 - 1] } ?? "Jan" : "Jan"
        return "\(day), \(parts.last ?? "01") \(month) \(parts.first ?? "1970") \(text.dropFirst(11).prefix(8)) +0000"
    }

    /// One line of any text: what is not ASCII as RFC 2047 encodes it.
    package static func header(_ text: String) -> String {
        // Scalars are counted: one character can have any number of combining marks.
        var scalars: [Unicode.Scalar] = text.unicodeScalars.prefix(subjectScalarsMax + 1).map {
            $0.value < 32 || (127..<160).contains($0.value) || (0x2028...0x2029).contains($0.value) ? " " : $0
        }
        if scalars.count > subjectScalarsMax { scalars[subjectScalarsMax] = "…" }
        let clean = String(String.UnicodeScalarView(scalars))
        if clean.utf8.allSatisfy({ $0 < 128 }), !clean.containsBytes("=?") { return clean }
        // Each word stands for itself and has at most 75 characters: 39 bytes leave room for the name of the header.
        var words: [String] = [""]
        for character in scalars.map({ String($0) }) {
            if words[words.count - 1].utf8.count + character.utf8.count > 39 { words.append("") }
            words[words.count - 1] += character
        }
        return words.map { "=?utf-8?B?\(Data($0.utf8).base64EncodedString())?=" }.joined(separator: "\r\n ")
    }

    /// One line, cut into pieces of at most 76 characters.
    static func quotedPrintable(_ line: some StringProtocol) -> String {
        var (text, width) = ("", 0)
        let bytes = Array(line.utf8)
        for (index, byte) in bytes.enumerated() {
            let isLast = index == bytes.count - 1
            let isPlain = (33...126).contains(byte) && byte != UInt8(ascii: "=") || byte == 32 && !isLast
            let piece = isPlain ? String(Unicode.Scalar(byte)) : "=" + Hexadecimal.text([byte]).uppercased()
            if width + piece.utf8.count > 75 {
                text += "=\r\n"
                width = 0
            }
            text += piece
            width += piece.utf8.count
        }
        return text
    }
}
