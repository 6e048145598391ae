// SPDX-License-Identifier: Apache-2.0

/// The word that was probably meant.
public enum Suggestion {
    /// - Returns: the nearest of the words, when it is near enough to be no guess.
    /// - Complexity: O(words × length²); for a mistake, not for a loop.
    @inline(never) public static func nearest(to word: String, among words: [String]) -> String? {
        let typed = Array(word.lowercased().replacing("-", with: "_").utf8.prefix(64))
        let distanceMax = typed.count < 4 ? 1 : typed.count < 8 ? 2 : 3
        var best: (word: String, distance: Int)?
        for candidate in words {
            let distance = distance(typed, Array(candidate.utf8))
            if distance <= distanceMax, distance < best?.distance ?? .max { best = (candidate, distance) }
        }
        return best?.word
    }

    /// Letters to add, take away, change or swap.
    private static func distance(_ one: [UInt8], _ other: [UInt8]) -> Int {
        guard !one.isEmpty, !other.isEmpty else { return max(one.count, other.count) }
        var before: [Int] = []
        var last = Array(0...other.count)
        for row in 1...one.count {
            var current = [row]
            for column in 1...other.count {
                let changed = last[column - 1] + (one[row - 1] == other[column - 1] ? 0 : 1)
                var least = min(changed, last[column] + 1, current[column - 1] + 1)
                if row > 1, column > 1, one[row - 1] == other[column - 2], one[row - 2] == other[column - 1] {
                    least = min(least, before[column - 2] + 1)
                }
                current.append(least)
            }
            (before, last) = (last, current)
        }
        return last[other.count]
    }
}
