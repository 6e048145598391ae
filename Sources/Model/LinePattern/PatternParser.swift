// SPDX-License-Identifier: Apache-2.0

/// Reads the syntax that `grep -E` and programming languages share.
struct PatternParser {
    private static let depthMax = 50
    private static let repeatsMax = 1_000

    private let text: [Unicode.Scalar]
    private var index = 0
    private var depth = 0
    private var ignoresCase = false

    init(_ text: String) { self.text = Array(text.unicodeScalars) }

    mutating func parse() throws(LinePattern.Flaw) -> PatternTree {
        if text.starts(with: "(?i)".unicodeScalars) {
            ignoresCase = true
            index = 4
        }
        let tree = try choice()
        guard index == text.count else { throw flaw("unmatched `)`", "write \\) to match the character") }
        return tree
    }

    private var next: Unicode.Scalar? { index < text.count ? text[index] : nil }

    private mutating func take(_ scalar: Unicode.Scalar) -> Bool {
        guard next == scalar else { return false }
        index += 1
        return true
    }

    private func flaw(_ message: String, _ hint: String) -> LinePattern.Flaw {
        LinePattern.Flaw(message: message, hint: hint)
    }

    private mutating func choice() throws(LinePattern.Flaw) -> PatternTree {
        var branches = [try sequence()]
        while take("|") { branches.append(try sequence()) }
        return branches.count == 1 ? branches[0] : .choice(branches)
    }

    private mutating func sequence() throws(LinePattern.Flaw) -> PatternTree {
        var parts: [PatternTree] = []
        while let scalar = next, scalar != "|", scalar != ")" {
            var part = try atom()
            while let range = try repetition() { part = .repeated(part, atLeast: range.0, atMost: range.1) }
            parts.append(part)
        }
        return .sequence(parts)
    }

    private mutating func repetition() throws(LinePattern.Flaw) -> (Int, Int?)? {
        var range: (Int, Int?)
        if take("*") {
            range = (0, nil)
        } else if take("+") {
            range = (1, nil)
        } else if take("?") {
            range = (0, 1)
        } else if let counted = try countedRepetition() {
            range = counted
        } else {
            return nil
        }
        // Whether as little as possible is taken makes no difference to whether a line matches.
        _ = take("?")
        return range
    }

    /// `{2}`, `{2,}`, `{,5}`, `{2,5}`; any other brace stands for itself.
    private mutating func countedRepetition() throws(LinePattern.Flaw) -> (Int, Int?)? {
        guard next == "{", let end = text[index...].firstIndex(of: "}") else { return nil }
        let bounds = String(String.UnicodeScalarView(text[(index + 1)..<end]))
            .split(separator: ",", omittingEmptySubsequences: false)
        let numbers = bounds.map { Int($0) }
        guard (1...2).contains(bounds.count), numbers.contains(where: { $0 != nil }),
            zip(bounds, numbers).allSatisfy({ $0.isEmpty || $1 != nil })
        else { return nil }
        let least = numbers[0] ?? 0, most = numbers.count == 1 ? numbers[0] : numbers[1]
        guard least >= 0, max(least, most ?? 0) <= Self.repeatsMax, least <= most ?? least else {
            throw flaw(
                "repetition counts must be in ascending order and between 0 and \(Self.repeatsMax)",
                "use a form such as {2,5}")
        }
        index = end + 1
        return (least, most)
    }

    private mutating func atom() throws(LinePattern.Flaw) -> PatternTree {
        guard let scalar = next else { return .sequence([]) }
        index += 1
        switch scalar {
        case "(": return try group()
        case "[": return try set()
        case ".": return .character(ByteSet.continuation.inverted)
        case "^": return .place(.lineStart)
        case "$": return .place(.lineEnd)
        case "*", "+", "?":
            throw flaw("`\(scalar)` has nothing before it to repeat", "write \\\(scalar) to match the character")
        case "\\": return try escape()
        default: return literal(scalar)
        }
    }

    private mutating func group() throws(LinePattern.Flaw) -> PatternTree {
        depth += 1
        guard depth <= Self.depthMax else { throw flaw("groups are nested too deeply", "use a simpler expression") }
        if take("?") {
            guard take(":") else {
                throw flaw(
                    "lookaround and inline options are not supported",
                    "to ignore case, put (?i) at the start of the expression")
            }
        }
        let tree = try choice()
        guard take(")") else { throw flaw("unclosed `(`", "write \\( to match the character") }
        depth -= 1
        return tree
    }

