// SPDX-License-Identifier: Apache-2.0

/// Which files of a model are wanted, by patterns as shells have them; `*` also stands for slashes.
public struct FileSelection: Hashable, Sendable {
    private static let patternsMax = 100

    /// Empty: all.
    public var include: [String]
    public var exclude: [String]

    /// - Throws: `badRequest` for patterns that are too many, too long or empty.
    public init(include: [String] = [], exclude: [String] = []) throws(Problem) {
        let all = include + exclude
        guard all.count <= Self.patternsMax, all.filter({ $0.contains("*") }).joined().utf8.count <= 4_096,
            all.allSatisfy({ (1...WeightsFile.pathBytesMax).contains($0.utf8.count) })
        else {
            throw Problem(
                .badRequest,
                "too many file patterns (the maximum is \(Self.patternsMax)), or a pattern is empty or too "
                    + "long",
                hint: "use patterns such as '*.safetensors'")
        }
        self.include = include
        self.exclude = exclude
    }

    public func contains(_ path: String) -> Bool {
        (include.isEmpty || include.contains { Self.matches($0, path) })
            && !exclude.contains { Self.matches($0, path) }
    }

    /// `*` any text, `?` one character, `[ab]`, `[a-c]` and `[!a]` one of some; a pattern that ends with a slash is all below it.
    /// - Complexity: O(pattern · path), whatever the pattern is.
    static func matches(_ pattern: String, _ path: String) -> Bool {
        let pattern = Array(pattern.hasSuffix("/") ? pattern + "*" : pattern)
        let path = Array(path)
        var (place, next) = (0, 0)
        /// The last `*`, and up to where it reaches.
        var star: (place: Int, end: Int)?
        while next < path.count {
            if place < pattern.count, pattern[place] == "*" {
                star = (place, next)
                place += 1
            } else if let after = step(pattern, place, path[next]) {
                place = after
                next += 1
            } else if let last = star {
                star = (last.place, last.end + 1)
                (place, next) = (last.place + 1, last.end + 1)
            } else {
                return false
            }
        }
        return pattern[place...].allSatisfy { $0 == "*" }
    }

    /// - Returns: where the pattern goes on; nil when this is not the character it wants.
    private static func step(_ pattern: [Character], _ place: Int, _ character: Character) -> Int? {
        guard place < pattern.count else { return nil }
        if pattern[place] == "?" { return place + 1 }
        // A bracket that is never closed stands for itself, and one right after the first belongs to the set.
        guard pattern[place] == "[", place + 2 < pattern.count else {
            return pattern[place] == character ? place + 1 : nil
        }
        let isNegated = pattern[place + 1] == "!"
        let first = place + (isNegated ? 2 : 1)
        guard first + 1 < pattern.count, let end = pattern[(first + 1)...].firstIndex(of: "]") else {
            return pattern[place] == character ? place + 1 : nil
        }
        var (index, isIn) = (first, false)
        while index < end {
            if index + 2 < end, pattern[index + 1] == "-" {
                isIn = isIn || (pattern[index] <= character && character <= pattern[index + 2])
                index += 3
            } else {
                isIn = isIn || pattern[index] == character
                index += 1
            }
        }
        return isIn != isNegated ? end + 1 : nil
    }
}
