// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Store
@testable import Telemetry

@Suite struct ScrapeTargetTests {
    private static func task(
        _ id: String, labels: [String: String], state: TaskState = .running, options: ContainerOptions? = nil
    ) -> TaskRow {
        var spec = ServiceSpec(name: "api", image: "nginx", labels: labels)
        spec.options = options
        return TaskRow(
            id: TaskID(id), app: ObjectKey(name: "shop"), service: "api", generation: 1, release: 1, node: "n1",
            goal: .run, address: IPv4Address(value: 0x0AD2_0005), image: "nginx", status: TaskStatus(state: state),
            createdAt: .epoch, endedAt: nil, sequence: 1, version: 1, replica: 2, sharedSpec: SharedSpec(spec))
    }

    @Test func `containers that run are found by the labels of their service`() throws {
        var own = ContainerOptions()
        own.network = .host
        let port = ["prometheus.io/port": "9100"]
        let node = NodeRow(
            id: "n1", name: "alpha", address: "192.0.2.1", subnet: try #require(IPv4Subnet("10.210.0.0/24")),
            cpuMillis: 1000, memoryBytes: 1 << 30, version: BuildInfo.version, joinedAt: .epoch)
        let found = ScrapeTarget.all(
            [
                Self.task("a", labels: ["prometheus.io/port": "9100", "prometheus.io/path": "/stats"]),
                Self.task("b", labels: port, options: own), Self.task("c", labels: [:]),
                Self.task("d", labels: port, state: .stopped), Self.task("e", labels: ["prometheus.io/port": "none"]),
                Self.task("f", labels: ["prometheus.io/port": "0"]),
            ], [node])
        expectEqual(found.map(\.targets), [["10.210.0.5:9100"], ["192.0.2.1:9100"]])
        expectEqual(
            found[0].labels,
            [
                "__metrics_path__": "/stats", "namespace": "default", "app": "shop", "service": "api", "task": "a",
                "replica": "2", "node": "alpha",
            ])
        expectEqual(found[1].labels["__metrics_path__"], nil)
    }
}
