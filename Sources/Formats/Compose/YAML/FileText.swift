// SPDX-License-Identifier: Apache-2.0

/// The text of a file as editors save it: UTF-8 or UTF-16, with a byte order mark or without, lines ended by LF, CRLF or CR.
enum FileText {
    /// A thousand services take about 1 MiB.
    static let bytesMax = 4 << 20

    static func decode(_ bytes: [UInt8], file: String) throws(ComposeError) -> String {
        guard bytes.count <= bytesMax else {
            throw ComposeError([
                Fault(
                    code: .tooLarge, key: "",
                    message: "`\(file)` is too large: \(bytes.count >> 20) MiB, and the limit is \(bytesMax >> 20) MiB",
                    hint: "move the data to separate files and mount them")
            ])
        }
        let text: String
        switch (bytes.first, bytes.dropFirst().first) {
        case (0xFF, 0xFE): text = utf16(bytes.dropFirst(2), isLittleEndian: true)
        case (0xFE, 0xFF): text = utf16(bytes.dropFirst(2), isLittleEndian: false)
        // What begins a file is ASCII: a zero beside it gives the other encoding away.
        case (let first?, 0) where first != 0: text = utf16(bytes[...], isLittleEndian: true)
        case (0, let second?) where second != 0: text = utf16(bytes[...], isLittleEndian: false)
        default:
            let unmarked = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? bytes.dropFirst(3) : bytes[...]
            guard let valid = String(validating: unmarked, as: UTF8.self) else {
                throw ComposeError([
                    Fault(
                        code: .unreadable, place: Place(file: file, line: invalidLine(unmarked)), key: "",
                        message: "the file is not valid UTF-8", hint: "save the file as UTF-8")
                ])
            }
            text = valid
        }
        return text.utf8.contains(13) ? text.replacing("\r\n", with: "\n").replacing("\r", with: "\n") : text
    }

    private static func utf16(_ bytes: ArraySlice<UInt8>, isLittleEndian: Bool) -> String {
        var units: [UInt16] = []
        units.reserveCapacity(bytes.count / 2)
        var index = bytes.startIndex
        while index + 1 < bytes.endIndex {
            let (first, second) = (UInt16(bytes[index]), UInt16(bytes[index + 1]))
            units.append(isLittleEndian ? second << 8 | first : first << 8 | second)
            index += 2
        }
        return String(decoding: units, as: UTF16.self)
    }

    /// The first line that is not text.
    private static func invalidLine(_ bytes: ArraySlice<UInt8>) -> Int {
        var line = 1
        for part in bytes.split(separator: 10, omittingEmptySubsequences: false) {
            if String(validating: part, as: UTF8.self) == nil { break }
            line += 1
        }
        return line
    }
}
