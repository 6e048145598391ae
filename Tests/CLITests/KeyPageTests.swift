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
        # Keys of Compose files

        What becomes of each key of a service. `hivemind app check` says it of your file, with lines. *weighed* depends on the value: what
        cannot be done is refused, and said. Made from the code; `version` and keys that begin with `x-` say nothing, but for `x-hivemind`.

        | key | verdict | |
        |---|---|---|

        """

    @Test func `the page of keys is as the program acts`() throws {
        let rows = Project.Service.everyKey.sorted().map { key in
            guard let entry = KeyTable.service[key] else { return "| `\(key)` | weighed | |\n" }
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
