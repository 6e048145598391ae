// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox.Compose {
    /// Real calls between containers, by networks of a project and by policies. On a node that is there already.
    static func keepsApart(_ daemon: TestDaemon, _ image: String) async throws {
        func service(_ networks: String) -> String {
            "{image: \(image), command: /bin/busybox httpd -f -p 80 -h /etc, restart: always, stop_grace_period: 0s, "
                + "networks: [\(networks)]}"
        }
        let directory = daemon.directory.file("apart")
        try await Shell.run(["mkdir", directory]).checked()
        try await Shell.run(
            ["sh", "-c", ": >pw; cat >compose.yaml"],
            input: """
                services:
                  web: \(service("front"))
                  api: \(service("front, back"))
                  db: \(service("back"))
                  reader: {image: \(image), command: "test -f /run/secrets/pw -a ! -s /run/secrets/pw", secrets: [pw], networks: [front]}
                networks: {front: {}, back: {internal: true}}
                secrets: {pw: {file: ./pw}}
                """, directory: directory
        ).checked()
        /// Whether each of them is answered.
        func calls(_ pairs: KeyValuePairs<String, String>) async throws -> [Bool] {
            var answers: [Bool] = []
            for (from, to) in pairs {
                let answer = try await daemon.cli(
                    "exec", "apart/\(from)", "--", "wget", "-qO", "/dev/null", "http://\(to)/hosts")
                answers.append(answer.status == 0)
            }
            return answers
        }
        try await daemon.cli("up", directory, "--no-wait").checked()
        try await eventually("services that share a network hear each other, and no others") {
            try await calls(["web": "api", "api": "db", "db": "api", "web": "db", "db": "web"])
                == [true, true, true, false, false]
        }
        let why = try await daemon.cli("why", "app", "apart").checked()
        #expect(why.unwrapped.contains("network `apart_back`"), "\(why)")

        try await eventually("a container has read the empty secret") {
            try await daemon.json("ps", "apart", "--all").items.contains {
                $0["service"].string == "reader" && $0["exit_code"].int == 0
            }
        }

        let policy = ["network", "policy"]
        let report = ["--image", image, "--", "wget", "-qO", "/dev/null", "http://db.apart/hosts"]
        let misspelt = try await daemon.cli(["job", "run", "report", "--network", "back"] + report)
        #expect(misspelt.status == 2 && misspelt.stderr.contains("apart_back"), "\(misspelt)")
        try await daemon.cli(["job", "run", "report", "--network", "apart_back", "--pull", "never"] + report).checked()
        try await daemon.cli("run", "--rm", "--pull", "never", image, "--", "true").checked()
        let absent = try await daemon.cli("run", "--rm", "--pull", "never", "127.0.0.1:1/absent:1")
        #expect(absent.status != 0 && absent.stderr.contains("`never`"), "\(absent)")
        try await daemon.cli(["cron", "create", "outsider", "--schedule", "0 0 29 2 *"] + report).checked()
        let useless = try await daemon.cli(policy + ["create", "db", "--to", "apart/db:80", "--from", "outsider"])
            .checked()
        #expect(useless.stdout.contains("allows no connections"), "\(useless)")
        #expect(useless.stderr.contains("`outsider` cannot connect"), "\(useless)")
        #expect(useless.stderr.contains("`apart/api` can no longer connect"), "\(useless)")
        try await daemon.cli(policy + ["delete", "db", "--yes"]).checked()
        try await daemon.cli("cron", "delete", "outsider", "--yes").checked()
        try await daemon.cli("job", "delete", "report", "--yes").checked()

        try await daemon.cli(policy + ["create", "api", "--to", "apart/api:80", "--from", "apart/web"]).checked()
        try await eventually("a policy keeps out whom it does not name") {
            try await calls(["web": "api", "db": "api", "api": "api"]) == [true, false, true]
        }
        let items = try await daemon.json("network", "policy", "matrix").items
        let api = try #require(items.first { $0["service"].string == "api" })
        expectEqual(api["callers"].array.map { $0["service"].string }, ["web"], "\(api)")
        try await daemon.cli(policy + ["delete", "api", "--yes"]).checked()
        try await eventually("all is as before") { try await calls(["db": "api"]) == [true] }
        try await daemon.cli("down", directory).checked()
    }

    /// On a cluster that is there already, with `hello` at port 8080 of every node: calls from one node to another by policies
    /// for whoever calls, and a name for what is outside.
    static func limits(_ image: String, in cluster: TestDevCluster) async throws {
        let (first, second) = (cluster.nodes[0], cluster.nodes[1])
        for (name, node) in [("caller", first), ("callee", second)] {
            let flags = ["--constraint", "node.hostname == \(node.name)", "--stop-timeout", "1s"]
            let server = ["--", "/bin/busybox", "httpd", "-f", "-p", "80", "-h", "/etc"]
            try await first.cli(["app", "deploy", name, "--image", image] + flags + server).checked()
        }
        /// Whether the other app answers, and another node, which is outside for containers.
        func calls() async throws -> [Bool] {
            var answers: [Bool] = []
            for address in ["callee/hosts", "\(second.address):8080/"] {
                let answer = try await second.cli(
                    "exec", "caller", "--", "timeout", "3", "wget", "-qO", "/dev/null", "http://\(address)")
                answers.append(answer.status == 0)
            }
            return answers
        }
        try await eventually("it calls whom it likes") { try await calls() == [true, true] }
        let policy = ["network", "policy"]
        let create = ["--egress", "--from", "caller", "--to"]
        try await first.cli(policy + ["create", "inside"] + create + ["callee:80"]).checked()
        try await eventually("it calls the one that is named") { try await calls() == [true, false] }
        let why = try await second.cli("why", "app", "caller").checked()
        #expect(why.unwrapped.contains("policy `inside`"), "\(why)")
        let items = try await second.json("network", "policy", "matrix").items
        let caller = items.first { $0["app"].string == "caller" }
        expectEqual(caller?["calls"].array.map { $0["app"].string }, ["callee"], "\(items)")
        try await first.cli(policy + ["create", "outside"] + create + ["\(second.address):8080"]).checked()
        try await eventually("policies add up") { try await calls() == [true, true] }
        try await first.cli(policy + ["delete", "inside", "outside", "--yes"]).checked()

        try await first.cli("service", "create", "printer", "--external", "192.0.2.7").checked()
        try await eventually("its name leads there") {
            try await second.cli("exec", "caller", "--", "nslookup", "printer").stdout.contains("192.0.2.7")
        }
        let taken = try await first.cli("app", "deploy", "printer", "--image", image)
        #expect(taken.status == 7 && taken.stderr.contains("192.0.2.7"), "\(taken)")
        try await first.cli("service", "rm", "printer", "--yes").checked()
        try await first.cli("app", "delete", "caller", "callee", "--yes").checked()
    }
}
