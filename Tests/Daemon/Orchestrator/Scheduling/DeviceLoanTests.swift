// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

/// Urgent jobs that borrow the devices of models, as a leader has them do it.
@Suite struct DeviceLoanTests {
    private static let gpu = DeviceReservation.gpuKind
    private let chat = ObjectKey(name: "chat")

    private typealias Cluster = DeviceCluster

    @Test(arguments: ["completes", "fails", "is cancelled"])
    func `a job has the device of a model until it has ended, whoever leads`(how: String) throws {
        var cluster = try Cluster(cards: [1])
        try cluster.deploy(chat)
        try cluster.run()
        // They wait for a device all the time, and were there before.
        let other = ObjectKey(name: "a-first")
        try cluster.deploy(other, isModel: false)
        let patient = try cluster.begin("a-job", borrow: nil)
        try cluster.run()
        try expectEqual(cluster.places(chat), ["n1 0"])

        cluster.areStubborn = true
        let job = try cluster.begin("train")
        try cluster.run()
        #expect(try cluster.tasks(chat).map(\.goal) == [.stop] && cluster.tasks(job).isEmpty, "it ends first")
        expectEqual(
            cluster.refusals[job]?.message,
            "it borrows a device from model `chat`, which has not stopped on that node yet")
        cluster.areStubborn = false
        try cluster.changeLeader()
        try cluster.run()
        try expectEqual(cluster.places(job), ["n1 0"])
        expectEqual(cluster.refusals[chat]?.message, "its device is lent to job `\(job.name)`")
        try cluster.changeLeader()
        try cluster.run(seconds: 60)
        #expect(try cluster.places(job) == ["n1 0"] && cluster.places(chat) == [])

        switch how {
        case "completes": try cluster.end(job)
        case "fails": try cluster.end(job, code: 3)
        default: try cluster.apply(.endJob(EndJob(job: job, state: .cancelled)))
        }
        try cluster.run()
        try expectEqual(cluster.places(chat), ["n1 0"])
        #expect(try cluster.places(other) == [] && cluster.places(patient) == [])
        expectEqual(cluster.refusals[chat], nil)
    }

    @Test func `a job that is tried again keeps the device in between`() throws {
        var cluster = try Cluster(cards: [1])
        try cluster.deploy(chat)
        try cluster.run()
        let job = try cluster.begin("train", copies: 2, retries: 1)
        try cluster.run()
        try cluster.end(job, code: 1)
        try cluster.run(seconds: 2)
        #expect(try cluster.places(chat) == [] && cluster.places(job).count <= 1)
        for _ in 0..<2 {
            try cluster.run()
            try expectEqual(cluster.places(job), ["n1 0"])
            try cluster.end(job)
        }
        try cluster.run()
        try expectEqual(cluster.state.read { try $0.job(job) }?.state, .completed)
        try expectEqual(cluster.places(chat), ["n1 0"])
    }

    @Test func `a job that follows another has its device once that is free, and takes none of a model`() throws {
        var cluster = try Cluster(cards: [2])
        try cluster.deploy(chat)
        try cluster.run()
        let first = try cluster.begin("first")
        try cluster.run()
        let second = try cluster.begin("second", after: first)
        try cluster.end(first, isRemoved: false)
        try expectEqual(cluster.state.read { try $0.job(second) }?.state, .running)
        #expect(try cluster.tasks(second).isEmpty && cluster.refusals[second] != nil)
        try cluster.end(first)
        try expectEqual(cluster.tasks(second).count, 1)
        try expectEqual(cluster.tasks(chat).map(\.goal), [.run])
    }

    @Test func `as few tasks end as have enough devices on one node`() throws {
        var cluster = try Cluster(cards: [2, 2])
        let large = ObjectKey(name: "large")
        try cluster.deploy(large, gpus: 2)
        try cluster.run()
        try cluster.deploy(chat, replicas: 2)
        try cluster.run()
        let job = try cluster.begin("train", gpus: 2)
        try cluster.run()
        #expect(try cluster.places(job).count == 1 && cluster.places(large) == [])
        try expectEqual(cluster.places(chat).count, 2)
        // The other replica goes on.
        let second = try cluster.begin("more")
        try cluster.run()
        #expect(try cluster.places(second).count == 1 && cluster.places(chat).count == 1)
        try cluster.end(job)
        try cluster.end(second)
        try cluster.run()
        #expect(try cluster.places(large).count == 1 && cluster.places(chat).count == 2)
    }

    @Test func `a model answers once before it lends again, and jobs do not take from each other`() throws {
        var cluster = try Cluster(cards: [1])
        try cluster.deploy(chat)
        try cluster.run()
        let first = try cluster.begin("first")
        try cluster.run()
        let second = try cluster.begin("second")
        try cluster.run()
        #expect(try cluster.places(first) == ["n1 0"] && cluster.tasks(second).isEmpty)
        cluster.areLoading = true
        try cluster.end(first)
        try cluster.run()
        #expect(try cluster.places(chat) == ["n1 0"] && cluster.tasks(second).isEmpty)
        cluster.areLoading = false
        try cluster.run()
        #expect(try cluster.places(second) == ["n1 0"] && cluster.places(chat) == [])
    }

