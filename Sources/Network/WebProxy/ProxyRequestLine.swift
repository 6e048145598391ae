// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What HAProxy writes of each request. Pure.
///
/// What clients can choose is encoded, so that it has neither spaces nor line ends, and stands at the end: there a line that is too
/// long is cut.
struct ProxyRequestLine: Hashable, Sendable {
    /// Atomic in a pipe, whoever else writes.
    static let bytesMax = 4_000

    static let mark = "request"
    static let format = [
        mark, "%[date(0,ms)]", "%Ta", "%ST", "%ts%[var(txn.bounced)]", "%B", "%U", "%b", "%bi:%bp", "%si:%sp", "%ci",
        "%HM",
        "%[var(txn.user),url_enc]", "%[var(txn.host),url_enc]", "%[var(txn.asked),url_enc]",
    ].joined(separator: " ")

    /// The proxy's end of a connection to a service, and what it asked for.
    struct Connection: Hashable, Sendable {
        var source: IPv4Address
        var sourcePort: UInt16
        var destination: IPv4Address
        var destinationPort: UInt16
    }

    /// Without its route and who answered.
    var request: WebRequest
    /// Name of the section that it went to.
    var backend: String
    var connection: Connection?

    /// Points into the line, so it is valid only while the line is parsed.
    typealias Word = UnsafeBufferPointer<UInt8>

    /// Nil for the other messages that HAProxy writes there. It copies only what it keeps: a busy node parses tens of
    /// thousands of lines a second.
    init?(_ line: Word) {
        var words: [Word] = Self.split(line, at: " ", expected: 21)
        let trace: (id: String, span: WebSpan?)? = ProxyTracing.takeTrace(from: &words)
        guard words.count == 15, Self.text(words[0]) == Self.mark, let time = Self.number(words[1]) else { return nil }
        let status = Int(Self.number(words[3]) ?? 0)
        request = WebRequest(
            endedAt: Timestamp(milliseconds: time), milliseconds: Self.number(words[2]) ?? 0,
            client: Self.text(words[10]), method: Self.shown(words[11], isEncoded: false) ?? "-",
            url: Self.shown(words[13], words[14], isEncoded: true) ?? "-", status: status > 0 ? status : nil)
        request.traceID = trace?.id
        request.span = trace?.span
        request.sentBytes = Self.number(words[5]) ?? 0
        request.receivedBytes = Self.number(words[6]) ?? 0
        let state: Word = Word(rebasing: words[4].prefix(2))
        // The filter for large bodies ends a request in the same state as an invalid answer does.
        request.fault = status == 413 ? nil : Self.fault(Self.text(state))
        if words[4].count > 3 {
            request.forwarded = WebRequest.ForwardedScheme(rawValue: Self.text(Word(rebasing: words[4].dropFirst(2))))
        }
        request.user = Self.shown(words[12], isEncoded: true)
        backend = Self.text(words[7])
        if let (source, sourcePort) = Self.end(words[8]), let (destination, port) = Self.end(words[9]) {
            connection = Connection(
                source: source, sourcePort: sourcePort, destination: destination, destinationPort: port)
        }
    }

    /// Keeps empty parts.
    /// - Parameter expected: the usual number of parts.
    static func split(_ bytes: Word, at separator: Unicode.Scalar, expected: Int) -> [Word] {
        var parts: [Word] = []
        parts.reserveCapacity(expected)
        let byte = UInt8(ascii: separator)
        var start: Int = 0
        for index in 0..<bytes.count where bytes[index] == byte {
            parts.append(Word(rebasing: bytes[start..<index]))
            start = index + 1
        }
        parts.append(Word(rebasing: bytes[start...]))
        return parts
    }

    private static func text(_ word: Word) -> String { String(decoding: word, as: UTF8.self) }

    /// Nil unless the word has only digits. HAProxy writes -1 for a value that it does not know.
    private static func number(_ word: Word) -> Int64? {
        guard (1...18).contains(word.count) else { return nil }
        var value: Int64 = 0
        for byte in word {
            guard byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") else { return nil }
            value = value * 10 + Int64(byte - UInt8(ascii: "0"))
        }
        return value
    }

    private static func end(_ word: Word) -> (IPv4Address, UInt16)? {
        guard let colon = word.firstIndex(of: UInt8(ascii: ":")),
            let address = IPv4Address(text(Word(rebasing: word[..<colon]))),
            let digits = number(Word(rebasing: word[(colon + 1)...])), let port = UInt16(exactly: digits), port > 0
        else { return nil }
        return (address, port)
    }

    /// - Parameter state: two letters: who ended it, and what it was at (HAProxy's manual, "Session state at disconnection").
    private static func fault(_ state: String) -> WebRequestFault? {
        guard state != "--" else { return nil }
        return switch (state.first, state.last) {
        case ("C", _): .clientLeft
        case ("c", _): .clientSilent
        case ("S", "C"), ("s", "C"), ("s", "Q"), ("S", "Q"): .unreachable
        case ("s", _): .appSilent
        case ("S", _): .appLeft
        case ("P", "H"): .invalidAnswer
        default: nil
        }
    }

    /// Joins the words and escapes them as browsers do, so that no byte moves a cursor or ends a word. Nil if nothing is left.
    /// - Parameter isEncoded: the words are from `url_enc`, and `-` stands for an empty one.
    private static func shown(_ first: Word, _ second: Word = Word(start: nil, count: 0), isEncoded: Bool) -> String? {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 3 * (first.count + second.count) + 1) { bytes in
            var count: Int = 0
            func put(_ byte: UInt8) {
                bytes[count] = byte
                count += 1
            }
            func add(_ word: Word) {
                if isEncoded, word.count == 1, word[0] == UInt8(ascii: "-") { return }
                var index: Int = 0
                while index < word.count {
                    var byte: UInt8 = word[index]
                    if isEncoded, byte == percent, index + 2 < word.count, let high = hexValue(word[index + 1]),
                        let low = hexValue(word[index + 2])
                    {
                        byte = high << 4 | low
                        index += 2
                    }
                    index += 1
                    if byte > 0x20, byte < 0x7f {
                        put(byte)
                    } else {
                        put(percent)
                        put(hexDigit(byte >> 4))
                        put(hexDigit(byte & 15))
                    }
                }
            }
            add(first)
            add(second)
            return count == 0 ? nil : text(Word(rebasing: bytes[..<count]))
        }
    }

    private static let percent: UInt8 = UInt8(ascii: "%")

    private static func hexDigit(_ value: UInt8) -> UInt8 {
        value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "A") + value - 10
    }

    private static func hexValue(_ digit: UInt8) -> UInt8? {
        switch digit {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): digit - UInt8(ascii: "0")
        case UInt8(ascii: "A")...UInt8(ascii: "F"): digit - UInt8(ascii: "A") + 10
        case UInt8(ascii: "a")...UInt8(ascii: "f"): digit - UInt8(ascii: "a") + 10
        default: nil
        }
    }
}
