// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import AppManagement
@testable import Backend
@testable import Databases

@Suite struct ArchitectureTests {
    private static let own: String = NodePlatform.ownArchitecture
    private static let foreign: String = own == "amd64" ? "arm64" : "amd64"

    private static func image(for architecture: String) -> String {
        architecture == "amd64" ? "amd64/web:1" : "arm64v8/web:1"
    }

    private static func spec(_ architectures: [String]?, digest: String = "sha256:1") -> ServiceSpec {
        var spec = ServiceSpec(name: "web", image: "web:1", imageDigest: digest)
        spec.imageArchitectures = architectures
        return spec
    }

    @Test func `a spec records architectures only if they rule out some nodes and not all`() {
        func recorded(_ found: [String]?, nodes: Set<String>, present: ServiceSpec? = nil) -> [String]? {
            ArchitectureChoice(nodes: nodes).applied(to: Self.spec(found), replacing: present).imageArchitectures
        }
        expectEqual(recorded(["amd64"], nodes: ["amd64"]), ["amd64"])
        expectEqual(recorded(["amd64", "arm64"], nodes: ["amd64", "arm64"]), nil)
        expectEqual(recorded(["arm64"], nodes: ["amd64"]), nil)
        expectEqual(recorded(["amd64"], nodes: []), nil)
        // The image was not resolved again.
        expectEqual(recorded(nil, nodes: ["amd64", "arm64"], present: Self.spec(["arm64"])), ["arm64"])
        expectEqual(recorded(nil, nodes: ["arm64"], present: Self.spec(["arm64"], digest: "sha256:2")), nil)
        // The app has no recorded architectures.
        expectEqual(recorded(["amd64"], nodes: ["amd64"], present: Self.spec(nil)), nil)
        expectEqual(recorded(["amd64"], nodes: ["amd64", "arm64"], present: Self.spec(nil)), ["amd64"])
        expectEqual(Self.spec(["amd64"]).taskFields, Self.spec(nil).taskFields)
    }

    @Test func `apps and jobs wait for a node that can run their image`() async throws {
        try await withServer { server async throws in
            let (node, backend) = (server.node, server.node.backend)
            try await node.write(
                .recordDevices(RecordDevices(node: backend.identity.id, devices: [], platform: "linux/\(Self.foreign)"))
            )
            func stored(_ app: String) async throws -> ServiceRow? {
                try await backend.state.read { try $0.services(app: app) }.first
            }
            try await node.deploy("fits", [ServiceSpec(name: "web", image: Self.image(for: Self.foreign))])

            // Clients must be able to send the spec back, and no client chooses the value.
            var sent = try #require(try await Apps(backend).app(ObjectKey(name: "fits")).services.first).spec
            let view = try await Apps(backend).app(ObjectKey(name: "fits"))
            #expect(!String(decoding: try JSON.encode(view), as: UTF8.self).contains("image_architectures"))
            (sent.replicas, sent.imageArchitectures) = (2, [Self.own])
            try await node.deploy("fits", [sent])
            try await expectEqual(stored("fits")?.spec.imageArchitectures, [Self.foreign])

            var service = ServiceSpec(name: "web", image: "web:1")
            service.add(ServiceSpec(name: "proxy", image: Self.image(for: Self.own)), as: .sidecar)
            let app = AppSpec(key: ObjectKey(name: "waits"), services: [service])
            _ = try await Deployer(backend).putApp(app)
            try await eventually("the service has its reason") {
                try await Apps(backend).app(app.key).services.first?.reason?.message.contains("run only on \(Self.own)")
                    == true
            }

            let job = JobSpec(service: ServiceSpec(name: "work", image: Self.image(for: Self.own), restart: .no))
            let request = JobRequest(name: "work", spec: job)
            let queued = try await Jobs(backend).runJob(request, namespace: "default", idempotencyKey: nil).value
            expectEqual(queued.spec.service.imageArchitectures, [Self.own])
        }
    }

    @Test func `the tools of databases come from a node of their architecture`() {
        let nodes: [NodeRow] = [Self.own, Self.foreign].map { name in
            var node = NodeRow(
                id: NodeID(name), name: name, address: "10.0.0.1", subnet: AddressRanges.standard.containers,
                cpuMillis: 1000, memoryBytes: 1 << 30, version: "1")
            node.platform = "linux/\(name)"
            return node
        }
        var (present, new) = (Self.spec([Self.foreign]), Self.spec(nil))
        expectEqual(ToolsImage.assembler(among: nodes, services: [present], new: new), nil)
        present.labels[ServiceSpec.operatorLabel] = "postgres"
        expectEqual(ToolsImage.assembler(among: nodes, services: [present], new: new)?.name, Self.foreign)
        new.placement = Placement(constraints: ["node.platform.arch == \(Self.foreign)"])
        expectEqual(ToolsImage.assembler(among: nodes, services: [], new: new)?.name, Self.foreign)
    }
}
