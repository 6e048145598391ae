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
    private var newest: Int = 0

    /// - Parameter label: the row's first cell that is not empty.
    mutating func add(label: Bytes, row: Int) {
        count += 1
        // The first letters rule out most rows without an allocation.
        let start = Bytes(start: label.start, count: min(label.count, 3))
        guard
            start.spells("tot") || start.spells("sum") || start.spells("sub") || start.spells("ges")
                || start.spells("gra")
        else { return }
        let separator = label.buffer.first { !isLetter($0) } ?? 32
        guard separator == 32 || separator == 58 else { return }
        let words = Self.words(in: label.excerpt)
        guard [1, 2].contains(where: { Self.words.contains(words.prefix($0).joined(separator: " ")) }) else { return }
        // Beyond the limit, only the newest row is kept, because it may be the last.
        if candidates.count > 1000 { candidates[newest] = nil }
        (candidates[count], newest) = (Choice.Sighting(row: row, text: label.excerpt), count)
    }

    /// A label that only the last row has is enough. Any other total has the sum of its section or of all other rows.
    /// - Parameter numbers: the numeric columns of `table`, without keys.
    func first(in table: String, numbers: [String], _ engine: Engine) throws -> Choice.Sighting? {
        if let last = candidates[count], Self.words.contains(Self.words(in: last.text).joined(separator: " ")),
            candidates.values.count(where: { $0.text == last.text }) == 1
        {
            return last
        }
        guard !candidates.isEmpty, !numbers.isEmpty else { return nil }
        let ends = candidates.keys.map { String($0) }.joined(separator: ", ")
        let matches = numbers.map { $0 + "::DOUBLE" }.map { value in
            let (all, own) = ("sum(\(value))", "sum(\(value)) FILTER (is_total)")
            let parts = "count(*) FILTER (NOT is_total AND \(value) != 0)"
            return "\(parts) > 1 AND abs(\(all) / \(own) - 2) < 1e-4 "
                + "OR sum(\(parts)) OVER () > 1 AND abs(sum(\(all)) OVER () / \(own) - 2) < 1e-4"
        }
        let query = """
            SELECT max(n) AS number FROM (SELECT *, n IS NOT DISTINCT FROM section AS is_total
                FROM (SELECT *, row_number() OVER () AS n FROM \(table))
                ASOF LEFT JOIN (SELECT unnest([\(ends)]) AS section) ON n <= section)
            GROUP BY section QUALIFY \(matches.joined(separator: " OR ")) ORDER BY 1
            """
        let totals = try engine.run(query).compactMap { $0["number"]?.integer }.map { Int($0) }
        // Of many rows with a name such as "Total Wine", a few have a sum by chance.
        let isChance = totals.count * 4 < candidates.count
        return totals.first { !isChance || $0 == count }.flatMap { candidates[$0] }
    }

    private static func words(in label: String) -> [Substring] {
        label.lowercased().split { $0 == " " || $0 == ":" }
    }
}
