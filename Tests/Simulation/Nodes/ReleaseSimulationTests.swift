// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

/// Releases that run a command first, or come in blue-green, on a simulated node that crashes.
@Suite struct ReleaseSimulationTests {
    private func node(seed: UInt64) throws -> SimulatedNode {
        let node = try SimulatedNode(seed: seed)
        _ = try node.perform(.raiseLevel(RaiseLevel(level: .newest)))
        node.behaviours["migrate"] = .exits(code: 0, afterMilliseconds: 400)
        node.behaviours["break"] = .exits(code: 3, afterMilliseconds: 100)
        return node
    }

    private func put(_ image: String, command: String? = "migrate", isBlueGreen: Bool = false) -> Change {
        let service = ServiceSpec(
            name: "web", image: image, imageDigest: "sha256:\(image)", replicas: 2,
            update: isBlueGreen ? UpdateRules(mode: .blueGreen, keepOldMilliseconds: 2000) : nil,
            beforeRelease: command.map { ReleaseCommand(command: [$0]) })
        return .putApp(PutApp(spec: AppSpec(key: ObjectKey(name: "web"), services: [service])))
    }

    private func settle(_ node: SimulatedNode) throws -> String? {
        var difference: String?
        _ = try node.run(milliseconds: 300_000) {
            difference = try node.difference()
            return difference == nil
        }
        return difference
    }

    @Test func `a command runs once although the daemon dies in the middle`() throws {
        let node = try node(seed: 1)
        _ = try node.perform(put("web:1"))
        try expectEqual(settle(node), nil)
        let before = node.starts.count
        expectEqual(before, 3, "the command and two replicas")
        _ = try node.perform(put("web:2"))
        _ = try node.run(milliseconds: 10_000) { node.starts.count > before }
        _ = try node.run(milliseconds: 200) { false }
        try node.crash()
        try expectEqual(settle(node), nil)
        expectEqual(node.starts.count, 6)
        #expect(try node.serving("web").allSatisfy { $0.image == "web:2" })
    }

    @Test func `a command that fails leaves the app as it was`() throws {
        let node = try node(seed: 2)
        _ = try node.perform(put("web:1"))
        try expectEqual(settle(node), nil)
        let before = try node.serving("web").map(\.id)
        _ = try node.perform(put("web:2", command: "break"))
        try expectEqual(settle(node), nil)
        try expectEqual(node.serving("web").map(\.id), before)
        try expectEqual(node.picture("web")?.rollout?.state, .rolledBack)
    }

    @Test(arguments: SimulationBudget.seeds.prefix(4))
    func `each replica keeps its files until it is recreated`(seed: UInt64) throws {
        let node = try node(seed: seed), app = AppChange(app: ObjectKey(name: "web"))
        var random = SplitMix64(seed: seed)
        func files(after changes: [Change]) throws -> [Int?: TaskID?] {
            for change in changes {
                _ = try node.perform(change)
                _ = try node.run(milliseconds: .random(in: 0...3000, using: &random)) { try !node.violations().isEmpty }
                try expectEqual(node.violations(), [], "SEED=\(seed)")
            }
            if Bool.random(using: &random) { try node.crash() }
            try expectEqual(settle(node), nil, "SEED=\(seed)")
            _ = try node.run(milliseconds: 2 * NodeReconciler.inventoryIntervalMilliseconds) { false }
            let tasks: [TaskRow] = try node.serving("web")
            expectEqual(node.filed, Set(tasks.compactMap(\.files?.origin)), "SEED=\(seed)")
            return Dictionary(uniqueKeysWithValues: tasks.map { ($0.replica, $0.files?.origin) })
        }
        // More replicas than ended tasks are kept.
        var deploy = PutApp(spec: AppSpec(key: app.app, services: [ServiceSpec(name: "web", image: "a", replicas: 7)]))
        let first = try files(after: [.putApp(deploy)])
        for changes: [Change] in [
            [.restartApp(app)], [.stopApp(app), .startApp(app)], [.restartApp(app), .stopApp(app), .putApp(deploy)],
        ] {
            try expectEqual(files(after: changes), first, "SEED=\(seed)")
        }
        deploy.recreate = ["web"]
        let second = try files(after: [.stopApp(app), .putApp(deploy)])
        let third = try files(after: [put("b")])
        expectEqual(Set([first, second, third].flatMap(\.values)).count, 16)
        try expectEqual(files(after: [.stopApp(app), .deleteApp(app)]), [:])
    }

