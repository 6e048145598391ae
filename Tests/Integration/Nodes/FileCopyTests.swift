// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import TestSupport
import Testing

extension BlackBox {
    /// Files that go into containers and volumes, and out of them.
    @Suite struct FileCopies {
        private static let image = "127.0.0.1:5000/hivemind/files:1.0"

        /// Creates `data` with a hard link, attributes, a hole of 64 MiB, a FIFO and a name that is not UTF-8.
        private static let tree = """
            mkdir -p data && cd data && echo one >one && ln one same && mkfifo pipe && echo x >"$(printf 'caf\\351')"
            cp one program && chown 1000:1000 program && chmod 4755 program && setcap cap_net_raw+p program
            setfattr -n user.note -v kept one && setfacl -m u:4242:r one && touch -d '2001-02-03 04:05:06.123456789' * .
            """
        private static let hole = "echo z | dd of=data/hole bs=1M seek=64 status=none"

        @discardableResult
        private static func sh(_ script: String, in directory: String) async throws -> String {
            try await Shell.run(["sh", "-ec", script], directory: directory).checked().text
        }

        private static func listing(_ directory: String) async throws -> String {
            try await sh(
                """
                [ $(du -sk . | cut -f 1) -lt 1024 ]
                { stat -c '%n %F %a %u %g %h %y' *; getfattr -h -d -m - -e hex *; find . -type f -exec cksum {} + | sort; } | cat -v
                """, in: directory)
        }

        private static func path(_ volume: String, _ node: TestDevCluster.Node) async throws -> String {
            try #require(try await node.ask("/v1/volumes/\(volume)?consistency=linearizable")["path"].string)
        }

        /// An image of BusyBox that has the tree at /data.
        private static func importImage(into cluster: TestDevCluster, cli: String = Repository.binary) async throws {
            let root = try cluster.directory.subdirectory("root").path
            try await sh(
                """
                (\(tree)); mkdir bin; cp $(command -v busybox) bin/
                for name in sh sleep cat ls grep touch; do ln -s busybox bin/$name; done
                tar --format=pax --xattrs --xattrs-include='*' -cf ../root.tar .
                """, in: root)
            let archive = cluster.directory.file("root.tar")
            try await Shell.run([cli, "image", "import", archive, image, "--socket", cluster.nodes[0].socket]).checked()
        }

        @Test func `copies keep files whole, and mounts keep what is written`() async throws {
            try await withDevCluster("files", nodes: 2) { cluster in
                try await Self.importImage(into: cluster)
                try await Self.checkCopies(in: cluster)
                try await Self.checkMountedFiles(in: cluster)
                try await Self.checkProject(in: cluster)
            }
        }

        private static func checkCopies(in cluster: TestDevCluster) async throws {
            let (node, work) = (cluster.nodes[0], try cluster.directory.subdirectory("copies").path)
            try await sh("(\(tree)); \(hole)", in: work)
            let original = try await listing("\(work)/data")
            try await node.cli("volume", "import", "first", "\(work)/data", "--node", "node2").checked()
            try await expectEqual(node.ask("/v1/volumes/first")["node"].string, "node2")
            try await node.cli("volume", "backup", "first", "\(work)/first.tar").checked()
            try await sh("[ $(stat -c %s first.tar) -lt 1000000 ]", in: work)
            try await node.cli("volume", "restore", "restored", "\(work)/first.tar").checked()
            try await node.cli("volume", "import", "unpacked", "\(work)/first.tar").checked()
            try await node.cli("volume", "clone", "first", "cloned").checked()
            try await node.cli("volume", "move", "first", "--to", "node1").checked()
            for volume in ["first", "restored", "unpacked", "cloned"] {
                try await expectEqual(listing(try await path(volume, node)), original, "\(volume)")
            }
            try await node.cli(
                "app", "deploy", "box", "--image", image, "--stop-timeout", "1s", "-v", "seeded:/data", "--", "sleep",
                "999"
            ).checked()
            let inImage = try await listing(cluster.directory.file("root/data"))
            try await expectEqual(listing(try await path("seeded", node)), inImage)
            try await node.cli("cp", "-a", "\(work)/data", "box:/copied").checked()
            try await node.cli("cp", "-a", "box:/copied", "\(work)/back").checked()
            try await expectEqual(listing("\(work)/back"), original)
            try await node.cli("cp", "box:/copied", "\(work)/plain").checked()
            try await expectEqual(sh("stat -c %a plain/program; getcap -r plain", in: work), "755")
        }

