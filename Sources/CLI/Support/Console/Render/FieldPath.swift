// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms

/// Where something is in JSON, in the words of kubectl. Pure.
///
/// `.items[*].name`, `[0]`, `[-1]`, `[0:2]`, `['a b']`, `.labels.com\.example\.team`, `..name` for all of that name however deep, and
/// `[?(@.state=="running")]`.
struct FieldPath: Hashable, Sendable {
    private enum Step: Hashable, Sendable {
        case key(String)
        /// From the end when it is below zero.
        case index(Int)
        case slice(from: Int?, to: Int?, step: Int)
        case all
        case matching(Condition)
        /// It, and all that is in it.
        case anywhere
    }

    private struct Condition: Hashable, Sendable {
        enum Comparison: String, CaseIterable, Sendable {
            // Those of two characters first: each begins like another.
            case same = "=="
            case other = "!="
            case atMost = "<="
            case atLeast = ">="
            case less = "<"
            case more = ">"
        }

        var path: FieldPath
        /// Nil: it is enough that it is there.
        var comparison: Comparison?
        var wanted = ""
    }

    /// Each `..` multiplies the work by the depth of the value, and the columns of a custom resource are another user's.
    private static let descentsMax: Int = 3

    private var steps: [Step] = []

    private var descents: Int {
        steps.reduce(0) { count, step in
            if case .matching(let condition) = step {
                count + condition.path.descents
            } else {
                count + (step == .anywhere ? 1 : 0)
            }
        }
    }

    // MARK: - Reading

    init(_ text: Substring) throws(FieldTemplate.Flaw) {
        var rest = text
        // `$` and `@` are where one stands.
        if rest.first == "$" || rest.first == "@" { rest.removeFirst() }
        while let character = rest.popFirst() {
            switch character {
            case "." where rest.first == ".": steps.append(.anywhere)
            case ".":
                let (name, isPlain) = Self.name(&rest)
                if name == "*", isPlain { steps.append(.all) } else if !name.isEmpty { steps.append(.key(name)) }
            case "[": steps.append(try Self.step(inBrackets: try Self.brackets(&rest, of: text)))
            default:
                throw FieldTemplate.Flaw("invalid path `\(text)`: it must start with a dot, as in {.items[*].name}")
            }
        }
        guard descents <= Self.descentsMax else {
            throw FieldTemplate.Flaw("invalid path `\(text)`: it has `..` more than \(Self.descentsMax) times")
        }
    }

    /// Up to the next point or bracket that has no backslash before it.
    private static func name(_ rest: inout Substring) -> (name: String, isPlain: Bool) {
        var name = ""
        var isPlain = true
        while let character = rest.first, character != ".", character != "[" {
            rest.removeFirst()
            if character == "\\", let escaped = rest.popFirst() {
                name.append(escaped)
                isPlain = false
            } else {
                name.append(character)
            }
        }
        return (name, isPlain)
    }

    /// Up to the bracket that closes it: a quoted text and a condition may contain others.
    private static func brackets(_ rest: inout Substring, of text: Substring) throws(FieldTemplate.Flaw) -> Substring {
        let start = rest.startIndex
        var depth = 1
        var quote: Character?
        while let character = rest.first {
            let place = rest.startIndex
            rest.removeFirst()
            if let open = quote {
                if character == open { quote = nil }
                continue
            }
            switch character {
            case "'", "\"": quote = character
            case "[": depth += 1
            case "]": depth -= 1
            default: break
            }
            if depth == 0 { return text[start..<place] }
        }
        throw FieldTemplate.Flaw("unclosed bracket in `\(text)`")
    }

    private static func step(inBrackets inside: Substring) throws(FieldTemplate.Flaw) -> Step {
        if inside == "*" { return .all }
        if let number = Int(inside) { return .index(number) }
        if inside.hasPrefix("?(") {
            guard inside.hasSuffix(")") else { throw FieldTemplate.Flaw("unclosed `(` in `[\(inside)]`") }
            return .matching(try condition(inside.dropFirst(2).dropLast()))
        }
        if let text = quoted(inside), !text.isEmpty { return .key(text) }
        if let slice = slice(inside) { return slice }
        throw FieldTemplate.Flaw(
            "invalid subscript `[\(inside)]`: expected a number, *, a quoted name, a slice like [0:2] or a filter "
                + "like [?(@.name==\"web\")]")
    }

