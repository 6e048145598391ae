// SPDX-License-Identifier: Apache-2.0

internal import Model
internal import Orchestrator
internal import Store
internal import TestSupport

/// One machine of a fleet: the reconciler the daemon runs, and containers that are values.
///
/// It sees the state only while it can be reached; what it misses it catches up with afterwards, as an observer does.
final class Machine {
    /// Its containers never start.
    static let brokenImage: String = "broken:1"

    let id: NodeID
    let name: String
    var reconciler = NodeReconciler()
    /// The daemon runs. Containers outlive it unless the power went with it.
    var isUp = true
    /// What others say comes here.
    var hears = true
    /// What it says comes to others.
    var isHeard = true
    var isReachable: Bool { hears && isHeard }
    /// Containers on it fail to answer now and then.
    var isTroubled = false
    /// It was told that it is not a node any more.
    var isRemoved = false
    /// Counts starts of the daemon: what an earlier one asked for is answered to nobody.
    var life = 0
    private(set) var containers: [ContainerID: ObservedContainer] = [:]
    private(set) var attached: Set<TaskID> = []
    private(set) var logged: Set<TaskID> = []
    /// Containers that answered when they were asked, or need not.
    private(set) var answered: Set<ContainerID> = []
    /// Tasks and members of pods that had a container exit with code 0.
    private(set) var completed: Set<TaskID> = []
    /// Rows that changed since its last turn.
    var inbox: [TaskID: TaskRow?] = [:]
    /// Every task it was ever told of and may still know.
    var known: Set<TaskID> = []
    var reported: [TaskID: TaskStatus] = [:]
    var turnAt: UInt64?
    private var pid: Int32 = 100

    init(id: NodeID, name: String) {
        self.id = id
        self.name = name
    }

    var running: [ObservedContainer] {
        containers.values.filter { if case .running = $0.state { true } else { false } }
    }

    /// The machine loses power: containers end, what it keeps on disk stays.
    func losePower() {
        containers = [:]
        attached = []
        stop()
    }

    /// The daemon ends and leaves its containers alone.
    func stop() {
        isUp = false
        life += 1
        inbox = [:]
        reported = [:]
        reconciler = NodeReconciler()
    }

    /// - Returns: what is observed of it, and after how many milliseconds.
    func perform(
        _ action: Action, at now: Timestamp, using random: inout SeededRandom
    ) -> [(after: UInt64, Observation)] {
        func after(_ range: ClosedRange<UInt64>) -> UInt64 { UInt64.random(in: range, using: &random) }
        switch action {
        case .start(let request):
            logged.insert(request.task)
            attached.insert(request.task.pod)
            for id in request.discard { containers[id] = nil }
            if request.service.image == Self.brokenImage {
                let reason = Reason(.commandNotFound, "the image lacks its command")
                return [(after(5...50), .startFailed(request.task, attempt: request.attempt, reason))]
            }
            if random.oneIn(400) {
                let reason = Reason(.registryUnreachable, "the registry does not answer")
                return [(after(5...50), .startFailed(request.task, attempt: request.attempt, reason))]
            }
            pid += 1
            let readiness = Self.readiness(UInt64.random(in: 0..<8, using: &random))
            let started = StartedContainer(pid: pid, startedAt: now + 20, readiness: readiness)
            if readiness == .running { answered.insert(request.container) }
            containers[request.container] = ObservedContainer(
                id: request.container, task: request.task, attempt: request.attempt, state: .running(pid: pid),
                startedAt: started.startedAt, readiness: readiness)
            containers[request.container]?.networkOf = request.networkOf
            return [
                (after(1...10), .starting(request.task, attempt: request.attempt)),
                (after(20...200), .started(request.task, attempt: request.attempt, started)),
            ]
        case .stop(let task, let id, _, _):
            if var container = containers[id], case .running = container.state {
                container.state = .exited(ExitStatus(code: 143, outOfMemory: false, at: now))
                containers[id] = container
            }
            return [(after(5...60), .stopped(task, id))]
        case .reload(let request, let index): return [(after(1...20), .reloaded(request.container, index: index))]
        case .pause(_, let id, let isPaused):
            containers[id]?.isPaused = isPaused
            return [(after(1...20), .paused(id, isPaused))]
        case .probe(_, let request) where request.question == .idle:
            return [(after(1...500), .idle(request.container))]
        case .probe(_, let request):
            guard case .running = containers[request.container]?.state else {
                return [(after(1...5), .probed(request.container, ProbeResult(.failed, "it does not run")))]
            }
            // One that is to listen is late now and then; a check fails seldom, sometimes three times in a row.
            let isLook = if case .listening = request.question { true } else { false }
            guard !isTroubled || !random.oneIn(isLook ? 3 : 20) else {
                let result = ProbeResult(.failed, "it does not answer")
                return [(after(isLook ? 2000...2010 : 1...50), .probed(request.container, result))]
            }
            answered.insert(request.container)
            return [(after(1...300), .probed(request.container, ProbeResult(.passed)))]
        case .discard(let ids):
            for id in ids { containers[id] = nil }
            return []
        case .clean(let task, let ids), .release(let task, let ids):
            for id in ids { containers[id] = nil }
            attached.remove(task)
            return [(after(5...60), .cleaned(task))]
        case .forgetLogs(let task):
            logged.remove(task)
            return []
        case .cancelStart: return []
        case .deleteVolume(let key): return [(after(1...20), .volumeDeleted(key))]
        case .takeInventory(let token):
            let inventory = Inventory(
                token: token, containers: containers.values.sorted { $0.id < $1.id }, attached: attached.sorted(),
                logged: logged.sorted())
            return [(after(1...30), .inventory(inventory))]
        }
    }

    private static func readiness(_ draw: UInt64) -> Readiness {
        switch draw {
        case 0: .healthy(HealthCheck(.tcp(port: 80)))
        case 1:
            .healthy(
                HealthCheck(
                    .tcp(port: 80),
                    separate: SeparateProbes(
                        liveness: RestartProbe(.tcp(port: 81)), startup: RestartProbe(.tcp(port: 82)))))
        case 2, 3: .listening(Listening([.init(80)]))
        default: .running
        }
    }

    /// A container's process ends by itself.
    func exit(_ id: ContainerID, code: Int, at now: Timestamp) -> Observation? {
        guard var container = containers[id], case .running = container.state else { return nil }
        let status = ExitStatus(code: code, outOfMemory: false, at: now)
        container.state = .exited(status)
        if code == 0 { completed.insert(container.task) }
        containers[id] = container
        return .exited(id, status)
    }
}
