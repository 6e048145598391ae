// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsFiles
internal import HopsModel

/// Converts a text file to UTF-8.
/// - Returns: `path` itself if the file is UTF-8 already, and otherwise a scratch file.
func utf8File(_ path: String, named name: String, encoding given: String?, in context: StoreContext) throws -> String {
    let head = try FileWindow.open(path).head
    let wide = wideEncoding(head)
    let key = (given ?? wide ?? "utf-8").lowercased().filter { $0 != "-" && $0 != "_" }
    var encoding = key == "utf16" || key == "utf32" ? wide ?? key + "le" : key
    if encoding == "utf8" || encoding == "utf8sig" {
        let survey = try UTF8Survey(path)
        guard let line = survey.firstInvalidLine else { return path }
        guard given == nil, !survey.hasValidSequence, survey.looksWestern else {
            throw HopsError(
                .invalid, "\(name), row \(line): the text is not UTF-8",
                hint: "save the file as UTF-8, or add --encoding with a name such as windows-1251")
        }
        context.warn(
            "\(name), row \(line): the text is not UTF-8 and was read as Windows-1252; --encoding sets another")
        encoding = "windows1252"
    }
    // The usual encodings need none of the C library's conversion modules, which small images lack.
    let decoder: any TextDecoder
    switch encoding {
    case "utf16le", "utf16be", "utf32le", "utf32be":
        decoder = WideDecoder(width: encoding.hasPrefix("utf16") ? 2 : 4, isBigEndian: encoding.hasSuffix("be"))
    case "windows1252", "cp1252", "latin1", "iso88591": decoder = WesternDecoder()
    default: decoder = try SystemDecoder(given ?? encoding)
    }
    let output = try context.scratchPath()
    try Files.writeScratch(output) { writer in
        var window = try FileWindow.open(path)
        var sink = ByteSink()
        while true {
            window.position += decoder.decode(window.unused, to: &sink)
            try writer.write(Array(sink.bytes.buffer))
            sink.count = 0
            if window.isComplete && window.position == window.count { return }
            // Only an incomplete character may be left over.
            guard !window.isComplete, window.count - window.position < 8, try window.advance() else {
                try writer.flush()
                var line = 1
                try Files.read(output) { line += $0.count { $0 == 10 } }
                throw HopsError(.invalid, "\(name), row \(line): the text is not valid \(given ?? wide ?? encoding)")
            }
        }
    }
    return output
}

/// Recognizes UTF-16 and UTF-32 by the byte order mark, or by the zeros in the first ASCII characters.
private func wideEncoding(_ head: [UInt8]) -> String? {
    if head.starts(with: [0xFF, 0xFE, 0, 0]) { return "utf32le" }
    if head.starts(with: [0, 0, 0xFE, 0xFF]) { return "utf32be" }
    let zeros = head.prefix(4).map { $0 == 0 }
    if head.starts(with: [0xFF, 0xFE]) || zeros == [false, true, false, true] { return "utf16le" }
    return head.starts(with: [0xFE, 0xFF]) || zeros == [true, false, true, false] ? "utf16be" : nil
}

private struct UTF8Survey {
    var firstInvalidLine: Int?
    var hasValidSequence = false
    /// Western languages have few accented letters in a row. Cyrillic, Greek and Asian text has many.
    var looksWestern = true

    init(_ path: String) throws {
        var window = try FileWindow.open(path)
        var (offset, firstInvalid, run, valid, invalid) = (0, Int?.none, 0, 0, 0)
        while true {
            let (bytes, end) = (window.start, window.isComplete ? window.count : window.count - 4)
            var index = window.position
            while index < end {
                if index & 7 == 0, index + 8 <= end,
                    UnsafeRawPointer(bytes + index).load(as: UInt64.self) & 0x8080_8080_8080_8080 == 0
                {
                    (index, run) = (index + 8, 0)
                } else if bytes[index] < 128 {
                    (index, run) = (index + 1, 0)
                } else if let length = Self.sequenceLength(bytes + index, available: window.count - index) {
                    (index, valid) = (index + length, valid + 1)
                } else {
                    let byte = bytes[index]
                    if run >= 3 || byte == 0x81 || byte == 0x8D || byte == 0x8F || byte == 0x90 || byte == 0x9D {
                        looksWestern = false
                    }
                    firstInvalid = firstInvalid ?? offset + index
                    (index, run, invalid) = (index + 1, run + 1, invalid + 1)
                }
            }
            if window.isComplete { break }
            (window.position, offset) = (index, offset + index)
            _ = try window.advance()
        }
        // Windows-1252 text forms a valid sequence by chance, but rarely.
        hasValidSequence = valid * 100 > invalid
        guard var rest = firstInvalid else { return }
        var line = 1
        try Files.read(path) { chunk in
            if rest > 0 { line += chunk.prefix(rest).count { $0 == 10 } }
            rest -= chunk.count
        }
        firstInvalidLine = line
    }

