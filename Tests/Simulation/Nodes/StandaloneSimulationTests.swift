// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

@Suite struct StandaloneSimulationTests {
    private let task = TaskID("abcdefghijkm")
    private let app = AppChange(app: ObjectKey(name: "box"))

    private func created(seed: UInt64 = 1, _ edit: (inout ServiceSpec) -> Void = { _ in }) throws -> SimulatedNode {
        let node = try SimulatedNode(seed: seed)
        _ = try node.perform(.raiseLevel(RaiseLevel(level: .newest)))
        node.behaviours["fail"] = .exits(code: 3, afterMilliseconds: 200)
        var spec = ServiceSpec(name: "box", image: "box:1", imageDigest: "sha256:1", restart: .no)
        spec.standalone = StandaloneSpec(task: task, node: node.node, name: "Box")
        edit(&spec)
        _ = try node.perform(.putApp(PutApp(spec: AppSpec(key: app.app, services: [spec]))))
        return node
    }

    private func settled(_ node: SimulatedNode, after change: Change) throws -> TaskRow? {
        _ = try node.perform(change)
        _ = try node.run(milliseconds: 70_000) { false }
        return try node.state.read { try $0.task(task) }
    }

    private func exitCodes(_ node: SimulatedNode) throws -> [Int] {
        try node.state.read { try $0.exits(of: task) }.map(\.code)
    }

    @Test(arguments: UInt64(1)...12)
    func `starts, stops and crashes never run an attempt twice or lose the files`(seed: UInt64) throws {
        let node = try created(seed: seed) { $0.restart = seed % 2 == 0 ? .no : .always }
        var random = SplitMix64(seed: seed)
        for _ in 0..<50 {
            switch Int.random(in: 0..<6, using: &random) {
            case 0, 1: try node.propose(.startApp(app))
            case 2: try node.propose(.stopApp(app))
            case 3: try node.propose(.restartApp(app))
            case 4: for id in node.containers.keys { try node.exit(id, code: 1) }
            default: try node.crash()
            }
            let isBroken = try node.run(milliseconds: Int64.random(in: 1...300, using: &random)) {
                node.containers.count > 1 || !node.starts.isEmpty && node.filed.isEmpty
            }
            try #require(!isBroken, "\(node.containers.keys), files of \(node.filed)")
        }
        _ = try node.run(milliseconds: 2000) { false }
        try expectEqual(settled(node, after: .stopApp(app))?.status.state.isTerminal, true)
        #expect(node.containers.isEmpty && node.attached.isEmpty && node.filed == [task])
        #expect(try settled(node, after: .startApp(app))?.status.pid != nil)
        expectEqual(Set(node.starts).count, node.starts.count, "\(node.starts)")
        try expectEqual(settled(node, after: .deleteApp(app)), nil)
        #expect(node.containers.isEmpty && node.attached.isEmpty && node.filed.isEmpty && node.logged.isEmpty)
    }

    @Test func `each run gets the restarts that the policy allows`() throws {
        let node = try created {
            ($0.command, $0.restart) = (["fail"], .onFailure)
            $0.standalone?.restartsMax = 1
        }
        try expectEqual(settled(node, after: .startApp(app))?.status.restarts, 1)
        try expectEqual(settled(node, after: .startApp(app))?.status.state, .failed)
        try expectEqual(exitCodes(node), [3, 3, 3, 3])
    }

    @Test func `the exit code outlives a container that removes itself`() throws {
        let node = try created {
            $0.command = ["fail"]
            $0.standalone?.removesAtExit = true
        }
        try expectEqual(settled(node, after: .startApp(app)), nil)
        #expect(try exitCodes(node) == [3] && node.filed.isEmpty)
    }

    @Test func `a delayed report does not end the next run`() throws {
        let node = try created()
        let first = try settled(node, after: .startApp(app))
        try expectEqual(settled(node, after: .restartApp(app))?.address, first?.address)
        var report = TaskReport(task: task, status: TaskStatus(state: .stopped))
        report.run = 0
        try expectEqual(settled(node, after: .recordTasks(RecordTasks(reports: [report])))?.status.state, .running)
    }

    @Test func `a deploy or a scale does not replace a container`() throws {
        let node = try created()
        let deploy = PutApp(spec: AppSpec(key: app.app, services: [ServiceSpec(name: "box", image: "box:2")]))
        for change in [Change.putApp(deploy), .scaleService(ScaleService(app: app.app, service: "box", replicas: 2))] {
            let spec = try settled(node, after: change)?.spec
            expectEqual(spec?.image, "box:1")
            expectEqual(spec?.replicas, 1)
            #expect(node.starts.isEmpty)
        }
    }
}
