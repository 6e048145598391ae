// SPDX-License-Identifier: Apache-2.0
internal import ByteText
internal import HopsDatabases
internal import HopsModel
public import HopsMySQL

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

    private func userFunction(in tokens: [SQLToken]) throws -> String? {
        func list(_ names: [String]) -> String {
            Set(names).map { name in
                let digits = name.utf8.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
                return "_utf8mb4 X'\(digits)' COLLATE utf8mb4_general_ci"
            }.joined(separator: ", ")
        }
        var (names, schemas) = ([String](), [String]())
        for index in tokens.indices.dropFirst() where tokens[index].isSymbol("(") && tokens[index - 1].kind != .symbol {
            names.append(tokens[index - 1].text)
            // A qualifier is a database, or one of MariaDB's packages.
            var dot = index - 2
            while dot > 0, tokens[dot].isSymbol(".") {
                names.append(tokens[dot - 1].text)
                schemas.append(tokens[dot - 1].text)
                dot -= 2
            }
        }
        guard !names.isEmpty else { return nil }
        // The server compares the names, because it ignores their case and accents. `sys` has only formatting functions.
        let stored = try rows(
            """
            SELECT routine_name FROM information_schema.routines WHERE routine_type <> 'PROCEDURE'
            AND routine_schema <> 'sys' AND CONVERT(routine_name USING utf8mb4) IN (\(list(names)))
            AND (routine_schema = DATABASE() OR CONVERT(routine_schema USING utf8mb4) IN (\(list(schemas + ["."]))))
            """)
        if let name = stored.first?.first { return name }
        do {
            let loadable = "SELECT name FROM mysql.func WHERE CONVERT(name USING utf8mb4) IN (\(list(names)))"
            return try rows(loadable).first?.first ?? nil
        } catch let error as HopsError where error.code == .denied || error.code == .notFound {
            // Only administrators can read this table.
            return nil
        }
    }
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
