// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsDrivers
internal import HopsModel

extension MySQLConnection {
    /// Starts a read-only transaction, and rejects a statement that could have effects in spite of it.
    ///
    /// The transaction protects tables. It allows SET GLOBAL, KILL, SHUTDOWN, FLUSH, INTO OUTFILE, and stored routines
    /// that do such things. So only queries pass, and only if they call no stored or loadable function.
    public func prepareToRead(_ statement: String) throws {
        // The lexer reads bytes as UTF-8, and a server's settings can override the character set of the handshake.
        _ = try rows("SET NAMES utf8mb4")
        let mode = try rows("SELECT @@SESSION.sql_mode").first?.first ?? nil
        let tokens = SQLLexer(sqlMode: mode ?? "").tokens(of: statement)
        guard !tokens.dropLast().contains(where: { $0.isSymbol(";") }) else {
            throw HopsError(.invalid, "the text has more than one statement", hint: "run one statement at a time")
        }
        if let reason = reasonToReject(tokens) { throw needsConfirmation(reason) }
        _ = try rows("START TRANSACTION READ ONLY")
        // The server's own parser has the last word on INTO: a query that has it returns no columns.
        if firstWord(tokens).map(queryWords.contains) == true, statement.lowercased().containsBytes("into"),
            try check(statement) == 0
        {
            throw needsConfirmation("the query writes its result with INTO")
        }
        if let name = try userFunction(in: tokens) {
            throw needsConfirmation("the function `\(name)` is not built in and could change the server")
        }
    }

    /// A stored or loadable function that the statement calls, directly or through views.
    private func userFunction(in statement: [SQLToken]) throws -> String? {
        // `sys` has only functions that format values.
        let routines = "information_schema.routines WHERE routine_type <> 'PROCEDURE' AND routine_schema <> 'sys'"
        // Only administrators can read this table.
        let hasLoadable = (try? rows("SELECT 1 FROM mysql.func LIMIT 1"))?.isEmpty == false
        guard try hasLoadable || !rows("SELECT 1 FROM \(routines) LIMIT 1").isEmpty else { return nil }
        var (tokens, schemas, views) = (statement, [String](), Set<[String?]>())
        while !tokens.isEmpty {
            let called = matching(calledNames(in: tokens))
            schemas += zip(tokens, tokens.dropFirst()).filter { $1.isSymbol(".") }.map(\.0.text)
            func isVisible(_ schema: String) -> String {
                "(\(schema) = DATABASE() OR CONVERT(\(schema) USING utf8mb4) \(matching(schemas)))"
            }
            let stored = "CONVERT(routine_name USING utf8mb4) \(called) AND \(isVisible("routine_schema"))"
            let loadable = " UNION ALL SELECT name FROM mysql.func WHERE CONVERT(name USING utf8mb4) \(called)"
            let query = "SELECT routine_name FROM \(routines) AND \(stored)" + (hasLoadable ? loadable : "")
            if let name = try rows(query).first?.first { return name }
            let names = matching(tokens.filter { $0.kind != .symbol }.map(\.text))
            let used = try rows(
                """
                SELECT table_schema, view_definition FROM information_schema.views
                WHERE CONVERT(table_name USING utf8mb4) \(names) AND \(isVisible("table_schema"))
                """
            ).filter { $0.count == 2 && views.insert($0).inserted }
            schemas += used.compactMap { $0[0] }
            tokens = used.flatMap { SQLLexer(sqlMode: "").tokens(of: $0[1] ?? "") }
        }
        return nil
    }
}

/// The names before parentheses, and their qualifiers, which can be packages in MariaDB.
private func calledNames(in tokens: [SQLToken]) -> [String] {
    tokens.indices.dropFirst().filter { tokens[$0].isSymbol("(") && tokens[$0 - 1].kind != .symbol }.flatMap {
        [tokens[$0 - 1].text] + ($0 > 2 && tokens[$0 - 2].isSymbol(".") ? [tokens[$0 - 3].text] : [])
    }
}

/// An `IN` clause. The server compares the names, because it ignores their case and accents.
private func matching(_ names: [String]) -> String {
    let literals = Set(names.filter { $0.unicodeScalars.count <= 64 } + [""]).map { name in
        let digits = name.utf8.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        return "_utf8mb4 X'\(digits)' COLLATE utf8mb4_general_ci"
    }
    return "IN (\(literals.joined(separator: ", ")))"
}

private let queryWords: Set = ["select", "with", "values", "table"]
private let inspectionWords: Set = ["show", "describe", "desc", "explain", "help"]

private func firstWord(_ tokens: [SQLToken]) -> String? {
    tokens.first { !$0.isSymbol("(") }.flatMap { $0.kind == .word ? $0.text : nil }
}

private func reasonToReject(_ tokens: [SQLToken]) -> String? {
    if tokens.contains(where: { $0.kind == .executableComment }) {
        return "the server would run the statement's comment"
    }
    guard let first = firstWord(tokens), queryWords.contains(first) || inspectionWords.contains(first) else {
        let name = firstWord(tokens).map { "`\($0.prefix(40).uppercased())`" } ?? "the statement"
        return "\(name) is not SELECT, SHOW, DESCRIBE or EXPLAIN"
    }
    for (previous, token) in zip(tokens, tokens.dropFirst()) where token.kind == .word {
        // No space is needed between a number and the next word, as in `1e0INTO`.
        let isFile = ["outfile", "dumpfile"].contains(token.text) && previous.text.hasByteSuffix("into")
        if isFile || (token.text == "into" && queryWords.contains(first) && !previous.isSymbol(".")) {
            return "the query writes its result with INTO"
        }
        let pair = previous.kind == .word ? "\(previous.text) \(token.text)" : ""
        if ["for update", "for share", "share mode"].contains(pair), first != "show" { return "the query locks rows" }
    }
    return nil
}

private func needsConfirmation(_ reason: String) -> HopsError {
    HopsError(.invalid, "the session is read-only: \(reason)", hint: "add --confirm to run the statement")
}
