// SPDX-License-Identifier: Apache-2.0
import APIClient
import ArgumentParser
import Expectations
import Model
import Synchronization
import Testing

@testable import Console
@testable import DaemonSupport
@testable import DaemonTools
@testable import DaemonVerbs
@testable import RootCommand

struct DaemonProgramTests {
    /// The verbs below a command, by their words.
    private static func verbs(
        of command: any ParsableCommand.Type, at path: [String] = []
    ) -> [[String]: any ParsableCommand.Type] {
        let below = command.configuration.subcommands
        guard !below.isEmpty else { return [path: command] }
        var found: [[String]: any ParsableCommand.Type] = [:]
        for next in below { found.merge(verbs(of: next, at: path + [next._commandName])) { first, _ in first } }
        return found
    }

    /// Runs `hivemind` and returns the arguments that it would pass to `hivemindd`.
    private func passedOn(_ words: String...) async -> (arguments: [String]?, status: Int32) {
        let passed = Mutex<[String]?>(nil)
        var terminal = FakeTerminal().terminal(FakeDaemon(), FakeTerminal.Options())
        terminal.execDaemonProgram = { arguments in passed.withLock { $0 = arguments } }
        let status = await Terminal.$current.withValue(terminal) { await Hivemind.execute(words) }
        return (passed.withLock { $0 }, status)
    }

    private func hivemindd(_ words: String...) async -> RunResult {
        let fake = FakeTerminal()
        let terminal = fake.terminal(FakeDaemon(), FakeTerminal.Options())
        return fake.result(await Terminal.$current.withValue(terminal) { await Hivemindd.execute(words) })
    }

    @Test func `hivemindd implements every daemon verb under the same words`() {
        let declared = Self.verbs(of: Hivemind.self).filter { $0.value is any DaemonVerb.Type }
        let offered = Self.verbs(of: Hivemindd.self)
        expectEqual(declared.mapValues { ObjectIdentifier($0) }, offered.mapValues { ObjectIdentifier($0) })
        for (words, verb) in offered {
            let isImplemented = verb is any DaemonTool.Type
            #expect(isImplemented, "\(words)")
        }
    }

    @Test func `arguments are passed on in the form that hivemindd parses`() async {
        await expectEqual(passedOn("daemon", "--ipv6").arguments, ["daemon", "--ipv6"])
        await expectEqual(passedOn("--socket", "/s", "daemon").arguments, ["daemon", "--socket", "/s"])
        await expectEqual(
            passedOn("cluster", "recover", "--json").arguments, ["cluster", "recover", "--output", "json"])
    }

    @Test func `help and usage errors do not need hivemindd`() async {
        let help = await passedOn("daemon", "--help")
        expectEqual(help.arguments, nil)
        expectEqual(help.status, 0)
        let wrong = await passedOn("admin", "log", "inspect", "--records", "many")
        expectEqual(wrong.arguments, nil)
        expectEqual(wrong.status, 2)
    }

    @Test func `hivemindd prints its version and help and rejects client verbs`() async {
        await expectEqual(hivemindd("--version").out, "hivemindd \(BuildInfo.version)\n")
        for result in [await hivemindd(), await hivemindd("--help")] {
            #expect(result.status == 0 && result.out.contains("USAGE: hivemindd"), "\(result)")
        }
        let wrong = await hivemindd("ps")
        #expect(wrong.status == 2 && wrong.err.contains("hint: run `hivemindd --help`"), "\(wrong)")
    }

    @Test func `the client and the daemon have the same default socket`() {
        expectEqual(Target.defaultSocket, DaemonConfiguration.standardSocketPath)
    }
}
