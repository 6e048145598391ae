// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Testing

@testable import Console
@testable import MonitoringCommands

@Suite struct WhyTests {
    private static let command = "hivemind logs shop/api --previous --namespace a-team-with-a-long-name"

    private func crash(log: [String]) -> WhyView {
        let reason = Reason(.crashLoop, "exited with code 1", hint: "for the full log, run: \(Self.command)")
        var finding = Finding(reason, .cluster, about: "service api")
        (finding.replicas, finding.taskName, finding.log) = (3, "shop/api.1", log)
        var view = WhyView(
            kind: "app", name: "shop", answer: "app `shop` is degraded; exited with code 1", items: [],
            summary: "app `shop` is degraded")
        view.findings = [finding]
        return view
    }

    @Test func `a crash is printed once, with its replicas, its log and its fix`() async {
        let daemon = FakeDaemon().on("GET /v1/why/app/shop", .ok(crash(log: ["starting", "  no database"])))
        let result = await hivemind("why", "shop", daemon: daemon)
        let expected = """
            app `shop` is degraded

            service api (3 replicas): exited with code 1
              Last log lines of shop/api.1:
                starting
                  no database
              Fix: for the full log, run:
                   \(Self.command)

            """
        #expect(result.status == 0 && result.out == expected, "\(result)")
    }

    @Test(arguments: [nil, 40, 120] as [Int?])
    func `long lines and wide characters fit the width, and commands stay whole`(width: Int?) {
        let log: [String] = [String(repeating: "x", count: 400), String(repeating: "語🐝e\u{301}", count: 70)]
        var view = crash(log: log)
        view.causes?[0].reason.message = String(repeating: "many words ", count: 40) + log[1]
        let text = WhyText.rendered(view, Style(width: width))
        for line in text.split(separator: "\n") where !line.hasSuffix("       \(Self.command)") {
            #expect(String(line).displayWidth <= width ?? 80, "\(line)")
        }
        #expect(text.contains(Self.command))
        let joined: String = text.filter { !$0.isWhitespace }
        #expect(joined.contains(log[0] + log[1]))
    }

    @Test func `control characters in a log do not reach the terminal`() {
        let text = WhyText.rendered(crash(log: ["\u{1B}[1;31mred\u{1B}[0m\ta\rb\u{1B}[2J\u{7}\u{9B}\u{1B}["]), .plain)
        #expect(text.contains("\n    red a b?[2J???[\n"), "\(text)")
    }

    @Test func `text in backticks stays on one line, unless they are unbalanced`() {
        expectEqual("run `hivemind node ls` now".wrapped(to: 10), ["run", "`hivemind node ls`", "now"])
        expectEqual("a `b c d".wrapped(to: 4), ["a `b", "c d"])
        expectEqual("hivemind a b, or sudo c".wrapped(to: 9, hasCommands: true), ["hivemind a b,", "or sudo c"])
    }

    @Test func `without a finding it says what was checked, and names other objects of that name`() {
        let report = FindingReport(findings: [], checked: ["tasks", "logs"], unchecked: ["node `b` (no answer)"])
        var view = WhyView(kind: "app", name: "web", answer: "runs", report)
        view.namesakes = [Finding.Object("volume", name: "web")]
        let expected = """
            runs
            No problem found. Checked: tasks, logs.
            Not checked: node `b` (no answer).
            A volume has the same name: `hivemind why volume web`

            """
        expectEqual(WhyText.rendered(view, .plain), expected)
    }

    @Test func `the fix of a long finding comes before its evidence, and a guess is marked`() {
        let finding = Finding(
            "full", .node("a"), "is full", evidence: Array(repeating: "fact", count: 9), fix: "free space",
            command: "hivemind system prune", guess: true)
        let lines: [String] = Array(WhyText.lines(of: finding, .plain).prefix(4))
        expectEqual(
            lines, ["node a (a guess): is full", "  Fix: free space:", "       hivemind system prune", "  fact"])
    }
}
