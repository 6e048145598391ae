// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// What is read for all apps at once is what each would say.
@Suite struct AppPictureTests {
    /// Apps in every state that has rows of its own, and a job, in two namespaces.
    private func ground() throws -> Ground {
        var ground = try Ground(nodes: 2)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        func service(_ name: String, _ image: String = "a:1") -> ServiceSpec { ServiceSpec(name: name, image: image) }
        for namespace in ["default", "shop"] {
            func key(_ name: String) -> ObjectKey { ObjectKey(namespace: namespace, name: name) }
            for name in ["calm", "ended", "partly", "slow", "switched"] {
                try ground.deploy(key(name), [service("one"), service("two")])
                _ = try ground.settle(key(name))
            }
            try ground.deploy(key("calm"), [service("one", "a:2"), service("two")])
            _ = try ground.settle(key("calm"))
            try ground.deploy(key("asleep"), [service("one"), service("two")])
            _ = try ground.settle(key("asleep"))
            var rule = AutoscaleRequest(min: 0, max: 2, cpuPercent: 70)
            rule.idleMilliseconds = 60_000
            try ground.apply(.putAutoscaler(PutAutoscaler(app: key("asleep"), service: "one", rule: rule)))
            for name in ["one", "two"] {
                try ground.apply(.scaleService(ScaleService(app: key("asleep"), service: name, replicas: 0)))
            }
            try ground.apply(.stopApp(AppChange(app: key("ended"))))
            try ground.apply(.changeService(ChangeService(app: key("partly"), service: "two", action: .stop)))
            var slow = service("one", "a:2")
            slow.beforeRelease = ReleaseCommand(command: ["migrate"])
            try ground.deploy(key("slow"), [slow, service("two")])
            var beside = service("one", "a:2")
            beside.update = UpdateRules(mode: .blueGreen, keepOldMilliseconds: 60_000)
            try ground.deploy(key("switched"), [beside, service("two")])
            _ = try ground.settle(key("switched"), steps: 2)
            try ground.apply(
                .putJob(PutJob(namespace: namespace, name: "night", spec: JobSpec(service: service("night")))))
            let job = try #require(
                try ground.state.read { try $0.nextJobs(limit: 9) }.first { $0.namespace == namespace })
            try ground.apply(.startJob(JobChange(job: job)))
        }
        return ground
    }

    @Test func `all apps read at once are the same as each read alone`() throws {
        let ground = try ground()
        for namespace in [nil, "shop", "none"] as [String?] {
            let (all, alone) = try ground.state.read { state in
                let jobs = try state.jobKeys()
                return (
                    try AppPicture.all(state, namespace: namespace),
                    try state.apps(namespace: namespace).filter { !jobs.contains($0.key) }
                        .compactMap { try AppPicture(state, $0.key) }
                )
            }
            expectEqual(all, alone)
            expectEqual(all.count, (namespace == nil ? 12 : namespace == "shop" ? 6 : 0))
        }
        let all = try ground.state.read { try AppPicture.all($0) }
        #expect(all.contains(where: \.isStopped) && all.contains { !$0.stoppedServices.isEmpty })
        expectEqual(all.flatMap { Array($0.asleep.keys) }, ["one", "one"])
        #expect(all.contains { !$0.openCommands.isEmpty } && all.contains { !$0.quiet.isEmpty })
    }
}
