// SPDX-License-Identifier: Apache-2.0
import TestSupport
import Testing

extension BlackBox {
    /// What the programs of others make of a node.
    @Suite struct Monitoring {
        @Test(.enabled(if: Host.program("prometheus") != nil, "needs prometheus (scripts/setup test)"))
        func `Prometheus has an answer to every question of the dashboard`() async throws {
            try await withDevCluster("dashboard", nodes: 1, runtime: "simulated") { cluster in
                let node = cluster.nodes[0], place = cluster.directory
                let inside = ["nsenter", "--net=/run/netns/\(node.netns)", "--"]
                try await node.cli("app", "deploy", "web", "--image", "web:1").checked()

                // As in docs/guides/monitoring.md.
                let token = try await node.json("auth", "token", "create", "--role", "viewer")
                func context(_ words: String...) async throws -> ShellOutput {
                    try await Shell.run(
                        [Repository.binary, "context"] + words,
                        environment: ["HIVEMIND_CONFIG_DIR": place.file("user")]
                    ).checked()
                }
                _ = try await context(
                    "create", "prometheus", "--address", "\(node.address):4483", "--ca-digest",
                    token["authority_digest"].string ?? "", "--token", token["token"].string ?? "")
                let exported = try JSONValue(parsing: try await context("export", "prometheus", "-o", "json").stdout)
                try place.write(exported["authority"].string ?? "", to: "ca.pem")
                try place.write(token["token"].string ?? "", to: "token")
                let configuration = """
                    global: {scrape_interval: 1s, scrape_timeout: 1s}
                    scrape_configs:
                      - job_name: hivemind
                        scheme: https
                        authorization: {credentials_file: \(place.file("token"))}
                        tls_config: {ca_file: \(place.file("ca.pem")), server_name: \(node.name)}
                        static_configs:
                          - targets: ["\(node.address):4483"]
                    """
                let server = try ChildProcess(
                    inside + [
                        "prometheus", "--config.file=\(try place.write(configuration, to: "prometheus.yml"))",
                        "--storage.tsdb.path=\(place.file("prometheus"))", "--web.listen-address=127.0.0.1:9090",
                    ], log: place.file("prometheus.log"))
                defer { server.signalGroup(9) }

                func answer(_ question: String) async throws -> [JSONValue] {
                    let output = try await Shell.run(
                        inside + [
                            "curl", "-sSG", "-m", "5", "--noproxy", "*", "--data-urlencode", "query=\(question)",
                            "http://127.0.0.1:9090/api/v1/query",
                        ]
                    ).checked()
                    let value = try JSONValue(parsing: output.stdout)
                    guard value["status"].string == "success" else { throw GiveUp("\(question): \(value)") }
                    return value["data"]["result"].array
                }
                let dashboard = try JSONValue(parsing: Repository.text("docs/reference/grafana-dashboard.json"))
                let questions = dashboard["panels"].array.flatMap { $0["targets"].array }
                    .compactMap { $0["expr"].string?.replacing(/\$[a-z]+/, with: ".*") }
                #expect(questions.count > 10)
                for question in questions {
                    do {
                        try await eventually("there is an answer to \(question)", within: .seconds(40)) {
                            try await !answer(question).isEmpty
                        }
                    } catch { throw TestFailure("\(error)\n\((try? place.read("prometheus.log")) ?? "")") }
                }
            }
        }
    }
}
