// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// Reads the regular expressions of JavaScript and Go, without lookaround and backreferences.
struct RegexParser {
    typealias Fault = JSONSchema.Fault

    private static let controls: [Unicode.Scalar: UInt32] = ["t": 9, "n": 10, "v": 11, "f": 12, "r": 13, "0": 0]
    private static let shorthands: [Unicode.Scalar: ScalarClass] = [
        "d": .digit, "w": .word, "s": .space, "D": .not(.digit), "W": .not(.word), "S": .not(.space),
    ]
    private static let anchors: [(String, RegexTree.Anchor)] = [
        ("^", .start), ("\\A", .start), ("$", .end), ("\\z", .end), ("\\b", .wordEdge), ("\\B", .noWordEdge),
    ]
    private static let posix: [String: ScalarClass] = [
        "alpha": .letter, "digit": .digit, "alnum": .union([.letter, .digit]), "word": .word, "space": .space,
        "upper": .range(65, 90), "lower": .range(97, 122), "ascii": .range(0, 127), "print": .range(32, 126),
        "xdigit": .union([.digit, .range(65, 70), .range(97, 102)]),
    ]
    private static let categories: [String: [Unicode.GeneralCategory]] = [
        "L": [.uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter],
        "Lu": [.uppercaseLetter], "Ll": [.lowercaseLetter], "Nd": [.decimalNumber],
        "N": [.decimalNumber, .letterNumber, .otherNumber], "M": [.nonspacingMark, .spacingMark, .enclosingMark],
        "Z": [.spaceSeparator, .lineSeparator, .paragraphSeparator],
        "S": [.mathSymbol, .currencySymbol, .modifierSymbol, .otherSymbol],
        "P": [
            .connectorPunctuation, .dashPunctuation, .openPunctuation, .closePunctuation, .initialPunctuation,
            .finalPunctuation, .otherPunctuation,
        ],
    ]

    private var rest: ArraySlice<Unicode.Scalar>
    private var ignoresCase: Bool = false

    init(_ text: String) { rest = ArraySlice(text.unicodeScalars) }

    mutating func parse() throws(Fault) -> RegexTree {
        guard rest.count <= 4096 else { throw invalid("it is longer than 4096 characters") }
        let tree: RegexTree = try choice(depth: 0)
        guard rest.isEmpty else { throw invalid("unmatched `)`") }
        return tree
    }

    private func invalid(_ why: String) -> Fault { Fault(path: "", message: "is not a valid pattern: \(why)") }

    private mutating func take(_ text: String) -> Bool {
        guard rest.starts(with: text.unicodeScalars) else { return false }
        rest = rest.dropFirst(text.unicodeScalars.count)
        return true
    }

    /// The text before a closing character, which is consumed too.
    private mutating func take(until end: Unicode.Scalar) -> String? {
        guard let index = rest.firstIndex(of: end) else { return nil }
        defer { rest = rest[(index + 1)...] }
        return String(String.UnicodeScalarView(rest[..<index]))
    }

    private mutating func choice(depth: Int) throws(Fault) -> RegexTree {
        guard depth <= 32 else { throw invalid("groups are nested too deeply") }
        var branches: [RegexTree] = []
        repeat {
            var parts: [RegexTree] = []
            while let next = rest.first, next != "|", next != ")" {
                var part: RegexTree = try atom(depth: depth)
                if let (least, most) = try repetition() {
                    part = .repeated(part, least: least, most: most)
                    // A lazy repetition matches the same texts.
                    _ = take("?")
                }
                parts.append(part)
            }
            branches.append(.sequence(parts))
        } while take("|")
        return .choice(branches)
    }

