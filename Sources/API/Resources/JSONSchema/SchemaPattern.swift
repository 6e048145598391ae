// SPDX-License-Identifier: Apache-2.0

/// A regular expression that is matched without backtracking (Thompson, 1968), so `(a+)+$` takes linear time.
///
/// RE2, which `LinePattern` uses, rejects large counts and needs too much memory for repeated Unicode classes.
struct SchemaPattern: Sendable {
    private enum Step: Sendable {
        case scalar(ScalarClass, then: Int)
        case either(Int, Int)
        case anchor(RegexTree.Anchor, then: Int)
        case found
    }

    private static let stepsMax: Int = 20_000

    let text: String
    /// The work of compiling it.
    private(set) var size: Int = 0
    private var steps: [Step] = [.found]
    private var start: Int = 0

    init(_ text: String) throws(JSONSchema.Fault) {
        self.text = text
        var parser: RegexParser = RegexParser(text)
        start = try add(try parser.parse(), then: 0)
    }

    /// Stops with `false` when the budget is spent.
    func isFound(in text: String, budget: inout Int) -> Bool {
        budget -= steps.count / 8
        var visited: [Int] = Array(repeating: -1, count: steps.count)
        var open: [Int] = []
        var next: [Int] = []
        var scalars: String.UnicodeScalarView.Iterator = text.unicodeScalars.makeIterator()
        var previous: Unicode.Scalar?
        var position: Int = 0
        while budget >= 0 {
            let scalar: Unicode.Scalar? = scalars.next()
            open.append(start)
            while let index = open.popLast() {
                budget -= 1
                guard visited[index] != position else { continue }
                visited[index] = position
                switch steps[index] {
                case .found: return true
                case .scalar(let set, let then):
                    if let scalar, set.contains(scalar, budget: &budget) { next.append(then) }
                case .either(let one, let other):
                    open.append(one)
                    open.append(other)
                case .anchor(let anchor, let then):
                    if anchor.holds(between: previous, and: scalar) { open.append(then) }
                }
            }
            if scalar == nil { break }
            swap(&open, &next)
            previous = scalar
            position += 1
        }
        return false
    }

    private mutating func add(_ step: Step) -> Int {
        steps.append(step)
        return steps.count - 1
    }

    /// - Returns: the first step of the part.
    private mutating func add(_ tree: RegexTree, then next: Int) throws(JSONSchema.Fault) -> Int {
        size += 1
        guard size <= Self.stepsMax else {
            throw JSONSchema.Fault(path: "", message: "is too large; use fewer or smaller {n} repetitions")
        }
        var start: Int = next
        switch tree {
        case .scalar(let set): start = add(Step.scalar(set, then: next))
        case .anchor(let anchor): start = add(Step.anchor(anchor, then: next))
        case .sequence(let parts): for part in parts.reversed() { start = try add(part, then: start) }
        case .choice(let branches):
            for (index, branch) in branches.enumerated() {
                let first: Int = try add(branch, then: next)
                start = index == 0 ? first : add(Step.either(start, first))
            }
        case .repeated(let part, let least, let most):
            if let most {
                for _ in least..<most {
                    let body: Int = try add(part, then: start)
                    start = add(Step.either(body, next))
                }
            } else {
                start = add(Step.either(next, next))
                let body: Int = try add(part, then: start)
                steps[start] = .either(body, next)
            }
            for _ in 0..<least { start = try add(part, then: start) }
        }
        return start
    }
}

indirect enum RegexTree: Sendable {
    enum Anchor: Sendable {
        case start, end, wordEdge, noWordEdge

        func holds(between before: Unicode.Scalar?, and after: Unicode.Scalar?) -> Bool {
            func isWord(_ scalar: Unicode.Scalar?) -> Bool {
                var budget: Int = 0
                return scalar.map { ScalarClass.word.contains($0, budget: &budget) } ?? false
            }
            return switch self {
            case .start: before == nil
            case .end: after == nil
            case .wordEdge: isWord(before) != isWord(after)
            case .noWordEdge: isWord(before) == isWord(after)
            }
        }
    }

    case scalar(ScalarClass)
    case anchor(Anchor)
    case sequence([RegexTree])
    case choice([RegexTree])
    case repeated(RegexTree, least: Int, most: Int?)
}

/// A set of Unicode scalars.
indirect enum ScalarClass: Sendable {
    case range(UInt32, UInt32)
    case categories([Unicode.GeneralCategory])
    case union([ScalarClass])
    case not(ScalarClass)
    /// With both cases of the ASCII letters in it.
    case anyCase(ScalarClass)

    static let digit: ScalarClass = .range(48, 57)
    static let letter: ScalarClass = .union([.range(65, 90), .range(97, 122)])
    static let word: ScalarClass = .union([letter, digit, .range(95, 95)])
    static let space: ScalarClass = .union([
        .range(9, 13), .categories([.spaceSeparator, .lineSeparator, .paragraphSeparator]),
    ])

    func contains(_ scalar: Unicode.Scalar, budget: inout Int) -> Bool {
        budget -= 1
        switch self {
        case .range(let low, let high): return low <= scalar.value && scalar.value <= high
        case .categories(let categories): return categories.contains(scalar.properties.generalCategory)
        case .union(let sets):
            for set in sets where set.contains(scalar, budget: &budget) { return true }
            return false
        case .not(let set): return !set.contains(scalar, budget: &budget)
        case .anyCase(let set):
            if set.contains(scalar, budget: &budget) { return true }
            return Self.letter.contains(scalar, budget: &budget)
                && set.contains(Unicode.Scalar(UInt8(scalar.value) ^ 32), budget: &budget)
        }
    }
}
