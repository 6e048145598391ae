// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import Foundation
import Model
import TestSupport
import Testing

@testable import RootCommand

/// What scripts and people use of released programs is still there.
@Suite struct ReleasedCommandTests {
    @Test(arguments: Released.versions)
    func `every command and flag of a release still exists`(version: String) throws {
        let commands = HelpTests.commands(Hivemind.self, ["hivemind"])
        let helps = Dictionary(
            commands.map { ($0.path.joined(separator: "-"), Hivemind.helpMessage(for: $0.type, columns: 100)) },
            uniquingKeysWith: { first, _ in first })
        for line in try String(contentsOfFile: Released.file(version, "flags.txt"), encoding: .utf8).split(
            separator: "\n")
        {
            let words = line.split(separator: " ").map(String.init)
            let help = try #require(helps[words[0]], "the command \(words[0]) is gone")
            let flags = Set(help.split { " ,\n/<[](".contains($0) }.map(String.init))
            #expect(
                flags.isSuperset(of: words.dropFirst()),
                "\(words[0]) lacks \(Set(words.dropFirst()).subtracting(flags))")
        }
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
