// SPDX-License-Identifier: Apache-2.0

/// Decides which backups of a schedule stay. Pure.
public struct BackupRetention: Hashable, Sendable, CustomStringConvertible {
    public static let defaultCount: Int = 7
    private static let days: Int = 7
    private static let weeks: Int = 4

    /// The number that the user has chosen. Nil keeps the default number, and also daily and weekly backups.
    public let chosen: Int?

    /// - Parameter keepOnly: tells a chosen 7 from the default, which earlier versions stored in the same way.
    public init(keep: Int, keepOnly: Bool? = nil) {
        chosen = keep != Self.defaultCount || keepOnly == true ? keep : nil
    }

    /// The `keepOnly` of a rule whose user has chosen `keep`.
    public static func keepOnly(for keep: Int?) -> Bool? { keep == defaultCount ? true : nil }

    /// As in restic, days and weeks without a backup do not count. They are those of UTC, and a week starts on Monday.
    /// - Parameter backups: newest first.
    public func kept<Backup>(_ backups: [Backup], at time: (Backup) -> Timestamp) -> [Backup] {
        if let chosen { return Array(backups.prefix(chosen)) }
        var (days, weeks): (Set<Int64>, Set<Int64>) = ([], [])
        return backups.enumerated().filter { index, backup in
            let day: Int64 = time(backup).milliseconds / 86_400_000
            let isDaily: Bool = days.count < Self.days && days.insert(day).inserted
            let isWeekly: Bool = weeks.count < Self.weeks && weeks.insert((day + 3) / 7).inserted
            return index < Self.defaultCount || isDaily || isWeekly
        }.map(\.element)
    }

    public var description: String {
        chosen.map { "\($0)" } ?? "\(Self.defaultCount) latest, \(Self.days) daily, \(Self.weeks) weekly"
    }
}