    /// `0:2`, `1:`, `-2:`, `::2`
    private static func slice(_ inside: Substring) -> Step? {
        let parts = inside.parts(between: ":")
        guard (2...3).contains(parts.count) else { return nil }
        var numbers: [Int?] = []
        for part in parts {
            let number = Int(part)
            guard number != nil || part.isEmpty else { return nil }
            numbers.append(number)
        }
        let step: Int = numbers.count == 3 ? numbers[2] ?? 1 : 1
        guard step > 0 else { return nil }
        return .slice(from: numbers[0], to: numbers[1], step: step)
    }

    /// `@.state=="running"`, or `@.address` alone.
    private static func condition(_ text: Substring) throws(FieldTemplate.Flaw) -> Condition {
        var left = ""
        var rest = text
        var quote: Character?
        while let character = rest.first {
            if quote == nil, let found = Condition.Comparison.allCases.first(where: { rest.hasPrefix($0.rawValue) }) {
                let right = trimmed(rest.dropFirst(found.rawValue.count))
                return Condition(
                    path: try FieldPath(trimmed(left[...])), comparison: found, wanted: try literal(right, in: text))
            }
            if character == quote {
                quote = nil
            } else if quote == nil, character == "'" || character == "\"" {
                quote = character
            }
            left.append(character)
            rest.removeFirst()
        }
        guard !left.contains(where: { "=&|~".contains($0) }) else {
            throw FieldTemplate.Flaw("invalid filter `\(text)`: expected one comparison, such as @.state==\"running\"")
        }
        return Condition(path: try FieldPath(trimmed(left[...])), comparison: nil)
    }

    /// A text in quotes, a number, `true`, or a word whose quotes the shell took.
    private static func literal(_ text: Substring, in condition: Substring) throws(FieldTemplate.Flaw) -> String {
        if let text = quoted(text) { return text }
        // What is absent is written like an empty text.
        if text == "null" { return "" }
        let isWord = text.allSatisfy { $0.isLetter || $0.isNumber || $0 == "-" || $0 == "." || $0 == "_" }
        guard isWord, !text.isEmpty else {
            throw FieldTemplate.Flaw(
                "invalid filter `\(condition)`: expected one comparison, such as @.state==\"running\"")
        }
        return String(text)
    }

    private static func quoted(_ text: Substring) -> String? {
        guard text.count > 1, let quote = text.first, quote == "'" || quote == "\"", text.last == quote else {
            return nil
        }
        let inside = text.dropFirst().dropLast()
        return inside.contains(quote) ? nil : String(inside)
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var text = text.drop { $0 == " " }
        while text.last == " " { text.removeLast() }
        return text
    }

    // MARK: - Looking it up

    /// None where nothing is there.
    func values(in value: JSONValue) -> [JSONValue] { Self.values(at: steps[...], in: value) }

    private static func values(at steps: ArraySlice<Step>, in value: JSONValue) -> [JSONValue] {
        guard let step = steps.first else { return [value] }
        let rest = steps.dropFirst()
        if case .anywhere = step {
            var found = values(at: rest, in: value)
            for inner in value.elements { found += values(at: steps, in: inner) }
            return found
        }
        return next(step, in: value).flatMap { values(at: rest, in: $0) }
    }

    private static func next(_ step: Step, in value: JSONValue) -> [JSONValue] {
        switch (step, value) {
        case (.key(let key), .object(let object)): return object[key].map { [$0] } ?? []
        case (.index(let index), .array(let array)):
            let position = index < 0 ? array.count + index : index
            return array.indices.contains(position) ? [array[position]] : []
        case (.slice(let from, let to, let step), .array(let array)):
            func place(_ number: Int) -> Int { min(max(0, number < 0 ? array.count + number : number), array.count) }
            let first = from.map(place) ?? 0
            let end = to.map(place) ?? array.count
            return stride(from: first, to: end, by: step).map { array[$0] }
        case (.all, _): return value.elements
        case (.matching(let condition), .array(let array)): return array.filter { holds(condition, $0) }
        default: return []
        }
    }

    private static func holds(_ condition: Condition, _ value: JSONValue) -> Bool {
        guard let found = condition.path.values(in: value).first else { return false }
        guard let comparison = condition.comparison else {
            if case .null = found { return false }
            return true
        }
        let text = found.plainText
        switch comparison {
        case .same: return text == condition.wanted
        case .other: return text != condition.wanted
        case .atMost, .atLeast, .less, .more: break
        }
        guard let left = Double(text), let right = Double(condition.wanted) else { return false }
        return switch comparison {
        case .atMost: left <= right
        case .atLeast: left >= right
        case .less: left < right
        default: left > right
        }
    }
}
