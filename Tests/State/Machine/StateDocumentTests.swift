// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Store
import TestSupport
import Testing

@Suite struct StateDocumentTests {
    @Test func `the reference lists the columns of every table, in order, and no others`() async throws {
        let fixture = try StateFixture()
        try fixture.rise()
        let state = fixture.state
        let columns = try await state.query(
            """
            SELECT m.name, c.name FROM sqlite_master m, pragma_table_info(m.name) c
            WHERE m.type = 'table' ORDER BY m.name, c.cid
            """)
        let expected = columns.rows.map { row in
            row.map { if case .text(let text) = $0 { text } else { "?" } }.joined(separator: ".")
        }
        let text = try Repository.text("docs/reference/state.md")
        var table = ""
        var listed: [String: [String]] = [:]
        for line in text.split(separator: "\n") {
            if line.hasPrefix("### ") { table = String(line.dropFirst(4)) }
            // A line of columns is a single code span.
            let span = String(line.dropFirst().prefix { $0 != "`" })
            guard String(line) == "`\(span)`" else { continue }
            for column in span.split(whereSeparator: { $0 == "," || $0 == " " }) {
                listed[table, default: []].append("\(table).\(column)")
            }
        }
        var named: [String] = []
        for name in listed.keys.sorted() { named += listed[name, default: []] }
        expectEqual(named, expected)
    }
}
