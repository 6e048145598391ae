// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    @Suite struct Volumes {
        @Test func `data of a volume outlives its app, and a volume in use is not deleted`() async throws {
            try await withNode("volume") { daemon, registry in
                let image = try await registry.push(.hello)
                try await daemon.cli("volume", "create", "visits").checked()
                let flags = [
                    "app", "deploy", "web", "--image", image, "--volume", "visits:/data", "--port", "8080:8080",
                ]
                try await daemon.cli(flags).checked()
                for count in 1...3 {
                    try await expectEqual(visits(daemon), count)
                }

                let refused = try await daemon.cli("volume", "delete", "visits", "--yes")
                expectEqual(refused.status, 7, "\(refused)")
                #expect(refused.stderr.contains("web"), "names who uses it: \(refused)")
                try await expectEqual(daemon.ask("/v1/volumes/visits")["used_by"].array, [.string("web")])

                try await daemon.cli("app", "restart", "web").checked()
                try await expectEqual(visits(daemon), 4)
                try await daemon.delete("web")
                try await daemon.cli(flags + ["--env", "CHANGED=1"]).checked()
                try await expectEqual(visits(daemon), 5)
                try await daemon.restart()
                try await expectEqual(visits(daemon), 6)

                try await daemon.delete("web")
                let path = try #require(try await daemon.ask("/v1/volumes/visits")["path"].string)
                try await daemon.cli("volume", "delete", "visits", "--yes").checked()
                #expect(try await daemon.ask("/v1/volumes").items.isEmpty)
                try await expectEqual(Shell.run(["test", "-e", path]).status, 1, "\(path) is still there")
            }
        }

        @Test func `a new volume gets owner and content from the image, and only once`() async throws {
            try await withNode("owner") { daemon, registry in
                let image = try await registry.push(.owner)
                try await daemon.cli("app", "deploy", "owner", "--image", image, "--volume", "data:/data").checked()
                let task = try await daemon.waitRunning("owner", 1)[0]
                let path = try #require(try await daemon.ask("/v1/volumes/data")["path"].string)
                func look() async throws -> String {
                    try await Shell.run(["stat", "-c", "%u:%g %a", path, "\(path)/seed.txt", "\(path)/written"])
                        .checked().text
                }
                try await eventually("the container has written") {
                    try await look() == "1000:1000 750\n1000:1000 640\n1000:1000 644"
                }
                #expect(try await daemon.inContainer(task, "id", "-u").succeeded)

                // A file taken away stays away: the volume is the app's now.
                try await Shell.run(["rm", "\(path)/seed.txt"]).checked()
                try await daemon.cli("app", "restart", "owner").checked()
                try await daemon.waitRunning("owner", 1)
                try await expectEqual(Shell.run(["test", "-e", "\(path)/seed.txt"]).status, 1)
                try await backUpRegularly(daemon, path)
            }
        }

        @Test func `a read-only mount, a tmpfs and a bind mount are what they say`() async throws {
            try await withNode("mounts") { daemon, registry in
                let image = try await registry.push(.sleeper)
                try daemon.directory.write("from the node\n", to: "shared.txt")
                let mounts = [
                    "--volume", "data:/data:ro", "--volume", "\(daemon.directory.path):/node:ro",
                    "--tmpfs", "/scratch:size=1m",
                ]
                try await daemon.cli(["app", "deploy", "mounts", "--image", image] + mounts).checked()
                let task = try await daemon.waitRunning("mounts", 1)[0]
                #expect(try await daemon.inContainer(task, "touch", "/data/x").status != 0)
                try await expectEqual(daemon.inContainer(task, "cat", "/node/shared.txt").text, "from the node")
                #expect(try await daemon.inContainer(task, "touch", "/node/x").status != 0)
                #expect(try await daemon.inContainer(task, "touch", "/scratch/x").succeeded)
                let fill = try await daemon.inContainer(
                    task, "dd", "if=/dev/zero", "of=/scratch/big", "bs=64k", "count=32")
                #expect(fill.status != 0, "2 MiB do not fit into 1 MiB")

                let absent = try await daemon.cli(
                    "app", "deploy", "absent", "--image", image, "--volume", "/no/such/folder:/x")
                #expect([2, 8, 9].contains(absent.status), "\(absent)")
                #expect(absent.stderr.contains("/no/such/folder"))
                try await installModel(daemon, image)
            }
        }

        @Test func `each replica has a volume of its own, and finds it again`() async throws {
            try await withSharedNode("replica") { daemon, registry in
                let image = try await registry.push(.sleeper)
                // Writes its number once, as a database its files.
                let write = "test -e /data/own || echo $HIVEMIND_REPLICA >/data/own; exec /app/start"
                let deploy = [
                    "app", "deploy", "db", "--image", image, "--replicas", "3", "--volume", "data-{replica}:/data",
                    "--", "/bin/sh", "-c", write,
                ]
                func check(_ replicas: Int) async throws {
                    let tasks = try await daemon.waitRunning("db", replicas)
                    let items = try await daemon.ask("/v1/tasks?app=db").items
                    expectEqual(items.compactMap { $0["replica"].int }.sorted(), Array(1...replicas), "\(items)")
                    for task in tasks {
                        let replica = items.first { $0["id"].string == task.id }?["replica"].int ?? 0
                        try await eventually("replica \(replica) finds what it wrote") {
                            try await daemon.inContainer(task, "cat", "/data/own").text == "\(replica)"
                        }
                        #expect(
                            try await daemon.inContainer(task, "touch", "/data/\(replica)").succeeded, "it may write")
                    }
                }
                let three = try await daemon.cli(deploy).checked()
                #expect(!three.stderr.contains("corrupt a database"), "\(three)")
                try await check(3)
                let down = try await daemon.cli("app", "scale", "db", "1").checked()
                #expect(down.stderr.contains("volumes data-2, data-3 are kept"), "\(down)")
                try await check(1)
                try await daemon.cli("app", "scale", "db", "3").checked()
                try await check(3)
                try await daemon.cli("app", "update", "db", "--env", "LEVEL=debug").checked()
                try await check(3)
                for replica in 1...3 {
                    let path = try #require(try await daemon.ask("/v1/volumes/data-\(replica)")["path"].string)
                    let files = try await Shell.run(["ls", path]).checked().text
                    expectEqual(files, "\(replica)\nown", "nobody else was there")
                }
                let deleted = try await daemon.cli("app", "delete", "db", "--yes").checked()
                #expect(deleted.stderr.contains("data is kept in volumes data-1, data-2, data-3"), "\(deleted)")
            }
        }

        /// To another node, with the app that writes it.
        static func move(_ image: String, in cluster: TestDevCluster) async throws {
            let node = cluster.nodes[0]
            try await node.cli("app", "deploy", "notes", "--image", image, "--volume", "notes:/data").checked()
            try await node.cli(
                "exec", "notes", "--", "sh", "-c",
                "mkdir /data/a; echo kept >/data/a/kept; chmod 640 /data/a/kept; ln -s a/kept /data/link"
            ).checked()
            let before = try await node.ask("/v1/volumes/notes")
            let target = try #require(cluster.nodes.first { $0.name != before["node"].string })
            let unknown = try await node.cli("volume", "move", "notes", "--to", "nowhere")
            expectEqual(unknown.status, 6, "\(unknown)")
            let moved = try await node.cli("volume", "move", "notes", "--to", target.name).checked()
            #expect(moved.stdout.contains("moved to `\(target.name)`"), "\(moved)")
            let after = try await node.ask("/v1/volumes/notes")
            expectEqual(after["node"].string, target.name)
            let found = try await node.cli(
                "exec", "notes", "--", "sh", "-c", "cat /data/link; stat -c %a /data/a/kept; ls -A /data")
            expectEqual(found.stdout, "kept\n640\na\nlink\n", "\(found)")
            let old = try #require(before["path"].string)
            try await expectEqual(Shell.run(["test", "-e", old]).status, 1, "the old copy is still there")
            try await node.cli("app", "delete", "notes", "--yes").checked()
            try await node.cli("volume", "delete", "notes", "--yes").checked()
        }

        /// From a hub into a volume, with damage that is found and mended.
        private func installModel(_ daemon: TestDaemon, _ image: String) async throws {
            let hub = try await ModelHub(in: daemon.node, directory: daemon.directory)
            let install = ["model", "install", ModelHub.model, "--endpoint", ModelHub.address]
            let installed = try await daemon.cli(install).checked()
            #expect(installed.stdout.contains("`model-tiny-0-1b`"), "\(installed)")
            let path = try #require(try await daemon.ask("/v1/volumes/model-tiny-0-1b")["path"].string)
            let names = try await Shell.run(["find", path, "-type", "f", "-printf", "%P\\n"]).checked().lines.sorted()
            expectEqual(names, ["config.json", "sub/model.bin"])
            try await daemon.cli("model", "verify", "tiny-0-1b").checked()
            try await Shell.run(["truncate", "-s", "7", "\(path)/sub/model.bin"]).checked()
            let damaged = try await daemon.cli("model", "verify", "tiny-0-1b")
            #expect(damaged.status == 1 && damaged.stderr.contains("sub/model.bin"), "\(damaged)")
            try await eventually("the damage is known") {
                try await daemon.json("model", "info", "tiny-0-1b")["volumes"].array.first?["phase"].string == "failed"
            }
            try await daemon.cli(install).checked()
            try await daemon.cli("model", "verify", "tiny-0-1b").checked()

            let mount = ["--volume", "model-tiny-0-1b:/model:ro"]
            try await daemon.cli(["app", "deploy", "chat", "--image", image] + mount).checked()
            let used = try await daemon.cli("model", "uninstall", "tiny-0-1b", "--yes")
            #expect(used.status == 7 && used.stderr.contains("chat"), "\(used)")
            try await daemon.delete("chat")
            try await daemon.cli("model", "uninstall", "tiny-0-1b", "--yes").checked()
            try await expectEqual(Shell.run(["test", "-e", path]).status, 1, "\(path) is still there")
            let past = try await daemon.node.run(
                "curl", "-sSN", "--max-time", "2", "--unix-socket", daemon.socket,
                "http://node/v1/events?kind=job&after=0")
            let told = past.stdout.matches(of: /"type":"job\.([a-z]+)"/).map { String($0.1) }
            expectEqual(told, ["started", "completed", "failed", "started", "completed", "deleted"], "\(past)")
            try await hub.stop()
        }

        /// - Parameters:
        ///   - path: of the volume `data`.
        ///   - directory: of its backups.
        private func failTestRestores(_ daemon: TestDaemon, _ path: String, _ directory: String) async throws {
            // The latest, and larger than any disk here.
            let huge = "\(directory)/default.data.20990102T030000Z.tar"
            try await Shell.run(["truncate", "-s", "15T", huge]).checked()
            let full = try await daemon.cli("volume", "backup", "data", "--test")
            #expect(!full.succeeded && full.stderr.contains("not have enough disk space for a test restore"), "\(full)")
            let kept = try await daemon.json("volume", "info", "data")["proof"]
            expectEqual(kept["is_compared"].bool, true, "that says nothing of a backup: \(kept)")

            // Whole as a stream, but it has a second name of a file that is not in it.
            let script = "rm \(huge); echo 1 >a; ln a b; tar -cf odd.tar a b; tar --delete -f odd.tar a; rm a b"
            try await Shell.run(["sh", "-ec", script], directory: directory).checked()
            let odd = try await daemon.cli("volume", "backup", "data", "\(directory)/odd.tar", "--test")
            #expect(odd.status == 1 && odd.stderr.contains("cannot link"), "\(odd)")
            let left = try await Shell.run(["ls", "\(path)/../../.."]).checked().lines
            #expect(left.contains("default") && !left.contains("hivemind-scratch"), "\(left)")
        }

        /// - Parameter path: of the volume `data`.
        private func backUpRegularly(_ daemon: TestDaemon, _ path: String) async throws {
            let absent = try await daemon.cli(
                "volume", "backup", "data", "--schedule", "@yearly", "--to", "/no/such/directory")
            #expect(absent.status == 6 && absent.stderr.contains("/no/such/directory"), "\(absent)")
            let directory = daemon.directory.file("backups")
            try await Shell.run(["mkdir", directory]).checked()
            try await daemon.cli(
                "volume", "backup", "data", "--schedule", "@yearly", "--to", directory, "--now", "--before",
                "echo dump >/data/dump", "--after", "rm /data/dump"
            ).checked()
            let files = try await eventually("a backup is there") {
                let files = try await daemon.json("volume", "backup", "ls", "data")["files"].array
                return files.isEmpty ? nil : files
            }
            let file = try #require(files.first?["path"].string)
            let names = try await Shell.run(["tar", "-tf", file]).checked().text.split(separator: "\n")
            #expect(names.contains("./dump") && names.contains("./written"), "\(names)")
            try await expectEqual(Shell.run(["test", "-e", "\(path)/dump"]).status, 1, "the second command has run")
            try await daemon.cli("volume", "backup", "data", "--schedule", "off").checked()
            #expect(try await Shell.run(["test", "-e", file]).succeeded, "the files stay")

            // One that nobody keeps, restored for a test, and the way back to it.
            try await Shell.run(["touch", "\(path)/kept"]).checked()
            try await daemon.cli("volume", "backup", "data", "--to", directory).checked()
            let there = try await daemon.json("volume", "backup", "ls", "data")["files"].array
            expectEqual(there.count, 2, "\(there)")
            try await daemon.cli("volume", "backup", "data", "--test").checked()
            let proof = try await daemon.json("volume", "info", "data")["proof"]
            #expect(
                proof["path"].string == there.first?["path"].string && proof["is_compared"].bool == true, "\(proof)")
            #expect(proof["entries"].int ?? 0 > 1, "\(proof)")
            try await failTestRestores(daemon, path, directory)
            try await Shell.run(["rm", "\(path)/kept"]).checked()
            try await daemon.cli("volume", "restore", "data", "--from", "latest", "--stop", "--yes").checked()
            #expect(try await Shell.run(["test", "-e", "\(path)/kept"]).succeeded, "it is back")
            try await backUpIntoRepository(daemon, path)
        }

        /// The same by a real restic.
        private func backUpIntoRepository(_ daemon: TestDaemon, _ path: String) async throws {
            let place = "restic:\(daemon.directory.file("restic"))"
            let word = try daemon.directory.write("open sesame\n", to: "word")
            try await daemon.cli("secret", "set", "restic-key", "--file", word).checked()
            let backup = ["volume", "backup", "data", "--to", place, "--credentials", "restic-key"]
            let absent = try await daemon.cli(backup)
            #expect(absent.status != 0 && absent.stderr.contains("--init"), "\(absent)")
            try await daemon.cli(backup + ["--init"]).checked()
            try await daemon.cli("volume", "backup", "data", "--test").checked()
            let proof = try await daemon.json("volume", "info", "data")["proof"]
            let first = try #require(proof["path"].string)
            #expect(first.hasPrefix("\(place)/") && proof["is_compared"].bool == true, "\(proof)")

            // Of regular ones the newest stays, and what people asked for.
            for _ in 0..<2 {
                try await daemon.cli(backup + ["--schedule", "@yearly", "--keep", "1", "--now"]).checked()
            }
            let files = try await daemon.json("volume", "backup", "ls", "data")["files"].array
                .compactMap { $0["path"].string }.filter { $0.hasPrefix(place) }
            #expect(files.count == 2 && files.contains(first), "\(files)")
            try await daemon.cli("volume", "backup", "data", "--schedule", "off").checked()

            try await Shell.run(["rm", "\(path)/kept"]).checked()
            try await daemon.cli("volume", "restore", "data", "--from", first, "--stop", "--yes").checked()
            try await daemon.cli("volume", "restore", "copy", "--from", first).checked()
            for name in ["data", "copy"] {
                let there = try await daemon.json("volume", "ls-files", name)["items"].array
                #expect(there.contains { $0["name"].string == "kept" && $0["kind"].string == "file" }, "\(there)")
            }
            try await daemon.cli("volume", "delete", "copy", "--yes").checked()

            try daemon.directory.write("other", to: "word")
            try await daemon.cli("secret", "set", "restic-key", "--file", word).checked()
            let closed = try await daemon.cli(backup)
            #expect(closed.status != 0 && closed.stderr.contains("wrong password"), "\(closed)")
        }

        private func visits(_ daemon: TestDaemon) async throws -> Int {
            let page = try await eventually("the app answers") { try await daemon.node.get("http://127.0.0.1:8080/") }
            return page.split(separator: "\n").last?.split(separator: " ").last.flatMap { Int($0) } ?? 0
        }
    }
}
