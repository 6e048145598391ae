// SPDX-License-Identifier: Apache-2.0

/// Advice for a problem. It has a text, and the actions whose commands appear in that text.
///
/// Write it as a literal: `"restore it: \(FixAction(.volumeRestore, key))"`. Types that are stored or sent keep the two
/// parts as `hint` and `actions`, and offer them together as `advice`.
public struct Hint: Hashable, Sendable, ExpressibleByStringInterpolation {
    public var text: String
    /// In the order of the text. Nil if there is none.
    public var actions: [FixAction]?

    public init(text: String, actions: [FixAction]? = nil) {
        self.text = text
        self.actions = actions
    }

    public init(stringLiteral text: String) { self.init(text: text) }

    public init(stringInterpolation: StringInterpolation) { self = stringInterpolation.hint }

    public mutating func append(_ other: Hint) {
        text += other.text
        for action in other.actions ?? [] where actions?.contains(action) != true {
            actions = (actions ?? []) + [action]
        }
    }

    /// Joins the hints that exist. Nil if there is none.
    public static func joined(_ hints: [Hint?], separator: String = "; ") -> Hint? {
        let present: [Hint] = hints.compactMap(\.self)
        return present.first.map { first in present.dropFirst().reduce(first) { "\($0)\(separator)\($1)" } }
    }

    /// The text for a terminal, with each command on a line of its own.
    public var lines: [String] {
        var lines: [String] = []
        var rest: Substring = text[...]
        for action in actions ?? [] {
            // Display only: the lines have the same words as the text.
            guard let place = rest.firstRange(of: action.command) else { continue }
            let isQuoted: Bool = rest[..<place.lowerBound].hasSuffix("`")
            let lead: String = Self.trimmed(rest[..<place.lowerBound].dropLast(isQuoted ? 1 : 0))
            if !lead.isEmpty { lines.append(lead == "&&" ? "then:" : "\(lead):") }
            lines.append(action.command)
            rest = rest[place.upperBound...].dropFirst(isQuoted ? 1 : 0)
        }
        let last: String = lines.isEmpty ? text : Self.trimmed(rest)
        return last.isEmpty ? lines : lines + [last]
    }

    private static func trimmed(_ text: Substring) -> String {
        var text: Substring = text.drop { " ;,.:".contains($0) }
        while let last = text.last, " :".contains(last) { text = text.dropLast() }
        return String(text)
    }

    public struct StringInterpolation: StringInterpolationProtocol {
        fileprivate var hint: Hint = Hint(text: "")

        public init(literalCapacity: Int, interpolationCount: Int) {}

        public mutating func appendLiteral(_ literal: String) { hint.text += literal }
        public mutating func appendInterpolation(_ value: some CustomStringConvertible) {
            hint.text += value.description
        }
        public mutating func appendInterpolation(_ other: Hint) { hint.append(other) }
        public mutating func appendInterpolation(_ action: FixAction) {
            hint.append(Hint(text: action.command, actions: [action]))
        }
    }
}

// A string would lose the actions in silence. These turn that into a warning, which fails CI.
extension DefaultStringInterpolation {
    @available(*, deprecated, message: "make the literal a Hint, or print `command`")
    public mutating func appendInterpolation(_ action: FixAction) { appendLiteral(action.command) }

    @available(*, deprecated, message: "make the literal a Hint, or print `text`")
    public mutating func appendInterpolation(_ hint: Hint) { appendLiteral(hint.text) }
}

/// A type that stores or sends a `Hint` as two fields.
public protocol Advising {
    var hint: String? { get set }
    var actions: [FixAction]? { get set }
}

extension Advising {
    /// Copy and change a hint through this, so that it keeps its actions.
    public var advice: Hint? {
        get { hint.map { Hint(text: $0, actions: actions) } }
        set { (hint, actions) = (newValue?.text, newValue?.actions) }
    }
}
