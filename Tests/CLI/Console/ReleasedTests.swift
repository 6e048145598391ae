// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import DaemonVerbs
import Expectations
import Foundation
import Model
import TestSupport
import Testing

@testable import RootCommand

/// What scripts and people use of released programs is still there.
@Suite struct ReleasedCommandTests {
    @Test(arguments: Released.versions)
    func `every command and flag of a release still exists`(version: String) throws {
        for line in try Self.lines(version, "flags.txt") {
            // The file joins the words of a command with dashes, which also occur inside words.
            let spellings: [[String]] = line[0].split(separator: "-").dropFirst().reduce([[]]) { found, part in
                found.map { $0 + [String(part)] }
                    + found.compactMap { words in words.last.map { words.dropLast() + ["\($0)-\(part)"] } }
            }
            let words = try #require(spellings.first { Self.command($0) != nil }, "the command \(line[0]) is gone")
            let command = try #require(Self.command(words))
            let help = Hivemind.helpMessage(for: command.type, columns: 100)
            let flags = Set(help.split { " ,\n/<[](".contains($0) }.map(String.init))
            let wanted = Set(OldSpellings.renamingFlags(Array(line.dropFirst()), of: command.name))
            #expect(flags.isSuperset(of: wanted), "\(line[0]) lacks \(wanted.subtracting(flags))")
        }
    }

    @Test(arguments: Released.versions(with: "spellings.txt"))
    func `every alias and flag of a release still reaches the same verb, and takes a value if it did`(version: String)
        throws
    {
        for line in try Self.lines(version, "spellings.txt") {
            let path = line.prefix { !$0.hasPrefix("-") }
            let spellings: [[String]] = path.reduce([[]]) { found, names in
                names.split(separator: "|").flatMap { name in found.map { $0 + [String(name)] } }
            }
            let verb = try #require(Self.command(spellings[0]), "\(path) is gone")
            for words in spellings.dropFirst() {
                expectEqual(Self.command(words)?.name, verb.name, "\(words)")
                expectEqual(Self.command(words)?.flags, verb.flags, "\(words)")
            }
            let flags = VerbFlags(verb.type)
            for old in line.dropFirst(path.count) {
                let flag = OldSpellings.renamingFlags([old.replacing("=", with: "")], of: verb.name)[0]
                expectEqual(flags.takesValue[flag], old.hasSuffix("="), "\(path) \(old)")
            }
        }
    }

    private static func lines(_ version: String, _ file: String) throws -> [[String]] {
        try String(contentsOfFile: Released.file(version, file), encoding: .utf8).split(separator: "\n").map {
            $0.split(separator: " ").map(String.init)
        }
    }

    /// Today's command for the words, and the flags that they imply.
    private static func command(_ old: [String]) -> (name: String, type: any ParsableCommand.Type, flags: [String])? {
        let words = OldSpellings.renamingCommand(old)
        var (names, type): ([String], any ParsableCommand.Type) = ([], Hivemind.self)
        for word in words where !word.hasPrefix("-") {
            let next = type.configuration.subcommands.first {
                $0._commandName == word || $0.configuration.aliases.contains(word)
            }
            guard let next else { return nil }
            (names, type) = (names + [next._commandName], next)
        }
        return (names.joined(separator: " "), type, words.filter { $0.hasPrefix("-") })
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
