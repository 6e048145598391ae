// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import TestSupport
import Testing

/// One pod on a node whose runtime and log answer at once.
private struct PodNode {
    private(set) var row: TaskRow
    private(set) var containers: [ContainerID: ObservedContainer] = [:]
    /// `start NAME` and `stop NAME`, in order.
    private(set) var history: [String] = []
    private(set) var requests: [StartRequest] = []
    private(set) var isCleaned = false
    /// Containers that cannot start.
    var missing: Set<String> = []
    private var reconciler = NodeReconciler()
    private var now = Timestamp(milliseconds: 1_700_000_100_000)

    init(restart: RestartPolicy = .always, missing: Set<String> = [], _ others: (String, PodContainer.Role)...) throws {
        row = try TaskRow.sample(restart: restart)
        row.spec.pod = PodSpec(containerName: "main")
        for (name, role) in others { row.spec.add(ServiceSpec(name: name, image: name), as: role) }
        self.missing = missing
        restartDaemon()
    }

    var running: [String] {
        containers.values.filter { if case .running = $0.state { true } else { false } }.map { name($0.task) }.sorted()
    }

    private func name(_ task: TaskID) -> String { row.spec.containerNames[task.memberIndex.map { $0 + 1 } ?? 0] }

    mutating func restartDaemon() {
        reconciler = NodeReconciler()
        reconciler.programmed(.max)
        reconciler.released(.max)
        settle(reconciler.update([row.id: row], now: now))
    }

    /// The records of containers outlive the machine, their processes do not.
    mutating func reboot() {
        for id in containers.keys {
            containers[id]?.state = .created
            containers[id]?.isOfEarlierBoot = true
        }
        restartDaemon()
    }

    mutating func exit(_ container: String, _ code: Int, isSeen: Bool = true) {
        for found in containers.values where name(found.task) == container {
            guard case .running = found.state else { continue }
            let status = ExitStatus(code: code, outOfMemory: false, at: now)
            containers[found.id]?.state = .exited(status)
            if isSeen { settle(reconciler.observe(.exited(found.id, status), now: now)) } else { restartDaemon() }
        }
    }

    mutating func wait(seconds: Int64) {
        now = now + seconds * 1000
        settle([])
    }

    mutating func stop() {
        row.goal = .stop
        settle(reconciler.update([row.id: row], now: now))
    }

    private mutating func settle(_ first: [Action]) {
        var actions = first
        for _ in 0..<200 {
            let output = reconciler.next(now: now)
            actions += output.actions
            #expect(output.reports.allSatisfy { $0.task == row.id }, "the log knows no members")
            if let status = output.reports.first?.status, status != row.status {
                #expect(status.state >= row.status.state, "the log would refuse \(status)")
                row.status = status
                actions += reconciler.update([row.id: row], now: now)
            } else if actions.isEmpty {
                return
            } else if let observation = perform(actions.removeFirst()) {
                actions += reconciler.observe(observation, now: now)
            }
        }
        Issue.record("the node does not come to rest")
    }

    private mutating func perform(_ action: Action) -> Observation? {
        switch action {
        case .takeInventory(let token):
            let all = containers.values.sorted { $0.id < $1.id }
            return .inventory(Inventory(token: token, containers: all, attached: [], logged: []))
        case .start(let request):
            for id in request.discard { containers[id] = nil }
            guard !missing.contains(name(request.task)) else {
                return .startFailed(request.task, attempt: request.attempt, Reason(.imageNotFound, "no such image"))
            }
            history.append("start \(name(request.task))")
            requests.append(request)
            containers[request.container] = ObservedContainer(
                id: request.container, task: request.task, attempt: request.attempt, state: .running(pid: 7),
                startedAt: now)
            containers[request.container]?.networkOf = request.networkOf
            return .started(request.task, attempt: request.attempt, StartedContainer(pid: 7, startedAt: now))
        case .probe(_, let request): return .idle(request.container)
        case .stop(let task, let id, _, _):
            history.append("stop \(name(task))")
            containers[id]?.state = .exited(ExitStatus(code: 143, outOfMemory: false, at: now))
            return .stopped(task, id)
        case .clean(let task, let ids):
            for id in ids { containers[id] = nil }
            if task == row.id {
                #expect(containers.isEmpty, "the network and the empty directories go last")
                isCleaned = true
            }
            return .cleaned(task)
        case .discard(let ids):
            for id in ids { containers[id] = nil }
            return nil
        default: return nil
        }
    }
}

@Suite struct PodTests {
    @Test func `containers start in order on one network, and sidecars stop last`() throws {
        var node = try PodNode(("a", .initial), ("s1", .sidecar), ("b", .initial), ("s2", .sidecar), ("peer", .regular))
        expectEqual(node.running, ["a"])
        expectEqual(node.row.status.state, .preparing)
        expectEqual(node.row.status.reason?.message, "init container `a`: running")
        node.exit("a", 0)
        expectEqual(node.running, ["b", "s1"])
        #expect(!node.row.status.ready)
        node.exit("b", 0)
        expectEqual(node.history, ["a", "s1", "b", "s2", "main", "peer"].map { "start \($0)" })
        expectEqual(node.row.status.state, .running)
        #expect(node.row.status.ready)
        expectEqual(node.row.status.reason, nil)
        expectEqual(node.containers.count, 4, "the init containers are removed")
        #expect(node.requests.allSatisfy { $0.networkOf ?? $0.task == "t" && $0.address == node.row.address })
        #expect(node.requests.allSatisfy { $0.service.otherContainers.isEmpty })
        node.stop()
        expectEqual(node.history.dropFirst(6).suffix(2), ["stop s2", "stop s1"])
        expectEqual(node.history.count, 10)
        expectEqual(node.row.status.state, .stopped)
        #expect(node.isCleaned)
    }

