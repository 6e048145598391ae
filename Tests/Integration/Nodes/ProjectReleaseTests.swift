// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// `up`, `import` and `rollback` on a cluster, where mounted files travel with the app.
    @Suite struct ProjectReleases {
        private struct Shop {
            let cluster: TestDevCluster
            let folder: String
            var node: TestDevCluster.Node { cluster.nodes[1] }
            var path: String { cluster.directory.file(folder) }

            init(_ cluster: TestDevCluster, _ folder: String) async throws {
                (self.cluster, self.folder) = (cluster, folder)
                try await Shell.run(["mkdir", "-p", path]).checked()
            }

            /// - Parameter web: more keys of the service `web`.
            func write(_ version: String, variable: String? = nil, web: String = "") throws {
                let compose = """
                    name: shop
                    services:
                      db: {image: db, restart: always, volumes: ["./init.sql:/init.sql:ro"]}
                      web:
                        restart: always
                        depends_on: [db]
                        environment: {V: "\(variable ?? version)"}
                        volumes: ["./web.conf:/web.conf:ro", "./large:/large:ro"]
                        secrets: [key]
                        configs: [motd]
                        \(web.hasPrefix("image") ? web : "image: web\n    \(web)")
                    secrets: {key: {file: ./key}}
                    configs: {motd: {content: "motd \(version)"}}
                    """
                // Together with the others it is too large for one request.
                let large = String(repeating: "x", count: (1 << 20) - version.utf8.count) + version
                for (name, text) in [
                    ("compose.yaml", compose), ("init.sql", "init"), ("web.conf", "conf \(version)"), ("key", version),
                    ("large", large),
                ] {
                    try cluster.directory.write(text, to: "\(folder)/\(name)")
                }
            }

            func up(_ words: String...) async throws -> ShellOutput { try await node.cli(["up", path] + words) }

            func releases() async throws -> Int { try await node.ask("/v1/apps/shop/releases").items.count }

            /// The ends of all configs, sorted.
            func configs() async throws -> [String] {
                try await node.ask("/v1/configs?consistency=linearizable").items
                    .map { String(($0["data"].string ?? "").suffix(6)) }.sorted()
            }
        }

        @Test func `one up is one release, a rollback restores it, and the directory does not matter`() async throws {
            try await withSharedCluster("releases") { cluster in
                let shop = try await Shop(cluster, "first"), copy = try await Shop(cluster, "copy")
                try shop.write("1")
                try await shop.up().checked()
                try shop.write("2")
                let dry = try await shop.up("--dry-run").checked()
                #expect(dry.stdout.contains("secret shop.key"), "\(dry)")
                let plan = try await shop.node.cli("app", "plan", "-f", "\(shop.path)/compose.yaml").checked()
                #expect(plan.stdout.contains("/run/secrets/key (shop.key): new content"), "\(plan)")
                try await shop.up().checked()
                try await expectEqual(shop.releases(), 2)
                try shop.write("3", variable: "2")
                try await shop.up().checked()

                try await shop.node.cli("rollback", "shop").checked()
                try await expectEqual(shop.configs(), ["conf 2", "init", "motd 2", "xxxxx2"])
                try await shop.node.cli("rollback", "shop", "--to", "1").checked()
                try await expectEqual(shop.configs(), ["conf 1", "init", "motd 1", "xxxxx1"])
                try copy.write("1")
                #expect(try await copy.up("--dry-run").checked().stdout.contains("nothing would change"))
                try await copy.up().checked()
                try await expectEqual(shop.releases(), 5, "the rollback restored the secret and the variable too")

                try shop.write("4", web: "command: crash")
                let failed = try await shop.up("--timeout", "60s")
                #expect(failed.status == 8 && failed.stderr.contains("service `web`"), "\(failed)")
                try await expectEqual(shop.configs(), ["conf 1", "init", "motd 1", "xxxxx1"])
                let history = try await shop.node.cli("app", "history", "shop").checked().stdout
                #expect(history.contains("service `web`") && history.contains("  | "), "\(history)")

                try await shop.node.cli("stop", "shop/db").checked()
                #expect(try await shop.node.cli("doctor").stdout.contains("service `shop/db` is stopped"))
                try await shop.node.cli("down", copy.path).checked()
                try await expectEqual(shop.configs(), [])
            }
        }

        @Test func `a dry run finds each refusal, and a refused up leaves nothing`() async throws {
            try await withSharedCluster("refusals") { cluster in
                let shop = try await Shop(cluster, "refused")
                try await shop.node.cli(
                    "app", "deploy", "owner", "--image", "web", "--port", "18432:80", "--domain", "taken.example.com"
                ).checked()
                for (keys, message) in [
                    ("ports: ['18432:80']", "18432/tcp is published"), ("image: missing", "missing"),
                    ("x-hivemind: {routes: [{domain: taken.example.com, port: 80}]}", "taken.example.com"),
                    ("x-hivemind: {routes: [{domain: new.example.com, port: 80, users: none}]}", "no secret"),
                ] {
                    try shop.write("1", web: keys)
                    let dry = try await shop.up("--dry-run"), real = try await shop.up()
                    #expect(dry.status != 0 && dry.status == real.status, "\(dry) \(real)")
                    #expect(dry.stderr.contains(message) && real.stderr.contains(message), "\(dry) \(real)")
                    for (kind, count) in [("configs", 0), ("secrets", 0), ("volumes", 0), ("apps", 1), ("routes", 1)] {
                        try await expectEqual(
                            shop.node.ask("/v1/\(kind)?consistency=linearizable").items.count, count,
                            "\(kind)")
                    }
                }
            }
        }

        @Test func `an import gives each app one release with its ConfigMap, and a rollback restores it`() async throws
        {
            try await withSharedCluster("imports") { cluster in
                let node = cluster.nodes[0]
                for version in ["1", "2"] {
                    let apps = ["a", "b"].map { name in
                        """
                        apiVersion: apps/v1
                        kind: Deployment
                        metadata: {name: \(name)}
                        spec:
                          selector: {matchLabels: {app: \(name)}}
                          template:
                            metadata: {labels: {app: \(name)}}
                            spec:
                              containers: [{name: c, image: "web:\(version)", volumeMounts: [{name: v, mountPath: /v}]}]
                              volumes: [{name: v, configMap: {name: conf}}]
                        """
                    }
                    let map =
                        "{apiVersion: v1, kind: ConfigMap, metadata: {name: conf}, data: {x: x\(version), y: y\(version)}}"
                    try cluster.directory.write(([map] + apps).joined(separator: "\n---\n"), to: "apps.yaml")
                    try await node.cli("import", "kube", cluster.directory.file("apps.yaml")).checked()
                }
                try await expectEqual(node.ask("/v1/apps/b/releases").items.count, 2)
                try await node.cli("rollback", "a").checked()
                let files = try await node.ask("/v1/apps/a/releases?specs=true").items.map {
                    $0["services"][0]["configs"]
                }
                #expect(
                    files.count == 3 && files.first == files.last && files.first != files.dropFirst().first, "\(files)")
            }
        }
    }
}