    @Test(arguments: [
        ("redis", "", true), ("store", "tcp://db:1", true), ("store", "", false), ("web-api", "db", false),
        ("store", "store://ana:pw@db/shop", true), ("store", "port=1 host=db", true), ("store", "/var/db/x", false),
    ])
    func `a rollback of another service keeps a newer database`(image: String, address: String, isKept: Bool) throws {
        let node = try node(seed: 3), key = ObjectKey(name: "web")
        func deploy(_ version: Int, db: String? = nil) -> Change {
            let mounts: [MountSpec] = [MountSpec(source: .volume("data"), target: "/files")]
            let services: [ServiceSpec] = [
                ServiceSpec(name: "db", image: "\(image):\(version)", command: db.map { [$0] }, mounts: mounts),
                ServiceSpec(name: "web", image: "site:\(version)", environment: ["DB": address]),
            ]
            return .putApp(PutApp(spec: AppSpec(key: key, services: services)))
        }
        func versions(after change: Change) throws -> String {
            _ = try node.perform(change)
            try expectEqual(settle(node), nil)
            return try node.picture("web")?.services.map { $0.spec.image.suffix(1) }.joined() ?? ""
        }
        try expectEqual(versions(after: deploy(1)), "11")
        try expectEqual(versions(after: deploy(2, db: "break")), "11")
        _ = try node.perform(deploy(3))
        _ = try node.run(milliseconds: 60_000) { try node.serving("web").contains { $0.image == "\(image):3" } }
        let picture: AppPicture = try #require(try node.picture("web"))
        let web: TaskID? = picture.tasks.last { $0.service == "web" }?.id
        let failure = EndRollout(id: picture.rollout?.id ?? "", outcome: .failed(Reason(.exited, "broken"), task: web))
        try expectEqual(versions(after: .endRollout(failure)), isKept ? "31" : "11")
        try expectEqual(node.picture("web")?.rollout?.reason?.message.contains("`db` keeps image"), isKept)
        try expectEqual(versions(after: deploy(4)), "44")
        try expectEqual(versions(after: .rollBackApp(RollBackApp(app: key, release: 1))), isKept ? "41" : "11")
        // Version 5 has run when a release supersedes its own, and fails before version 6 starts.
        _ = try node.perform(deploy(5))
        _ = try node.run(milliseconds: 60_000) { try node.serving("web").contains { $0.spec.image == "\(image):5" } }
        _ = try node.perform(deploy(6))
        let rollout: String = try #require(try node.picture("web")?.rollout?.id)
        let abort = EndRollout(id: rollout, outcome: .failed(Reason(.stopped, "aborted"), task: nil))
        try expectEqual(versions(after: .endRollout(abort)), isKept ? "51" : "11")
    }

    /// Whatever happens, no two commands run at a time, and each generation has one that ended well at most.
    /// A seed takes some seconds, as the state is looked at ten times in each of its own.
    @Test(arguments: SimulationBudget.seeds.prefix(4))
    func `no command runs twice, and all comes to rest`(seed: UInt64) throws {
        let node = try node(seed: seed)
        var random = SplitMix64(seed: seed &* 7919)
        _ = try node.perform(put("web:0"))
        try expectEqual(settle(node), nil, "SEED=\(seed)")
        var finished: [Int: TaskID] = [:]
        func look() throws {
            let tasks = try node.state.read { try $0.tasks(app: ObjectKey(name: "web")) }
                .filter { ReleaseCommand.service(ofTask: $0.service) != nil }
            #expect(tasks.count { !$0.status.state.isTerminal } <= 1, "SEED=\(seed)")
            for task in tasks where task.status.exitCode == 0 {
                let first = finished[task.generation] ?? task.id
                finished[task.generation] = first
                expectEqual(first, task.id, "SEED=\(seed) generation \(task.generation)")
            }
        }
        for step in 1...20 {
            switch Int.random(in: 0..<10, using: &random) {
            case 0..<5:
                let command = ["migrate", "migrate", "break", nil].randomElement(using: &random) ?? nil
                try node.propose(put("web:\(step)", command: command, isBlueGreen: Bool.random(using: &random)))
            case 5: try node.propose(.guideRollout(GuideRollout(app: ObjectKey(name: "web"), step: .take(.abort))))
            case 6: try node.propose(.restartApp(AppChange(app: ObjectKey(name: "web"))))
            case 7:
                if let id = node.containers.keys.sorted().randomElement(using: &random) { try node.exit(id, code: 137) }
            default: try node.crash(losesState: Bool.random(using: &random))
            }
            for _ in 0..<Int.random(in: 1...20, using: &random) {
                _ = try node.run(milliseconds: 100) { false }
                try look()
            }
        }
        try expectEqual(settle(node), nil, "SEED=\(seed)")
        try look()
        #expect(try node.violations().isEmpty, "SEED=\(seed)")
    }
}
