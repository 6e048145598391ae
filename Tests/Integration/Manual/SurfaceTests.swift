// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// The names programs rely on (docs/reference/api-routes.md), through the socket and through `-o json`.
    @Suite struct Surface {
        @Test func `every object has the documented names`() async throws {
            try await withNode("names") { daemon, registry in
                let image = try await registry.push(.hello)
                try await daemon.cli(["app", "deploy", "hello", "--image", image] + helloFlags).checked()
                let tasks = try await daemon.waitRunning("hello", 3)
                func expect(_ value: JSONValue, has names: [String]) {
                    for name in names { #expect(value.keys.contains(name), "\(name) in \(value)") }
                }
                expect(
                    try await daemon.json("app", "info", "hello"),
                    has: [
                        "name", "namespace", "version", "image", "status", "replicas", "vip", "ports", "created_at",
                        "updated_at",
                    ])
                expect(
                    try await daemon.json("ps").items[0],
                    has: [
                        "id", "app", "service", "node", "state", "address", "container_id", "pid", "restarts",
                        "started_at",
                    ])
                expect(
                    try await daemon.json("node", "ls").items[0],
                    has: [
                        "id", "name", "address", "state", "role", "leader", "subnet", "labels", "capacity", "allocated",
                        "applied_index", "version",
                    ])
                expect(
                    try await daemon.json("volume", "info", "hello-data"),
                    has: [
                        "name", "namespace", "driver", "node", "path", "size_bytes", "used_bytes", "used_by",
                        "created_at",
                    ])
                expect(
                    try await daemon.json("status"),
                    has: ["node", "role", "term", "applied_index", "leader", "version"])
                expect(
                    try await daemon.api("GET", "/v1/cluster").json(),
                    has: ["id", "leader", "term", "commit_index", "members", "nodes"])
                let used = try await daemon.json("stats", "hello", "--no-stream")
                #expect(used.items.count == 3 && used["index"].int != nil, "\(used)")
                expect(
                    used.items[0],
                    has: [
                        "task", "app", "node", "cpu_percent", "memory_bytes", "memory_limit_bytes", "memory_peak_bytes",
                        "network_received_bytes", "network_sent_bytes", "disk_read_bytes", "disk_written_bytes",
                        "processes",
                    ])
                // What it gets over the network is counted on its side.
                let before = try await daemon.json("stats", tasks[0].id, "--no-stream").items[0]
                let send = "for i in {1..50}; do head -c 1000 /dev/zero >/dev/udp/\(tasks[0].address)/9; done"
                try await daemon.node.run("bash", "-c", send).checked()
                let after = try await daemon.json("stats", tasks[0].id, "--no-stream").items[0]
                let received = (after["network_received_bytes"].int ?? 0) - (before["network_received_bytes"].int ?? 0)
                #expect((50_000..<70_000).contains(received), "\(before) \(after)")
                let processes = try await daemon.json("top", "hello.1")
                #expect(processes.items.contains { $0["container_pid"].int == 1 }, "\(processes)")
                let disk = try await daemon.json("system", "df").items[0]
                #expect(disk["images"]["count"].int == 1 && disk["images"]["unused_count"].int == 0, "\(disk)")
                #expect(disk["volumes"]["count"].int == 1 && disk["volumes"]["unused_count"].int == 0, "\(disk)")
                let prune = try await daemon.cli("system", "prune", "--volumes", "--yes").checked()
                #expect(prune.stdout.contains("nothing to remove"), "\(prune)")
                let lists = [
                    ["app", "ls"], ["service", "ls"], ["ps"], ["image", "ls"], ["volume", "ls"], ["node", "ls"],
                ]
                for list in lists {
                    let items = try JSONValue(parsing: try await daemon.cli(list + ["-o", "json"]).checked().stdout)
                        .items
                    #expect(!items.isEmpty, "\(list)")
                    let names = try await daemon.cli(list + ["-o", "name"]).checked().lines
                    expectEqual(names.count, items.count, "\(list)")
                    for format in ["table", "wide", "yaml"] {
                        #expect(
                            try await daemon.cli(list + ["-o", format]).checked().stderr.isEmpty, "\(list) \(format)")
                    }
                }
                for path in ["/health", "/ready", "/version", "/metrics"] {
                    try await expectEqual(daemon.api("GET", path).status, 200, "\(path)")
                }
                _ = try await daemon.node.get("http://127.0.0.1:8080/")
                let metrics: String = try await eventually("what came to a published port is told") {
                    let text = try await daemon.api("GET", "/metrics").body
                    return text.contains(#"hivemind_port_connections_total{node="names","#) ? text : nil
                }
                let reference = try Repository.text("docs/reference/metrics.md")
                for line in metrics.split(separator: "\n") where line.hasPrefix("# TYPE ") {
                    let name = line.split(separator: " ")[2]
                    let isNamed: Bool = reference.contains("`\(name)`")
                    #expect(isNamed, "the reference lacks \(name)")
                }
                #expect(metrics.contains("hivemind_node_registry_pulls_total{"))
                try #require(Host.program("promtool") != nil, "needs promtool (scripts/setup test)")
                let judged = try await Shell.run(["promtool", "check", "metrics"], input: metrics)
                #expect(judged.succeeded && judged.stdout.isEmpty && judged.stderr.isEmpty, "\(judged)")
                let rows = try await daemon.json("query", "select count(*) as n from tasks")
                #expect(rows["columns"].array == [.string("n")] && rows["rows"][0][0].int ?? 0 >= 3, "\(rows)")
            }
        }

        @Test func `configs are written with compare and set and survive a crash`() async throws {
            try await withTestDaemon("configs", ["--min-healthy", "100ms"]) { daemon in
                func put(_ data: String, _ headers: [String: String] = [:]) async throws -> TestDaemon.Reply {
                    try await daemon.api("PUT", "/v1/configs/app", body: "{\"data\": \"\(data)\"}", headers: headers)
                }
                let first = try await put("one", ["If-None-Match": "*"])
                #expect(first.status == 201 || first.status == 200, "\(first)")
                let version = try #require(try first.json()["version"].int)
                expectEqual(first.headers["etag"], "\"\(version)\"")
                try await expectEqual(put("again", ["If-None-Match": "*"]).status, 412)
                try await expectEqual(put("two", ["If-Match": "\"\(version)\""]).status, 200)
                let stale = try await put("three", ["If-Match": "\"\(version)\""])
                expectEqual(stale.status, 412)
                expectEqual(stale.headers["content-type"]?.hasPrefix("application/problem+json"), true)
                try expectEqual(stale.json()["code"].string, "precondition_failed")
                try await daemon.restart()
                try await expectEqual(daemon.cli("config", "get", "app").checked().text, "two")
                let list = try await daemon.api("GET", "/v1/configs?prefix=a").json()
                #expect(list.items.map { $0["name"].string } == ["app"] && list["index"].int != nil)
                try await expectEqual(daemon.api("DELETE", "/v1/configs/app").status / 100, 2)
                try await expectEqual(daemon.api("GET", "/v1/configs/app").status, 404)
            }
        }

        @Test func `archives of both kinds are imported and run, and logs are followed`() async throws {
            try await withSharedNode("import") { daemon, _ in
                for format in ["oci", "docker"] {
                    let archive = daemon.directory.file("\(format).tar")
                    try await TestImage.writer.archive(tag: format, format: format, to: archive)
                    if format == "oci" {
                        try await daemon.cli("image", "import", archive).checked()
                    } else {
                        let load = "gzip -c \(archive) | \(Repository.binary) image import - --socket \(daemon.socket)"
                        try await daemon.node.run("sh", "-c", load).checked()
                    }
                    let image = "hivemind/writer:\(format)"
                    let flags = ["--env", "LINES_MAX=20", "--env", "INTERVAL=0.01"]
                    try await daemon.cli(["app", "deploy", format, "--image", image] + flags).checked()
                    try await eventually("all lines are there") {
                        try await daemon.cli("app", "logs", format).checked().lines.count == 20
                    }
                    let tail = try await daemon.cli("app", "logs", format, "--tail", "3").checked().lines
                    expectEqual(
                        tail.map { $0.hasSuffix("line 18") || $0.hasSuffix("line 19") || $0.hasSuffix("line 20") },
                        [
                            true, true, true,
                        ])
                }
                try daemon.directory.write("no archive\n", to: "notes.txt")
                let refused = try await daemon.cli("image", "import", daemon.directory.file("notes.txt"))
                #expect(refused.status != 0 && refused.stderr.contains("notes.txt` is not a tar file"), "\(refused)")
                for shell in ["bash", "zsh", "fish"] {
                    #expect(try await daemon.cli("completion", shell).checked().stdout.contains("hivemind"))
                }
            }
        }
    }
}