    private static func sequenceLength(_ bytes: UnsafeMutablePointer<UInt8>, available: Int) -> Int? {
        let lead = bytes[0]
        let length = lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : 4
        guard lead >= 0xC2, lead <= 0xF4, length <= available,
            bytes[1] >= (lead == 0xE0 ? 0xA0 : lead == 0xF0 ? 0x90 : 0x80),
            bytes[1] <= (lead == 0xED ? 0x9F : lead == 0xF4 ? 0x8F : 0xBF),
            length < 3 || bytes[2] & 0xC0 == 0x80, length < 4 || bytes[3] & 0xC0 == 0x80
        else { return nil }
        return length
    }
}

private protocol TextDecoder {
    /// Stops at an invalid or incomplete character.
    /// - Returns: the number of bytes that it used.
    func decode(_ input: Bytes, to sink: inout ByteSink) -> Int
}

private struct WesternDecoder: TextDecoder {
    /// The bytes from 0x80 to 0x9F. All others are their own code points.
    private let specials = Array("€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8D}Ž\u{8F}\u{90}‘’“”•–—˜™š›œ\u{9D}žŸ".unicodeScalars)

    func decode(_ input: Bytes, to sink: inout ByteSink) -> Int {
        var index = 0
        while index < input.count {
            let byte = input.start[index]
            if byte < 128 {
                sink.put(byte)
            } else {
                UTF8.encode(byte < 0xA0 ? specials[Int(byte) - 128] : Unicode.Scalar(byte)) { sink.put($0) }
            }
            index += 1
        }
        return index
    }
}

private struct WideDecoder: TextDecoder {
    let width: Int
    let isBigEndian: Bool

    func decode(_ input: Bytes, to sink: inout ByteSink) -> Int {
        var index = 0
        while index + width <= input.count {
            var (code, length) = (unit(input.start + index), width)
            if code < 128 {
                sink.put(input.start[isBigEndian ? index + width - 1 : index])
            } else {
                if width == 2, code & 0xFC00 == 0xD800, index + 4 <= input.count,
                    case let low = unit(input.start + index + 2), low & 0xFC00 == 0xDC00
                {
                    (code, length) = (0x10000 + (code - 0xD800) << 10 + (low - 0xDC00), 4)
                }
                guard let scalar = Unicode.Scalar(code) else { break }
                UTF8.encode(scalar) { sink.put($0) }
            }
            index += length
        }
        return index
    }

    private func unit(_ bytes: UnsafeMutablePointer<UInt8>) -> UInt32 {
        var (code, index): (UInt32, Int) = (0, 0)
        while index < width {
            code = code &* 256 | UInt32(bytes[isBigEndian ? index : width - 1 - index])
            index += 1
        }
        return code
    }
}

private final class SystemDecoder: TextDecoder {
    private let handle: iconv_t

    init(_ encoding: String) throws {
        // A slash would start options, such as one that drops invalid bytes.
        guard !encoding.isEmpty, !encoding.utf8.contains(47), let handle = iconv_open("UTF-8", encoding),
            Int(bitPattern: handle) != -1
        else { throw HopsError(.invalid, "unknown encoding `\(encoding)`", hint: "`iconv --list` prints the names") }
        self.handle = handle
    }

    deinit { iconv_close(handle) }

    func decode(_ input: Bytes, to sink: inout ByteSink) -> Int {
        let capacity = input.count * 12 + 16
        let output = UnsafeMutablePointer<UInt8>.allocate(capacity: capacity)
        defer { output.deallocate() }
        var source: UnsafeMutablePointer<CChar>? = UnsafeMutableRawPointer(input.start).assumingMemoryBound(
            to: CChar.self)
        var target: UnsafeMutablePointer<CChar>? = UnsafeMutableRawPointer(output).assumingMemoryBound(to: CChar.self)
        var (unread, free) = (input.count, capacity)
        iconv(handle, &source, &unread, &target, &free)
        sink.put(bytes: Bytes(start: output, count: capacity - free))
        return input.count - unread
    }
}
