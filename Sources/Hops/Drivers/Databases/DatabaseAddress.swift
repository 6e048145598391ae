// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsFiles
public import HopsModel

/// The location and login of a PostgreSQL or MySQL database.
public struct DatabaseAddress: Sendable, CustomStringConvertible {
    public enum Dialect: String, Sendable { case postgresql, mysql }
    public enum TLS: String, Sendable { case disable, prefer, require, verifyCA = "verify-ca", verify = "verify-full" }

    public var dialect: Dialect
    public var host: String
    public var port: UInt16
    public var database: String?
    /// The PostgreSQL search path.
    public var schema: String?
    public var user: String?
    public var password: String?
    public var tls = TLS.prefer
    /// The path of the CA certificates for `verify-ca` and `verify-full`.
    public var caFile = "/etc/ssl/certs/ca-certificates.crt"

    /// JDBC options that change nothing here: text is always UTF-8, times are UTC, and rows are streamed.
    private static let ignoredOptions: Set = [
        "driver", "applicationname", "application_name", "useunicode", "characterencoding", "servertimezone",
        "allowpublickeyretrieval", "autoreconnect", "fetchsize", "readonly",
    ]

    /// Parses `[jdbc:]postgresql://...` or `[jdbc:]mysql://...`. Errors never contain the password.
    /// - Parameter options: more parameters. They must not contradict those in the text.
    public init(parsing text: String, options: [(name: String, value: String)] = []) throws(HopsError) {
        let plain = text.trimmed.lowercased().hasBytePrefix("jdbc:") ? String(text.trimmed.dropFirst(5)) : text.trimmed
        let scheme = plain.prefix { $0.isLetter }.lowercased()
        if let name = ["snowflake": "Snowflake", "bigquery": "BigQuery"][scheme] { throw Self.unsupported(name) }
        let dialects: [String: Dialect] = [
            "postgresql": .postgresql, "postgres": .postgresql, "mysql": .mysql, "mariadb": .mysql,
        ]
        guard let dialect = dialects[scheme] else {
            throw HopsError(
                .invalid, "the connection string is not for PostgreSQL or MySQL",
                hint: "write jdbc:postgresql://HOST:PORT/DATABASE or jdbc:mysql://HOST:PORT/DATABASE")
        }
        let url = try ServiceURL(parsing: plain, of: "connection string")
        (self.dialect, host, port) = (dialect, url.host, url.port ?? (dialect == .mysql ? 3306 : 5432))
        let given = [("database", url.path), ("user", url.user ?? ""), ("password", url.password ?? "")]
        let values = try Self.merge(given.filter { !$0.1.isEmpty } + url.parameters + options)
        (database, schema, user, password) = (values["database"], values["schema"], values["user"], values["password"])
        tls = try Self.tls(values, of: dialect)
    }

    public static func unsupported(_ product: String) -> HopsError {
        HopsError(
            .invalid, "\(product) connectors are not supported",
            hint: "export the table as Parquet, and read it with a file or s3 connector")
    }

    /// `HOST:PORT`
    public var endpoint: String { ServiceURL.address(host: host, port: port) }

    /// The connection string without the password.
    public var description: String {
        let options = [("user", user), ("currentSchema", schema), ("sslmode", tls == .prefer ? nil : tls.rawValue)]
        let query = options.compactMap { name, value in value.map { "\(name)=\($0.percentEncoded)" } }
        return "jdbc:\(dialect.rawValue)://\(endpoint)/\(database?.percentEncoded ?? "")"
            + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))
    }

    /// Only known options pass, because the client libraries also have options that read local files.
    private static func merge(_ options: [(String, String)]) throws(HopsError) -> [String: String] {
        let aliases = ["username": "user", "dbname": "database", "currentschema": "schema", "ssl-mode": "sslmode"]
        let known = ["user", "password", "database", "schema", "sslmode", "ssl", "usessl"]
        var values: [String: String] = [:]
        for (given, value) in options where !ignoredOptions.contains(given.lowercased()) {
            let name = aliases[given.lowercased()] ?? given.lowercased()
            guard known.contains(name) else {
                // An unescaped `&` or `,` turns the rest of a password into an option.
                let quoted = values["password"] == nil ? " `\(given)`" : " after the password"
                throw HopsError(
                    .invalid, "unknown connection option\(quoted)",
                    hint: "use user, password, currentSchema and sslmode; give CA certificates with --ca-file")
            }
            guard !value.utf8.contains(0) else { throw HopsError(.invalid, "the \(name) contains a NUL byte") }
            guard values.updateValue(value, forKey: name) ?? value == value else {
                throw HopsError(.invalid, "the \(name) is given twice with different values", hint: "give it once")
            }
        }
        return values
    }

    private static func tls(_ values: [String: String], of dialect: Dialect) throws(HopsError) -> TLS {
        guard let text = values["sslmode"] ?? values["ssl"] ?? values["usessl"] else { return .prefer }
        let aliases: [String: TLS] = [
            "false": .disable, "disabled": .disable, "allow": .prefer, "preferred": .prefer, "required": .require,
            "verify_ca": .verifyCA, "verify_identity": .verify, "true": dialect == .mysql ? .require : .verify,
        ]
        guard let mode = TLS(rawValue: text.lowercased()) ?? aliases[text.lowercased()] else {
            throw HopsError(
                .invalid, "invalid TLS mode `\(text)`", hint: "use disable, prefer, require, verify-ca or verify-full")
        }
        return mode
    }
}
