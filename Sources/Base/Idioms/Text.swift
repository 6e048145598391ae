// SPDX-License-Identifier: Apache-2.0

extension String {
    /// Invalid bytes become U+FFFD.
    @inlinable public init(utf8 bytes: some Collection<UInt8>) { self.init(decoding: bytes, as: UTF8.self) }
}

extension Character {
    /// An ASCII letter or digit, or one of the ASCII characters in `signs`.
    @inlinable public func isASCIIAlphanumeric(or signs: String = "") -> Bool {
        isASCII && (isLetter || isNumber || signs.contains(self))
    }
}

extension Sequence {
    /// For messages: each element in backticks, with commas between them.
    public var quotedList: String { map { "`\($0)`" }.joined(separator: ", ") }
}
