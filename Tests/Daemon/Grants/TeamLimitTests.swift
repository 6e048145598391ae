// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import TestSupport
import Testing

@testable import Backend
@testable import ClusterAdmin
@testable import HTTPAPI
@testable import WebRouting

/// Teams and limited tokens cannot see other namespaces or end the cluster's backups.
@Suite struct TeamLimitTests {
    private static let login: String =
        "ann:$6$abcdefgh$SByAdlFKQWuVuMNFUL.ERj1CxsscDs.v6nR2h2"
        + "cyIkM.PAEUEqaMudTk3I/yfyFeaJY/da4dJto/1wXxMCaok/"

    @Test func `a fault of one team's route is in no other team's status`() async throws {
        try await withTokenServer { server in
            let owner = try await server.client("owner", namespace: "two")
            let other = try await server.client("other", .viewer, namespace: "one")
            let admin = try await server.client("admin", .admin)
            func put(logins: String) async throws {
                try await owner.send("PUT", "/v1/secrets/logins", json: ["data": logins])
            }
            _ = try await server.node.deploy("web", namespace: "two")
            try await put(logins: Self.login)
            let route = #"{"app":"web","port":80,"https":"off","users":"logins"}"#
            let created = try await owner.send("PUT", "/v1/routes/hidden.example", route)
            try #require(created.status == 201, "\(created.text)")
            try await put(logins: "ann:plain")
            try await eventually("the owner sees the fault") {
                try await owner.send("GET", "/v1/status").text.contains("hidden.example")
            }
            for path in ["/v1/status", "/system/info", "/v1/findings", "/api/health/detailed"] {
                let answer = try await other.send("GET", path)
                expectEqual(answer.status, 200, "\(path): \(answer.text)")
                #expect(!answer.text.contains("hidden.example") && !answer.text.contains("logins"), "\(path)")
                #expect(try await admin.send("GET", path).text.contains("hidden.example"), "\(path)")
            }
            let ports = [PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)]
            let proxy = WebObstacle(reason: Reason(.portInUse, "port 80 is in use"))
            let seen = try await server.node.backend.state.read { try TrafficFaults([proxy], ports, in: "one", $0) }
            #expect(seen.ports.isEmpty)
            expectEqual(seen.routes, [proxy.reason])
        }
    }

    @Test func `a fault of the whole proxy names no route to the teams`() {
        let fault = Reason(.networkFailed, "cannot load the certificate of a.example")
        let shared = WebPublisher.obstacles(for: fault, domains: ["a.example"]).filter { $0.domain == nil }
        #expect(shared.count == 1 && !shared[0].reason.description.contains("a.example"))
        expectEqual(WebPublisher.obstacles(for: fault, domains: ["b.example"]), [WebObstacle(reason: fault)])
    }

    @Test func `a token without secret cannot take a volume out of the cluster's backups`() async throws {
        try await withTokenServer { server in
            var web = ServiceSpec(
                name: "web", image: "nginx", mounts: [MountSpec(source: .volume("orders"), target: "/data")])
            web.automation = ServiceAutomation()
            web.automation?.noClusterBackup = ["/data"]
            let limited = try await server.client("limited", namespace: "team", without: [.secret])
            let denial = try await limited.deploy(web)
            #expect(denial.status == 403 && denial.text.contains("cluster_backup"), "\(denial.text)")
            try await expectEqual(server.client("owner", namespace: "team").deploy(web).status, 202)
        }
    }
}