    @Test func `a failing init container is retried and named, and holds the others back`() throws {
        var node = try PodNode(("prep", .initial))
        node.exit("prep", 3)
        node.exit("prep", 3)
        #expect(node.running.isEmpty)
        expectEqual(node.row.status.restarts, 2)
        expectEqual(node.row.status.reason?.message.hasPrefix("init container `prep`: exited with code 3"), true)
        expectEqual(node.row.status.reason?.hint, "check its logs: hivemind logs x/prep")
        node.wait(seconds: 1)
        node.exit("prep", 0)
        expectEqual(node.running, ["main"])
        expectEqual(node.row.status.restarts, 0)
        #expect(node.row.status.ready)
    }

    @Test func `a crash restarts one container, and the pod is not ready meanwhile`() throws {
        var node = try PodNode(("prep", .initial), ("peer", .regular))
        node.exit("prep", 0)
        node.exit("main", 1)
        node.exit("peer", 1)
        node.exit("peer", 1)
        expectEqual(node.running, ["main"])
        #expect(!node.row.status.ready)
        expectEqual(node.row.status.restarts, 3)
        expectEqual(node.row.status.reason?.message.hasPrefix("container `peer`: exited with code 1"), true)
        node.wait(seconds: 1)
        #expect(node.row.status.ready)
        expectEqual(node.history.count { $0 == "start prep" }, 1)
    }

    @Test func `init containers run again after a reboot, not after a restart of the daemon`() throws {
        var node = try PodNode(("a", .initial), ("b", .initial), ("peer", .regular))
        node.exit("a", 0, isSeen: false)
        node.restartDaemon()
        node.exit("b", 0)
        node.restartDaemon()
        let once = ["a", "b", "main", "peer"].map { "start \($0)" }
        expectEqual(node.history, once)
        #expect(node.row.status.ready)
        node.reboot()
        expectEqual(node.running, ["a"])
        #expect(!node.row.status.ready)
        node.exit("a", 0)
        node.exit("b", 0)
        expectEqual(node.history, once + once)
        #expect(node.row.status.ready)
    }

    @Test(arguments: [(0, TaskState.stopped), (4, .failed)])
    func `a job ends with its last regular container, and its sidecar is stopped`(code: Int, state: TaskState) throws {
        var node = try PodNode(restart: .no, ("proxy", .sidecar), ("peer", .regular))
        node.exit("main", 0)
        node.restartDaemon()
        expectEqual(node.running, ["peer", "proxy"])
        expectEqual(node.row.status.state, .running)
        node.exit("peer", code)
        expectEqual(node.row.status.state, state)
        expectEqual(node.row.status.exitCode, code)
        #expect(node.isCleaned)
        expectEqual(node.history, ["start proxy", "start main", "start peer", "stop proxy"])
    }

    @Test func `a pod fails with an init container that is not retried, or a container that cannot start`() throws {
        var job = try PodNode(restart: .no, ("proxy", .sidecar), ("prep", .initial))
        job.exit("prep", 2)
        expectEqual(job.row.status.state, .failed)
        expectEqual(job.row.status.exitCode, 2)
        #expect(job.isCleaned)
        expectEqual(job.row.status.reason?.message, "init container `prep`: exited with code 2")
        #expect(!job.history.contains("start main"))
        let app = try PodNode(missing: ["peer"], ("peer", .regular))
        expectEqual(app.row.status.state, .failed)
        expectEqual(app.row.status.reason?.code, .imageNotFound)
        #expect(app.isCleaned)
    }

    @Test(arguments: UInt64(1)...40)
    func `no crash or restart lets a container run before its init containers`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var node = try PodNode(("a", .initial), ("side", .sidecar), ("b", .initial), ("peer", .regular))
        var completed: [String] = []
        for _ in 0..<60 {
            let name = node.running.randomElement(using: &random) ?? "main"
            switch Int.random(in: 0..<12, using: &random) {
            case 0:
                completed = []
                node.reboot()
            case 1, 2: node.restartDaemon()
            case 3...5: node.wait(seconds: 61)
            default:
                let code = Int.random(in: 0..<3, using: &random) / 2
                if code == 0, ["a", "b"].contains(name) { completed.append(name) }
                node.exit(name, code, isSeen: Bool.random(using: &random))
            }
            #expect(["a", "b"].starts(with: completed), "seed \(seed): \(node.history)")
            let needed = node.running.map { ["a": 0, "side": 1, "b": 1][$0] ?? 2 }.max() ?? 0
            #expect(completed.count >= needed && Set(node.running).count == node.running.count, "seed \(seed)")
            if node.row.status.ready { expectEqual(node.running, ["main", "peer", "side"], "seed \(seed)") }
        }
        node.stop()
        #expect(node.row.status.state == .stopped && node.containers.isEmpty, "seed \(seed)")
    }
}
