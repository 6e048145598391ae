// SPDX-License-Identifier: Apache-2.0
import BaseText
import TestSupport

/// The rules that generate inputs. Grammars/common.txt describes their syntax.
struct Grammar: Sendable {
    enum Symbol: Sendable {
        case bytes([UInt8])
        /// A number that no other place of the input has.
        case counter
        /// `mark` is the byte after the rule's name: `?`, `*`, `+`, `,` or `>`.
        case rule(String, mark: UInt8)
    }

    private(set) var rules: [String: [[Symbol]]] = [:]

    static func load() throws -> Grammar { try Grammar(text() + ComposeRules.lines().joined(separator: "\n")) }

    static func text() throws -> String {
        let names: [String] = [
            "common", "api", "compose", "containers", "docker", "features", "hops", "replies", "requests", "uploads",
        ]
        return try names.map { try Repository.text("Tests/Fuzz/Grammars/\($0).txt") }.joined()
    }

    private init(_ text: String) throws {
        for line in text.replacingBytes("\n    ", with: " ").splitBytes(at: "\n") where !line.hasPrefix("#") {
            let words: [String] = line.splitBytes(at: " ", maxSplits: 2)
            guard words.count == 3, words[1] == "=", rules[words[0]] == nil else {
                throw TestFailure("the rule is malformed or defined twice: \(line)")
            }
            rules[words[0]] = words[2].replacingBytes(" | ", with: "\n").splitBytes(at: "\n").map(Self.symbols)
        }
        for case .rule(let name, _) in rules.values.joined().joined() where rules[name] == nil {
            throw TestFailure("there is no rule <\(name)>")
        }
    }

    private static func symbols(_ text: String) -> [Symbol] {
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
            } else {
                symbols.append(word == "id" ? .counter : .rule(word, mark: mark))
            }
            symbols.append(.bytes(Array(bytes[(end + 1)...])))
        }
        return symbols
    }
}
