// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import Expectations
import Model
import Synchronization
import Testing

@testable import Console
@testable import RootCommand

struct PagerTests {
    private struct Shown: Sendable {
        var command: String
        var text: String
    }

    private final class Pages: Sendable { let shown = Mutex<[Shown]>([]) }

    /// With three apps: a table of four lines.
    private static func run(
        _ line: String, rows: Int = 4, isTTY: Bool = true, environment: [String: String] = ["PAGER": "more"],
        canPage: Bool = true
    ) async -> (result: RunResult, pages: [Shown]) {
        let apps = Sample.list(Sample.app("one"), Sample.app("two"), Sample.app("three"))
        let daemon = FakeDaemon().on("GET /v1/apps", .ok(apps)).on("GET /v1/apps?", .ok(apps))
        let (fake, pages) = (FakeTerminal(), Pages())
        var terminal = fake.terminal(daemon, .init(isTTY: isTTY, environment: environment))
        terminal.windowSize = { (columns: 100, rows: rows) }
        // What watches draws once.
        terminal.sleep = { _ in throw CancellationError() }
        terminal.page = { command, text in
            pages.shown.withLock { $0.append(Shown(command: command, text: String(decoding: text, as: UTF8.self))) }
            return canPage
        }
        let words = line.split(separator: " ").map(String.init)
        let status = await Terminal.$current.withValue(terminal) { await Hivemind.execute(words) }
        return (fake.result(status), pages.shown.withLock { $0 })
    }

    @Test func `what is longer than the window goes to the pager that is asked for`() async {
        let (result, pages) = await Self.run("app ls", environment: ["PAGER": "more", "HIVEMIND_PAGER": "most"])
        #expect(result.status == 0 && result.out.isEmpty, "\(result)")
        expectEqual(pages.map(\.command), ["most"])
        expectEqual(pages.first?.text.contains("three"), true)
        let help = await Self.run("app --help")
        expectEqual(help.pages.map(\.command), ["more"])
        #expect(help.result.out.isEmpty)
    }

    @Test func `what fits, goes on, or is for programs is not paged`() async {
        let runs: [(result: RunResult, pages: [Shown])] = [
            await Self.run("app ls", rows: 20), await Self.run("app ls", isTTY: false),
            await Self.run("app ls -o json"), await Self.run("app ls -w"),
            await Self.run("app ls", environment: ["PAGER": "more", "HIVEMIND_PAGER": ""]),
            await Self.run("app ls", environment: ["PAGER": "more", "TERM": "dumb"]),
            await Self.run("app ls", environment: ["PATH": "/no/such/directory"]),
        ]
        for (result, pages) in runs { #expect(pages.isEmpty && result.out.contains("three"), "\(result)") }
    }

    @Test(arguments: ["logs web", "app logs web", "job logs a", "route logs a.example"])
    func `logs are held back unless they are followed`(line: String) throws {
        let terminal = FakeTerminal().terminal(FakeDaemon(), .init(isTTY: true))
        let words = line.split(separator: " ").map(String.init)
        let (once, followed) = (try Hivemind.parseAsRoot(words), try Hivemind.parseAsRoot(words + ["--follow"]))
        #expect(Pager.isPaged(once, terminal) && !Pager.isPaged(followed, terminal))
    }

    @Test func `nothing is lost to a pager that cannot be run`() async {
        let (result, _) = await Self.run("app ls", canPage: false)
        #expect(result.status == 0 && result.out.contains("three") && result.err.contains("`more`"), "\(result)")
    }
}
