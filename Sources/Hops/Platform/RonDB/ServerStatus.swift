// SPDX-License-Identifier: Apache-2.0
public import HopsDrivers
internal import HopsModel

/// The state of a MySQL server, and of the NDB cluster behind it if it has one.
public struct ServerStatus: Encodable, Sendable {
    public struct DataNode: Encodable, Sendable {
        public var id: Int64
        public var host: String?
        /// As `ndbinfo.nodes` has it, or `DOWN` for a configured node that is not in that table.
        public var status: String
        public var uptimeSeconds: Int64?
        public var memoryUsedBytes: Int64?
        public var memoryTotalBytes: Int64?
        public var memoryFreeBytes: Int64?
    }

    public struct Database: Encodable, Sendable {
        public var name: String
        public var tables: Int64
        /// The server's estimate.
        public var rows: Int64
        public var sizeBytes: Int64
    }

    public var source = "mysql"
    public var address: String
    /// `healthy`, or `degraded` if a data node is not started or the cluster does not answer.
    public var health = "healthy"
    public var version: String
    public var uptimeSeconds: Int64?
    public var connections: Int64?
    public var maxConnections: Int64?
    public var readOnly: Bool
    public var tls: Bool
    /// Nil without `ndbinfo`.
    public var dataNodes: [DataNode]?
    public var databases: [Database] = []
    /// The details that the server did not report, each with the reason.
    public var missing: [String] = []

    public init(_ connection: MySQLConnection, address: String) throws {
        let counters = try connection.rows("SHOW GLOBAL STATUS WHERE variable_name IN ('Uptime', 'Threads_connected')")
        func counter(_ name: String) -> Int64? { counters.first { $0.text(0) == name }?.number(1) }
        let settings = try connection.rows("SELECT @@max_connections, @@read_only").first ?? []
        (self.address, version, tls) = (address, connection.serverVersion, connection.usesTLS)
        (uptimeSeconds, connections) = (counter("Uptime"), counter("Threads_connected"))
        (maxConnections, readOnly) = (settings.number(0), !["0", "OFF"].contains(settings.text(1) ?? "0"))
        try readDataNodes(connection)
        databases =
            try optionalRows(
                "databases", connection,
                """
                SELECT schema_name, tables_count, rows_count, bytes_count FROM information_schema.schemata LEFT JOIN (
                    SELECT table_schema, count(*) AS tables_count, sum(table_rows) AS rows_count,
                        sum(data_length + index_length) AS bytes_count
                    FROM information_schema.tables WHERE table_schema NOT IN \(Self.system) GROUP BY table_schema
                ) AS sizes ON CAST(table_schema AS BINARY) = CAST(schema_name AS BINARY)
                WHERE schema_name NOT IN \(Self.system) ORDER BY 1
                """
            )?.map {
                Database(
                    name: $0.text(0) ?? "", tables: $0.number(1) ?? 0, rows: $0.number(2) ?? 0,
                    sizeBytes: $0.number(3) ?? 0)
            } ?? []
    }

    private static let system = "('information_schema', 'mysql', 'performance_schema', 'sys', 'ndbinfo')"

    /// The entry of `missing` for an ordinary MySQL server. It is not a fault.
    public static let withoutNDB = "data nodes: the server is not part of an NDB cluster"

    private mutating func readDataNodes(_ connection: MySQLConnection) throws {
        let engines = try connection.rows("SHOW ENGINES")
        let hasNDB = engines.contains { $0.text(0)?.lowercased() == "ndbcluster" && $0.text(1) != "NO" }
        let running: [[String?]]
        do {
            running = try connection.rows("SELECT node_id, status, uptime FROM ndbinfo.nodes")
        } catch let error as HopsError where !error.isTransient {
            if hasNDB, error.code == .invalid { health = "degraded" }
            return missing.append(
                hasNDB ? "data nodes: \(error.message)" : Self.withoutNDB)
        }
        let configured = try optionalRows(
            "stopped data nodes", connection,
            "SELECT node_id, node_hostname FROM ndbinfo.config_nodes WHERE node_type = 'NDB'")
        let memory = try optionalRows(
            "memory", connection,
            "SELECT node_id, used, total FROM ndbinfo.memoryusage WHERE memory_type = 'Data memory'")
        let nodes = Set((running + (configured ?? [])).compactMap { $0.number(0) }).sorted().map { id in
            func row(_ rows: [[String?]]?) -> [String?] { rows?.first { $0.number(0) == id } ?? [] }
            let (used, total) = (row(memory).number(1), row(memory).number(2))
            return DataNode(
                id: id, host: row(configured).text(1), status: row(running).text(1) ?? "DOWN",
                uptimeSeconds: row(running).number(2), memoryUsedBytes: used, memoryTotalBytes: total,
                memoryFreeBytes: used.flatMap { used in total.map { max(0, $0 &- used) } })
        }
        // MySQL 8 has the tables of ndbinfo also when the engine is off. They are empty then.
        guard hasNDB || !nodes.isEmpty else {
            return missing = [Self.withoutNDB]
        }
        dataNodes = nodes
        if nodes.isEmpty || nodes.contains(where: { $0.status != "STARTED" }) { health = "degraded" }
    }

    private mutating func optionalRows(_ subject: String, _ connection: MySQLConnection, _ query: String) throws
        -> [[String?]]?
    {
        do { return try connection.rows(query) } catch let error as HopsError where !error.isTransient {
            missing.append("\(subject): \(error.message)")
            return nil
        }
    }
}

extension [String?] {
    fileprivate func text(_ index: Int) -> String? { index < count ? self[index] : nil }
    fileprivate func number(_ index: Int) -> Int64? { text(index).flatMap { Int64($0) } }
}
