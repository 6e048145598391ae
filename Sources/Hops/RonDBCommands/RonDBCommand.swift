// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsModel
internal import HopsOnlineTables
internal import HopsPlatform
internal import HopsRonDB
internal import HopsTerminal

public struct RonDBCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "rondb", abstract: "[internal] Inspect and query RonDB, MySQL or the online store.",
        discussion: """
            The address is mysql://[USER@]HOST[:PORT][/DATABASE][?sslmode=MODE], and the password is in \
            HOPS_RONDB_PASSWORD. If there is no such server, the verbs use the online tables of the store.
            """,
        subcommands: [RonDBStatus.self, RonDBQuery.self])

    public init() {}
}

struct RonDBStatus: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "[internal] Show the server's health, data nodes and free memory.")
    @OptionGroup var global: GlobalOptions
    @OptionGroup var service: ServiceOptions

    func run() throws {
        let output = global.output
        guard let address = try Platform(global, service).find(.rondb) else { return try printOnlineStore() }
        let status = try withConnection(to: address) { try ServerStatus($0, address: address.description) }
        if output.isJSON { return try output.json(status) }
        try output.details([
            ("Server", status.address), ("Health", status.health), ("Version", status.version),
            ("Uptime", status.uptimeSeconds.map(duration)),
            ("Connections", status.connections.map { "\($0) of \(status.maxConnections ?? 0)" }),
            ("Read-only", status.readOnly ? "yes" : "no"), ("TLS", status.tls ? "yes" : "no"),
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
        for gap in status.missing { Output.note("missing \(gap)") }
    }

    private func printOnlineStore() throws {
        let output = global.output
        Platform.fallback(from: .rondb, to: "the store's online tables")
        let status = try global.client().call(OnlineTableOperations.status, Empty())
        if output.isJSON { return try output.json(Value(encoding: status).adding("source", .text("store"))) }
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
