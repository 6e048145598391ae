// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import TestSupport
import Testing

extension BlackBox {
    @Suite struct LostVolumes {
        private static let image = "127.0.0.1:5000/hivemind/owner:1.0"

        /// A project whose `db` has its volume on the third node and appends a line at each start. Its image declares a volume,
        /// which the one-shot `migrate` must not get.
        private static func deploy(in cluster: TestDevCluster) async throws {
            let archive = cluster.directory.file("owner.tar")
            try await TestImage.owner.archive(name: "127.0.0.1:5000/hivemind/owner", to: archive)
            try await cluster.nodes[0].importImages(archive)
            try await cluster.nodes[2].cli("volume", "create", "shop-data").checked()
            let file = try cluster.directory.subdirectory("shop").write(
                """
                services:
                  migrate: {image: "\(image)", entrypoint: ["true"]}
                  db:
                    image: "\(image)"
                    entrypoint: [sh, -c, "echo start >>/data/starts; exec sleep 100000"]
                    restart: always
                    stop_grace_period: 1s
                    volumes: ["data:/data"]
                    depends_on: {migrate: {condition: service_completed_successfully}}
                volumes: {data: {}}
                """, to: "compose.yaml")
            try await cluster.nodes[0].cli("up", "-f", file).checked()
            try await cluster.nodes[0].cli("exec", "shop/db", "--", "sh", "-c", "echo 538 >/data/orders").checked()
            try await expectEqual(volumes(cluster.nodes[0]), ["shop-data"])
        }

        private static func volumes(_ node: TestDevCluster.Node) async throws -> [String] {
            try await node.ask("/v1/volumes?consistency=linearizable").items.compactMap { $0["name"].string }
        }

        /// The third node loses its link, its daemon and the container of `db`.
        private static func loseThirdNode(of cluster: TestDevCluster) async throws {
            let tasks = try await cluster.nodes[0].ask("/v1/tasks?app=shop").items
            let pid = try #require(tasks.first { $0["service"].string == "db" }?["pid"].int)
            try await cluster.unplug(cluster.nodes[2], true)
            try await cluster.kill9(cluster.nodes[2])
            kill(Int32(pid), SIGKILL)
        }

        private static func orders(_ node: TestDevCluster.Node) async throws -> String {
            try await node.cli("exec", "shop/db", "--", "cat", "/data/orders").checked().text
        }

        @Test func `one command restores the volume of a dead node, which never starts its old copy`() async throws {
            try await withDevCluster("lost") { cluster in
                let (first, third) = (cluster.nodes[0], cluster.nodes[2])
                try await Self.deploy(in: cluster)
                let targets = try ["near", "far"].map { try cluster.directory.subdirectory($0).path }
                for target in targets {
                    let made = try await first.cli(
                        "volume", "backup", "shop-data", "--schedule", "@yearly", "--to", target, "--now"
                    ).checked()
                    #expect(made.stderr.contains("`shop/db` may write to the volume"), "\(made)")
                }
                let short = try await Shell.run(
                    [Repository.binary, "volume", "backup", "ls", "data", "--socket", first.socket],
                    directory: cluster.directory.file("shop"))
                #expect(targets.allSatisfy { short.stdout.contains($0) }, "\(short)")
                let oldPath = try #require(try await first.ask("/v1/volumes/shop-data")["path"].string)

                try await Self.loseThirdNode(of: cluster)
                try await cluster.waitState("down", of: third, seenBy: first, within: .seconds(60))
                for words in [
                    ["why", "app", "shop"], ["node", "rm", "node3", "--dry-run"],
                    ["volume", "move", "shop-data", "--to", "node1"], ["volume", "delete", "shop-data", "--yes"],
                ] {
                    let told = try await first.cli(words)
                    #expect((told.stdout + told.stderr).contains("volume restore shop-data --from latest"), "\(told)")
                }
                let cut = try cluster.directory.write("not an archive", to: "cut.tar")
                for name in ["shop-data", "probe"] {
                    #expect(try await !first.cli("volume", "restore", name, "--from", cut, "--yes").succeeded)
                }
                try await expectEqual(Self.volumes(first), ["shop-data"], "a failed restore leaves no volume")

                try await first.cli("volume", "restore", "shop-data", "--from", "latest", "--yes").checked()
                try await expectEqual(Self.orders(first), "538")
                try await expectEqual(first.ask("/v1/volumes/shop-data/backups")["schedules"].array.count, 2)

                try await cluster.start(third)
                try await eventually("it acts on its stale state") { cluster.log(of: third).contains("no leader yet") }
                try await always("the old copy is not started", for: .seconds(2)) {
                    try await Shell.run(["cat", "\(oldPath)/starts"]).text == "start"
                }
                try await cluster.unplug(third, false)
                let copy = try #require(try await Self.volumes(first).first { $0.hasPrefix("shop-data-old-") })
                try await eventually("the old copy can be read") {
                    try await first.cli("volume", "ls-files", copy).stdout.contains("orders")
                }
                try await first.cli("volume", "prune", "--all", "--yes").checked()
                #expect(try await Self.volumes(first).contains(copy), "a prune spares it")
                try await eventually("it can be deleted") {
                    try await first.cli("volume", "delete", copy, "--yes").succeeded
                }

                let tasks = try await first.ask("/v1/tasks?app=shop").items
                let finished = try #require(tasks.first { $0["service"].string == "migrate" }?["node"].string)
                try await first.cli("node", "drain", finished, "--move-volumes", "--timeout", "20s").checked()
            }
        }

