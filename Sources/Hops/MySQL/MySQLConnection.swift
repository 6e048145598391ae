// SPDX-License-Identifier: Apache-2.0
internal import ByteText
public import HopsDatabases
public import HopsModel

/// A read-only session with a MySQL or MariaDB server.
///
/// A read-only session still allows statements such as `SET GLOBAL`. Pass users' text through `statement(for:limit:)`.
public final class MySQLConnection: DatabaseConnection {
    private let library: MySQLLibrary
    private let handle: MySQLLibrary.Handle
    private let address: DatabaseAddress
    private var deadline: SocketDeadline?

    /// - Parameter seconds: the time for the whole session.
    public init(_ address: DatabaseAddress, seconds: Int) throws {
        library = try MySQLLibrary.shared.get()
        guard let handle = library.create(nil) else { throw HopsError(.failed, "cannot initialize libmariadb") }
        (self.handle, self.address) = (handle, address)
        try connect(seconds: min(seconds, 10))
        deadline = SocketDeadline(socket: library.socket(handle), seconds: seconds)
        _ = try rows("SET SESSION TRANSACTION READ ONLY")
        // The server gets the deadline too, because it does not notice that a client has left.
        let limit =
            serverVersion.hasBytePrefix("MariaDB")
            ? "max_statement_time = \(seconds + 1)" : "max_execution_time = \((seconds + 1) * 1000)"
        _ = try rows("SET SESSION time_zone = '+00:00', \(limit)")
    }

    deinit { library.close(handle) }

    public var serverVersion: String {
        let version = library.version(handle).map { String(cString: $0) } ?? ""
        return (version.containsBytes("MariaDB") ? "MariaDB " : "MySQL ") + version
    }

    public func stream(_ statement: String, each receive: ([String?]) throws -> Void) throws -> [Field] {
        guard library.query(handle, statement, UInt(statement.utf8.count)) == 0 else { throw lastError() }
        guard let result = library.useResult(handle) else {
            guard library.errorNumber(handle) == 0 else { throw lastError() }
            return []
        }
        defer { library.freeResult(result) }
        let columns = (0..<library.fieldCount(handle)).compactMap { library.field(result, $0) }.map(MySQLColumn.init)
        do {
            while let cells = library.fetchRow(result), let lengths = library.fetchLengths(result) {
                try receive(
                    columns.indices.map { index in
                        cells[index].flatMap { columns[index].text(.init(start: $0, count: lengths[index])) }
                    })
            }
        } catch {
            // Freeing the result would otherwise read all remaining rows.
            deadline?.disconnect()
            throw error
        }
        guard library.errorNumber(handle) == 0 else { throw lastError() }
        return columns.map(\.field)
    }

    public func statement(for query: String, limit: Int?) throws -> String {
        let query = try bareQuery(query)
        let wrapped = "SELECT * FROM (\(query)\n) AS source"
        // Text that is valid both alone and as a subquery is one SELECT without INTO OUTFILE.
        try check(query)
        do { try check(wrapped) } catch let error as HopsError where error.code == .invalid {
            throw HopsError(.invalid, error.message, hint: "the query must be one SELECT with distinct column names")
        }
        guard let limit else { return query }
        // MariaDB ignores the ORDER BY of a subquery that has no LIMIT of its own.
        let limited = "\(query)\nLIMIT \(limit)"
        return (try? check(limited)) != nil ? limited : "\(wrapped) LIMIT \(limit)"
    }

    public func quoted(_ identifier: String) -> String { "`" + identifier.replacingBytes("`", with: "``") + "`" }

    public func databases() throws -> [String] {
        try rows("SELECT schema_name FROM information_schema.schemata WHERE schema_name \(Self.notSystem) ORDER BY 1")
            .compactMap { $0.first ?? nil }
    }

    public func tables() throws -> [(schema: String, name: String, isView: Bool)] {
        try tables(
            in: """
                SELECT table_schema, table_name, table_type FROM information_schema.tables
                WHERE table_schema \(address.database == nil ? Self.notSystem : "= DATABASE()") ORDER BY 1, 2
                """)
    }

    private static let notSystem = "NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys')"

    private func connect(seconds: Int) throws {
        func set(_ option: MySQLLibrary.Option, _ value: some BitwiseCopyable) {
            withUnsafePointer(to: value) { _ = library.setOption(handle, option.rawValue, $0) }
        }
        let verifies = address.tls == .verify || address.tls == .verifyCA
        set(.connectTimeout, UInt32(seconds))
        // With LOCAL INFILE, a server could request any file of this machine.
        set(.localInfile, UInt32(0))
        // Always TCP: over the local socket, the server may trust the user that this process runs as.
        set(.transport, UInt32(1))
        set(.useTLS, address.tls != .disable)
        set(.verifyCertificate, verifies)
        _ = library.setOption(handle, MySQLLibrary.Option.characterSet.rawValue, "utf8mb4")
        if verifies { _ = library.setOption(handle, MySQLLibrary.Option.caFile.rawValue, address.caFile) }
        let (user, password, port) = (address.user ?? "", address.password ?? "", UInt32(address.port))
        guard library.connect(handle, address.host, user, password, address.database, port, nil, 0) != nil else {
            throw lastError()
        }
        guard address.tls == .disable || address.tls == .prefer || library.cipher(handle) != nil else {
            throw HopsError(.unreachable, "MySQL at \(address.endpoint) does not support TLS")
        }
    }

    /// Lets the server parse a statement without running it.
    private func check(_ text: String) throws {
        guard let statement = library.createStatement(handle) else { throw lastError() }
        defer { _ = library.closeStatement(statement) }
        guard library.prepare(statement, text, UInt(text.utf8.count)) == 0 else {
            throw error(library.statementErrorNumber(statement), library.statementErrorText(statement))
        }
    }

    private func lastError() -> HopsError { error(library.errorNumber(handle), library.errorText(handle)) }

    private func error(_ number: UInt32, _ text: MySQLLibrary.Text?) -> HopsError {
        let code: HopsError.Code =
            switch number {
            case 1045, 1698: .unauthenticated
            case 1044, 1142, 1143, 1227: .denied
            case 1049, 1146: .notFound
            case 1969, 3024: .timedOut
            case 1040, 1053, 1927, 2000..<3000: .unreachable
            default: .invalid
            }
        let reason = text.map { String(cString: $0) } ?? "error \(number)"
        return deadline?.error ?? HopsError(code, "MySQL at \(address.endpoint): \(reason)")
    }
}
