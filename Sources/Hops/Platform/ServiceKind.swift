// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// A kind of data service, and the conventions by which it is found. The raw value is that of the label `hops.service`.
public enum ServiceKind: String, CaseIterable, Codable, Sendable {
    case hdfs, rondb, kafka, opensearch, prometheus, alertmanager, spark
    case sparkHistory = "spark-history"
    case airflow, consul, registry, rdrs
    case arrowFlight = "arrow-flight"
    case metastore, grafana, minio, hopsworks

    public static let label = "hops.service"

    /// The product's name, for messages.
    public var title: String { conventions.title }
    /// `HOPS_KAFKA`. Settings add `_URL`, `_USER`, `_PASSWORD`, `_TOKEN` or `_CA_FILE`.
    public var variablePrefix: String { "HOPS_" + rawValue.uppercased().replacingBytes("-", with: "_") }
    /// The environment variables with the address, in order of precedence.
    public var variables: [String] { [variablePrefix + "_URL"] + conventions.variables }
    public var configKey: String { rawValue.replacingBytes("-", with: "_") + "_url" }
    /// The usual host names. The port of the first is the default port.
    public var usualNames: KeyValuePairs<String, UInt16> { conventions.names }
    public var defaultPort: UInt16 { usualNames[0].value }
    /// The accepted URL schemes. The first is the default.
    public var schemes: [String] { conventions.schemes }
    /// A path that answers GET with 2xx while the service is healthy. Nil if the protocol is not HTTP,
    /// or if the kind has a probe of its own.
    public var healthPath: String? { conventions.healthPath }
    /// Ports on which the service speaks another protocol than the one that hops uses.
    var otherPorts: [UInt16] { conventions.otherPorts }

    private struct Conventions {
        var title: String
        var names: KeyValuePairs<String, UInt16>
        var healthPath: String?
        var variables: [String] = []
        var schemes = ["http", "https"]
        var otherPorts: [UInt16] = []
    }

    private var conventions: Conventions {
        switch self {
        case .hdfs:
            Conventions(
                title: "HDFS", names: ["namenode": 9870, "namenode-cluster-ip": 9870, "hdfs": 9870],
                otherPorts: [8020, 9000])
        case .rondb:
            Conventions(
                title: "RonDB", names: ["mysqld": 3306, "rondb": 3306, "mysql": 3306, "mariadb": 3306],
                schemes: ["mysql", "mariadb"], otherPorts: [1186, 33060])
        case .kafka:
            Conventions(
                title: "Kafka", names: ["kafka": 9092, "kafka-cluster-kafka-bootstrap": 9092, "redpanda": 9092],
                variables: ["KAFKA_BOOTSTRAP_SERVERS", "KAFKA_BROKERS"],
                schemes: ["kafka", "kafkas", "plaintext", "ssl", "sasl_plaintext", "sasl_ssl"])
        case .opensearch:
            Conventions(
                title: "OpenSearch", names: ["opensearch": 9200, "elasticsearch": 9200],
                healthPath: "/_cluster/health", variables: ["OPENSEARCH_URL"], otherPorts: [9300, 9600])
        case .prometheus:
            Conventions(
                title: "Prometheus",
                names: ["prometheus": 9090, "hopsworks-prometheus-server": 80, "prometheus-server": 80],
                healthPath: "/-/ready", variables: ["PROMETHEUS_URL"])
        case .alertmanager:
            Conventions(
                title: "Alertmanager", names: ["alertmanager": 9093, "hopsworks-alertmanager": 9093],
                healthPath: "/-/ready", variables: ["ALERTMANAGER_URL"], otherPorts: [9094])
        case .spark:
            Conventions(
                title: "the Spark master", names: ["spark-master": 8080, "spark": 8080], healthPath: "/json/",
                otherPorts: [7077, 6066])
        case .sparkHistory:
            Conventions(
                title: "the Spark history server", names: ["spark-history": 18080, "sparkhistoryserver": 80],
                healthPath: "/api/v1/version")
        case .airflow:
            Conventions(
                title: "Airflow", names: ["airflow": 8080, "airflow-webserver": 12358, "airflow-apiserver": 8080])
        case .consul:
            Conventions(
                title: "Consul", names: ["consul": 8500, "consul-server": 8500], variables: ["CONSUL_HTTP_ADDR"],
                otherPorts: [8300, 8301, 8302, 8600])
        case .registry: Conventions(title: "the registry", names: ["registry": 5000, "docker-registry": 30443])
        case .rdrs: Conventions(title: "the RonDB REST server", names: ["rdrs": 4406], healthPath: "/0.1.0/ping")
        case .arrowFlight:
            Conventions(title: "Arrow Flight", names: ["arrowflight-server": 5005], schemes: ["grpc", "grpcs"])
        case .metastore: Conventions(title: "the Hive metastore", names: ["metastore": 9083], schemes: ["thrift"])
        case .grafana:
            Conventions(title: "Grafana", names: ["grafana": 3000, "hopsworks-grafana": 80], healthPath: "/api/health")
        case .minio: Conventions(title: "MinIO", names: ["minio": 9000], healthPath: "/minio/health/live")
        case .hopsworks:
            Conventions(
                title: "the Hopsworks API",
                names: ["hopsworks-http": 28080, "hopsworks.glassfish.service.consul": 8182],
                healthPath: "/hopsworks-api/api/variables/versions")
        }
    }

    /// The scheme for an address that names none.
    func scheme(forPort port: UInt16?) -> String {
        schemes.contains("https") && [443, 8182, 8443, 30443].contains(port) ? "https" : schemes[0]
    }
}
