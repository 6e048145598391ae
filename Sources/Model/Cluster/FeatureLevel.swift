// SPDX-License-Identifier: Apache-2.0

/// What every node of a cluster can read, apply and keep: commands, tables and their columns.
///
/// Part of the replicated state. A cluster stays at the level of its oldest node, in every byte, and rises by a command in
/// its log once all nodes know the next one; it never goes back. The number is that of the state's schema.
public enum FeatureLevel: Int, Hashable, Codable, Comparable, CaseIterable, Sendable {
    /// Of 0.1.0. Every state begins here, as logs do.
    case level4 = 4
    /// Of 0.2.0: the port of the overlay and the address ranges can change.
    case level5 = 5
    /// The level of 0.3.0.
    case level6 = 6
    /// The level of 0.4.0.
    case level7 = 7
    /// The level of 0.5.0.
    case level8 = 8
    /// The level of 0.6.0. It is not released, so new commands and tables belong here.
    case level9 = 9

    public static let first = Self.level4
    /// The level of the previous release.
    public static let previous: Self = .level8
    /// Of this program.
    public static let newest = Self.level9

    /// The first program that knows it.
    public var release: String {
        switch self {
        case .level4: "0.1.0"
        case .level5: "0.2.0"
        case .level6: "0.3.0"
        case .level7: "0.4.0"
        case .level8: "0.5.0"
        case .level9: "0.6.0"
        }
    }

    /// The highest one of these a program of that version knows; the first for what is not a version.
    public static func known(to version: String) -> Self {
        let numbers = numbers(version)
        return allCases.last { !numbers.lexicographicallyPrecedes(Self.numbers($0.release)) } ?? .first
    }

    /// `0.2.0-rc1` counts as 0.2.0.
    private static func numbers(_ version: String) -> [Int] {
        version.split(separator: ".", omittingEmptySubsequences: false).prefix(3).map { part in
            Int(part.prefix { $0.isASCII && $0.isNumber }) ?? 0
        }
    }

    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
