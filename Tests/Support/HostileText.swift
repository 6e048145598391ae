// SPDX-License-Identifier: Apache-2.0
internal import Raft

/// Seeded texts in which combining and prepended characters hide punctuation from searches by grapheme cluster.
public enum HostileText {
    private static let pieces: [String] = [
        "\u{600}", "\u{301}", "\u{200D}", "\u{FE0F}", "\u{600}", "\u{301}", "'", "\"", "\\", "%", "$", "#", "/", "..",
        ":", " ", ",", "{", "[", "a", "é",
    ]

    /// - Parameter extra: further pieces, such as line breaks.
    public static func samples(_ count: Int, seed: UInt64 = 1, with extra: [String] = []) -> [String] {
        var random = SplitMix64(seed: seed)
        let all: [String] = pieces + extra
        return (0..<count).map { _ in
            (0..<Int.random(in: 1...8, using: &random)).map { _ in all.randomElement(using: &random) ?? "" }.joined()
        }
    }
}
