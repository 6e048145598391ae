// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsCluster
internal import HopsConnectors
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

public struct RonDBCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "rondb", abstract: "[internal] Inspect and query RonDB, MySQL or the online store.",
        discussion: """
            The address is mysql://[USER@]HOST[:PORT][/DATABASE][?sslmode=MODE], and the password is in \
            HOPS_RONDB_PASSWORD. If there is no such server, or with --source store, the verbs use the online \
            tables of the store.
            """,
        subcommands: [RonDBStatus.self, RonDBQuery.self, RonDBGet.self])

    public init() {}
}

struct SourceOption: ParsableArguments {
    enum Source: String, ExpressibleByArgument, CaseIterable { case mysql, store }

    @Option(help: "Use the MySQL server or the store's online tables (default: the server, if one is found).")
    var source: Source?

    /// - Returns: nil for the store's online tables.
    func server(url: String?, on platform: () throws -> Platform) throws -> ServiceAddress? {
        switch source {
        case .mysql: return try platform().require(.rondb)
        case .store:
            guard url == nil else { throw HopsError(.invalid, "give either --url or --source store, not both") }
            return nil
        case nil:
            let address = try platform().find(.rondb)
            if address == nil { Platform.fallback(from: .rondb, to: "the store's online tables") }
            return address
        }
    }
}

struct RonDBStatus: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "[internal] Show the server's health, data nodes and free memory.")
    @OptionGroup var global: GlobalOptions
    @OptionGroup var service: ServiceOptions
    @OptionGroup var source: SourceOption

    func run() throws {
        let output = global.output
        guard let address = try source.server(url: service.url, on: { try Platform(global, service) }) else {
            return try printOnlineStore()
        }
        let status = try withConnection(to: address) { try ServerStatus($0, address: address.description) }
        if output.isJSON { return try output.json(status) }
        try output.details([
            ("Server", status.address), ("Health", status.health), ("Version", status.version),
            ("Uptime", status.uptimeSeconds.map(duration)),
            ("Connections", status.connections.map { "\($0) of \(status.maxConnections ?? 0)" }),
            ("Read-only", status.readOnly ? "yes" : "no"), ("TLS", status.tls ? "yes" : "no"),
            ("NDB cluster", status.missing.contains(ServerStatus.withoutNDB) ? "no" : nil),
        ])
        if let nodes = status.dataNodes {
            try output.line("\nData nodes:")
            try output.list(nodes, ["NODE", "HOST", "STATUS", "UPTIME", "MEMORY USED", "MEMORY FREE"]) {
                ["\($0.id)", $0.host ?? "-", $0.status, $0.uptimeSeconds.map(duration) ?? "-"]
                    + [$0.memoryUsedBytes, $0.memoryFreeBytes].map { $0.map { byteSize(Double($0)) } ?? "-" }
            }
        }
        try output.line("\nDatabases:")
        try output.list(status.databases, ["NAME", "TABLES", "ROWS (ESTIMATE)", "SIZE"]) {
            [$0.name, "\($0.tables)", "\($0.rows)", byteSize(Double($0.sizeBytes))]
        }
        for gap in status.missing where gap != ServerStatus.withoutNDB { Output.note("cannot show \(gap)") }
    }

    private func printOnlineStore() throws {
        let output = global.output
        let client = try global.client().waiting(atMost: service.limit.timeout == nil ? nil : service.duration())
        let status = try client.call(OnlineTableOperations.status, Empty())
        if output.isJSON { return try output.json(status, source: "store") }
        try output.details([("Online store", status.engine), ("Project", status.project)])
        try output.line("")
        try output.list(status.tables, ["TABLE", "ROWS", "EXPIRED", "TTL", "NEWEST EVENT"]) {
            [
                $0.name, "\($0.rows)", "\($0.expiredRows)", $0.ttlSeconds.map(duration) ?? "-",
                $0.newestEventTime?.description ?? "-",
            ]
        }
    }
}

/// The two largest units, such as `3d4h`.
private func duration(_ seconds: Int64) -> String {
    let parts = [(seconds / 86400, "d"), (seconds / 3600 % 24, "h"), (seconds / 60 % 60, "m"), (seconds % 60, "s")]
    let text = parts.drop { $0.0 == 0 }.prefix(2).filter { $0.0 != 0 }.map { "\($0)\($1)" }.joined()
    return text.isEmpty ? "0s" : text
}
