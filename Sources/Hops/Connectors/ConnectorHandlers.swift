// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsDrivers
internal import HopsModel
public import HopsStorage

public let connectorHandlers: [Handler] = [
    Handler(ConnectorOperations.list) { _, context in try context.store.list(Connector.self).map(shown) },
    Handler(ConnectorOperations.get) { request, context in shown(try context.store.get(Connector.self, request)) },
    Handler(ConnectorOperations.create, perform: create),
    Handler(ConnectorOperations.update, perform: update),
    Handler(ConnectorOperations.delete) { request, context in
        let connector = try context.store.get(Connector.self, request)
        try context.store.changingConnectors { try context.store.delete([connector]) }
        return shown(connector)
    },
    Handler(ConnectorOperations.test) { request, context in
        let connector = try context.store.get(Connector.self, request)
        return ConnectorStatus(name: connector.name, detail: try connector.open(in: context).test())
    },
    Handler(ConnectorOperations.databases) { request, context in
        try context.store.get(Connector.self, request).open(in: context).databases().map { SourceDatabase(name: $0) }
    },
    Handler(ConnectorOperations.tables) { request, context in
        try context.store.get(Connector.self, Reference(request.name))
            .open(Selection(database: request.database, schema: request.schema), in: context).tables()
    },
    Handler(ConnectorOperations.preview) { request, context in
        let limit = request.limit ?? 10
        guard limit >= 0 else { throw HopsError(.invalid, "the number of rows must not be negative") }
        let source = try context.store.get(Connector.self, Reference(request.name)).open(request.source, in: context)
        let path = try source.read(limit: min(limit, 1 << 60), fields: []).path
        return try context.result(of: "SELECT * FROM \(Engine.parquet([path]))", format: request.format)
    },
    Handler(ConnectorOperations.createGroup, jobName: externalJobName, perform: createExternalGroup),
]

private func shown(_ connector: Connector) -> Connector {
    var connector = connector
    connector.credentialsFile = nil
    return connector
}

private func create(_ request: CreateConnectorRequest, _ context: StoreContext) throws -> Connector {
    // A connector's name never appears in SQL, so it may have hyphens.
    guard (try? Name.normalized(request.name.replacingBytes("-", with: "_"), of: Connector.kind)) != nil,
        !request.name.trimmed.hasBytePrefix("-")
    else {
        throw HopsError(
            .invalid, "invalid connector name `\(request.name)`",
            hint: "use up to 63 letters, digits, `_` and `-`, and start with a letter")
    }
    var connector = Connector(
        name: Name.folded(request.name), type: request.type, description: request.description ?? "")
    var credentials = request.credentials ?? Credentials()
    switch request.type {
    case .file: connector.path = request.path
    case .s3:
        (connector.bucket, connector.path) = (request.bucket, request.path)
        (connector.region, connector.endpoint) = (request.region ?? "us-east-1", request.endpoint)
    case .jdbc:
        var options = try (request.arguments ?? []).map { argument in
            guard case (let name, let value?) = argument.cut(at: "=") else {
                throw HopsError(
                    .invalid, "a connection option is not NAME=VALUE",
                    hint: "give a password that contains a comma with --password-file")
            }
            return (name: name.trimmed, value: value)
        }
        if let password = credentials.password { options.append(("password", password)) }
        let address = try DatabaseAddress(parsing: request.connectionString ?? "", options: options)
        (connector.connectionString, credentials.password) = (address.description, address.password)
    }
    _ = try connector.open(credentials: credentials, in: context)
    return shown(try context.store.create(connector, credentials: credentials))
}

private func update(_ request: UpdateConnectorRequest, _ context: StoreContext) throws -> Connector {
    let connector = try context.store.get(Connector.self, Reference(request.name))
    var credentials = request.credentials
    guard connector.type != .file, (connector.type == .s3 ? credentials.secretKey : credentials.password) != nil else {
        throw HopsError(
            .invalid, "no new credentials for the \(connector.type.rawValue) connector `\(connector.name)`",
            hint: "a JDBC connector takes --password-file; an S3 connector takes --access-key and --secret-key-file")
    }
    credentials.caCertificates =
        try credentials.caCertificates ?? context.store.credentials(of: connector).caCertificates
    _ = try connector.open(credentials: credentials, in: context)
    return shown(try context.store.setCredentials(credentials, of: connector))
}
