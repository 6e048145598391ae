// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox.Compose {
    /// Anchors, variables from three places, a second file, a profile, a file and a secret from beside it; one service answers at
    /// the address of another.
    private static let project = [
        "compose.yaml": """
        x-base: &base
          image: ${IMAGE:?which image}
          restart: unless-stopped
          stop_grace_period: 1s
          env_file: [app.env]
        services:
          web:
            <<: *base
            entrypoint: /serve
            ports: ["${WEB_PORT}:8000"]
            volumes: ["./motd:/etc/motd:ro", "./serve:/serve"]
            depends_on: {data_base: {condition: service_healthy}, reader: {condition: service_started}}
            deploy: {replicas: 2, placement: {max_replicas_per_node: 1}, update_config: {parallelism: 2, monitor: 0s}}
          data_base:
            <<: *base
            command: httpd -f -p 5432 -h /data
            volumes: ["rows:/data"]
            healthcheck: {test: "wget -qO /dev/null http://127.0.0.1:5432/rows", interval: 200ms, retries: 100}
            depends_on: {migrate: {condition: service_completed_successfully}}
          reader:
            <<: *base
            command: httpd -f -p 5433 -h /data
            volumes: ["rows:/data:ro"]
            network_mode: "service:data_base"
          migrate:
            <<: *base
            restart: "no"
            command: sh -c 'cat /run/secrets/rows >/data/rows'
            volumes: ["rows:/data"]
            secrets: [rows]
          shell: {<<: *base, profiles: [debug]}
        volumes: {rows: }
        secrets: {rows: {file: ./rows}}
        """,
        "production.yaml": #"services: {web: {environment: {STAGE: "${STAGE}"}}}"#,
        "serve": """
        #!/bin/sh
        mkdir -p /tmp/w && wget -qO /tmp/w/rows http://data_base:5433/rows || exit 1
        echo "$GREETING $STAGE $(cat /etc/motd)" >/tmp/w/index.html
        exec httpd -f -p 8000 -h /tmp/w
        """,
        "app.env": "GREETING='5$ off'  # today\nSTAGE=none\n", "motd": "until noon\n", "rows": "42 rows\n",
    ]

    /// On a cluster that is there already: a project comes up across its nodes, changes, goes back, and leaves nothing.
    static func spread(_ image: String, in cluster: TestDevCluster) async throws {
        let (node, directory) = (cluster.nodes[1], cluster.directory.file("shop"))
        try await Shell.run(["mkdir", directory]).checked()
        for (name, text) in project { try cluster.directory.write(text, to: "shop/\(name)") }
        try await Shell.run(["chmod", "+x", "\(directory)/serve"]).checked()
        func up(_ stage: String) async throws {
            let settings = "COMPOSE_PROJECT_NAME=front_shop\nCOMPOSE_FILE=compose.yaml:production.yaml\nWEB_PORT=8090\n"
            try cluster.directory.write("\(settings)IMAGE=\(image)\nSTAGE=\(stage)\n", to: "shop/.env")
            try await node.cli("up", directory).checked()
        }
        func expectEverywhere(_ stage: String) async throws {
            for node in cluster.nodes {
                let page = try await node.get("http://127.0.0.1:8090/")
                expectEqual(page, "5$ off \(stage) until noon\n", "\(node.name)")
                try await expectEqual(node.get("http://127.0.0.1:8090/rows"), "42 rows\n")
            }
        }
        func tasks() async throws -> [String?] {
            try await node.ask("/v1/tasks?app=front-shop").items.map { $0["id"].string }
        }
        try await up("first")
        try await expectEverywhere("first")
        let before = try await tasks()
        try await up("first")
        try await expectEqual(tasks(), before, "the same file changes nothing")
        try await up("second")
        try await expectEverywhere("second")
        try await node.cli("app", "rollback", "front-shop").checked()
        try await expectEverywhere("first")

        try await node.cli("down", directory, "--volumes").checked()
        for kind in ["volumes", "secrets", "configs"] {
            let left = try await node.ask("/v1/\(kind)?consistency=linearizable").items
            #expect(left.isEmpty, "\(kind): \(left)")
        }
        #expect(try await node.ask("/v1/tasks?all=true").items.allSatisfy { $0["app"].string != "front-shop" })
    }
}