        @Test(.enabled(if: BackupTools.seaweedFS != nil, "needs scripts/setup backups"))
        func `backups in a bucket survive the removal of the node and the deletion of the volume`() async throws {
            try await withDevCluster("bucket") { cluster in
                let server = try await Self.startBucketServer(in: cluster)
                defer { server.signalGroup(SIGKILL) }
                let (first, third) = (cluster.nodes[0], cluster.nodes[2])
                try await Self.deploy(in: cluster)
                try await first.cli(
                    "volume", "backup", "shop-data", "--schedule", "@yearly", "--to", "s3://backups/shop", "--now",
                    "--credentials", "keys", "--endpoint", "http://\(first.address):8333"
                ).checked()
                try await first.cli("exec", "shop/db", "--", "touch", "/data/after-the-backup").checked()
                try await Self.loseThirdNode(of: cluster)
                try await cluster.waitState("down", of: third, seenBy: first, within: .seconds(60))
                let removed = try await first.cli("node", "rm", "node3", "--yes").checked()
                #expect(removed.stderr.contains("volume `shop-data`"), "\(removed)")
                try await eventually("doctor names the way back") {
                    try await first.cli("doctor").stdout.contains("volume restore shop-data --from latest")
                }
                try await first.cli("volume", "restore", "shop-data", "--from", "latest", "--node", "node2", "--yes")
                    .checked()
                try await expectEqual(Self.orders(first), "538")
                try await expectEqual(first.ask("/v1/volumes/shop-data")["node"].string, "node2")

                try await cluster.unplug(third, false)
                try await cluster.start(third)
                try await eventually("it knows") { try await third.cli("status").stdout.contains("removed this node") }
                try await third.cli("cluster", "leave", "--yes").checked()
                try await eventually("alone, it lists its old copy") { try await Self.volumes(third).count == 1 }
                try await third.cli("cluster", "join", try await first.joinToken(), "--advertise", third.address)
                    .checked()
                let copy = try await eventually("the cluster lists the old copy") {
                    try await Self.volumes(first).first { $0.hasPrefix("shop-data-old-") }
                }
                #expect(try await first.cli("volume", "ls-files", copy).stdout.contains("after-the-backup"))

                try await first.cli("app", "delete", "shop", "--yes").checked()
                try await first.cli("volume", "delete", "shop-data", "--yes").checked()
                #expect(try await first.json("volume", "backup", "ls", "shop-data")["files"].array.count >= 1)
                #expect(try await !first.cli("volume", "restore", "probe", "--from", "s3://backups/none").succeeded)
                for name in ["shop-data", "twin"] {
                    try await first.cli(
                        "volume", "restore", name, "--from", "s3://backups/shop", "--credentials", "keys"
                    )
                    .checked()
                    #expect(try await first.cli("volume", "ls-files", name).stdout.contains("orders"))
                }
                try await expectEqual(Self.volumes(first), ["shop-data", copy, "twin"])
                #expect(try await first.ask("/v1/volumes/shop-data/backups")["next_at"].string != nil)
            }
        }

        /// SeaweedFS on the first node, with the bucket `backups`. Its keys are in the secret `keys`.
        private static func startBucketServer(in cluster: TestDevCluster) async throws -> ChildProcess {
            let (node, directory) = (cluster.nodes[0], try cluster.directory.subdirectory("s3"))
            let users = try directory.write(
                """
                {"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
                  "credentials": [{"accessKey": "test", "secretKey": "sesame"}]}]}
                """, to: "users.json")
            try await node.cli("secret", "set", "keys", "--file", try directory.write("test\nsesame\n", to: "keys"))
                .checked()
            let inside = ["nsenter", "--net=/run/netns/\(node.netns)"]
            let server = try ChildProcess(
                inside + [
                    "\(Repository.root)/Tests/Harness/strict_s3.py",
                    BackupTools.seaweedFS ?? "weed", "server", "-dir=\(directory.path)", "-ip=\(node.address)", "-s3",
                    "-s3.config=\(users)", "-master.volumeSizeLimitMB=64", "-volume.max=32", "-master.telemetry=false",
                ], log: directory.file("log"))
            do {
                try await eventually("the bucket exists", every: .milliseconds(500)) {
                    try await Shell.run(
                        inside + [
                            "curl", "-sf", "-m", "5", "--noproxy", "*", "-X", "PUT", "--aws-sigv4",
                            "aws:amz:us-east-1:s3", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
                            "--user", "test:sesame", "http://\(node.address):8333/backups",
                        ]
                    ).succeeded
                }
            } catch {
                server.signalGroup(SIGKILL)
                throw error
            }
            return server
        }
    }
}
