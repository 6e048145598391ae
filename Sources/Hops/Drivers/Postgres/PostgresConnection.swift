// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsModel

/// A read-only transaction in a PostgreSQL database. It is never committed.
public final class PostgresConnection: DatabaseConnection {
    private let library: PostgresLibrary
    private let handle: PostgresLibrary.Handle
    private let endpoint: String
    private var deadline: SocketDeadline?

    /// - Parameter seconds: the time for the whole session.
    public init(_ address: DatabaseAddress, seconds: Int) throws {
        library = try PostgresLibrary.shared.get()
        guard let handle = library.connect(Self.settings(address, connectSeconds: min(seconds, 10))) else {
            throw HopsError(.failed, "cannot initialize libpq")
        }
        (self.handle, endpoint) = (handle, address.endpoint)
        guard library.status(handle) == 0 else { throw connectionError() }
        _ = library.setNoticeReceiver(handle, { _, _ in }, nil)
        deadline = SocketDeadline(socket: library.socket(handle), seconds: seconds)
        _ = try rows("BEGIN READ ONLY")
        // The server gets the deadline too, because it does not notice that a client has left.
        let settings = [
            "statement_timeout": "\(seconds + 1)s", "TimeZone": "UTC", "DateStyle": "ISO", "extra_float_digits": "3",
            "bytea_output": "hex", "search_path": address.schema,
        ]
        let calls = settings.compactMapValues { $0 }.map { "set_config('\($0)', E\(Self.escaped($1)), true)" }
        _ = try rows("SELECT " + calls.joined(separator: ", "))
    }

    deinit { library.finish(handle) }

    public var serverVersion: String { "PostgreSQL " + Self.text(library.parameter(handle, "server_version")) }

    public func stream(_ statement: String, each receive: ([String?]) throws -> Void) throws -> [Field] {
        // The extended protocol accepts only one statement, so a query cannot end the transaction.
        guard library.send(handle, statement, 0, nil, nil, nil, nil, 0) == 1 else { throw connectionError() }
        _ = library.streamRows(handle)
        let (commandDone, rowsDone, oneRow): (Int32, Int32, Int32) = (1, 2, 9)
        var columns: [Field]?
        while let result = library.nextResult(handle) {
            defer { library.clear(result) }
            let status = library.resultStatus(result)
            guard status == oneRow || status == rowsDone || status == commandDone else { throw error(in: result) }
            let fields = columns ?? self.columns(in: result)
            columns = fields
            guard status == oneRow else { continue }
            try receive(
                fields.indices.map { index in
                    guard library.isNull(result, 0, Int32(index)) == 0 else { return nil }
                    return PostgresTypes.cell(Self.text(library.value(result, 0, Int32(index))), of: fields[index].type)
                })
        }
        return columns ?? []
    }

    public func statement(for query: String, limit: Int?) throws -> String {
        "SELECT * FROM (\(try bareQuery(query))\n) AS source" + (limit.map { " LIMIT \($0)" } ?? "")
    }

    public func quoted(_ identifier: String) -> String { identifier.sqlName }

    public func databases() throws -> [String] {
        try rows("SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate ORDER BY 1")
            .compactMap { $0.first ?? nil }
    }

    public func tables() throws -> [(schema: String, name: String, isView: Bool)] {
        try tables(
            in: """
                SELECT nspname, relname, CASE WHEN relkind IN ('v', 'm') THEN 'VIEW' END
                FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
                WHERE relkind IN ('r', 'p', 'f', 'v', 'm') AND nspname !~ '^(pg_|information_schema$)'
                AND has_any_column_privilege(pg_class.oid, 'SELECT') ORDER BY 1, 2
                """)
    }

    /// Without a value, libpq would send the password or client certificate of the user that this process runs as.
    private static func settings(_ address: DatabaseAddress, connectSeconds: Int) -> String {
        let noFile = "/dev/null/none"
        let user = address.user ?? "postgres"
        let settings = [
            "host": address.host, "port": "\(address.port)", "dbname": address.database ?? "postgres", "user": user,
            "password": address.password ?? "", "passfile": noFile, "sslcert": noFile, "gssencmode": "disable",
            "sslmode": address.tls.rawValue, "connect_timeout": "\(connectSeconds)", "client_encoding": "UTF8",
            "sslrootcert": address.tls == .verify || address.tls == .verifyCA ? address.caFile : noFile,
            "application_name": "hops",
        ]
        return settings.map { "\($0)=\(escaped($1))" }.joined(separator: " ")
    }

    /// Quotes a value for a connection string. With the prefix `E`, the result is also a SQL literal.
    private static func escaped(_ text: String) -> String {
        "'" + text.replacingBytes("\\", with: "\\\\").replacingBytes("'", with: "\\'") + "'"
    }

    private static func text(_ pointer: PostgresLibrary.Text?) -> String { pointer.map { String(cString: $0) } ?? "" }

    private func columns(in result: PostgresLibrary.Handle) -> [Field] {
        (0..<library.fieldCount(result)).map {
            Field(
                Self.text(library.fieldName(result, $0)),
                PostgresTypes.type(oid: library.fieldType(result, $0), modifier: library.fieldModifier(result, $0)))
        }
    }

    /// libpq reports no SQLSTATE for a failed connection.
    private func connectionError() -> HopsError {
        let reason = Self.text(library.errorText(handle)).splitBytes(at: "\n").map(\.trimmed).joined(separator: " ")
        let code: HopsError.Code =
            ["authentication failed", "no password", "pg_hba.conf", "role \""].contains(where: reason.containsBytes)
            ? .unauthenticated : reason.containsBytes("database \"") ? .notFound : .unreachable
        return deadline?.error ?? HopsError(code, "PostgreSQL at \(endpoint): \(reason)")
    }

    private func error(in result: PostgresLibrary.Handle) -> HopsError {
        func field(_ letter: Unicode.Scalar) -> String { Self.text(library.errorField(result, Int32(letter.value))) }
        guard !field("C").isEmpty else { return connectionError() }
        let codes: [String: HopsError.Code] = [
            "42501": .denied, "42P01": .notFound, "57014": .timedOut, "57P01": .unreachable,
        ]
        let hint = field("C") == "42601" ? "the query must be one SELECT statement" : field("H")
        return HopsError(
            codes[field("C")] ?? .invalid, "PostgreSQL at \(endpoint): \(field("M"))", hint: hint.nonEmpty)
    }
}
