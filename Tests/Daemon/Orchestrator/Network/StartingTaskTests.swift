// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Orchestrator

@Suite struct StartingTaskTests {
    private func task(_ number: UInt32, isReady: Bool = false) throws -> TaskRow {
        var task = try TaskRow.sample(status: TaskStatus(state: .running, ready: isReady, pid: 7))
        (task.id, task.address) = (TaskID("t\(number)"), IPv4Address(value: number))
        return task
    }

    private func tables(
        _ tasks: [TaskRow], _ edit: (inout ServiceSpec) -> Void = { _ in }
    ) -> (names: NameTable, balancing: BalancingTable) {
        var (tasks, spec) = (tasks, ServiceSpec(name: "x", image: "x:1"))
        spec.labels["com.docker.compose.project"] = "x"
        edit(&spec)
        for index in tasks.indices { tasks[index].spec = spec }
        let service = ServiceRow(
            app: ObjectKey(name: "x"), name: "x", replicas: 2, generation: 1, vip: IPv4Address(value: 100), spec: spec)
        return Tables.make(index: 1, services: [service], tasks: tasks, ports: [])
    }

    @Test func `containers reach starting tasks only while none is ready, and published ports never do`() throws {
        let starting = try tables([task(1), task(2)]).balancing.services[0]
        expectEqual(starting.endpoints.map(\.value), [1, 2])
        #expect(starting.publicEndpoints.isEmpty)
        let mixed = try tables([task(1), task(2, isReady: true)]).balancing.services[0]
        expectEqual(mixed.endpoints.map(\.value), [2])
        expectEqual(mixed.publicEndpoints, mixed.endpoints)
    }

    @Test func `paused, stopping and blue-green tasks are no fallback`() throws {
        var tasks = try [task(1), task(2), task(3)]
        (tasks[0].isPaused, tasks[1].goal, tasks[2].isQuiet) = (true, .stop, true)
        #expect(tables(tasks).balancing.services[0].endpoints.isEmpty)
    }

    @Test(arguments: [ServiceSpec.operatorLabel, "hivemind.import"])
    func `databases and Kubernetes workloads keep the meaning of their names`(label: String) throws {
        let made = try tables([task(1)]) { $0.labels[label] = "postgres" }
        #expect(made.balancing.services[0].endpoints.isEmpty && made.names.clients[0].own == nil)
    }

    @Test func `only a Compose service gets other DNS answers than its virtual IP and its ready tasks`() throws {
        let compose = try tables([task(1)]).names, plain = try tables([task(1)]) { $0.labels = [:] }
        #expect(compose.clients[0].own != nil && compose.services[0].endpoints.map(\.value) == [1])
        #expect(plain.names.clients[0].own == nil && plain.names.services[0].endpoints.isEmpty)
        expectEqual(plain.balancing.services[0].endpoints.map(\.value), [1])
    }

    @Test func `a scheduled run does not take the name of a service in the app that it calls`() throws {
        let client = try tables([task(1)]) { $0.labels[RunOf.key] = "shop/web" }.names.clients[0]
        expectEqual(client.app.name, "shop")
        expectEqual(client.own, nil)
    }

    @Test func `a readiness probe keeps all traffic away`() throws {
        let made = try tables([task(1)]) { $0.health = HealthCheck(.tcp(port: 80), separate: SeparateProbes()) }
        #expect(made.balancing.services[0].endpoints.isEmpty)
    }

    @Test(arguments: [("curl http://x:80/", true), ("curl $URL", true), ("x-cli ping localhost", false)])
    func `a health check on the own name cannot reach a peer`(command: String, hidesPeers: Bool) throws {
        let made = try tables([task(1), task(2, isReady: true)]) {
            $0.environment = ["URL": "http://x/"]
            $0.health = HealthCheck(.command(["sh", "-c", command]))
        }
        let own = try #require(made.names.clients[0].own)
        expectEqual(own.hidesPeers, hidesPeers)
        expectEqual(own.peers.map(\.value), [1, 2])
        expectEqual(own.hostname, "x-t1")
    }

    @Test func `services of an app publish one port on different addresses`() throws {
        var ground = try Ground(nodes: 1)
        func service(_ name: String, _ targets: [String: UInt16]) -> ServiceSpec {
            let ports = targets.map { PortSpec(hostPort: 8080, containerPort: $1, hostAddress: IPAddress($0)) }
            return ServiceSpec(name: name, image: "x:1", ports: ports)
        }
        let key = ObjectKey(name: "x")
        let services = [service("a", ["127.0.0.1": 80, "127.0.0.2": 81]), service("b", ["127.0.0.3": 82])]
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.deploy(key, services)
        let published = try ground.state.read { try Tables.make($0, index: 1) }.balancing.services.map(\.ports)
        expectEqual(
            published.map { $0.map(\.description) },
            [
                ["127.0.0.1:8080:80/tcp", "127.0.0.2:8080:81/tcp"], ["127.0.0.3:8080:82/tcp"],
            ])
        #expect(throws: Problem.self) { try ground.deploy(key, [services[0], service("b", ["127.0.0.2": 82])]) }
    }
}
