// SPDX-License-Identifier: Apache-2.0

extension String {
    /// A line of a log for a terminal. Its colours stay where colours are wanted, and end with it; all else that would move
    /// the cursor or change the terminal is shown as `?`.
    package func onTerminal(usesColor: Bool) -> String {
        // 0xC2 begins the control characters behind ASCII, among others.
        guard utf8.contains(where: { $0 < 32 && $0 != 9 || $0 == 127 || $0 == 0xC2 }) else { return self }
        var clean = String.UnicodeScalarView()
        var rest = unicodeScalars[...]
        // Windows line ends.
        if rest.last == "\r" { rest.removeLast() }
        var isColored = false
        while let scalar = rest.first {
            if let color = rest.colorCode {
                rest = rest[color.endIndex...]
                if usesColor {
                    clean.append(contentsOf: color)
                    isColored = true
                }
                continue
            }
            rest.removeFirst()
            switch scalar.value {
            case 9: clean.append(scalar)
            case 13: clean.append(" ")
            case ..<32, 127...159: clean.append("?")
            default: clean.append(scalar)
            }
        }
        return String(clean) + (isColored ? "\u{1B}[0m" : "")
    }
}

extension Substring.UnicodeScalarView {
    /// `ESC [ numbers m` at the beginning.
    fileprivate var colorCode: Self? {
        guard first == "\u{1B}", dropFirst().first == "[" else { return nil }
        let numbers = dropFirst(2).prefix { ("0"..."9").contains($0) || $0 == ";" || $0 == ":" }
        guard numbers.endIndex < endIndex, self[numbers.endIndex] == "m" else { return nil }
        return self[startIndex...numbers.endIndex]
    }
}
