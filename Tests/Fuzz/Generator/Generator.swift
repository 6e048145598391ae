// SPDX-License-Identifier: Apache-2.0
import TestSupport

/// Expands a rule into one input, and mutates it. The same seed gives the same input.
package struct Generator {
    /// The bytes that one use of a rule produced.
    private struct Span {
        let rule: Int
        let range: Range<Int>
    }

    private static let depthMax: Int = 14
    private static let smallBytesMax: Int = 4 << 10

    private let grammar: Grammar
    private let bytesMax: Int
    private var random: SeededRandom
    private var bytes: [UInt8] = []
    private var spans: [Span] = []
    private var counter: Int = 0
    /// Whether a list may still grow until the input has its full size.
    private var mayFill: Bool = false

    /// Large inputs take most of the time, so only these seeds may reach a parser's limit.
    package static func isLarge(_ seed: UInt64) -> Bool { seed % 64 == 0 }

    package static func input(_ name: String, of grammar: Grammar, seed: UInt64, bytesMax: Int) throws -> [UInt8] {
        guard let rule = grammar.numbers[name] else { throw TestFailure("there is no rule <\(name)>") }
        var generator: Generator = Generator(grammar, seed, isLarge(seed) ? bytesMax : min(bytesMax, smallBytesMax))
        generator.mayFill = generator.random.oneIn(isLarge(seed) ? 2 : 16)
        generator.expand(rule, depth: 0)
        // Unchanged inputs get past the syntax checks.
        for _ in 0..<generator.pick([0, 0, 1, 1, 1, 2, 4]) { generator.mutate() }
        return Array(generator.bytes.prefix(bytesMax))
    }

    private init(_ grammar: Grammar, _ seed: UInt64, _ bytesMax: Int) {
        self.grammar = grammar
        self.bytesMax = bytesMax
        random = SeededRandom(seed: seed)
    }

    private mutating func below(_ count: Int) -> Int { Int(random.next() % UInt64(count)) }
    private mutating func pick<Element>(_ all: [Element]) -> Element { all[below(all.count)] }

    private mutating func expand(_ rule: Int, depth: Int) {
        let choices: [[Grammar.Symbol]] = grammar.rules[rule]
        let start: Int = bytes.count
        let mustEnd: Bool = depth > Self.depthMax || start > bytesMax
        for symbol in mustEnd ? choices[0] : pick(choices) {
            switch symbol {
            case .bytes(let literal): bytes.append(contentsOf: literal)
            case .counter:
                counter += 1
                bytes.append(contentsOf: String(counter).utf8)
            case .rule(let next, let mark): expand(next, mark: Unicode.Scalar(mark), depth: depth + 1, mustEnd: mustEnd)
            }
        }
        if spans.count < 500 || depth < 3 && spans.count < 1000 {
            spans.append(Span(rule: rule, range: start..<bytes.count))
        }
    }

    private mutating func expand(_ rule: Int, mark: Unicode.Scalar, depth: Int, mustEnd: Bool) {
        if mark == ">" { return expand(rule, depth: depth) }
        var count: Int = (mark == "?" || mark == "*" ? 0 : 1) + (mustEnd ? 0 : below(mark == "?" ? 2 : 3))
        if mayFill, mark != "?", random.oneIn(3) { (mayFill, count) = (false, bytesMax) }
        for index in 0..<count {
            if index > 0, bytes.count > bytesMax - bytesMax / 8 { return }
            if index > 0, mark == "," { bytes.append(44) }
            expand(rule, depth: depth)
        }
    }

    private mutating func mutate() {
        let span: Span = pick(spans)
        let range: Range<Int> = span.range.clamped(to: 0..<bytes.count)
        let place: Int = below(bytes.count + 1)
        switch below(10) {
        case 0, 1: nest(span)
        case 2: bytes.replaceSubrange(range, with: repeated(bytes[range]))
        case 3: bytes.replaceSubrange(range, with: fragment("hostile"))
        case 4: bytes.insert(contentsOf: fragment("hostile"), at: place)
        case 5:
            bytes.insert(
                contentsOf: repeated(random.oneIn(2) ? fragment("hostile")[...] : bytes[place...].prefix(2)), at: place)
        case 6: bytes.removeSubrange(random.oneIn(2) ? range : place..<bytes.count)
        case 7: if place < bytes.count { bytes[place] = UInt8(below(256)) }
        default:
            let digits: ArraySlice<UInt8> = bytes[place...].drop { $0 &- 48 > 9 }.prefix { $0 &- 48 <= 9 }
            bytes.replaceSubrange(digits.indices, with: fragment("extreme"))
        }
    }

    /// If a rule contains itself, repeats what the outer use has around the inner one. The result is still valid.
    private mutating func nest(_ first: Span) {
        for candidate in [first] + (0..<8).map({ _ in pick(spans) }) where candidate.range.upperBound <= bytes.count {
            let outer: Range<Int> = candidate.range
            let found: Span? = spans.first {
                $0.range != outer && $0.range.lowerBound >= outer.lowerBound && $0.range.upperBound <= outer.upperBound
                    && $0.rule == candidate.rule
            }
            guard let inner = found?.range else { continue }
            let before: ArraySlice<UInt8> = bytes[outer.lowerBound..<inner.lowerBound]
            let after: ArraySlice<UInt8> = bytes[inner.upperBound..<outer.upperBound]
            let count: Int = times(before.count + after.count)
            return bytes.replaceSubrange(outer, with: copies(before, count) + bytes[inner] + copies(after, count))
        }
    }

    /// A count near a usual limit, or as many as fit.
    private mutating func times(_ size: Int) -> Int {
        min(
            pick([2, 15, 31, 59, 63, 99, 255, 500, 990, .max, .max, .max]),
            max(0, bytesMax - bytes.count) / max(1, size))
    }

    private mutating func repeated(_ piece: ArraySlice<UInt8>) -> [UInt8] { copies(piece, times(piece.count) + 1) }

    private func copies(_ piece: ArraySlice<UInt8>, _ count: Int) -> [UInt8] {
        var result: [UInt8] = Array(piece)
        while result.count < piece.count * count { result += result }
        result.removeLast(result.count - piece.count * count)
        return result
    }

    private mutating func fragment(_ name: String) -> [UInt8] {
        var other: Generator = Generator(grammar, random.next(), Self.smallBytesMax)
        if let rule = grammar.numbers[name] { other.expand(rule, depth: 0) }
        return other.bytes
    }
}
