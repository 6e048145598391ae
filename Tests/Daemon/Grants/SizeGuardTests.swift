// SPDX-License-Identifier: Apache-2.0
import APIModel
import BaseText
import Expectations
import Model
import Store
import Testing

@testable import Backend
@testable import DockerReading

@Suite struct SizeGuardTests {
    /// Each comma counts as a value, so a service takes about 1 MB.
    private static func large(_ count: Int) -> [ServiceSpec] {
        (0..<count).map {
            ServiceSpec(
                name: "s\($0)", image: "web:1", replicas: 0,
                environment: ["LIST": String(repeating: ",", count: 20_000)])
        }
    }

    private static func put(_ app: String, _ services: [ServiceSpec], by client: TokenClient) async throws
        -> RawConnection.Answer
    {
        try await client.send("PUT", "/v1/apps/\(app)?namespace=team", json: PutAppRequest(services: services))
    }

    @Test func `the specs of an app and of a namespace cannot grow beyond their limits`() async throws {
        try await WorkScene.run { scene in
            let app = try await Self.put("a", Self.large(3), by: scene.team)
            #expect(app.status == 409 && app.text.contains("the limit is 2 MiB"), "\(app.text)")
            #expect(try await Self.put("a", Self.large(17), by: scene.admin).status < 300)
            let all = try await Self.put("b", Self.large(2), by: scene.team)
            #expect(all.status == 409 && all.text.contains("quota set team --spec-size 72Mi"), "\(all.text)")
            // What is above a limit can still shrink.
            #expect(try await Self.put("a", Self.large(16), by: scene.team).status < 300)
            try await scene.send(scene.admin, "PUT", "/v1/quotas/team", #"{"spec_bytes":\#(72 << 20)}"#)
            #expect(try await Self.put("b", Self.large(2), by: scene.team).status < 300)
        }
    }

    @Test func `a team lists the specs of releases only up to a limit`() async throws {
        try await WorkScene.run { scene in
            let path = "/v1/apps/a/releases?namespace=team"
            var services = Self.large(2)
            for release in 1...6 {
                services[0].environment["RELEASE"] = "\(release)"
                #expect(try await Self.put("a", services, by: scene.team).status < 300)
                let answer = try await scene.team.send("GET", path + "&specs=true")
                #expect(release < 6 ? answer.status == 200 : answer.text.contains("more than 10 MiB"))
            }
            #expect(try await scene.team.send("GET", path).text.contains("first release"))
            try await expectEqual(scene.admin.send("GET", path + "&specs=true").status, 200)
        }
    }

    @Test func `a large spec cannot get many replicas`() async throws {
        try await WorkScene.run { scene in
            var services = Self.large(1)
            #expect(try await Self.put("a", services, by: scene.team).status < 300)
            services[0].replicas = 40
            for answer in [
                try await Self.put("a", services, by: scene.team),
                try await scene.team.send("POST", "/v1/apps/a/scale", #"{"replicas":40}"#),
                try await scene.team.send("PUT", "/v1/apps/a/autoscale", #"{"min":1,"max":40,"cpu_percent":50}"#),
            ] {
                #expect(answer.status == 409 && answer.text.contains("of all their replicas"), "\(answer.text)")
            }
        }
    }

    @Test func `a service that may get many replicas cannot get a large spec`() async throws {
        try await WorkScene.run { scene in
            #expect(try await Self.put("a", [ServiceSpec(name: "s0", image: "web:1")], by: scene.team).status < 300)
            try await scene.send(scene.team, "PUT", "/v1/apps/a/autoscale", #"{"min":1,"max":40,"cpu_percent":50}"#)
            let answer = try await Self.put("a", Self.large(1), by: scene.team)
            #expect(answer.status == 409 && answer.text.contains("of all their replicas"), "\(answer.text)")
        }
    }

    @Test func `the volumes of replicas count before any is created`() async throws {
        try await WorkScene.run { scene in
            let mounts = ["a", "b", "c", "d"].map { MountSpec(source: .volume("\($0)-{replica}"), target: "/\($0)") }
            let answer = try await Self.put(
                "many", [ServiceSpec(name: "many", image: "web:1", replicas: 1_000, mounts: mounts)], by: scene.team)
            #expect(answer.status == 409 && answer.text.contains("4000 volume mounts"), "\(answer.text)")
        }
    }

    @Test func `the policies of one app have a limited number of entries`() async throws {
        try await WorkScene.run { scene in
            for (number, isAllowed) in [(0, true), (1, true), (2, true), (3, true), (4, true), (5, false), (4, true)] {
                let ranges = (0..<100).map { "\"192.168.\(number).\($0)/32\"" }.joined(separator: ",")
                let answer = try await scene.team.send(
                    "PUT", "/v1/network-policies/p\(number)", #"{"from":[\#(ranges)],"to":"web"}"#)
                #expect(isAllowed ? answer.status < 300 : answer.text.contains("600 entries"), "\(answer.text)")
            }
        }
    }

    @Test func `an event of Docker's API keeps the short labels of a container with very many`() {
        var labels = ["com.docker.compose.project": "shop"]
        for number in 0..<900 { labels["long\(number)"] = String(repeating: "a", count: 4_000) }
        let kept = DockerEvent.limited(labels)
        expectEqual(kept.count, 5)
        expectEqual(kept["com.docker.compose.project"], "shop")
    }

    @Test func `a request patches each service at most once`() {
        var request = PutAppRequest(services: [])
        request.patches = Array(repeating: ServicePatch(service: nil, fields: .object([:])), count: 2)
        #expect(throws: Problem.self) { try request.services(of: "web", over: [WorkScene.web()]) }
    }
}
