// SPDX-License-Identifier: Apache-2.0

/// The commands, tables and columns that every node of a cluster supports.
///
/// It is part of the replicated state. A command in the log raises it once all nodes support the next level, and it never
/// decreases. A program runs only its own level and that of the previous release; `StateMigration` converts older states.
public enum FeatureLevel: Int, Hashable, Codable, Comparable, CaseIterable, Sendable {
    /// The level of the previous release. It has no name of its own, so that the next release can turn `level9` into
    /// this case, and the compiler lists the gates to delete.
    case previous = 8
    /// It is not released, so new commands and tables belong here.
    case level9 = 9

    public static let newest: Self = .level9

    /// The first version that supports it.
    public var release: String {
        switch self {
        case .previous: "0.5.0"
        case .level9: "0.6.0"
        }
    }

    /// Whether a program of that version supports this level. False for text that is no version.
    public func isKnown(to version: String) -> Bool {
        !Self.numbers(version).lexicographicallyPrecedes(Self.numbers(release))
    }

    /// `1.2.0-rc1` counts as 1.2.0.
    private static func numbers(_ version: String) -> [Int] {
        version.split(separator: ".", omittingEmptySubsequences: false).prefix(3).map { part in
            Int(part.prefix { $0.isASCII && $0.isNumber }) ?? 0
        }
    }

    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
