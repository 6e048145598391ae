// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

@Suite struct ServicePortTests {
    @Test func `names know the ports that are published or checked, each once`() {
        var spec = ServiceSpec(name: "web", image: "x")
        spec.ports = [
            PortSpec(hostPort: 8080, containerPort: 80), PortSpec(hostPort: 8081, containerPort: 80),
            PortSpec(hostPort: 53, containerPort: 53, protocol: .udp),
        ]
        spec.health = HealthCheck(.http(path: "/", port: 9000))
        let row = ServiceRow(app: ObjectKey(name: "web"), name: "web", replicas: 1, generation: 1, spec: spec)
        let names = Tables.make(index: 1, services: [row], tasks: [], ports: []).names
        let expected = [
            HostPort(53, protocol: .udp), HostPort(80, protocol: .tcp), HostPort(9000, protocol: .tcp),
        ]
        expectEqual(names.services.map(\.ports), [expected])
    }
}
