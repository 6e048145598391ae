// SPDX-License-Identifier: Apache-2.0
import APIClient
import Compose
import FoundationEssentials
import TestSupport
import Testing

@testable import Projects

/// Pages of the reference say what the program does: every key of Compose files, every exit code.
@Suite struct KeyPageTests {
    private static let head = """
        # Compose file reference

        This table, generated from the code, shows how Hivemind supports each key of a service in a Docker Compose file. `hivemind app check`
        reports the same for your file, with line numbers. `version` and keys that start with `x-` have no effect, except [`x-hivemind`](compose-extensions.md).

        - *honoured*: supported.
        - *changed*: accepted, but behaves differently than in Docker Compose.
        - *ignored*: accepted, but has no effect.
        - *refused*: not supported; nothing is deployed.
        - *depends on the value*: supported for some values. `hivemind app check` reports the verdict for yours.

        | key | verdict | notes |
        |---|---|---|

        """

    @Test func `the page of keys is as the program acts`() throws {
        let rows = Project.Service.everyKey.sorted().map { key in
            guard let entry = KeyTable.service[key] else { return "| `\(key)` | depends on the value | |\n" }
            return "| `\(key)` | \(entry.verdict.rawValue) | \(entry.message) |\n"
        }
        try expectGolden(Self.head + rows.joined(), "../../../docs/reference/compose.md")
    }

    @Test func `every exit code has its row`() throws {
        let text = try Repository.text("docs/reference/cli.md")
        let table = text.split(separator: "## ").first { $0.hasPrefix("Exit codes") } ?? ""
        for status in CLIExitStatus.allCases { #expect(table.contains("\n| \(status.rawValue) | "), "\(status)") }
    }
}
