// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
public import HopsModel

/// A session with a MySQL or MariaDB server. It is read-only by default, and runs one statement per call.
///
/// A read-only session still allows statements such as `SET GLOBAL`. Pass users' text through `statement(for:limit:)`.
public final class MySQLConnection: DatabaseConnection {
    private let library: MySQLLibrary
    private let handle: MySQLLibrary.Handle
    private let address: DatabaseAddress
    private let endpoint: String
    private let silenceSeconds: Int?
    private var deadline: SocketDeadline?
    private var waitingSince = time(nil)

    /// - Parameters:
    ///   - seconds: the time for the whole session.
    ///   - silenceSeconds: the longest wait for a reply or the next row.
    ///   - endpoint: the server's name in errors, if `address` is only the entrance of a tunnel.
    public init(
        _ address: DatabaseAddress, seconds: Int, silenceSeconds: Int? = nil, allowsWrites: Bool = false,
        endpoint: String? = nil
    ) throws {
        self.silenceSeconds = silenceSeconds
        library = try MySQLLibrary.shared.get()
        guard let handle = library.create(nil) else { throw HopsError(.failed, "cannot initialize libmariadb") }
        (self.handle, self.address, self.endpoint) = (handle, address, endpoint ?? address.endpoint)
        try connect(seconds: min(seconds, 10), triesTLS: address.tls != .disable)
        deadline = SocketDeadline(socket: library.socket(handle), seconds: seconds)
        _ = try rows(allowsWrites ? "SET SESSION autocommit = 1" : "SET SESSION TRANSACTION READ ONLY")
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

    public var usesTLS: Bool { library.cipher(handle) != nil }

    public func stream(_ statement: String, each receive: ([String?]) throws -> Void) throws -> [Field] {
        var columns: [MySQLColumn] = []
        try execute(statement) {
            columns = $0
        } row: { cells, lengths in
            try receive(
                columns.indices.map { index in
                    cells[index].flatMap { columns[index].text(.init(start: $0, count: lengths[index])) }
                })
        }
        return columns.map(\.field)
    }

    /// Runs one statement and streams the bytes of its rows. After an error, the connection may be closed.
    /// - Parameters:
    ///   - start: receives the columns of each result that has rows. A procedure can have several.
    ///   - row: receives the address and the length of each cell. Cells end with NUL and last only for the call.
    /// - Returns: the number of rows that the statement changed.
    @discardableResult
    public func execute(
        _ statement: String, start: ([MySQLColumn]) throws -> Void,
        row: (_ cells: UnsafePointer<UnsafeRawPointer?>, _ lengths: UnsafePointer<Int>) throws -> Void
    ) throws -> UInt64 {
        waitingSince = time(nil)
        guard library.query(handle, statement, UInt(statement.utf8.count)) == 0 else { throw lastError() }
        let (fetchRow, fetchLengths) = (library.fetchRow, library.fetchLengths)
        var changed: UInt64 = 0
        while true {
            if let result = library.useResult(handle) {
                defer { library.freeResult(result) }
                do {
                    let fields = (0..<library.fieldCount(handle)).compactMap { library.field(result, $0) }
                    try start(fields.map(MySQLColumn.init))
                    while let cells = fetchRow(result), let lengths = fetchLengths(result) {
                        try row(cells, lengths)
                        waitingSince = time(nil)
                    }
                } catch {
                    // Freeing the result would otherwise read all remaining rows.
                    deadline?.disconnect()
                    throw error
                }
            } else {
                changed = library.affectedRows(handle)
            }
            guard library.errorNumber(handle) == 0 else { throw lastError() }
            let status = library.nextResult(handle)
            guard status <= 0 else { throw lastError() }
            if status < 0 { return changed }
        }
    }

    /// Lets the server parse a statement without running it.
    /// - Returns: the number of columns that it would send.
    @discardableResult
    public func check(_ text: String) throws -> Int {
        guard let statement = library.createStatement(handle) else { throw lastError() }
        defer { _ = library.closeStatement(statement) }
        guard library.prepare(statement, text, UInt(text.utf8.count)) == 0 else {
            throw error(library.statementErrorNumber(statement), library.statementErrorText(statement))
        }
        return Int(library.statementFieldCount(statement))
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

    private func connect(seconds: Int, triesTLS: Bool) throws {
        func set(_ option: MySQLLibrary.Option, _ value: some BitwiseCopyable) {
            withUnsafePointer(to: value) { _ = library.setOption(handle, option.rawValue, $0) }
        }
        func setText(_ option: MySQLLibrary.Option, _ text: String) throws {
            guard library.setOption(handle, option.rawValue, text) == 0 else { throw lastError() }
        }
        let verifies = address.tls == .verify || address.tls == .verifyCA
        set(.connectTimeout, UInt32(seconds))
        if let silenceSeconds { set(.readTimeout, UInt32(silenceSeconds)) }
        // With LOCAL INFILE, a server could request any file of this machine.
        set(.localInfile, UInt32(0))
        // Always TCP: over the local socket, the server may trust the user that this process runs as.
        set(.transport, UInt32(1))
        set(.useTLS, triesTLS)
        set(.verifyCertificate, verifies)
        try setText(.characterSet, "utf8mb4")
        if verifies { try setText(.caFile, address.caFile) }
        // An empty fingerprint makes TLS mandatory before the login. These logins never send clear text.
        let logins = "mysql_native_password,caching_sha2_password,sha256_password,client_ed25519,parsec"
        try setText(triesTLS ? .fingerprint : .allowedLogins, triesTLS ? "" : logins)
        let (user, password, port) = (address.user ?? "", address.password ?? "", UInt32(address.port))
        let flags: UInt = 1 << 17  // CLIENT_MULTI_RESULTS, which CALL needs
        let started = ContinuousClock.now
        guard library.connect(handle, address.host, user, password, address.database, port, nil, flags) != nil else {
            let number = library.errorNumber(handle)
            // Foreign text: the server has no TLS.
            if number == 2026, triesTLS, address.tls == .prefer, lastError().message.containsBytes("is required") {
                return try connect(seconds: seconds, triesTLS: false)
            }
            if number == 5010 { throw HopsError(.unauthenticated, "MySQL at \(endpoint): this login needs TLS") }
            // Foreign text: error 2002 can also carry a server's reason, such as too many connections.
            if number == 2005 || lastError().message.containsBytes("Can't connect to") {
                let reason = number == 2005 ? "the host name is unknown" : "it accepts no connection"
                throw HopsError(.unreachable, "cannot reach MySQL at \(endpoint): \(reason)")
            }
            // These errors mean that the greeting was missing or malformed.
            guard [2007, 2012, 2013, 2020, 2027].contains(number) else { throw lastError() }
            let isLate = .now - started > .milliseconds(seconds * 1000 - 100)
            throw HopsError(
                isLate ? .timedOut : .failed,
                isLate
                    ? "MySQL at \(endpoint) did not answer within \(seconds)s"
                    : "the server at \(endpoint) did not answer with the MySQL protocol",
                hint: "check that this is the port of a running MySQL server")
        }
    }

    private func lastError() -> HopsError { error(library.errorNumber(handle), library.errorText(handle)) }

    private func error(_ number: UInt32, _ text: MySQLLibrary.Text?) -> HopsError {
        let code: HopsError.Code =
            switch number {
            case 1045, 1698: .unauthenticated
            case 1044, 1130, 1142, 1143, 1227, 1370: .denied
            case 1049, 1146: .notFound
            case 1969, 3024: .timedOut
            case 1040, 1053, 1927, 2000..<3000: .unreachable
            default: .invalid
            }
        if code == .unreachable, let silenceSeconds, time(nil) - waitingSince >= silenceSeconds - 1 {
            return HopsError(.timedOut, "MySQL at \(endpoint) sent no rows for \(silenceSeconds)s")
        }
        let reason = text.map { String(cString: $0) } ?? "error \(number)"
        return deadline?.error ?? HopsError(code, "MySQL at \(endpoint): \(reason)")
    }
}
