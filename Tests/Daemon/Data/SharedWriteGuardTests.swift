// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FoundationEssentials
import Model
import Replication
import Store
import TestSupport
import Testing

@testable import AppManagement
@testable import Backend
@testable import ClusterAdmin
@testable import Daemon

@Suite struct SharedWriteGuardTests {
    private static let confirmed: [String: String] = [SharedWriteConsent.header: SharedWriteConsent.confirmation]

    private func service(_ name: String, at target: String, replicas: Int = 1) -> ServiceSpec {
        var spec = ServiceSpec(name: name, image: "hivemind/hello:1.0", replicas: replicas)
        spec.mounts = [MountSpec(source: .volume("data"), target: target)]
        return spec
    }

    private func postgres(_ name: String, replicas: Int = 1) -> ServiceSpec {
        service(name, at: "/var/lib/postgresql/data", replicas: replicas)
    }

    private func json(_ spec: ServiceSpec) throws -> String {
        String(decoding: try JSON.encode(PutAppRequest(services: [spec])), as: UTF8.self)
    }

    private func scale(_ app: String, to replicas: Int, _ server: TestServer, headers: [String: String] = [:])
        async throws -> RawConnection.Answer
    {
        try await server.request(
            "POST", "/v1/apps/\(app)/scale", headers: headers, body: #"{"replicas": \#(replicas)}"#)
    }

    private func addDatabaseFile(to directory: String) throws {
        try Data("15".utf8).write(to: URL(filePath: directory + "/PG_VERSION"))
    }

    private func addDatabaseFile(on node: SimulatedNode) async throws {
        let volume = ObjectKey(name: "data")
        try await eventually("the volume has a node") {
            try await node.backend.state.read { try $0.volume(volume)?.node != nil }
        }
        try addDatabaseFile(to: try await node.backend.effects.volumes.ensure(volume).path)
    }

    private func findings(_ server: TestServer) async throws -> [String] {
        try await server.node.features.diagnoses.findings(in: FindingScope(visibleNamespace: nil)).findings.map(\.code)
    }

    @Test func `shared files get a warning, and a database among them needs a confirmation`() async throws {
        try await withServer { server async throws in
            try await server.expect([("PUT", "/v1/apps/db", try json(service("db", at: "/srv")), 202)])
            let shared = try await scale("db", to: 2, server)
            #expect(shared.status < 300)
            expectEqual(shared.headers["hivemind-warning"]?.hasPrefix("2 replicas write to volume data"), true)
            #expect(try await !findings(server).contains("database_writers"))

            try await addDatabaseFile(on: server.node)
            try await eventually("the writers are reported") { try await findings(server).contains("database_writers") }
            let refusal = try await scale("db", to: 3, server)
            expectEqual(refusal.status, 409)
            expectEqual(refusal.problem?.cause, .sharedWrites)
            try await expectEqual(Apps(server.node.backend).app(ObjectKey(name: "db")).replicas.desired, 2)
            #expect(try await scale("db", to: 3, server, headers: Self.confirmed).status < 300)

            var updated = service("db", at: "/srv", replicas: 3)
            updated.environment["LEVEL"] = "debug"
            try await server.expect([("PUT", "/v1/apps/db", try json(updated), 202)])
            #expect(try await scale("db", to: 2, server).status < 300)
        }
    }

    @Test func `a deploy, its plan, a rollback and a second app are checked`() async throws {
        try await withServer { server async throws in
            var separate = postgres("db", replicas: 2)
            separate.mounts[0].source = .volume("own-{replica}")
            try await server.expect([
                ("POST", "/v1/apps/db/plan", try json(postgres("db", replicas: 2)), 409),
                ("PUT", "/v1/apps/db", try json(postgres("db", replicas: 2)), 409), ("GET", "/v1/apps/db", "", 404),
                ("PUT", "/v1/apps/db", try json(postgres("db")), 202),
                ("PUT", "/v1/apps/twin", try json(postgres("twin")), 409),
                ("PUT", "/v1/apps/copy", try json(service("copy", at: "/source")), 202),
                ("PUT", "/v1/apps/db", try json(separate), 202), ("POST", "/v1/apps/db/rollback", #"{"to": 1}"#, 409),
            ])
        }
    }

    @Test func `a stopped database leaves its volume to another app, and cannot start beside it`() async throws {
        try await withServer { server async throws in
            try await server.expect([("PUT", "/v1/apps/db", try json(postgres("db")), 202)])
            #expect(try await server.request("POST", "/v1/apps/db/stop").status < 300)
            try await eventually("the volume is free") {
                try await server.request("PUT", "/v1/apps/next", body: try json(postgres("next"))).status == 202
            }
            try await expectEqual(server.request("POST", "/v1/apps/db/start").problem?.cause, .sharedWrites)
        }
    }

    @Test func `autoscaling adds a server only to a service with the label`() async throws {
        try await withServer { server async throws in
            let app = ObjectKey(name: "db"), rule = #"{"min": 1, "max": 3, "cpu_percent": 50}"#
            var spec = postgres("db")
            try await server.expect([("PUT", "/v1/apps/db", try json(spec), 202)])
            let refusal = try await server.request("PUT", "/v1/apps/db/autoscale", headers: Self.confirmed, body: rule)
            expectEqual(refusal.problem?.hint?.contains(SharedWriteConsent.label), true, "\(refusal.text)")

            // An earlier version has stored such a rule.
            let stored = AutoscaleRequest(min: 1, max: 3, cpuPercent: 50)
            try await server.node.backend.core.propose(
                .putAutoscaler(PutAutoscaler(app: app, service: "db", rule: stored)), as: .duty("test"),
                deadline: .seconds(60))
            #expect(try await findings(server).contains("database_writers_possible"))
            await #expect(throws: Problem.self) {
                try await Authority.duty("test").perform {
                    _ = try await server.node.backend.write(
                        .scaleService(ScaleService(app: app, service: "db", replicas: 2)))
                }
            }

            spec.labels[SharedWriteConsent.label] = "true"
            try await server.expect([("PUT", "/v1/apps/db", try json(spec), 202)])
            #expect(try await scale("db", to: 2, server).status < 300)
        }
    }

    @Test func `the files in a host path are checked`() async throws {
        try await withServer { server async throws in
            var spec = service("db", at: "/srv")
            let directory = try server.node.directory.subdirectory("host").path
            spec.mounts[0].source = .bind(directory)
            try addDatabaseFile(to: directory)
            try await server.expect([("PUT", "/v1/apps/db", try json(spec), 202)])
            try await expectEqual(scale("db", to: 2, server).problem?.cause, .sharedWrites)
            let second = try await server.request("PUT", "/v1/apps/second", body: try json(spec))
            expectEqual(second.problem?.cause, .sharedWrites)
        }
    }

    @Test(.enabled(if: TestAuthority.isAvailable, "needs openssl"))
    func `the files of a volume on another node are checked`() async throws {
        try await withServer(among: ["n1", "n2"]) { server, peers async throws in
            try await withSimulatedNode(peers.options("n2")) { second in
                try await server.node.waitUntilReady()
                try await eventually("both nodes have registered") {
                    try await Nodes(server.node.backend).nodes().items.count == 2
                }
                var spec = service("db", at: "/srv")
                spec.placement = Placement(constraints: ["node.hostname == n2"])
                try await server.expect([("PUT", "/v1/apps/db", try json(spec), 202)])
                try await addDatabaseFile(on: second)
                try await expectEqual(scale("db", to: 2, server).problem?.cause, .sharedWrites)
            }
        }
    }
}
