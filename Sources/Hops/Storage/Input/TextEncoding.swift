// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
internal import HopsFiles
internal import HopsModel

/// Checks that a text file is UTF-8, or converts it from the encoding that the user named.
/// - Returns: `path` itself if the file is UTF-8 already, and otherwise a scratch file.
func utf8File(_ path: String, named name: String, encoding: String?, in context: StoreContext) throws -> String {
    // iconv knows `utf16le`, but not Python's `utf_16_le` and `latin-1`.
    let key: String = (encoding ?? "utf8").lowercased().filter { $0 != "-" && $0 != "_" }
    guard let encoding, key != "utf8", key != "utf8sig" else {
        try checkUTF8(path, named: name)
        return path
    }
    // Spreadsheets write Windows-1252 for Latin-1 too, whose control characters would replace the euro sign.
    let aliases: [String] = ["latin1", "iso88591", "windows1252"]
    let iconvName: String = aliases.contains(key) ? "cp1252" : key.hasBytePrefix("utf") ? key : encoding
    // A slash would start options, such as one that drops invalid bytes.
    guard !key.isEmpty, !key.containsBytes("/"), let converter: iconv_t = iconv_open("UTF-8", iconvName),
        Int(bitPattern: converter) != -1
    else { throw HopsError(.invalid, "unknown encoding `\(encoding)`", hint: "`iconv --list` prints the names") }
    defer { iconv_close(converter) }
    let output: String = try context.scratchPath()
    try Files.writeScratch(output) { writer in
        var pending: [UInt8] = []
        var line: Int = 1
        var invalid: HopsError { HopsError(.invalid, "\(name), row \(line): the text is not valid \(encoding)") }
        try Files.read(path) { chunk in
            pending += chunk
            let converted: [UInt8] = convert(&pending, with: converter)
            line += converted.count { $0 == 10 }
            try writer.write(converted)
            // Only an incomplete character may be left over.
            guard pending.count < 8 else { throw invalid }
        }
        guard pending.isEmpty else { throw invalid }
    }
    return output
}

private func checkUTF8(_ path: String, named name: String) throws {
    var pending: [UInt8] = []
    var checked: Int = 0
    func check(upTo end: Int) throws {
        // Cells may contain NUL, but a file that starts with one is UTF-16 or UTF-32.
        let allowsNUL: Bool = checked > 0 || !pending.prefix(4).contains(0)
        do { _ = try String(userFile: pending[..<end], allowsNUL: allowsNUL) } catch {
            var line: Int = error.line
            try Files.read(path) { chunk in
                line += chunk.prefix(max(checked, 0)).count { $0 == 10 }
                checked -= chunk.count
            }
            throw HopsError(
                .invalid, "\(name), row \(line): \(NotUTF8.message)",
                hint: "save the file as UTF-8, or add --encoding with a name such as windows-1252 or utf-16")
        }
        pending.removeFirst(end)
        checked += end
    }
    try Files.read(path) { chunk in
        pending += chunk
        // The last character may continue in the next chunk.
        try check(upTo: pending.suffix(4).lastIndex { !UTF8.isContinuation($0) } ?? pending.count)
    }
    try check(upTo: pending.count)
}

/// Removes the bytes that it converts. It stops at an invalid or incomplete character.
private func convert(_ input: inout [UInt8], with converter: iconv_t) -> [UInt8] {
    var unread: Int = input.count
    // One byte of TSCII can become four characters.
    let output: [UInt8] = Array(unsafeUninitializedCapacity: input.count * 12) { buffer, count in
        input.withUnsafeMutableBytes { bytes in
            var source: UnsafeMutablePointer<CChar>? = bytes.bindMemory(to: CChar.self).baseAddress
            var target = UnsafeMutableRawBufferPointer(buffer).assumingMemoryBound(to: CChar.self).baseAddress
            var free: Int = buffer.count
            iconv(converter, &source, &unread, &target, &free)
            count = buffer.count - free
        }
    }
    input.removeFirst(input.count - unread)
    return output
}
