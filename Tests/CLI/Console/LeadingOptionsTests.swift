// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

@testable import RootCommand

/// `hivemind --socket PATH ps`, as `docker -H … ps`.
struct LeadingOptionsTests {
    @Test(arguments: [
        "--socket /s ps", "--socket=/s ps", "ps --socket /s", "--socket /s container ls",
    ])
    func `the socket stands before the verb or behind it`(line: String) async {
        let fake = FakeTerminal()
        _ = await hivemind(line.split(separator: " ").map { String($0) }, fake: fake)
        expectEqual(Set(fake.sockets), ["/s"], "\(line)")
    }

    @Test func `a context before the verb is looked for, not taken for a command`() async throws {
        try await withTemporaryDirectory("contexts") { directory in
            let options = FakeTerminal.Options(environment: ["HIVEMIND_CONFIG_DIR": directory.path])
            let result = await hivemind("--context", "none", "ps", options: options)
            #expect(result.status == 6 && result.err.contains("context `none` does not exist"), "\(result)")
        }
    }

    @Test(arguments: [
        ("--socket /s exec web -- ls --socket x", "exec --socket /s web -- ls --socket x"),
        ("--context a --socket /s app ls -q", "app ls --context a --socket /s -q"),
        ("--context a app", "app"), ("--context a delpoy web", "delpoy web"), ("--context a --help", "--help"),
        ("--context a", "--context a"), ("--socket", "--socket"), ("ps --context a", "ps --context a"),
    ])
    func `they go behind the words of the verb, and of no program that it runs`(line: String, meaning: String) {
        let leading = LeadingOptions(line.split(separator: " ").map { String($0) })
        let count = UsageError.verb(leading.rest, root: Hivemind.self)?.words
        expectEqual(leading.moved(into: leading.rest, verbWords: count).joined(separator: " "), meaning)
    }

    @Test func `without a command behind them they say so`() async {
        let result = await hivemind("--socket", "ps")
        #expect(result.status == 2 && result.err.contains("missing command after `--socket`"), "\(result)")
    }
}