        private static func checkMountedFiles(in cluster: TestDevCluster) async throws {
            let (node, work) = (cluster.nodes[0], try cluster.directory.subdirectory("mounted").path)
            try await sh("echo old | tee rw >ro; mkdir all; echo new | tee new >all/config", in: work)
            try await node.cli("config", "set", "motd", "--file", "\(work)/ro").checked()
            try await node.cli(
                "app", "deploy", "mounts", "--image", image, "--stop-timeout", "1s", "-v", "\(work)/rw:/m/rw", "-v",
                "\(work)/ro:/m/ro:ro", "--config", "motd:/m/config", "--", "sleep", "999"
            ).checked()
            try await node.cli("cp", "\(work)/new", "mounts:/m/rw").checked()
            for (source, target) in [("new", "/m/ro"), ("all/.", "/m")] {
                let refused = try await node.cli("cp", "\(work)/\(source)", "mounts:\(target)")
                #expect(refused.status == 1 && refused.stderr.contains("mounted read-only"), "\(refused)")
            }
            let seen = try await node.cli("exec", "mounts", "--", "sh", "-c", "grep -c ' /m/' /proc/mounts; cat /m/*")
            expectEqual(seen.lines, ["3", "old", "old", "new"], "\(seen)")
            try await expectEqual(sh("cat rw ro", in: work), "new\nold")
        }

        private static func checkProject(in cluster: TestDevCluster) async throws {
            let (node, shop) = (cluster.nodes[0], try cluster.directory.subdirectory("shop"))
            try shop.write(
                """
                services:
                  web:
                    image: "\(image)"
                    command: sleep 999
                    user: "1000"
                    restart: always
                    stop_grace_period: 0s
                    volumes: ["./media:/media", "./conf:/conf:ro", "./large:/large", /cache]
                """, to: "compose.yaml")
            try await sh(
                "mkdir media conf large; echo 1 | tee media/code media/db >conf/a; head -c 3M /dev/urandom >large/film",
                in: shop.path)
            func run(_ script: String) async throws -> String {
                try await node.cli("exec", "shop/web", "--", "sh", "-ec", script).checked().text
            }
            let refused = try await node.cli("up", shop.path)
            #expect(refused.stderr.contains("`hivemind volume import shop-large \(shop.path)/large`"), "\(refused)")
            try await node.cli("volume", "import", "shop-large", "\(shop.path)/large").checked()
            try await node.cli("up", shop.path).checked()
            try await expectEqual(run("echo pic >/media/pic; echo rows >/media/db; touch /cache/a; ls /large"), "film")
            try await expectEqual(run("touch /conf/new 2>/dev/null || echo refused"), "refused")

            try await sh("echo 2 | tee media/code >media/db", in: shop.path)
            try await node.cli("up", shop.path).checked()
            let state = "echo $(cat /media/code /media/db /media/pic; ls /cache)"
            try await expectEqual(run(state), "2 rows pic a")
            try await node.cli("rollback", "shop").checked()
            try await expectEqual(run(state), "1 rows pic a")
            try await node.cli("up", "-V", shop.path).checked()
            try await expectEqual(run("\(state); touch /cache/b"), "2 rows pic")
            try await node.cli("down", shop.path).checked()
            try await node.cli("up", shop.path).checked()
            try await expectEqual(run(state), "2 rows pic")
            try await node.cli("down", shop.path, "--volumes").checked()
            let left = try await node.cli("volume", "ls", "-o", "name", "--consistency", "linearizable").lines
            #expect(!left.contains { $0.hasPrefix("shop-") }, "\(left)")
        }

        @Test(.enabled(if: Released.hasPrograms, "\(Released.needsPrograms)"))
        func `an upgrade from 0.2.0 restarts no service`() async throws {
            let released = try await Released.program("0.2.0")
            // A single node would mount the directories directly.
            try await withDevCluster("oldfiles", nodes: 2, program: released) { cluster in
                let (node, work) = (cluster.nodes[0], try cluster.directory.subdirectory("shop"))
                try await Self.importImage(into: cluster, cli: released)
                try work.write(
                    """
                    services:
                      web:
                        image: "\(Self.image)"
                        command: sleep 999
                        restart: always
                        stop_grace_period: 0s
                        volumes: ["./media:/media", "./conf:/conf:ro"]
                    """, to: "compose.yaml")
                try await Self.sh("mkdir media conf; echo 1 | tee media/a >conf/a", in: work.path)
                try await Shell.run([released, "up", work.path, "--socket", node.socket]).checked()
                for each in cluster.nodes { try await cluster.stop(each) }
                try await Shell.run([Repository.binary, "cluster", "recover", "--yes", "--data-dir", node.dataDir])
                    .checked()
                for each in cluster.nodes { try await cluster.start(each) }
                try await eventually("both nodes are back") {
                    try await cluster.states(seenBy: node, isCurrent: true).values.filter { $0 == "ready" }.count == 2
                }
                try await eventually("the level rises") {
                    try await node.ask("/v1/cluster")["feature_level"].int == FeatureLevel.newest.rawValue
                }
                let dry = try await node.cli("up", "--dry-run", work.path).checked()
                #expect(dry.stdout.contains("nothing would change") && dry.stderr.contains("LOST"), "\(dry)")
                try await node.cli("up", "--force-recreate", work.path).checked()
                try await expectEqual(Self.sh("cat a", in: try await Self.path("shop-media", node)), "1")
            }
        }
    }
}
