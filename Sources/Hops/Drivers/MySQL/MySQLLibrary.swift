// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles

/// The functions of MariaDB Connector/C 3, as mysql.h declares them.
struct MySQLLibrary: Sendable {
    typealias Handle = OpaquePointer
    typealias Text = UnsafePointer<CChar>

    /// Values of `enum mysql_option`.
    enum Option: Int32 {
        case connectTimeout = 0, characterSet = 7, localInfile = 8, transport = 9
        case readTimeout = 11, verifyCertificate = 21, caFile = 27, useTLS = 38
        case fingerprint = 7001, allowedLogins = 7026
    }

    static let shared = Result { try MySQLLibrary() }

    let create: @convention(c) (Handle?) -> Handle?
    let setOption: @convention(c) (Handle, Int32, UnsafeRawPointer) -> Int32
    let connect: @convention(c) (Handle, Text, Text, Text, Text?, UInt32, Text?, UInt) -> Handle?
    let close: @convention(c) (Handle) -> Void
    let socket, nextResult: @convention(c) (Handle) -> Int32
    let cipher, version, errorText, statementErrorText: @convention(c) (Handle) -> Text?
    let errorNumber, fieldCount, statementErrorNumber, statementFieldCount: @convention(c) (Handle) -> UInt32
    let query, prepare: @convention(c) (Handle, Text, UInt) -> Int32
    let useResult, createStatement: @convention(c) (Handle) -> Handle?
    let field: @convention(c) (Handle, UInt32) -> UnsafeRawPointer?
    let fetchRow: @convention(c) (Handle) -> UnsafePointer<UnsafeRawPointer?>?
    let fetchLengths: @convention(c) (Handle) -> UnsafePointer<Int>?
    let freeResult: @convention(c) (Handle) -> Void
    let affectedRows: @convention(c) (Handle) -> UInt64
    let closeStatement: @convention(c) (Handle) -> Int8

    private init() throws {
        let library = try SharedLibrary("libmariadb.so.3", package: "libmariadb3")
        create = try library.function("mysql_init")
        setOption = try library.function("mysql_options")
        connect = try library.function("mysql_real_connect")
        close = try library.function("mysql_close")
        socket = try library.function("mysql_get_socket")
        cipher = try library.function("mysql_get_ssl_cipher")
        version = try library.function("mysql_get_server_info")
        errorText = try library.function("mysql_error")
        errorNumber = try library.function("mysql_errno")
        fieldCount = try library.function("mysql_field_count")
        query = try library.function("mysql_real_query")
        prepare = try library.function("mysql_stmt_prepare")
        useResult = try library.function("mysql_use_result")
        createStatement = try library.function("mysql_stmt_init")
        field = try library.function("mysql_fetch_field_direct")
        fetchRow = try library.function("mysql_fetch_row")
        fetchLengths = try library.function("mysql_fetch_lengths")
        freeResult = try library.function("mysql_free_result")
        nextResult = try library.function("mysql_next_result")
        affectedRows = try library.function("mysql_affected_rows")
        statementFieldCount = try library.function("mysql_stmt_field_count")
        statementErrorNumber = try library.function("mysql_stmt_errno")
        statementErrorText = try library.function("mysql_stmt_error")
        closeStatement = try library.function("mysql_stmt_close")
    }
}
