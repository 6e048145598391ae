// SPDX-License-Identifier: Apache-2.0

/// Recognises databases and similar servers, which should not be open to all clients.
package enum DataServer {
    private static let byPort: [UInt16: String] = [
        1433: "SQL Server", 2375: "Docker", 2379: "etcd", 3306: "MySQL", 5432: "PostgreSQL", 5672: "RabbitMQ",
        5984: "CouchDB", 6379: "Redis", 8086: "InfluxDB", 9042: "Cassandra", 9092: "Kafka", 9200: "Elasticsearch",
        11211: "memcached", 27017: "MongoDB",
    ]

    private static let byImage: [String: String] = [
        "mssql": "SQL Server", "etcd": "etcd", "mysql": "MySQL", "mariadb": "MariaDB", "postgres": "PostgreSQL",
        "postgresql": "PostgreSQL", "rabbitmq": "RabbitMQ", "couchdb": "CouchDB", "redis": "Redis", "valkey": "Valkey",
        "influxdb": "InfluxDB", "cassandra": "Cassandra", "kafka": "Kafka", "elasticsearch": "Elasticsearch",
        "opensearch": "OpenSearch", "memcached": "memcached", "mongo": "MongoDB", "mongodb": "MongoDB",
    ]

    /// The server's name, from its usual port or the name of its image; nil for other programs.
    package static func name(image: String, port: UInt16? = nil) -> String? {
        // registry:5000/team/postgres:16@sha256:… is postgres.
        let last: Substring = image.prefix { $0 != "@" }.split(separator: "/").last ?? ""
        return port.flatMap { byPort[$0] } ?? byImage[String(last.prefix { $0 != ":" })]
    }
}
