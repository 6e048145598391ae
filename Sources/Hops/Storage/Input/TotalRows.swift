// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// Finds the totals that spreadsheets and reports add to a table.
struct TotalRows {
    private static let words: Set<String> = [
        "total", "totals", "totale", "totaal", "sum", "summe", "subtotal", "grand total", "gesamt", "gesamtergebnis",
    ]

    private var count: Int = 0
    /// The rows whose label could mean a total, by their number among the data rows.
    private var candidates: [Int: Choice.Sighting] = [:]

    /// - Parameter label: the row's first cell that is not empty.
    mutating func add(label: Bytes, row: Int) {
        count += 1
        // The initial rules out most rows without an allocation.
        guard label.count >= 3, candidates.count < 1000, "tsg".utf8.contains(label.start[0] | 32) else { return }
        let words = Self.words(in: label.excerpt)
        guard [1, 2].contains(where: { Self.words.contains(words.prefix($0).joined(separator: " ")) }) else { return }
        candidates[count] = Choice.Sighting(row: row, text: label.excerpt)
    }

    /// The label is enough in the last row. Any other total has the sum of its section or of the whole table.
    /// - Parameter numbers: the numeric columns of `table`.
    func first(in table: String, numbers: [String], _ engine: Engine) throws -> Choice.Sighting? {
        if let last = candidates[count], Self.words.contains(Self.words(in: last.text).joined(separator: " ")) {
            return last
        }
        guard !candidates.isEmpty, !numbers.isEmpty else { return nil }
        let isTotal = "n IN (\(candidates.keys.map { String($0) }.joined(separator: ", ")))"
        let matches = ["PARTITION BY section", ""].flatMap { rows in
            numbers.map { name in
                let parts = "FILTER (NOT is_total AND \(name) != 0) OVER (\(rows))"
                return "count(*) \(parts) > 1 AND abs(sum(\(name)::DOUBLE) \(parts) / \(name) - 1) < 1e-6"
            }
        }
        let query = """
            SELECT n FROM (SELECT *, count(*) FILTER (is_total) OVER (ORDER BY n DESC) AS section
                FROM (SELECT *, \(isTotal) AS is_total FROM (SELECT *, row_number() OVER () AS n FROM \(table))))
            QUALIFY is_total AND (\(matches.joined(separator: " OR "))) ORDER BY n LIMIT 1
            """
        return try engine.run(query).first?["n"]?.integer.flatMap { candidates[Int($0)] }
    }

    private static func words(in label: String) -> [Substring] {
        label.lowercased().split { $0 == " " || $0 == ":" }
    }
}
