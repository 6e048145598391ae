// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import Expectations
import Foundation
import Model
import TestSupport
import Testing

@testable import RootCommand

/// What scripts and people use of released programs is still there.
@Suite struct ReleasedCommandTests {
    @Test func `every alias and flag of the last release reaches the same verb, and takes a value if it did`() throws {
        let file: String = Released.file(try #require(Released.versions.last), "spellings.txt")
        for text in try String(contentsOfFile: file, encoding: .utf8).split(separator: "\n") {
            let line: [String] = text.split(separator: " ").map(String.init)
            let path = line.prefix { !$0.hasPrefix("-") }
            let spellings: [[String]] = path.reduce([[]]) { found, names in
                names.split(separator: "|").flatMap { name in found.map { $0 + [String(name)] } }
            }
            let verb = try #require(Self.command(spellings[0]), "\(path) is gone")
            for words in spellings.dropFirst() {
                expectEqual(Self.command(words)?.name, verb.name, "\(words)")
            }
            let flags = VerbFlags(verb.type)
            for old in line.dropFirst(path.count) {
                let flag = old.replacing("=", with: "")
                expectEqual(flags.takesValue[flag], old.hasSuffix("="), "\(path) \(old)")
            }
        }
    }

    private static func command(_ words: [String]) -> (name: String, type: any ParsableCommand.Type)? {
        var (names, type): ([String], any ParsableCommand.Type) = ([], Hivemind.self)
        for word in words {
            let next = type.configuration.subcommands.first {
                $0._commandName == word || $0.configuration.aliases.contains(word)
            }
            guard let next else { return nil }
            (names, type) = (names + [next._commandName], next)
        }
        return (names.joined(separator: " "), type)
    }

    @Test(arguments: Released.versions)
    func `contexts of a release are read`(version: String) async throws {
        try await Released.withData(of: version) { directory in
            let environment = ["HIVEMIND_CONFIG_DIR": directory.file(".config/hivemind")]
            let shown = await hivemind("context", "ls", "-o", "json", options: .init(environment: environment))
            #expect(shown.status == 0 && shown.out.contains("198.18.0.1:4483"), "\(shown)")
        }
    }
}
