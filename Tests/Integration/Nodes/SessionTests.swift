// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import TestSupport
import Testing

extension BlackBox {
    /// Programs, files and ports in running containers.
    @Suite struct Sessions {
        /// Answers on its own 127.0.0.1 only, and has a volume. As the first process of a container it hears no SIGTERM.
        private static let local = [
            "--volume", "data:/data", "--stop-timeout", "1s", "--", "/bin/sh", "-c",
            "mkdir -p /tmp/www; echo inside >/tmp/www/index.html; exec /bin/busybox httpd -f -p 127.0.0.1:8080 -h /tmp/www",
        ]

        @Test func `programs run in containers, files go in and out, and ports are reached`() async throws {
            try await withNode("sessions") { daemon, registry in
                let image = try await registry.push(.hello)
                try await daemon.cli(["app", "deploy", "web", "--image", image] + Self.local).checked()
                let pid = try #require(try await daemon.waitRunning("web", 1).first).pid

                let listed = try await daemon.cli("exec", "web", "--", "sh", "-c", "pwd; echo oh >&2; exit 9")
                #expect(listed.status == 9 && listed.stdout == "/\n" && listed.stderr == "oh\n", "\(listed)")
                let missing = try await daemon.cli("exec", "web", "--", "no-such-program")
                #expect(missing.status == 127 && missing.stderr.contains("no-such-program"), "\(missing)")
                let text = String(repeating: "0123456789abcde\n", count: 100_000)
                let echoed = try await daemon.cli(["exec", "-i", "web", "--", "cat"], input: text).checked()
                expectEqual(echoed.stdout, text)
                // A terminal of its own, as large as the one here.
                let shell = "stty rows 33 cols 111; \(Repository.binary) shell web --socket \(daemon.socket)"
                let typed = try await Shell.run(
                    ["script", "-qec", shell, "/dev/null"], input: "tty; stty size; exit 3\n", timeout: .seconds(20))
                #expect(typed.status == 3 && typed.stdout.contains("/dev/pts/0"), "\(typed)")
                #expect(typed.stdout.contains("33 111"), "\(typed)")

                // Whoever goes away takes the program along.
                let client = try ChildProcess(
                    [
                        Repository.binary, "exec", "web", "--socket", daemon.socket, "--", "sh", "-c",
                        "sleep 1234; true",
                    ],
                    log: daemon.directory.file("sleep.log"))
                func sleepers() async throws -> Int {
                    let task = try #require(try await daemon.runningTasks("web").first)
                    let processes = try await daemon.ask("/v1/tasks/\(task.id)/processes").items
                    return processes.count { $0["command"].string?.contains("sleep 1234") == true }
                }
                try await eventually("it sleeps") { try await sleepers() > 0 }
                try await client.kill9()
                try await eventually("it has ended") { try await sleepers() == 0 }

                try await Self.copy(daemon)
                try await Self.restore(daemon, image)
                try await Self.forward("web", "8080", daemon.socket, daemon.directory, answer: "inside\n")
                let now = try await daemon.waitRunning("web", 1).first?.pid
                expectEqual(now, pid, "nothing of this has disturbed the app")

                let job = try await daemon.cli(
                    [
                        "run", "--rm", "-i", "--volume", "data:/data", image, "--", "sh", "-c",
                        "cat - /data/tree/one; exit 4",
                    ],
                    input: "hi\n")
                #expect(job.status == 4 && job.stdout == "hi\n1\n", "\(job)")
                try await eventually("it is gone") { try await daemon.ask("/v1/apps").items.count == 1 }
                try await daemon.cli("run", "-dit", "--name", "held", image, "--", "sh").checked()
                let visit = try await daemon.cli(["attach", "held"], input: "echo $((40 + 2)); exit 5\n")
                #expect(visit.status == 5 && visit.stdout.contains("42"), "\(visit)")
                try await eventually("it is logged, too") {
                    try await daemon.cli("logs", "held").checked().stdout.contains("42\n")
                }
                try await daemon.delete("held")
                let left = try ChildProcess(
                    [
                        Repository.binary, "run", "--rm", "--name", "left", "--stop-timeout", "1s", "--socket",
                        daemon.socket, image, "--", "sh", "-c", "echo begun; exec sleep 1000",
                    ], log: daemon.directory.file("left.log"))
                try await eventually("it is attached") { try daemon.directory.read("left.log").contains("begun") }
                try await left.kill9()
                try await eventually("it has gone with whoever began it") {
                    try await daemon.ask("/v1/apps").items.count == 1
                }
                try await Self.leave(daemon, image)
                try await Self.share(daemon, image)
                try await Self.rest(daemon)
                try await Self.carry(daemon, registry, image)
                try await daemon.delete("web")
            }
        }

        /// What is asked to end does so in its own way, and what nobody waits for goes on.
        private static func leave(_ daemon: TestDaemon, _ image: String) async throws {
            let script = "trap 'echo bye; exit 3' TERM; echo begun; while :; do sleep 0.1; done"
            for words in [["run", "--name", "polite", image], ["exec", "web"]] {
                var line: [String] = [Repository.binary, words[0], "--socket", daemon.socket]
                line += words.dropFirst()
                line += ["--", "sh", "-c", script]
                let log = "\(words[0])-ends.log"
                let program = try ChildProcess(line, log: daemon.directory.file(log))
                try await eventually("it has begun") { try daemon.directory.read(log).contains("begun") }
                program.signal(SIGTERM)
                try await expectEqual(program.wait(within: .seconds(60)), 3)
                #expect(try daemon.directory.read(log).contains("bye"))
            }
            try await eventually("its output is in the log") {
                try await daemon.cli("logs", "polite").checked().stdout.contains("bye\n")
            }
            try await daemon.delete("polite")

            try await daemon.cli("exec", "-d", "web", "--", "sh", "-c", "sleep 0.3; echo done >/tmp/left").checked()
            try await eventually("the program went on") {
                try await daemon.cli("exec", "web", "--", "cat", "/tmp/left").stdout == "done\n"
            }
            try await daemon.cli("run", "-d", "--rm", "--name", "brief", image, "--", "sh", "-c", "exit 2").checked()
            try await eventually("it has left nothing") { try await daemon.ask("/v1/apps").items.count == 1 }
        }

