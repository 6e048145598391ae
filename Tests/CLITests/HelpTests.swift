// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import Model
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
        #expect(result.status == 0)
        #expect(result.out.contains("USAGE: hivemind"))
        #expect(result.err.isEmpty)
    }

    @Test(arguments: ["deploy", "stop", "start", "restart", "rollback", "rename", "rm"])
    func `the usage of a short form names it once`(verb: String) async {
        let text = await hivemind(verb, "--help").out
        #expect(["[", "<"].contains { text.contains("USAGE: hivemind \(verb) \($0)") }, "\(text)")
    }

    @Test func `version is asked with a flag without a daemon`() async {
        let result = await hivemind("--version")
        #expect(result.status == 0)
        #expect(result.out == "hivemind \(BuildInfo.version)\n")
    }

    @Test(arguments: ["bash", "zsh", "fish"])
    func `completion scripts name the verbs`(shell: String) async {
        let result = await hivemind("completion", shell)
        #expect(result.status == 0)
        #expect(result.out.contains("deploy"))
        // Names of volumes are asked for, as those of apps are.
        #expect(result.out.contains("---completion volume info"))
        guard shell == "fish" else { return }
        // What parses the line stands behind a question that fish asks once for each command.
        let lines = result.out.split(separator: "\n").filter { $0.contains(" -n '__hivemind_should") }
        #expect(lines.count > 1_000 && lines.allSatisfy { $0.contains(" -n '__hivemind_is_at \"hivemind") })
    }
}
