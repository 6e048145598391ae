// SPDX-License-Identifier: Apache-2.0
internal import Model

/// A place in the stream of events.
struct EventPosition: Hashable, Sendable, CustomStringConvertible {
    var index: UInt64
    /// Last event of the entry that was seen; nil when all were.
    var sub: Int?

    init(index: UInt64, sub: Int? = nil) {
        self.index = index
        self.sub = sub
    }

    /// `57` or `57.2`, as the stream writes its ids.
    init?(_ text: String) {
        let parts = text.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        guard let index = UInt64(parts[0]), index <= UInt64(Int64.max) else { return nil }
        self.index = index
        if parts.count == 2 {
            guard let sub = Int(parts[1]), sub >= 0 else { return nil }
            self.sub = sub
        }
    }

    var description: String { sub.map { "\(index).\($0)" } ?? "\(index)" }
}

struct EventPage: Sendable {
    /// All events after the position asked for, up to and including `end`.
    var events: [EventView]
    /// Where to go on: up to here nothing is missing.
    var end: EventPosition
    /// More is there already.
    var hasMore: Bool
}

extension EventPosition: Comparable {
    static func < (left: Self, right: Self) -> Bool {
        left.index != right.index ? left.index < right.index : (left.sub ?? .max) < (right.sub ?? .max)
    }
}
