// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    @Suite struct Databases {
        /// Nothing but its image is given: where its data lies is the image's word.
        @Test func `a database keeps every row it has acknowledged, whatever ends it`() async throws {
            try await withNode("database") { daemon, registry in
                let image = try await registry.push(.redis)
                let deploy = ["app", "deploy", "db", "--image", image, "--port", "6379:6379"]
                try await daemon.cli(deploy).checked()
                let log = daemon.directory.file("acknowledged")
                let writes = """
                    row=0
                    while :; do
                        row=$((row + 1))
                        count=$(redis-cli -e rpush rows "$row" 2>/dev/null) && [ "$count" -gt 0 ] && echo "$row"
                    done
                    """
                let client = try ChildProcess(daemon.node.prefix + ["bash", "-c", writes], log: log)
                func acknowledged() async throws -> [String] { try await Shell.run(["cat", log]).checked().lines }
                func more(_ what: String) async throws {
                    let before = try await acknowledged().count
                    try await eventually("it takes rows after \(what)") { try await acknowledged().count > before + 50 }
                }

                try await more("its start")
                let first = try await daemon.waitRunning("db", 1)[0]
                try await Shell.run(["kill", "-9", "\(first.pid)"]).checked()
                try await more("its crash")
                try await daemon.cli("app", "restart", "db").checked()
                try await more("a restart")
                try await daemon.cli(deploy + ["--env", "RELEASE=2"]).checked()
                try await more("a new release")
                try await daemon.kill9()
                try await daemon.start()
                try await more("a crash of the daemon")
                try await client.kill9()

                let kept = Set(try await daemon.node.run(["redis-cli", "lrange", "rows", "0", "-1"]).checked().lines)
                let rows = try await acknowledged()
                expectEqual(rows.filter { !kept.contains($0) }, [], "of \(rows.count)")
            }
        }
    }
}