    @Test func `neither other apps lend, nor a model whose release is under way, nor anybody who is not asked`() throws
    {
        var cluster = try Cluster(cards: [1, 1])
        let render = ObjectKey(name: "render")
        try cluster.deploy(render, isModel: false)
        try cluster.deploy(chat)
        try cluster.run()
        let patient = try cluster.begin("patient", borrow: nil)
        try cluster.run()
        #expect(try cluster.tasks(patient).isEmpty)
        // The new one has yet to answer.
        cluster.areLoading = true
        try cluster.deploy(chat, image: "chat:2")
        try cluster.run()
        let job = try cluster.begin("train")
        try cluster.run()
        #expect(try cluster.tasks(job).isEmpty && cluster.places(chat).count == 1)
        cluster.areLoading = false
        try cluster.run()
        #expect(try cluster.places(job).count == 1 && cluster.places(chat) == [] && cluster.places(render).count == 1)
    }

    @Test func `a model that is deployed while its device is lent waits for it, and nobody is alarmed`() throws {
        var cluster = try Cluster(cards: [1])
        try cluster.deploy(chat)
        try cluster.run()
        let job = try cluster.begin("train")
        try cluster.run()
        #expect(try cluster.state.read { try AlertPlan.found($0, now: cluster.now) }.isEmpty)
        try cluster.deploy(chat, image: "chat:2")
        try cluster.run(seconds: 150)
        try cluster.changeLeader()
        try cluster.run()
        try expectEqual(cluster.places(job), ["n1 0"])
        try expectEqual(cluster.state.read { try $0.rollout(app: chat) }?.state, .running)
        try cluster.end(job)
        try cluster.run()
        try expectEqual(cluster.places(chat), ["n1 0"])
        try expectEqual(cluster.tasks(chat).last?.spec.image, "chat:2")
        try expectEqual(cluster.state.read { try $0.rollout(app: chat) }?.state, .succeeded)
    }

    @Test func `devices that are lent do not wait for a model that is not wanted any more`() throws {
        var cluster = try Cluster(cards: [1])
        try cluster.deploy(chat)
        try cluster.run()
        let job = try cluster.begin("train")
        try cluster.run()
        try cluster.apply(.scaleService(ScaleService(app: chat, service: "chat", replicas: 0)))
        let other = ObjectKey(name: "render")
        try cluster.deploy(other, isModel: false)
        try cluster.run()
        try expectEqual(cluster.places(job), ["n1 0"])
        try cluster.end(job)
        try cluster.run()
        try expectEqual(cluster.places(other), ["n1 0"])
    }

    @Test func `a job that borrows reserves what`() throws {
        var spec = JobSpec(service: ServiceSpec(name: "train", image: "train:1"), borrow: true)
        #expect(throws: Problem.self) { try Validation.job(spec, named: "train") }
        spec.service.resources.reservedDevices = [DeviceReservation(kind: Self.gpu, count: 1)]
        try expectEqual(Validation.job(spec, named: "train").borrow, true)
    }

    /// Jobs, releases, nodes and leaders come and go; `run` looks that no device has two tasks.
    @Test(arguments: UInt64(1)...4)
    func `all models are back in the end`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var cluster = try Cluster(cards: [2, 1, 1])
        let models = [(ObjectKey(name: "one"), 2), (ObjectKey(name: "two"), 1), (ObjectKey(name: "three"), 1)]
        for (key, replicas) in models { try cluster.deploy(key, replicas: replicas) }
        try cluster.run()
        var jobs: [ObjectKey] = [], hasLent = false
        for step in 1...25 {
            let node = NodeID("n\(Int.random(in: 1...3, using: &random))")
            switch Int.random(in: 0..<8, using: &random) {
            case 0..<3:
                let gpus = Int.random(in: 1...2, using: &random), retries = Int.random(in: 0...1, using: &random)
                jobs.append(try cluster.begin("job", gpus: gpus, retries: retries))
            case 3, 4:
                if let job = jobs.randomElement(using: &random) {
                    try cluster.end(job, code: Int.random(in: 0...1, using: &random))
                }
            case 5: try cluster.changeLeader()
            case 6:
                let (key, replicas) = models[Int.random(in: 0..<3, using: &random)]
                try cluster.deploy(key, replicas: replicas, image: "chat:\(step)")
            default:
                let liveness: NodeRow.Liveness = Bool.random(using: &random) ? .down : .ready
                try cluster.apply(.setLiveness(SetLiveness(items: [.init(node: node, liveness: liveness)])))
            }
            cluster.areStubborn = Int.random(in: 0..<4, using: &random) == 0
            try cluster.run(seconds: Int.random(in: 1...8, using: &random))
            hasLent = try hasLent || cluster.tasks().contains { $0.status.reason?.code == .deviceLent }
        }
        cluster.areStubborn = false
        let nodes = ["n1", "n2", "n3"].map { SetLiveness.Item(node: NodeID($0), liveness: .ready) }
        try cluster.apply(.setLiveness(SetLiveness(items: nodes)))
        for job in jobs { try cluster.apply(.endJob(EndJob(job: job, state: .cancelled))) }
        try cluster.run(seconds: 40)
        for (key, replicas) in models {
            try expectEqual(cluster.places(key).count, replicas, "seed \(seed): \(cluster.refusals)")
        }
        #expect(hasLent, "seed \(seed): too little happened")
    }
}
