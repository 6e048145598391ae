// SPDX-License-Identifier: Apache-2.0

/// A value of a file in which a variable was replaced by nothing, because it is unset.
public struct BlankUse: Sendable, Equatable {
    public var variable: String
    /// The whole value after the substitution.
    public var text: String
    /// The innermost key above the value.
    public var key: String
    public var service: String?
}

extension Findings {
    private static let blanksMax: Int = 10_000

    /// - Parameter names: the unset variables of one substitution, which resulted in `text`.
    mutating func add(blanks names: [String], in text: String, at trail: Trail) {
        for name in names where blanks.count < Self.blanksMax {
            blanks.append(BlankUse(variable: name, text: text, key: trail.last, service: trail.service))
        }
    }
}
