// SPDX-License-Identifier: Apache-2.0
import APIClient
import ArgumentParser
import Expectations
import Model
import TestSupport
import Testing

@testable import RootCommand

struct HelpTests {
    /// Every command of the tree with the words that reach it.
    static func commands(
        _ type: any ParsableCommand.Type, _ path: [String]
    ) -> [(path: [String], type: any ParsableCommand.Type)] {
        [(path, type)]
            + type.configuration.subcommands.flatMap { commands($0, path + [$0._commandName]) }
    }

    @Test func `the help of every verb is as reviewed`() throws {
        for (path, type) in Self.commands(Hivemind.self, ["hivemind"]) {
            let text = Hivemind.helpMessage(for: type, columns: 100)
            try expectGolden(text + "\n", "help/\(path.joined(separator: "-")).txt")
        }
    }

    @Test func `every verb has an abstract and an example`() {
        for (path, type) in Self.commands(Hivemind.self, ["hivemind"]) where type.configuration.subcommands.isEmpty {
            #expect(!type.configuration.abstract.isEmpty, "\(path)")
            #expect(type.configuration.discussion.contains("Example"), "\(path)")
        }
    }

    /// The parser also breaks a line that fills a terminal's 80 columns when another one follows. Examples are there to be copied,
    /// as long as they are.
    @Test func `a terminal of 80 columns breaks no line of prose once more`() {
        for (path, type) in Self.commands(Hivemind.self, ["hivemind"]) {
            #expect("OVERVIEW: \(type.configuration.abstract)".count <= 80, "\(path)")
            let lines = type.configuration.discussion.split(separator: "\n")
            let long = lines.filter { !$0.hasPrefix(" ") && $0.count > 79 }
            #expect(long.isEmpty, "\(path): \(long)")
        }
    }

    @Test(arguments: [["hivemind"], ["hivemind", "app"], ["hivemind", "--help"], ["hivemind", "help", "ps"]])
    func `help goes to standard output and ends with 0`(words: [String]) async {
        let result = await hivemind(Array(words.dropFirst()))
        expectEqual(result.status, 0)
        #expect(result.out.contains("USAGE: hivemind"))
        #expect(result.err.isEmpty)
    }

    @Test(arguments: [[], ["--help"], ["-h"], ["help"]] as [[String]])
    func `the top-level help fits on two screens and names every command`(words: [String]) async throws {
        let text = await hivemind(words).out
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
        #expect(lines.count <= 48 && lines.allSatisfy { $0.count <= 80 }, "\(text)")
        let first = try #require(lines.firstIndex(of: "Common commands:"))
        #expect(lines[first + 1].hasPrefix("  deploy "))
        let names = Set(text.split { " ,\n".contains($0) }.map(String.init))
        for command in Hivemind.configuration.subcommands {
            #expect(names.contains(command._commandName), "\(command._commandName)")
        }
    }

    @Test func `the full list and the dump have every command`() async {
        let list = await hivemind("help", "all").out
        let dump = await hivemind("--experimental-dump-help").out
        for command in Hivemind.configuration.subcommands {
            let name = command._commandName
            #expect(list.contains("\n  \(name)") && dump.contains("\"\(name)\""), "\(name)")
        }
        #expect(list.contains("SUBCOMMANDS:"))
    }

    @Test func `the help and the reference explain every exit code alike`() async throws {
        let help = await hivemind("--help").out
        let reference = try Repository.text("docs/reference/cli.md")
        for status in CLIExitStatus.allCases {
            #expect(help.contains("\(status.rawValue) \(status.meaning)"), "\(status)")
            #expect(reference.contains("| \(status.rawValue) | \(status.meaning)"), "\(status)")
        }
    }

    @Test(arguments: ["deploy", "stop", "start", "restart", "rollback", "rename", "rm"])
    func `the usage of a short form names it once`(verb: String) async {
        let text = await hivemind(verb, "--help").out
        #expect(["[", "<"].contains { text.contains("USAGE: hivemind \(verb) \($0)") }, "\(text)")
    }

    @Test func `version is asked with a flag without a daemon`() async {
        let result = await hivemind("--version")
        expectEqual(result.status, 0)
        expectEqual(result.out, "hivemind \(BuildInfo.version)\n")
    }

    @Test(arguments: ["bash", "zsh", "fish"])
    func `completion scripts name the verbs`(shell: String) async {
        let result = await hivemind("completion", shell)
        expectEqual(result.status, 0)
        #expect(result.out.contains("deploy"))
        // Names of volumes are asked for, as those of apps are.
        #expect(result.out.contains("---completion volume info"))
        guard shell == "fish" else { return }
        // What parses the line stands behind a question that fish asks once for each command.
        let lines = result.out.split(separator: "\n").filter { $0.contains(" -n '__hivemind_should") }
        #expect(lines.count > 1_000 && lines.allSatisfy { $0.contains(" -n '__hivemind_is_at \"hivemind") })
    }
}
