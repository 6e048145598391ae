// SPDX-License-Identifier: Apache-2.0
import BaseText
import TestSupport

/// The rules that generate inputs. Grammars/common.txt describes their syntax.
package struct Grammar: Sendable {
    enum Symbol: Sendable {
        case bytes([UInt8])
        /// A number that no other place of the input has.
        case counter
        /// `mark` is the byte after the rule's name: `?`, `*`, `+`, `,` or `>`.
        case rule(Int, mark: UInt8)
    }

    /// The choices of each rule, by its number.
    let rules: [[[Symbol]]]
    let numbers: [String: Int]

    package static func text() throws -> String {
        let names: [String] = [
            "common", "api", "compose", "containers", "docker", "features", "hops", "replies", "requests", "uploads",
        ]
        return try names.map { try Repository.text("Tests/Fuzz/Grammars/\($0).txt") }.joined()
    }

    package init(_ text: String) throws {
        var numbers: [String: Int] = [:]
        var choices: [[String]] = []
        for line in text.replacingBytes("\n    ", with: " ").splitBytes(at: "\n") where !line.hasPrefix("#") {
            let words: [String] = line.splitBytes(at: " ", maxSplits: 2)
            guard words.count == 3, words[1] == "=", numbers[words[0]] == nil else {
                throw TestFailure("the rule is malformed or defined twice: \(line)")
            }
            numbers[words[0]] = choices.count
            choices.append(words[2].replacingBytes(" | ", with: "\n").splitBytes(at: "\n"))
        }
        self.numbers = numbers
        rules = try choices.map { try $0.map { try Self.symbols($0, numbers) } }
    }

    private static func symbols(_ text: String, _ numbers: [String: Int]) throws -> [Symbol] {
        let pieces: [String] = text.splitBytes(at: "<", omittingEmpty: false)
        var symbols: [Symbol] = [.bytes(Array(pieces[0].utf8))]
        for piece in pieces.dropFirst() {
            let bytes: [UInt8] = Array(piece.utf8)
            let name: [UInt8] = Array(bytes.prefix { (97...122).contains($0) || (48...57).contains($0) || $0 == 45 })
            let after: ArraySlice<UInt8> = bytes.dropFirst(name.count)
            guard !name.isEmpty, let mark = after.first, let end = after.prefix(2).firstIndex(of: 62),
                "?*+,>".utf8.contains(mark)
            else {
                symbols.append(.bytes([60] + bytes))
                continue
            }
            let word: String = String(decoding: name, as: UTF8.self)
            if word.hasPrefix("0x") {
                let pairs: [String] = stride(from: 2, to: name.count, by: 2).map {
                    String(decoding: name[$0...].prefix(2), as: UTF8.self)
                }
                symbols.append(.bytes(pairs.compactMap { UInt8($0, radix: 16) }))
            } else if word == "id" {
                symbols.append(.counter)
            } else {
                guard let number = numbers[word] else { throw TestFailure("there is no rule <\(word)>") }
                symbols.append(.rule(number, mark: mark))
            }
            symbols.append(.bytes(Array(bytes[(end + 1)...])))
        }
        return symbols
    }
}
