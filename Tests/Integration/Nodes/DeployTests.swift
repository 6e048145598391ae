// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    @Suite struct Deploy {
        @Test func `an app with three replicas, a volume and a port answers by address, name and published port`()
            async throws
        {
            try await withNode("deploy") { daemon, registry in
                let image = try await registry.push(.hello)
                let flags = helloFlags + ["--port", "127.0.0.1:8081:8080"]
                let deploy = try await daemon.cli(["app", "deploy", "hello", "--image", image] + flags).checked()
                #expect(deploy.stderr.contains("8080") || deploy.stdout.contains("8080"), "says where it answers")

                let tasks = try await daemon.waitRunning("hello", 3)
                expectEqual(Set(tasks.map(\.address)).count, 3)
                let app = try await daemon.ask("/v1/apps/hello")
                expectEqual(app["status"].string, "running")
                #expect(app["replicas"]["desired"].int == 3 && app["replicas"]["running"].int == 3, "\(app)")
                let vip = try #require(app["vip"].string)

                // Round robin over three replicas: nine connections reach every one of them.
                let url = "http://\(vip):8080/"
                expectEqual(Set(try await daemon.answers(url, from: daemon.node, count: 9)).count, 3)
                let local = try await daemon.answers("http://127.0.0.1:8080/", from: daemon.node, count: 9)
                expectEqual(Set(local).count, 3)
                let outside = "http://\(TestDaemon.nodeAddress):8080/"
                expectEqual(Set(try await daemon.answers(outside, from: daemon.outside, count: 9)).count, 3)
                // Published for the node alone.
                try await expectEqual(daemon.answers("http://127.0.0.1:8081/", from: daemon.node, count: 3).count, 3)
                let own = "http://\(TestDaemon.nodeAddress):8081/"
                #expect(try await daemon.outside.run("curl", "--noproxy", "*", "-sS", "-m5", own).status != 0)
                let fromTask = try await daemon.onNetwork(
                    of: tasks[0], ["curl", "--noproxy", "*", "-sS", "-m5", outside])
                #expect(fromTask.stdout.hasPrefix("hello 1.0 from "), "\(fromTask)")

                // By name: on the node with its fully qualified name, in a container by its short one too.
                try await expectEqual(daemon.node.dig("hello.default.hive.internal"), [vip])
                let endpoints = try await daemon.node.dig("tasks.hello.default.hive.internal")
                expectEqual(endpoints, tasks.map(\.address).sorted())
                #expect(try await daemon.node.dig("hello.default.hive.internal", "AAAA").isEmpty)
                // Another name server, started after us, gets port 53 of every address.
                let bind = "import socket as s; [s.socket(s.AF_INET, k).bind(('', 53)) for k in (1, 2)]"
                try await daemon.node.run("python3", "-c", bind).checked()
                for name in ["hello", "hello.default", "hello.default.hive.internal"] {
                    let page = try await daemon.inContainer(tasks[1], "wget", "-q", "-O-", "http://\(name):8080/")
                    #expect(page.stdout.hasPrefix("hello 1.0 from "), "\(page)")
                }

                // All replicas write to one volume.
                let last = try await daemon.node.get(url)
                let visits = last.split(separator: "\n").last?.split(separator: " ").last.flatMap { Int($0) }
                #expect(try #require(visits) >= 28, "\(last)")

                // Stopped, it keeps all it has but its tasks, also over a restart of the daemon.
                try await daemon.cli("stop", "hello").checked()
                #expect(try await daemon.ask("/v1/tasks?app=hello").items.isEmpty)
                try await daemon.restart()
                let stopped = try await daemon.ask("/v1/apps/hello")
                #expect(stopped["stopped"].bool == true && stopped["replicas"]["desired"].int == 3, "\(stopped)")
                #expect(stopped["vip"].string == vip && stopped["replicas"]["running"].int == 0, "\(stopped)")
                try await daemon.cli("start", "hello").checked()
                let again = try await daemon.waitRunning("hello", 3)
                try await eventually("it answers at its port, with its data") {
                    let page = try await daemon.node.get("http://127.0.0.1:8080/")
                    return page.split(separator: "\n").last?.split(separator: " ").last.flatMap { Int($0) } ?? 0 > 28
                }

                // A signal reaches a container, and its end is told with its code.
                try await daemon.cli("kill", again[0].id).checked()
                try await eventually("another container has taken its place") {
                    try await daemon.runningTasks("hello").contains { $0.id == again[0].id && $0.pid != again[0].pid }
                }
                let job = [
                    "deploy", "job", "--image", image, "--restart", "no", "--no-wait", "--", "/bin/sh", "-c", "exit 3",
                ]
                try await daemon.cli(job).checked()
                let code = try await daemon.cli("wait", "job")
                #expect(code.status == 3 && code.stdout == "3\n", "\(code)")

                // A release of its own brings back what was, and each says what changed.
                try await daemon.cli("app", "update", "hello", "--env", "TOKEN=secret").checked()
                try await daemon.cli("rollback", "hello").checked()
                let history = try await daemon.cli("app", "history", "hello").checked().stdout
                #expect(history.contains("back to 1; env TOKEN") && !history.contains("secret"), "\(history)")
                try await daemon.waitRunning("hello", 3)

                // Somebody takes addresses of ours: the next start says so at once.
                try await daemon.stop()
                let route = ["ip", "route", "add", "10.210.77.0/24", "via", TestDaemon.outsideAddress]
                try await daemon.node.run(route).checked()
                try daemon.launch()
                #expect(try await daemon.waitEnd() != 0)
                #expect(
                    daemon.logTail(2).contains("overlaps the route 10.210.77.0/24 dev uplink"), "\(daemon.logTail(4))")
                #expect(daemon.logTail(2).contains("delete the apps"), "no flag helps while there are apps")
            }
        }

        @Test func `changing the image replaces tasks one by one and no request fails`() async throws {
            try await withNode("update", minHealthy: "10s") { daemon, registry in
                let flags = helloFlags
                let (old, new) = (
                    try await registry.push(.hello, tag: "1.0"), try await registry.push(.hello, tag: "1.1")
                )
                try await daemon.cli(["app", "deploy", "hello", "--image", old] + flags).checked()
                let before = try await daemon.waitRunning("hello", 3)

                let inside = try SteadyClient(
                    daemon.node, "http://127.0.0.1:8080/", log: daemon.directory.file("inside"))
                let outside = try SteadyClient(
                    daemon.outside, "http://\(TestDaemon.nodeAddress):8080/", log: daemon.directory.file("outside"))
                async let update = daemon.cli("app", "update", "hello", "--image", new)
                var fewest = 3
                while try await daemon.ask("/v1/apps/hello")["image"].string == old {}
                try await eventually("the update is done", within: .seconds(90)) {
                    let app = try await daemon.ask("/v1/apps/hello")
                    fewest = min(fewest, app["replicas"]["running"].int ?? 0)
                    return app["status"].string == "running"
                }
                try await update.checked()
                #expect(fewest >= 2, "never more than one replica out of service, saw \(fewest)")
                let after = try await daemon.waitRunning("hello", 3)
                #expect(Set(after.map(\.id)).isDisjoint(with: before.map(\.id)))

                for client in [inside, outside] {
                    let answers = try await client.stop()
                    #expect(answers.count > 20, "the client was busy all the time")
                    expectEqual(answers.filter { !$0.hasPrefix("200 ") }, [])
                }
                #expect(try await daemon.node.get("http://127.0.0.1:8080/").hasPrefix("hello 1.1 from "))

                // The tag means something else now: only who names the image gets that.
                let manifests = "http://\(registry.address)/v2/hivemind/hello/manifests"
                let type = "application/vnd.oci.image.manifest.v1+json"
                try await daemon.node.run(
                    "bash", "-ceu", "-o", "pipefail",
                    """
                    curl -sSf --noproxy '*' -H 'Accept: \(type)' \(manifests)/1.0 |
                    curl -sSf --noproxy '*' -X PUT -H 'Content-Type: \(type)' --data-binary @- \(manifests)/1.1
                    """
                ).checked()
                try await daemon.cli("app", "update", "hello", "--env", "LEVEL=debug", "--replicas", "1").checked()
                #expect(try await daemon.node.get("http://127.0.0.1:8080/").hasPrefix("hello 1.1 from "))
                try await daemon.cli("app", "update", "hello", "--image", new).checked()
                #expect(try await daemon.node.get("http://127.0.0.1:8080/").hasPrefix("hello 1.0 from "))
                let spec = try await daemon.json("service", "info", "hello")["spec"]
                #expect(spec["environment"]["LEVEL"].string == "debug" && spec["mounts"].array.count == 1, "\(spec)")

                // A deploy takes away what it does not name, and says so.
                let short = try await daemon.cli("app", "deploy", "hello", "--image", new).checked()
                for text in ["port 8080:8080/tcp", "volume hello-data on /data", "app update hello --image \(new)"] {
                    #expect(short.stderr.contains(text), "\(short)")
                }
                try await expectEqual(daemon.node.run("curl", "-m2", "http://127.0.0.1:8080/").status, 7, "refused")
            }
        }

        @Test func `scale and restart do what they say and delete leaves nothing`() async throws {
            try await withNode("life", minHealthy: "10s") { daemon, registry in
                let image = try await registry.push(.hello)
                // Bring the image here first: it may stay, what an app makes of it may not.
                try await daemon.cli("image", "pull", image).checked()
                let clean = try await daemon.footprint()

                try await daemon.cli(["app", "deploy", "hello", "--image", image] + helloFlags).checked()
                let three = try await daemon.waitRunning("hello", 3)
                try await daemon.cli("app", "scale", "hello", "5").checked()
                let five = try await daemon.waitRunning("hello", 5)
                #expect(Set(three.map(\.pid)).isSubset(of: five.map(\.pid)), "scaling up restarts nothing")
                try await daemon.cli("app", "scale", "hello=1").checked()
                let one = try await daemon.waitRunning("hello", 1)
                #expect(five.map(\.pid).contains(one[0].pid), "scaling down restarts nothing")
                try await expectEqual(daemon.node.dig("tasks.hello.default.hive.internal"), [one[0].address])

                try await daemon.cli("app", "restart", "hello").checked()
                let again = try await daemon.waitRunning("hello", 1)
                #expect(again[0].pid != one[0].pid)
                #expect(try await daemon.node.get("http://127.0.0.1:8080/").hasPrefix("hello 1.0"))

                try await daemon.delete("hello")
                try await daemon.cli("volume", "delete", "hello-data", "--yes").checked()
                let ids = Set((five + again).map(\.id)).sorted()
                try await daemon.expectNothingLeft(since: clean, tasks: ids)
                try await expectEqual(daemon.node.run("curl", "-m2", "http://127.0.0.1:8080/").status, 7, "refused")
            }
        }

        @Test func `two apps find each other, and the same port is refused to the second`() async throws {
            try await withSharedNode("two") { daemon, registry in
                let image = try await registry.push(.hello)
                let sleeper = try await registry.push(.sleeper)
                try await daemon.cli("app", "deploy", "web", "--image", image, "--port", "8080:8080").checked()
                try await daemon.cli("app", "deploy", "client", "--image", sleeper).checked()
                let client = try await daemon.waitRunning("client", 1)[0]
                let page = try await daemon.inContainer(client, "wget", "-q", "-O-", "http://web:8080/")
                #expect(page.stdout.hasPrefix("hello 1.0 from "), "\(page)")

                let refused = try await daemon.cli("app", "deploy", "late", "--image", image, "--port", "8080:8080")
                expectEqual(refused.status, 7, "\(refused)")
                #expect(
                    refused.stderr.contains("8080") && refused.stderr.contains("web"), "names the port and its owner")
                try await expectEqual(daemon.api("GET", "/v1/apps/late").status, 404)
            }
        }
    }
}
