// SPDX-License-Identifier: Apache-2.0

/// Bytes that are not UTF-8 text.
public struct NotUTF8: Error, Sendable {
    public static let message: String = "the text is not UTF-8"
    public static let hint: String = "save the file as UTF-8; Windows programs often write UTF-16 or Windows-1252"

    /// Counts from 1.
    public let line: Int
}

extension String {
    /// Decodes a file that a user wrote, and drops its byte order marks.
    ///
    /// The encoding is never guessed, because a wrong guess would change a password or a name unnoticed.
    /// - Parameter allowsNUL: for data. Otherwise NUL is an error, because UTF-16 can pass for UTF-8 with NUL bytes.
    public init(userFile bytes: ArraySlice<UInt8>, allowsNUL: Bool = false) throws(NotUTF8) {
        func decode(_ part: ArraySlice<UInt8>) -> String? {
            allowsNUL || !part.contains(0) ? String(validating: part, as: UTF8.self) : nil
        }
        guard let text: String = decode(bytes) else {
            let lines: [ArraySlice<UInt8>] = bytes.split(separator: 10, omittingEmptySubsequences: false)
            throw NotUTF8(line: 1 + lines.prefix { decode($0) != nil }.count)
        }
        self = String(text.unicodeScalars.drop { $0 == "\u{FEFF}" })
    }
}
