// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsFiles
public import HopsModel

/// Runs SQL in DuckDB. Calls may share a child process, so SQL must drop the temporary tables that it creates.
public struct Engine: Sendable {
    /// Options for `copy`. Compression takes longer than it saves in a file that is read once, on this machine.
    public static let plainParquet: String = "FORMAT parquet, COMPRESSION uncompressed, DICTIONARY_SIZE_LIMIT 0"

    /// The SQL can read and write only these directories and files.
    public var directories: [String]
    public var files: [String] = []
    /// Statements that run before each call, such as `ATTACH ...;`. They must print no rows.
    /// With a setup, each call has its own process.
    public var setup = ""
    let session: EngineSession
    let spillDirectory: String
    /// Replaces HOPS_QUERY_TIMEOUT if it is shorter.
    var secondsMax = Int64.max

    /// Runs statements and passes on each row as the engine prints it: a JSON object.
    public func lines(_ sql: String, each receive: ([UInt8]) throws -> Void) throws {
        let memoryBytes = try EngineSettings.memoryBytes()
        // Safe mode turns off the shell's own commands that run programs or open files.
        let settings = """
            SET autoinstall_known_extensions = false; SET autoload_known_extensions = false; SET TimeZone = 'UTC';
            SET memory_limit = '\(memoryBytes)B'; SET temp_directory = \(spillDirectory.sqlText);
            SET threads = least(current_setting('threads'), \(max(1, memoryBytes >> 27)));
            SET allowed_directories = \(directories.map { $0 + "/" }.sqlList); SET allowed_paths = \(files.sqlList);
            SET enable_external_access = false; SET lock_configuration = true;
            .safe_mode
            \(setup)
            """
        // DuckDB's shell drops the statement at a line that starts with Ctrl-C, even inside a quoted name. It would
        // then take the rest of the name for its own commands, such as `.shell`.
        guard !sql.utf8.contains(3), !settings.utf8.contains(3) else {
            throw HopsError(
                .invalid, "the name of a column or table contains the control character U+0003", hint: "rename it")
        }
        let (program, seconds) = try (EngineSettings.program(), min(EngineSettings.timeoutSeconds(), secondsMax))
        let deadline = ContinuousClock.now + .seconds(seconds)
        let outcome: ChildProcess.Outcome?
        do {
            outcome = try session.run(
                sql, settings: settings, isIsolated: !setup.isEmpty, program: program, timeout: .seconds(seconds),
                each: receive)
        } catch let error as HopsError where error.code == .timedOut && ContinuousClock.now >= deadline {
            throw HopsError(
                .timedOut, "the query did not finish within \(seconds)s",
                hint: "set a longer \(seconds == secondsMax ? "--timeout" : "HOPS_QUERY_TIMEOUT")")
        }
        if let outcome, outcome.status != 0 { throw Self.error(status: outcome.status, output: outcome.errors) }
    }

    /// Runs statements and returns the rows of all of them as objects. Decimals are text here.
    @discardableResult
    public func run(_ sql: String) throws -> [Value] {
        var rows: [Value] = []
        try lines(sql) { rows.append(try Value(json: $0)) }
        return rows
    }

    /// Streams the rows of one query as canonical values.
    /// - Returns: the columns. A type that no feature can have is reported as `string`.
    @discardableResult
    public func stream(_ query: String, each receive: (_ columns: [Field], _ row: [Value]) throws -> Void) throws
        -> [Field]
    {
        var columns: [Field]?
        try lines("\(Self.describe(query));\n\(query)") { line in
            let object = try Value(json: line)
            guard let columns else { return columns = Self.columns(in: object) }
            try receive(columns, zip(columns, object.members ?? []).map { $0.type.canonical($1.value) })
        }
        return columns ?? []
    }

    /// The result of one query that is known to be small.
    public func query(_ query: String) throws -> RowSet {
        var rows: [[Value]] = []
        return RowSet(columns: try stream(query) { rows.append($1) }, rows: rows)
    }

    public func columns(of query: String) throws -> [Field] { Self.columns(in: try run(Self.describe(query)).first) }

    /// Writes the result of a query to a file.
    /// - Returns: the columns and the number of rows.
    @discardableResult
    public func copy(_ query: String, to path: String, options: String = "FORMAT parquet") throws -> (
        columns: [Field], rows: Int64
    ) {
        let lines = try run("\(Self.describe(query));\nCOPY (\(query)\n) TO \(path.sqlText) (\(options), RETURN_FILES)")
        return (Self.columns(in: lines.first), lines.last?["Count"]?.integer ?? 0)
    }

    /// A table expression for Parquet files.
    public static func parquet(_ paths: [String], options: String = "") -> String {
        // Without the option, a directory named `a=b` would add a column.
        "read_parquet(\(paths.sqlList), hive_partitioning = false\(options.isEmpty ? "" : ", " + options))"
    }

    private static func describe(_ query: String) -> String {
        "SELECT list([column_name, column_type]) AS columns FROM (DESCRIBE \(query)\n)"
    }

    private static func columns(in description: Value?) -> [Field] {
        (description?["columns"]?.list ?? []).compactMap(\.list).map {
            Field($0[0].plainText, FeatureType(sql: $0[1].plainText) ?? .string)
        }
    }

    private static func error(status: Int32, output: String) -> HopsError {
        // Safe mode complains that it cannot repeat two of the settings.
        let lines = output.splitBytes(at: "\n").drop { $0.hasBytePrefix("Failed to execute query \"SET ") }.prefix {
            !$0.hasBytePrefix("LINE ") && !$0.hasBytePrefix("hint: -agent")
        }
        let text = String(lines.prefix(4).joined(separator: " ").prefix(1000))
        for kind in ["Invalid Input", "Conversion", "Binder", "Parser", "Catalog", "Out of Range", "Permission"]
        where text.hasBytePrefix("\(kind) Error: ") {
            return HopsError(.invalid, String(decoding: text.utf8.dropFirst(kind.utf8.count + 8), as: UTF8.self))
        }
        let (illegalInstruction, killed, fileTooLarge): (Int32, Int32, Int32) = (128 + 4, 128 + 9, 128 + 25)
        if status == illegalInstruction {
            return HopsError(
                .failed, "DuckDB uses an instruction that the CPU of the store's machine does not have",
                hint: "on x86-64 it needs AVX2; in a virtual machine, choose the CPU type `host` or `x86-64-v3`")
        }
        let fullDisk = ["No space left", "quota exceeded", "File too large", "max_temp_directory_size"]
        if status == fileTooLarge || fullDisk.contains(where: output.containsBytes) {
            return HopsError(.diskFull, "the disk of the store is full", hint: "free some disk space and try again")
        }
        if status == killed || text.hasBytePrefix("Out of Memory") {
            return HopsError(
                .failed,
                status == killed ? "DuckDB was killed, probably for lack of memory" : "DuckDB ran out of memory",
                hint: "set HOPS_MEMORY_LIMIT to the memory that it may use, for example 4GB")
        }
        return HopsError(.failed, "DuckDB failed: \(text.isEmpty ? "exit code \(status)" : text)")
    }
}
