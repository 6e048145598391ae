// SPDX-License-Identifier: Apache-2.0

/// A value of a file in which a variable was replaced by nothing, because it is unset or empty.
public struct BlankUse: Sendable, Equatable {
    public var variable: String
    /// True for `${NAME:-}`, whose author expects that it may be empty.
    public var hasFallback: Bool
    /// The whole value after the substitution.
    public var text: String = ""
    /// The innermost key above the value.
    public var key: String = ""
    public var service: String?
}

extension Findings {
    private static let blanksMax: Int = 10_000

    /// - Parameter found: the blanks of one substitution, which resulted in `text`.
    mutating func add(blanks found: [BlankUse], in text: String, at trail: Trail) {
        for var blank in found where blanks.count < Self.blanksMax {
            blank.text = text
            blank.service = trail.service
            for case .key(let key) in trail.steps { blank.key = key }
            blanks.append(blank)
        }
    }
}
