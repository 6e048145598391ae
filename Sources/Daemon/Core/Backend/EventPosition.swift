// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// A place in the stream of events.
package struct EventPosition: Hashable, Sendable, CustomStringConvertible {
    package var index: UInt64
    /// Last event of the entry that was seen; nil when all were.
    package var sub: Int?

    package init(index: UInt64, sub: Int? = nil) {
        self.index = index
        self.sub = sub
    }

    /// `57` or `57.2`, as the stream writes its ids.
    package init?(_ text: String) {
        let parts = text.parts(between: ".", maxSplits: 1)
        guard let index = UInt64(parts[0]), index <= UInt64(Int64.max) else { return nil }
        self.index = index
        if parts.count == 2 {
            guard let sub = Int(parts[1]), sub >= 0 else { return nil }
            self.sub = sub
        }
    }

    package var description: String { sub.map { "\(index).\($0)" } ?? "\(index)" }
}

extension EventPosition: Comparable {
    package static func < (left: Self, right: Self) -> Bool {
        left.index != right.index ? left.index < right.index : (left.sub ?? .max) < (right.sub ?? .max)
    }
}