    /// A brace that starts no repetition is an ordinary character.
    private mutating func repetition() throws(Fault) -> (Int, Int?)? {
        if take("*") { return (0, nil) }
        if take("+") { return (1, nil) }
        if take("?") { return (0, 1) }
        var ahead: RegexParser = self
        // Searching further for the closing brace would take quadratic time.
        guard ahead.take("{"), ahead.rest.first(where: { !"0123456789,+-".unicodeScalars.contains($0) }) == "}",
            let bounds = ahead.take(until: "}")?.parts(between: ","),
            bounds.count <= 2, let least = UInt32(bounds[0]), let last = bounds.last,
            last.isEmpty || UInt32(last) != nil
        else { return nil }
        self = ahead
        let most: Int? = Int(last)
        guard most ?? .max >= Int(least) else { throw invalid("the counts of a repetition are in the wrong order") }
        return (Int(least), most)
    }

    private mutating func atom(depth: Int) throws(Fault) -> RegexTree {
        for (text, anchor) in Self.anchors where take(text) { return .anchor(anchor) }
        if take("(?i)") {
            ignoresCase = true
            return .sequence([])
        }
        if take("(") { return try group(depth: depth) }
        if take("[") { return .scalar(try bracket()) }
        if take(".") { return .scalar(.not(.range(10, 10))) }
        if try repetition() != nil { throw invalid("a repetition has nothing before it") }
        let set: ScalarClass = try member()
        return .scalar(ignoresCase ? .anyCase(set) : set)
    }

    private mutating func group(depth: Int) throws(Fault) -> RegexTree {
        let outer: Bool = ignoresCase
        defer { ignoresCase = outer }
        let unsupported: Fault = invalid("lookahead, lookbehind and flags other than (?i) are not supported")
        if take("?<=") || take("?<!") { throw unsupported }
        if take("?i:") {
            ignoresCase = true
        } else if take("?P<") || take("?<") {
            _ = take(until: ">")
        } else if !take("?:"), take("?") {
            throw unsupported
        }
        let tree: RegexTree = try choice(depth: depth + 1)
        guard take(")") else { throw invalid("unclosed `(`") }
        return tree
    }

    private mutating func bracket() throws(Fault) -> ScalarClass {
        let isInverted: Bool = take("^")
        var sets: [ScalarClass] = []
        while sets.isEmpty || !take("]") {
            if take("[:") {
                guard let name = take(until: ":"), take("]"), let set = Self.posix[name] else {
                    throw invalid("unknown class after `[:`")
                }
                sets.append(set)
                continue
            }
            let first: ScalarClass = try member()
            if case .range(let low, let same) = first, low == same, !rest.starts(with: "-]".unicodeScalars), take("-") {
                guard case .range(let high, let end) = try member(), high == end, low <= high else {
                    throw invalid("a range in `[…]` must go from a lower to a higher character")
                }
                sets.append(.range(low, high))
            } else {
                sets.append(first)
            }
        }
        let set: ScalarClass = ignoresCase ? .anyCase(.union(sets)) : .union(sets)
        return isInverted ? .not(set) : set
    }

    /// One character or escape.
    private mutating func member() throws(Fault) -> ScalarClass {
        let isEscaped: Bool = take("\\")
        guard let scalar = rest.popFirst() else { throw invalid("it ends inside `[…]` or after a backslash") }
        guard isEscaped, scalar.isASCII, scalar.properties.isAlphabetic || ("0"..."9").contains(scalar) else {
            return .range(scalar.value, scalar.value)
        }
        if let set = Self.shorthands[scalar] { return set }
        if let value = Self.controls[scalar] { return .range(value, value) }
        guard let length = ["p": 1, "P": 1, "x": 2, "u": 4][scalar] else {
            throw invalid(
                ("1"..."9").contains(scalar) ? "backreferences are not supported" : "unknown escape `\\\(scalar)`")
        }
        var argument: String = String(String.UnicodeScalarView(rest.prefix(length)))
        if take("{") { argument = take(until: "}") ?? "" } else { rest = rest.dropFirst(length) }
        if length == 1, let found = Self.categories[argument] {
            return scalar == "p" ? .categories(found) : .not(.categories(found))
        }
        guard length > 1, let value = UInt32(argument, radix: 16) else {
            throw invalid("unsupported argument of `\\\(scalar)`")
        }
        return .range(value, value)
    }
}
