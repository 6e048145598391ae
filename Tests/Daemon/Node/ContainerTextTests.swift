// SPDX-License-Identifier: Apache-2.0
import APIModel
import Model
import Orchestrator
import TestSupport
import Testing

@testable import AppManagement
@testable import Backend
@testable import Daemon

/// The texts of containers that reach the API, on a simulated node.
@Suite struct ContainerTextTests {
    private func put(secret: String, _ client: TokenClient) async throws {
        let answer = try await client.send("PUT", "/v1/secrets/key", json: ["data": secret])
        try #require(answer.status < 300, "\(answer.text)")
    }

    private func service(_ name: String, _ command: [String]) -> ServiceSpec {
        var service = ServiceSpec(name: name, image: "nginx", command: command)
        service.secrets = [FileSpec(name: "key", target: "/run/secrets/key")]
        return service
    }

    @Test func `a list of processes hides a secret from every role, also after its rotation`() async throws {
        try await withTokenServer { server in
            let admin = try await server.client("admin", .admin)
            let viewer = try await server.client("viewer", .viewer)
            try await put(secret: "open-sesame\n", admin)
            var web = service("web", ["httpd", "-r", "open-sesame", "-f"])
            web.reloadSignal = "SIGHUP"
            let task = try await server.node.deploy("web", [web])[0].id
            for (client, shown) in [(viewer, "httpd <redacted>"), (admin, "httpd -r <redacted> -f")] {
                let answer = try await client.send("GET", "/v1/tasks/\(task)/processes")
                #expect(answer.text.contains(shown), "\(answer.text)")
            }
            let before = try await server.node.backend.state.read { try $0.task(task)?.spec[.secret] }
            try await put(secret: "another-value", admin)
            try await eventually("the task has the new version") {
                try await server.node.backend.state.read { try $0.task(task)?.spec[.secret] } != before
            }
            let answer = try await admin.send("GET", "/v1/tasks/\(task)/processes")
            #expect(answer.text.contains("httpd -r <redacted> -f"), "\(answer.text)")
        }
    }

    /// The simulated runtime has fixed messages, so each secret is a part of one.
    @Test(arguments: [("missing", "has no command"), ("ailing", "simulated health")])
    func `the reason of a failed start or check hides a secret`(program: String, secret: String) async throws {
        try await withTokenServer { server in
            let admin = try await server.client("admin", .admin)
            try await put(secret: secret, admin)
            var web = service("web", [program])
            web.health = HealthCheck(.command(["check"]), intervalMilliseconds: 100)
            try #require(try await admin.deploy(web).status == 202)
            let shown = try await eventually("the task has a reason") { () -> String? in
                let text = try await admin.send("GET", "/v1/tasks?all=true").text
                return text.contains("<redacted>") || text.contains(secret) ? text : nil
            }
            #expect(!shown.contains(secret))
        }
    }

    @Test func `the log lines of a finding hide a secret`() async throws {
        try await withTokenServer { server in
            let admin = try await server.client("admin", .admin)
            try await put(secret: "open-sesame", admin)
            // The simulated container logs its command, and the secret's only other place is the spec.
            var web = service("web", ["ailing", "open-sesame"])
            web.health = HealthCheck(.command(["check"]), intervalMilliseconds: 100, startPeriodMilliseconds: 0)
            try #require(try await admin.deploy(web).status == 202)
            let lines = try await eventually("a finding quotes the log") { () -> [String]? in
                let report = try await server.node.features.checkup.checkup(
                    namespace: "default", visibleNamespace: "default")
                return report.findings.map(\.log).first { !$0.isEmpty }
            }
            #expect(lines.allSatisfy { $0.hasSuffix("ailing <redacted>") }, "\(lines)")
        }
    }

    @Test func `the fault of an autoscaling command hides a secret before it is shortened`() {
        var answer = QueueAnswer(["count"], in: "shop/web")
        answer.filter = SecretFilter(SecretBytes(Array("QWXZ-QWXZ-QWXZ".utf8)))
        _ = answer.add(.errorOutput(Array((String(repeating: "a", count: 190) + "QWXZ-QWXZ-QWXZ").utf8)))
        let shown = "\(answer.add(.ended(code: 1)) ?? .number(0))"
        #expect(shown.contains("a<redacted>") && !shown.contains("QWXZ"), "\(shown)")
    }
}
