// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// A Compose project on a real node.
    @Suite struct Compose {
        private static func file(_ image: String, note: String) -> String {
            """
            services:
              web_server:
                image: \(image)
                command: sh -c 'cp /srv/index.html /data; exec /bin/busybox httpd -f -p 8080 -h /data'
                environment: {NOTE: "\(note)"}
                depends_on:
                  setup: {condition: service_completed_successfully}
                  db: {condition: service_healthy}
                volumes: ["./site:/srv:ro", "data:/data"]
                extra_hosts: ["outside:host-gateway"]
                ulimits: {nofile: {soft: 500, hard: 600}}
                sysctls: {net.core.somaxconn: 1024}
                devices: ["/dev/zero:/dev/nil:r"]
                group_add: ["1234"]
                restart: unless-stopped
                stop_grace_period: 1s
                x-hivemind: {routes: [{domain: shop.example.com, port: 8080}]}
              db:
                image: \(image)
                container_name: The.Database
                healthcheck: {test: "wget -qO /dev/null http://127.0.0.1:5432/password", interval: 200ms, retries: 50}
                command: sh -c 'sleep 1; exec /bin/busybox httpd -f -p 5432 -h /run/secrets'
                secrets: [password]
                user: "65534"
                restart: always
                stop_grace_period: 1s
              setup:
                image: \(image)
                command: sh -c 'sleep 1; echo ready >/data/state'
                volumes: [data:/data]
            volumes: {data: {}}
            secrets: {password: {file: ./password}}
            """
        }

        @Test func `a project comes up in its order, is reached by its names, changes and goes`() async throws {
            try await withNode("compose") { daemon, registry in
                let image = try await registry.push(.hello)
                let directory = daemon.directory.file("shop")
                func write(_ text: String) async throws {
                    try await Shell.run(
                        [
                            "sh", "-c",
                            "mkdir -p site && echo page >site/index.html && echo hidden >password && cat >compose.yaml",
                        ],
                        input: text, directory: directory
                    ).checked()
                }
                try await Shell.run(["mkdir", directory]).checked()
                try await write(Self.file(image, note: "one"))
                try await daemon.cli("up", directory).checked()
                let script = """
                    cat /data/state /data/index.html; for n in the.database db shop-db-1; do wget -qO- http://$n:5432/password; done
                    ulimit -Hn; cat /proc/sys/net/core/somaxconn; head -c 1 /dev/nil | wc -c; id -G | tr ' ' '\\n' | grep 1234
                    grep -c outside /etc/hosts; echo $NOTE
                    """
                func inside() async throws -> [String] {
                    try await daemon.cli("exec", "shop/web-server", "--", "sh", "-c", script).checked().lines
                }
                let expected = ["ready", "page", "hidden", "hidden", "hidden", "600", "1024", "1", "1234", "1"]
                let first = try await inside()
                expectEqual(first, expected + ["one"], "\(first)")

                let route = try #require(try await daemon.ask("/v1/routes").items.first)
                #expect(
                    route["domain"].string == "shop.example.com" && route["service"].string == "web-server", "\(route)")
                let exported = try await daemon.cli("app", "export", "shop").checked().stdout
                #expect(exported.contains("x-hivemind") && exported.contains("shop.example.com"), "\(exported)")

                let file = "\(directory)/compose.yaml"
                let idle = try await daemon.json("app", "plan", "-f", file)
                #expect(idle["services"].array.allSatisfy { $0["action"].string == "unchanged" }, "\(idle)")
                let tasks = try await daemon.ask("/v1/tasks?app=shop&all=true").items
                let again = try await daemon.cli("up", directory).checked()
                #expect(again.stderr.contains("nothing to change"), "\(again)")
                try await expectEqual(daemon.ask("/v1/tasks?app=shop&all=true").items.count, tasks.count)

                try await write(Self.file(image, note: "two"))
                let plan = try await daemon.json("up", directory, "--dry-run")
                expectEqual(plan["changes"].array.map { $0["field"].string }, ["env NOTE"], "\(plan)")
                let web = try #require(
                    try await daemon.json("app", "plan", "-f", file)["services"].array.first {
                        $0["action"].string == "changed"
                    })
                #expect(web["name"].string == "web-server" && web["interruption"].string == "stopped_first", "\(web)")
                expectEqual(web["nodes"].array.first?["image"].string, "here", "\(web)")
                let id = try await daemon.cli("app", "plan", "-f", file, "-o", "name").checked().lines.first ?? ""
                try await daemon.cli("up", directory, "--plan", id).checked()
                let stale = try await daemon.cli("up", directory, "--plan", id)
                #expect(stale.status == 7 && stale.stderr.contains("the app was changed"), "\(stale)")
                let second = try await inside()
                expectEqual(second, expected + ["two"], "\(second)")

                let going = try await daemon.json("down", directory, "--volumes", "--dry-run")["changes"].array
                for kind in ["app", "volume", "secret", "route"] {
                    let listed = going.filter { $0["kind"].string == kind && $0["change"].string == "deleted" }
                    let there = try await daemon.ask("/v1/\(kind)s").items
                    expectEqual(listed.count, there.count, "\(kind): \(going)")
                }
                try await expectEqual(inside(), second, "a dry run leaves it running")

                try await daemon.cli("down", directory, "--volumes").checked()
                for kind in ["apps", "volumes", "secrets", "routes"] {
                    #expect(try await daemon.ask("/v1/\(kind)").items.isEmpty, "\(kind)")
                }
                try await Self.keepsApart(daemon, image)
                try await Self.lendsItsNetwork(daemon, image)
            }
        }
    }
}
