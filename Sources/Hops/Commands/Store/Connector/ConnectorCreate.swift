// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import BaseText
internal import HopsConnectors
internal import HopsDrivers
internal import HopsFiles
internal import HopsModel
internal import HopsTerminal

struct ConnectorCreate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create a connector.",
        discussion: "Snowflake and BigQuery are not supported.",
        subcommands: [
            CreateFile.self, CreateS3.self, CreateJDBC.self, CreatePostgres.self, CreateMySQL.self,
            CreateSnowflake.self,
            CreateBigQuery.self,
        ])
}

struct CreateOptions: ParsableArguments {
    @Argument(help: "Name of the connector.") var name: String
    @Option("Description.", valueName: "text") var description: String?

    func send(_ type: Connector.Kind, _ global: GlobalOptions, _ fill: (inout CreateConnectorRequest) throws -> Void)
        throws
    {
        var request = CreateConnectorRequest(name: name, type: type, description: description)
        try fill(&request)
        let connector = try global.client().call(ConnectorOperations.create, request)
        try global.output.done(connector, "Created connector \(connector.name)")
    }
}

struct CreateFile: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "file", abstract: "Create a connector to CSV, JSON and Parquet files.", aliases: ["files"])
    @OptionGroup var common: CreateOptions
    @Option(help: "Directory or file. On a server, it is relative to HOPS_FILE_ROOT/PROJECT.") var path: String
    @OptionGroup var global: GlobalOptions

    func run() throws {
        // Symbolic links stay in the path, so that they can point to newer data later.
        let isRelative = try global.settings().host == nil && !path.isEmpty && !path.hasBytePrefix("/")
        try common.send(.file, global) { $0.path = try isRelative ? Files.resolve(".") + "/" + path : path }
    }
}

struct CreateS3: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "s3", abstract: "Create a connector to files in an S3 bucket.")
    @OptionGroup var common: CreateOptions
    @Option(help: .init("Bucket.", valueName: "name")) var bucket: String
    @Option(help: "Folder or object in the bucket.") var path: String?
    @Option("Region (default: AWS_REGION, or us-east-1).", valueName: "name") var region: String?
    @Option("S3-compatible server (default: AWS_ENDPOINT_URL, or Amazon S3).", valueName: "url")
    var endpoint: String?
    @OptionGroup var keys: KeyOptions
    @Flag(help: "Ignore the keys in the environment, for a public bucket.") var anonymous = false
    @OptionGroup var certificates: CertificateOption
    @OptionGroup var global: GlobalOptions

    func run() throws {
        try common.send(.s3, global) { request in
            let plain = bucket.hasBytePrefix("s3://") ? String(bucket.dropFirst(5)) : bucket
            let parts = plain.splitBytes(at: "/", maxSplits: 1)
            let steps = parts.dropFirst() + [path].compactMap { $0 }
            (request.bucket, request.path) = (parts.first, steps.isEmpty ? nil : steps.joined(separator: "/"))
            request.region = region ?? environmentValue("AWS_REGION") ?? environmentValue("AWS_DEFAULT_REGION")
            request.endpoint =
                endpoint ?? environmentValue("AWS_ENDPOINT_URL_S3") ?? environmentValue("AWS_ENDPOINT_URL")
            request.credentials = try keys.read(usesEnvironment: !anonymous)
            request.credentials?.caCertificates = try certificates.read()
        }
    }
}

struct DatabaseOptions: ParsableArguments {
    @OptionGroup var common: CreateOptions
    @Option(
        name: [.long, .customLong("url")],
        help: .init("Such as jdbc:postgresql://HOST:PORT/DATABASE.", valueName: "url"))
    var connectionString: String?
    @Option("Host of the database, instead of a connection string.", valueName: "name") var hostname: String?
    @Option("Port, with --hostname.", valueName: "n") var port: UInt16?
    @Option("Database.", valueName: "name") var database: String?
    @Option("User.", valueName: "name") var user: String?
    @OptionGroup var password: PasswordOptions
    @Option("Options: user, password, currentSchema, sslmode.", valueName: "name=value,...")
    var arguments: [String] = []
    @OptionGroup var certificates: CertificateOption
    @OptionGroup var global: GlobalOptions

    /// - Parameter dialect: nil if the connection string chooses it.
    func send(_ dialect: DatabaseAddress.Dialect?) throws {
        var text = connectionString
        if let dialect, let hostname, text == nil {
            text = "\(dialect.rawValue)://" + ServiceURL.address(host: hostname, port: port)
        } else if hostname != nil || port != nil {
            text = nil
        }
        guard let text else {
            throw HopsError(
                .invalid, dialect == nil ? "give --connection-string" : "give either --connection-string or --hostname",
                hint: "--hostname and --port go with `create postgresql` and `create mysql`; --host names a hops server"
            )
        }
        let address = try DatabaseAddress(parsing: text)
        guard address.dialect == dialect ?? address.dialect else {
            throw HopsError(.invalid, "the connection string is for \(address.dialect.rawValue)")
        }
        try common.send(.jdbc, global) { request in
            let options =
                [user.map { "user=" + $0 }, database.map { "database=" + $0 }].compactMap { $0 }
                + arguments.flatMap { $0.splitBytes(at: ",") }
            var credentials = Credentials()
            (credentials.password, credentials.caCertificates) = (try password.read(), try certificates.read())
            let isGiven =
                address.password != nil || options.contains { $0.trimmed.lowercased().hasBytePrefix("password=") }
            if !isGiven, credentials.password == nil {
                credentials.password = environmentValue(address.dialect == .mysql ? "MYSQL_PWD" : "PGPASSWORD")
            }
            (request.connectionString, request.arguments, request.credentials) = (text, options, credentials)
        }
    }
}

struct CreateJDBC: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "jdbc", abstract: "Create a connector from a jdbc:postgresql: or jdbc:mysql: connection string.",
        discussion: "It needs no Java. The default password is PGPASSWORD or MYSQL_PWD.")
    @OptionGroup var database: DatabaseOptions

    func run() throws { try database.send(nil) }
}

struct CreatePostgres: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "postgresql", abstract: "Create a connector to PostgreSQL.",
        discussion: "The default password is PGPASSWORD.", aliases: ["postgres"])
    @OptionGroup var database: DatabaseOptions

    func run() throws { try database.send(.postgresql) }
}

struct CreateMySQL: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mysql", abstract: "Create a connector to MySQL or MariaDB.",
        discussion: "The default password is MYSQL_PWD.", aliases: ["mariadb"])
    @OptionGroup var database: DatabaseOptions

    func run() throws { try database.send(.mysql) }
}

struct CreateSnowflake: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "snowflake", shouldDisplay: false)
    @Argument(parsing: .captureForPassthrough) var ignored: [String] = []

    func run() throws { throw DatabaseAddress.unsupported("Snowflake") }
}

struct CreateBigQuery: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "bigquery", shouldDisplay: false)
    @Argument(parsing: .captureForPassthrough) var ignored: [String] = []

    func run() throws { throw DatabaseAddress.unsupported("BigQuery") }
}
