// SPDX-License-Identifier: Apache-2.0

extension String {
    /// Terminal columns it takes: wide characters two, combining ones none.
    var displayWidth: Int { reduce(0) { $0 + $1.displayWidth } }

    /// At most `columns` wide, cut with `…`.
    package func truncated(to columns: Int) -> String {
        guard displayWidth > columns else { return self }
        var width = 0
        var cut = ""
        for character in self {
            guard width + character.displayWidth < columns else { break }
            width += character.displayWidth
            cut.append(character)
        }
        return cut + "…"
    }

    package func padded(to columns: Int) -> String {
        self + String(repeating: " ", count: max(0, columns - displayWidth))
    }
}

extension Character {
    fileprivate var displayWidth: Int {
        if unicodeScalars.contains(where: { $0.value == 0xFE0F }) { return 2 }
        return unicodeScalars.reduce(0) { max($0, $1.displayWidth) }
    }
}

extension Unicode.Scalar {
    /// East Asian wide and fullwidth blocks of UAX #11, and emoji.
    fileprivate var displayWidth: Int {
        guard value >= 0x300 else { return value < 32 || (127..<160).contains(value) ? 0 : 1 }
        switch properties.generalCategory {
        case .nonspacingMark, .enclosingMark, .format: return 0
        default: break
        }
        switch value {
        case 0x1100...0x115F, 0x2E80...0x303E, 0x3041...0xA4CF, 0xAC00...0xD7A3, 0xF900...0xFAFF, 0xFE30...0xFE6F,
            0xFF00...0xFF60, 0xFFE0...0xFFE6, 0x20000...0x3FFFD:
            return 2
        default: return properties.isEmojiPresentation ? 2 : 1
        }
    }
}