        private static func copy(_ daemon: TestDaemon) async throws {
            let directory = daemon.directory
            try await Shell.run(
                [
                    "sh", "-c",
                    "mkdir -p tree/sub && echo 1 >tree/one && ln -s one tree/link && head -c 3000000 /dev/urandom >tree/sub/big",
                ], directory: directory.path
            ).checked()
            try await daemon.cli("cp", directory.file("tree"), "web:/data").checked()
            try await daemon.cli("cp", "web:/data/tree", directory.file("back")).checked()
            try await Shell.run(["diff", "-r", "--no-dereference", "tree", "back"], directory: directory.path).checked()
            // It ends while there is more to send than anybody will take.
            let nowhere = try await daemon.cli("cp", directory.file("tree"), "web:/proc")
            #expect(nowhere.status == 1 && nowhere.stderr.contains("tree"), "\(nowhere)")
            let absent = try await daemon.cli("cp", "web:/none", directory.path)
            #expect(absent.status == 6 && absent.stderr.contains("`/none` does not exist"), "\(absent)")
        }

        /// Back to what a volume had, with the app that uses it stopped for that time only.
        private static func restore(_ daemon: TestDaemon, _ image: String) async throws {
            let file = daemon.directory.file("data.tar")
            let flags = ["--volume", "kept:/data", "--stop-timeout", "1s", "--", "/bin/sleep", "1000"]
            try await daemon.cli(["app", "deploy", "keeper", "--image", image] + flags).checked()
            func run(_ script: String) async throws -> String {
                try await daemon.cli("exec", "keeper", "--", "sh", "-c", script).checked().stdout
            }
            _ = try await run("echo 1 >/data/a; chown 7:8 /data/a; chmod 600 /data/a; chown 9 /data; chmod 750 /data")
            try await daemon.cli("volume", "backup", "kept", file, "--stop").checked()
            _ = try await run("rm /data/a; echo 2 >/data/b")
            let busy = try await daemon.cli("volume", "restore", "kept", file, "--yes")
            #expect(busy.status == 7 && busy.stderr.contains("is in use by running app `keeper`"), "\(busy)")
            let other = try await daemon.cli("volume", "restore", "kept", "/etc/passwd", "--yes", "--stop")
            #expect(other.status == 1 && other.stderr.contains("is not a tar file"), "\(other)")
            try await Shell.run(["sh", "-c", "head -c 700 \(file) >\(file).cut; gzip -k \(file)"]).checked()
            let damaged = try await daemon.cli("volume", "restore", "kept", "\(file).cut", "--yes", "--stop")
            #expect(damaged.status == 1 && damaged.stderr.contains("truncated"), "\(damaged)")
            try await expectEqual(run("ls /data"), "b\n", "it has what it had")
            try await daemon.cli("volume", "restore", "kept", "\(file).gz", "--yes", "--stop").checked()
            try await expectEqual(
                run("cat /data/a; stat -c '%u %g %a' /data/a; stat -c '%u %a' /data; ls /data"),
                "1\n7 8 600\n9 750\na\n")
            try await daemon.delete("keeper")
        }

        /// Reaches a port of a container from here.
        static func forward(
            _ target: String, _ port: String, _ socket: String, _ directory: TemporaryDirectory, answer: String
        ) async throws {
            let name = "forward-\(target)"
            let forwarder = try ChildProcess(
                [Repository.binary, "port-forward", target, ":\(port)", "--socket", socket], log: directory.file(name))
            var address = ""
            try await eventually("it listens") {
                address = String(
                    try directory.read(name).split(separator: " ").first { $0.hasPrefix("127.0.0.1:") } ?? "")
                return !address.isEmpty
            }
            for _ in 0..<3 {
                let page = try await Shell.run(["curl", "-sSf", "-m", "5", "--noproxy", "*", "http://\(address)/"])
                #expect(page.stdout.hasPrefix(answer), "\(page)")
            }
            forwarder.signal(SIGINT)
            _ = try await forwarder.wait(within: .seconds(5))
        }

        /// The same through another node than the container's.
        /// - Parameter app: with a replica on each.
        static func reach(_ app: String, through node: TestDevCluster.Node, in cluster: TestDevCluster) async throws {
            let file = cluster.directory.file("random")
            try await Shell.run(["sh", "-c", "head -c 5000000 /dev/urandom >\(file)"]).checked()
            for replica in 1...cluster.nodes.count {
                let target = "\(app).\(replica)"
                let ended = try await node.cli("exec", target, "--", "sh", "-c", "cat /etc/hostname; exit \(replica)")
                #expect(ended.status == Int32(replica) && ended.stdout.hasPrefix("\(app)-"), "\(ended)")
                try await node.cli("cp", file, "\(target):/tmp/random").checked()
                try await node.cli("cp", "\(target):/tmp/random", "\(file).\(replica)").checked()
                try await Shell.run(["cmp", file, "\(file).\(replica)"]).checked()
                let absent = try await node.cli("cp", "\(target):/none", "/tmp")
                #expect(absent.status == 6 && absent.stderr.contains("`/none` does not exist"), "\(absent)")
                try await forward(target, "8080", node.socket, cluster.directory, answer: "hello 1.0")
            }
        }
    }
}
