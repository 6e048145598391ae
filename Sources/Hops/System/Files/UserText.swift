// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

extension Files {
    /// Reads a small file that a person saved with an editor: UTF-8, or UTF-16 with a byte order mark.
    /// - Parameter path: nil for standard input.
    /// - Returns: the text without the byte order mark.
    /// - Throws: for any other encoding, because a guess could change the text silently.
    public static func userText(_ path: String?, bytesMax: Int = 1 << 20) throws -> String {
        let bytes = try bytes(path, max: bytesMax)
        var text = String(validating: bytes, as: UTF8.self)
        if bytes.count % 2 == 0, bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) {
            let high = bytes[0] == 0xFE ? 0 : 1
            let units = stride(from: 0, to: bytes.count, by: 2).map { (index: Int) -> UInt16 in
                UInt16(bytes[index + high]) * 256 + UInt16(bytes[index + 1 - high])
            }
            text = String(validating: units, as: UTF16.self)
        }
        guard let text, !text.utf8.contains(0) else {
            throw HopsError(.invalid, "\(displayName(path)) is not UTF-8", hint: "save it as UTF-8")
        }
        return String(text.unicodeScalars.drop { $0 == "\u{FEFF}" })
    }
}