    private func literal(_ scalar: Unicode.Scalar) -> PatternTree {
        if scalar.isASCII { return .byte(folded(ByteSet(UInt8(scalar.value)...UInt8(scalar.value)))) }
        return .sequence((UTF8.encode(scalar).map { Array($0) } ?? []).map { .byte(ByteSet($0...$0)) })
    }

    private func folded(_ set: ByteSet) -> ByteSet {
        guard ignoresCase else { return set }
        var all = set
        for letter in UInt8(ascii: "a")...UInt8(ascii: "z") where set.contains(letter) || set.contains(letter - 32) {
            all.insert(letter)
            all.insert(letter - 32)
        }
        return all
    }

    private mutating func escape() throws(LinePattern.Flaw) -> PatternTree {
        guard let scalar = next else {
            throw flaw("the expression ends with `\\`", "write \\\\ to match the character")
        }
        index += 1
        switch scalar {
        case "b": return .place(.wordEdge)
        case "B": return .place(.noWordEdge)
        case "1"..."9":
            throw flaw("backreferences such as `\\\(scalar)` are not supported", "write out the text to match")
        default: break
        }
        if let set = Self.named(scalar) { return .byte(set) }
        // Everything but these: also what is not ASCII.
        if let lower = scalar.properties.lowercaseMapping.unicodeScalars.first, lower != scalar,
            let set = Self.named(lower)
        {
            return .character(Self.others(than: set))
        }
        if let control = Self.control(scalar) { return .byte(ByteSet(control...control)) }
        guard !scalar.isASCII || !ByteSet.word.contains(UInt8(scalar.value)) else {
            throw flaw(
                "unknown escape `\\\(scalar)`", "use \\d, \\w, \\s, \\b, \\t, or \\ before a punctuation character")
        }
        return literal(scalar)
    }

    private static func named(_ scalar: Unicode.Scalar) -> ByteSet? {
        switch scalar {
        case "d": .digits
        case "w": .word
        case "s": .space
        default: nil
        }
    }

    private static func control(_ scalar: Unicode.Scalar) -> UInt8? {
        switch scalar {
        case "t": 9
        case "r": 13
        case "e": 27
        default: nil
        }
    }

    /// First bytes of all characters that are not in a set of ASCII.
    private static func others(than set: ByteSet) -> ByteSet {
        var others = set.inverted
        others.formIntersection(ByteSet.continuation.inverted)
        return others
    }

    /// Behind `[`.
    private mutating func set() throws(LinePattern.Flaw) -> PatternTree {
        let unclosed = flaw("unclosed `[`", "write \\[ to match the character")
        let isInverted = take("^")
        var ascii = ByteSet(), others: [PatternTree] = []
        var isFirst = true
        while isFirst || next != "]" {
            isFirst = false
            if let named = namedClass() {
                ascii.formUnion(named)
                continue
            }
            guard let scalar = next else { throw unclosed }
            index += 1
            var first = scalar
            if scalar == "\\" {
                guard let escaped = next else { throw unclosed }
                index += 1
                if let named = Self.named(escaped) {
                    ascii.formUnion(named)
                    continue
                }
                first = Self.control(escaped).map { Unicode.Scalar($0) } ?? escaped
            }
            var last = first
            if next == "-", index + 1 < text.count, text[index + 1] != "]" {
                last = text[index + 1]
                index += 2
            }
            if first.isASCII, last.isASCII, first <= last {
                ascii.insert(UInt8(first.value)...UInt8(last.value))
            } else if first == last, !isInverted {
                others.append(literal(first))
            } else {
                throw flaw(
                    "`\(first)` is not allowed at this position in `[…]`",
                    "use ascending ASCII ranges, and only ASCII characters after [^")
            }
        }
        index += 1
        let own = folded(ascii)
        if isInverted { return .character(Self.others(than: own)) }
        return others.isEmpty ? .byte(own) : .choice([.byte(own)] + others)
    }

    /// `[:digit:]`
    private mutating func namedClass() -> ByteSet? {
        let classes: [(String, ByteSet)] = [
            ("digit", .digits), ("alpha", .letters), ("space", .space), ("upper", ByteSet(65...90)),
            ("lower", ByteSet(97...122)),
        ]
        for (name, set) in classes where text[index...].starts(with: "[:\(name):]".unicodeScalars) {
            index += name.utf8.count + 4
            return set
        }
        return nil
    }
}
