// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct ReplicaVolumesTests {
    private func service(_ volumes: String..., environment: [String: String] = [:]) -> ServiceSpec {
        ServiceSpec(
            name: "db", image: "x", replicas: 3, environment: environment,
            mounts: volumes.enumerated().map { MountSpec(source: .volume($1), target: "/\($0)") })
    }

    @Test func `each replica has its own volume and shares the others`() throws {
        let spec = try Validation.service(service("data-{replica}", "common"))
        #expect(spec.hasReplicaVolumes && !service("data").hasReplicaVolumes)
        expectEqual(spec.replica(2).mounts.map(\.source), [.volume("data-2"), .volume("common")])
        expectEqual(spec.volumes(of: 1...3), ["data-1", "data-2", "data-3", "common"])
        expectEqual(Array(ReplicaVolumes.numbers(of: 3)), [1, 2, 3])
        #expect(ReplicaVolumes.numbers(of: 0).isEmpty)
    }

    @Test func `a container knows its number unless it was told something else`() {
        expectEqual(service().replica(7).environment, ["HIVEMIND_REPLICA": "7"])
        expectEqual(service(environment: ["HIVEMIND_REPLICA": "x"]).replica(7).environment, ["HIVEMIND_REPLICA": "x"])
    }

    @Test(
        arguments: [
            ("data-2", 2), ("data-1000", 1000), ("data-02", nil), ("data-", nil), ("data-x", nil), ("data", nil),
            ("data-0", nil), ("data--1", nil), ("more-data-2", nil),
        ] as [(String, Int?)])
    func `a volume tells whose it is`(volume: String, replica: Int?) {
        expectEqual(ReplicaVolumes.replica(of: volume, named: "data-{replica}"), replica)
        expectEqual(ReplicaVolumes.replica(of: volume, named: "data"), nil)
    }

    @Test(arguments: [
        "data-{node}", "data-{Replica}", "data-{replica", "data-replica}", "{replica}-{replica}", "data-{{replica}}",
        "data1{replica}", "{replica}0-data", "data_{replica}", "data-{replica}-",
        "x{replica}" + String(repeating: "x", count: 36),
    ])
    func `other names with braces are refused`(name: String) {
        #expect(throws: Problem.self) { try Validation.service(service(name)) }
    }

    @Test func `a refusal says what may stand in braces`() {
        let problem = #expect(throws: Problem.self) { try Validation.service(service("data-{node}")) }
        expectEqual(problem?.detail.contains("only one `{replica}` is allowed"), true)
        expectEqual(problem?.hint, "use a name such as data-{replica}, which gives replica 2 the volume data-2")
    }

    @Test func `two replicas never have one volume by two names`() throws {
        for names in [("data-{replica}", "data-2"), ("a-{replica}-2", "a-1-{replica}")] {
            let problem = #expect(throws: Problem.self) { try Validation.service(service(names.0, names.1)) }
            expectEqual(problem?.detail.contains("two replicas would share the volume"), true)
        }
        _ = try Validation.service(service("data-{replica}", "log-{replica}", "data", "data-{replica}-log"))
        _ = try Validation.service(service("disk1-{replica}", "disk2-{replica}", "disk-{replica}", "disk-2026"))
    }
}
