// SPDX-License-Identifier: Apache-2.0

/// Puts the previous random parts into the new value of a Secret's key, such as the password in a URL or in a configuration file.
///
/// Two renderings show which words are random. The words around each one show where the previous value has it.
package struct HelmSecretMerge: Sendable {
    package typealias Word = [UInt8]

    /// The number of words on each side that identify a place.
    private static let contextMax: Int = 16
    /// A random word can start like another by chance, but hardly for this many bytes.
    private static let fixedBytesMin: Int = 4

    package private(set) var value: [UInt8] = []
    /// The previous words by the new ones that they replace.
    package private(set) var kept: [Word: Word] = [:]
    /// A bcrypt hash is never kept: it has a random salt, but the password behind it may have been changed on purpose.
    package private(set) var hasNewHash: Bool = false

    /// Nil if a previous random part cannot be told from a setting.
    /// - Parameter known: what other keys have kept. A chart may use one password in several keys.
    package init?(_ new: [UInt8], twin: [UInt8], old: [UInt8], known: [Word: Word] = [:]) {
        let words: [Word] = Self.words(new), twins: [Word] = Self.words(twin), olds: [Word] = Self.words(old)
        let random: [Int] = words.count == twins.count ? words.indices.filter { words[$0] != twins[$0] } : []
        guard !random.isEmpty, random.allSatisfy({ words[$0].count > 1 && twins[$0].count > 1 }) else {
            // The random parts contain punctuation, so only the whole value can be kept.
            hasNewHash = words.contains { Self.isHash($0) }
            guard hasNewHash || Self.hasFixedBytes(of: new, twin, old) else { return nil }
            (value, kept) = hasNewHash ? (new, [:]) : (old, [new: old])
            return
        }
        let open: [Int] = random.filter { !Self.isHash(words[$0]) }
        hasNewHash = open.count < random.count
        for index in open { kept[words[index]] = known[words[index]] }
        // The value is one random word, perhaps with padding. Its previous value may have had any form.
        if open.count == 1, kept.isEmpty, !hasNewHash, words.count(where: { Self.isWordByte($0[0]) }) == 1 {
            guard Self.hasFixedEnds(of: new, twin, old) else { return nil }
            (value, kept) = (old, [new: old])
            if olds.count == words.count { kept[words[open[0]]] = olds[open[0]] }
            return
        }

        let fixed: Set<Word> = Set(words)
        let candidates: [Int] = olds.indices.filter { olds[$0].count > 1 && !fixed.contains(olds[$0]) }
        var matches: [(score: Int, new: Word, old: Word)] = []
        // Words whose place is found, although the previous value there has another form.
        var unclear: Set<Word> = []
        let wildcards: Set<Int> = Set(random)
        for index in open where kept[words[index]] == nil {
            for place in candidates {
                let left = Self.context(words, index, olds, place, step: -1, wildcards)
                let right = Self.context(words, index, olds, place, step: 1, wildcards)
                let isAlike: Bool = words[index].count == olds[place].count || Self.isPEM(olds[place])
                guard isAlike ? left.isNamed || right.isNamed : left.isNamed && right.isNamed else {
                    if left.isNamed { unclear.insert(words[index]) }
                    continue
                }
                matches.append(((left.isNamed ? 100 : 0) + 2 * left.length + right.length, words[index], olds[place]))
            }
        }
        var used: Set<Word> = Set(kept.values)
        for match in matches.sorted(by: { $0.score > $1.score }) where kept[match.new] == nil {
            guard !used.contains(match.old) else { continue }
            let isAmbiguous: Bool = matches.contains {
                $0.score == match.score && ($0.new == match.new) != ($0.old == match.old)
            }
            guard !isAmbiguous else { return nil }
            kept[match.new] = match.old
            used.insert(match.old)
        }
        for index in open {
            if let previous: Word = kept[words[index]] {
                guard Self.hasFixedEnds(of: words[index], twins[index], previous) else { return nil }
            } else if unclear.contains(words[index])
                || candidates.contains(where: { olds[$0].count == words[index].count && !used.contains(olds[$0]) })
            {
                // This may be the same password under a new name.
                return nil
            }
        }
        value = words.flatMap { kept[$0] ?? $0 }
    }

    /// Replaces the words that were kept elsewhere.
    package static func replacing(_ known: [Word: Word], in value: [UInt8]) -> [UInt8] {
        known[value] ?? words(value).flatMap { known[$0] ?? $0 }
    }

    /// Splits a text into PEM blocks, bcrypt hashes, runs of the characters of Base64 and UUIDs, and single other bytes.
    private static func words(_ bytes: [UInt8]) -> [Word] {
        var found: [Word] = []
        var rest: ArraySlice<UInt8> = bytes[...]
        while !rest.isEmpty {
            var count: Int = max(1, rest.prefix(while: isWordByte).count)
            if isHash(rest) {
                count = 60
            } else if isPEM(rest), let end = rest.firstRange(of: Array("-----END ".utf8)),
                let last = rest[end.upperBound...].firstRange(of: Array("-----".utf8))
            {
                count = last.upperBound - rest.startIndex
            }
            found.append(Array(rest.prefix(count)))
            rest = rest.dropFirst(count)
        }
        return found
    }

    private static func isWordByte(_ byte: UInt8) -> Bool {
        let scalar: Character = Character(Unicode.Scalar(byte))
        return byte < 128 && (scalar.isLetter || scalar.isNumber || "+/_-".utf8.contains(byte))
    }

    private static func isPEM(_ bytes: some Sequence<UInt8>) -> Bool { bytes.starts(with: "-----BEGIN ".utf8) }

    private static func isHash(_ bytes: some Sequence<UInt8>) -> Bool { bytes.starts(with: "$2a$".utf8) }

    /// How many words agree on one side of two places, and whether a name or the end of the text is among them.
    private static func context(
        _ words: [Word], _ index: Int, _ olds: [Word], _ place: Int, step: Int, _ wildcards: Set<Int>
    ) -> (length: Int, isNamed: Bool) {
        var isNamed: Bool = false
        for distance in 1...contextMax {
            let one: Int = index + distance * step, other: Int = place + distance * step
            guard words.indices.contains(one) || olds.indices.contains(other) else { return (contextMax, true) }
            guard words.indices.contains(one), olds.indices.contains(other),
                words[one] == olds[other] || wildcards.contains(one)
            else { return (distance - 1, isNamed) }
            if !wildcards.contains(one), isWordByte(words[one][0]) { isNamed = true }
        }
        return (contextMax, isNamed)
    }

    /// Whether `old` starts and ends like both renderings of a word such as `prod-RANDOM`.
    private static func hasFixedEnds(of new: Word, _ twin: Word, _ old: Word) -> Bool {
        // Certificates start alike, and their dates follow.
        if isPEM(new) { return true }
        func hasStart(_ new: [UInt8], _ twin: [UInt8], _ old: [UInt8]) -> Bool {
            let common: [UInt8] = zip(new, twin).prefix { $0.0 == $0.1 }.map { $0.0 }
            if let end = common.lastIndex(where: { "/_-".utf8.contains($0) }), end >= 2 {
                return old.starts(with: common[...end])
            }
            return common.count < fixedBytesMin || old.starts(with: common.dropLast())
        }
        return hasStart(new, twin, old) && hasStart(new.reversed(), twin.reversed(), old.reversed())
    }

    /// Whether `old` has every longer run of bytes in which both renderings agree.
    private static func hasFixedBytes(of new: [UInt8], _ twin: [UInt8], _ old: [UInt8]) -> Bool {
        let common: Int = min(new.count, twin.count)
        return (0..<common).split(whereSeparator: { new[$0] != twin[$0] }).allSatisfy { run in
            // The bytes beside a random part may agree by chance.
            let certain = run.dropFirst(run.first == 0 ? 0 : 1).dropLast(run.last == common - 1 ? 0 : 1)
            return run.count < fixedBytesMin || old.count == new.count && certain.allSatisfy { old[$0] == new[$0] }
        }
    }
}
