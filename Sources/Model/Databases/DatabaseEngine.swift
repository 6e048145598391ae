// SPDX-License-Identifier: Apache-2.0

/// A kind of database that allows only one server on its files, and the signs by which it is recognised.
///
/// SQLite is not one of them: its locks work between the containers of a node.
package struct DatabaseEngine: Hashable, Sendable {
    package var name: String
    /// The last parts of the names of its images.
    var images: [String]
    var servers: [String]
    /// Where its images keep their data by default.
    var directories: [String]
    /// The mount targets that only this database uses. They reveal it in an image with another name.
    var mountTargets: [String] = []
    /// The flags and the environment variable that choose another directory.
    var directoryFlags: [String] = []
    var directoryVariable: String?
    /// Each of these names shows that a directory has its data.
    var files: [String] = []

    static let redis: DatabaseEngine = DatabaseEngine(
        name: "Redis", images: ["redis", "redis-stack", "redis-stack-server", "valkey", "keydb"],
        servers: ["redis-server", "valkey-server", "keydb-server"],
        directories: ["/data", "/bitnami/redis/data", "/bitnami/valkey/data"], mountTargets: ["/var/lib/redis"],
        directoryFlags: ["--dir"], files: ["dump.rdb", "appendonly.aof", "appendonlydir"])

    static let all: [DatabaseEngine] = [
        DatabaseEngine(
            name: "PostgreSQL", images: ["postgres", "postgresql", "postgis", "pgvector", "timescaledb"],
            servers: ["postgres", "postmaster", "pg_ctl"],
            directories: ["/var/lib/postgresql/data", "/bitnami/postgresql/data", "/home/postgres/pgdata/data"]
                + (18...30).map { "/var/lib/postgresql/\($0)/docker" },
            mountTargets: ["/var/lib/postgresql/data", "/var/lib/postgresql"], directoryFlags: ["-D"],
            directoryVariable: "PGDATA", files: ["PG_VERSION"]),
        DatabaseEngine(
            name: "MySQL or MariaDB", images: ["mysql", "mysql-server", "mariadb", "percona", "percona-server"],
            servers: ["mysqld", "mysqld_safe", "mariadbd", "mariadbd-safe"],
            directories: ["/var/lib/mysql", "/bitnami/mysql/data", "/bitnami/mariadb/data"],
            mountTargets: ["/var/lib/mysql"], directoryFlags: ["--datadir"],
            files: ["ibdata1", "mysql.ibd", "aria_log_control"]),
        DatabaseEngine(
            name: "MongoDB", images: ["mongo", "mongodb", "mongodb-community-server"], servers: ["mongod"],
            directories: ["/data/db", "/bitnami/mongodb/data/db"], mountTargets: ["/var/lib/mongodb"],
            directoryFlags: ["--dbpath"], files: ["WiredTiger", "WiredTiger.wt", "mongod.lock"]),
        redis,
        DatabaseEngine(
            name: "Elasticsearch or OpenSearch", images: ["elasticsearch", "opensearch"], servers: [],
            directories: ["/usr/share/elasticsearch/data", "/usr/share/opensearch/data"],
            mountTargets: ["/usr/share/elasticsearch/data", "/usr/share/opensearch/data"], files: ["node.lock"]),
        DatabaseEngine(
            name: "ClickHouse", images: ["clickhouse", "clickhouse-server"], servers: ["clickhouse-server"],
            directories: ["/var/lib/clickhouse"], mountTargets: ["/var/lib/clickhouse"]),
        DatabaseEngine(
            name: "Cassandra", images: ["cassandra"], servers: ["cassandra"], directories: ["/var/lib/cassandra"],
            mountTargets: ["/var/lib/cassandra"]),
        DatabaseEngine(
            name: "CouchDB", images: ["couchdb"], servers: ["couchdb"], directories: ["/opt/couchdb/data"],
            mountTargets: ["/opt/couchdb/data"], files: ["_dbs.couch"]),
        DatabaseEngine(
            name: "InfluxDB", images: ["influxdb"], servers: ["influxd"],
            directories: ["/var/lib/influxdb2", "/var/lib/influxdb"],
            mountTargets: ["/var/lib/influxdb2", "/var/lib/influxdb"], files: ["influxd.bolt"]),
        DatabaseEngine(
            name: "SQL Server", images: ["mssql"], servers: ["sqlservr"], directories: ["/var/opt/mssql/data"],
            mountTargets: ["/var/opt/mssql", "/var/opt/mssql/data"], files: ["master.mdf"]),
        DatabaseEngine(
            name: "etcd", images: ["etcd"], servers: ["etcd"], directories: ["/var/lib/etcd", "/bitnami/etcd/data"],
            mountTargets: ["/var/lib/etcd"], directoryFlags: ["--data-dir"], directoryVariable: "ETCD_DATA_DIR"),
    ]

    /// The database whose data directory has these entries.
    package static func owning(_ names: [String]) -> DatabaseEngine? {
        all.first { engine in
            guard names.contains(where: engine.files.contains) else { return false }
            // A stray dump.rdb is common among the files of other programs.
            return engine != redis || names.allSatisfy(isRedisFile)
        }
    }

    private static func isRedisFile(_ name: String) -> Bool {
        let endings: [String] = [".rdb", ".aof", ".conf", ".acl", ".log", ".pid", "appendonlydir", "lost+found"]
        return name.hasPrefix(".") || endings.contains { name.hasSuffix($0) }
    }
}
