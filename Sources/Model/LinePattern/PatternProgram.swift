// SPDX-License-Identifier: Apache-2.0

/// An expression as a machine that is in many places at once (K. Thompson, Regular Expression Search Algorithm, 1968).
struct PatternProgram: Sendable {
    enum Step: Sendable {
        case byte(ByteSet, then: Int)
        case either(Int, Int)
        case place(PatternTree.Place, then: Int)
        case found
    }

    private static let stepsMax = 1_000

    private(set) var steps: [Step] = [.found]
    private(set) var start = 0
    private(set) var looksAtWords = false
    /// Parts that were gone through: one that matches nothing adds no step, however often it is repeated.
    private var visits = 0

    init(_ tree: PatternTree) throws(LinePattern.Flaw) { start = try add(tree, then: 0) }

    private mutating func add(_ step: Step) throws(LinePattern.Flaw) -> Int {
        guard steps.count < Self.stepsMax else { throw Self.tooLarge }
        steps.append(step)
        return steps.count - 1
    }

    private static let tooLarge = LinePattern.Flaw(
        message: "the expression is too large", hint: "use a simpler expression, with fewer or smaller {n} repetitions")

    /// - Returns: where the part begins.
    private mutating func add(_ tree: PatternTree, then next: Int) throws(LinePattern.Flaw) -> Int {
        visits += 1
        guard visits <= 10 * Self.stepsMax else { throw Self.tooLarge }
        switch tree {
        case .byte(let set): return try add(.byte(set, then: next))
        case .character(let first):
            let rest = try add(.either(0, next))
            steps[rest] = .either(try add(.byte(.continuation, then: rest)), next)
            return try add(.byte(first, then: rest))
        case .place(let place):
            if place == .wordEdge || place == .noWordEdge { looksAtWords = true }
            return try add(.place(place, then: next))
        case .sequence(let parts):
            var next = next
            for part in parts.reversed() { next = try add(part, then: next) }
            return next
        case .choice(let branches):
            var start = try add(branches[0], then: next)
            for branch in branches.dropFirst() { start = try add(.either(start, try add(branch, then: next))) }
            return start
        case .repeated(let part, let least, let most):
            var start = next
            var needed = least
            if let most {
                for _ in least..<max(least, most) { start = try add(.either(try add(part, then: start), next)) }
            } else {
                let again = try add(.either(0, next))
                let body = try add(part, then: again)
                steps[again] = .either(body, next)
                start = least == 0 ? again : body
                needed = max(0, least - 1)
            }
            for _ in 0..<needed { start = try add(part, then: start) }
            return start
        }
    }
}

/// Looks for one expression in many lines. What it finds out about bytes it remembers, so that most of them cost one look-up.
public struct LineMatcher: Sendable {
    /// All places the machine is in before the next byte, and what was before.
    private struct State: Hashable {
        var steps: [Int]
        var isAtStart: Bool
        var isAfterWord: Bool
    }

    private static let statesMax = 500
    /// 256 bytes and the end of the line.
    private static let symbols = 257
    private static let unknown: Int32 = -1
    private static let found: Int32 = -2

    private let program: PatternProgram
    private var states: [State] = []
    private var numbers: [State: Int32] = [:]
    private var moves: [Int32] = []
    /// Steps that were met while the present move was learnt: those with its number.
    private var met: [Int]
    private var reached: [Int]
    private var learnt = 0

    public init(_ pattern: LinePattern) {
        program = pattern.program
        met = Array(repeating: 0, count: program.steps.count)
        reached = met
        reset()
    }

    /// - Complexity: O(line), whatever the expression.
    public mutating func matches(_ line: ArraySlice<UInt8>) -> Bool {
        line.withUnsafeBufferPointer { bytes in
            var state: Int32 = 0
            for byte in bytes {
                state = move(from: state, by: Int(byte))
                if state == Self.found { return true }
            }
            return move(from: state, by: 256) == Self.found
        }
    }

    private mutating func move(from state: Int32, by symbol: Int) -> Int32 {
        let known = moves[Int(state) * Self.symbols + symbol]
        return known == Self.unknown ? learn(state, symbol) : known
    }

    private mutating func reset() {
        (states, numbers, moves) = ([], [:], [])
        _ = number(of: State(steps: [program.start], isAtStart: true, isAfterWord: false))
    }

    private mutating func number(of state: State) -> Int32 {
        if let known = numbers[state] { return known }
        let number = Int32(states.count)
        states.append(state)
        numbers[state] = number
        moves.append(contentsOf: repeatElement(Self.unknown, count: Self.symbols))
        return number
    }

    private mutating func learn(_ number: Int32, _ symbol: Int) -> Int32 {
        let next = successor(of: states[Int(number)], symbol)
        guard let next else {
            moves[Int(number) * Self.symbols + symbol] = Self.found
            return Self.found
        }
        if states.count >= Self.statesMax, numbers[next] == nil {
            reset()
            return self.number(of: next)
        }
        let target = self.number(of: next)
        moves[Int(number) * Self.symbols + symbol] = target
        return target
    }

    /// Nil when the expression is found before the symbol.
    private mutating func successor(of state: State, _ symbol: Int) -> State? {
        let byte = UInt8(exactly: symbol)
        let isWord = byte.map { ByteSet.word.contains($0) } ?? false
        learnt += 1
        // What follows may be where a match begins.
        var next = [program.start]
        reached[program.start] = learnt
        var open = state.steps
        while let index = open.popLast() {
            guard met[index] != learnt else { continue }
            met[index] = learnt
            switch program.steps[index] {
            case .found: return nil
            case .byte(let set, let then):
                guard let byte, set.contains(byte), reached[then] != learnt else { continue }
                reached[then] = learnt
                next.append(then)
            case .either(let one, let other):
                open.append(one)
                open.append(other)
            case .place(let place, let then):
                let isThere =
                    switch place {
                    case .lineStart: state.isAtStart
                    case .lineEnd: byte == nil
                    case .wordEdge: state.isAfterWord != isWord
                    case .noWordEdge: state.isAfterWord == isWord
                    }
                if isThere { open.append(then) }
            }
        }
        return State(steps: next.sorted(), isAtStart: false, isAfterWord: program.looksAtWords && isWord)
    }
}
