// SPDX-License-Identifier: Apache-2.0
import Foundation

/// Requests to apps on three nodes that get no answer while all of it changes: 20 updates and 20 changes of the number of replicas
/// of each app, and 5 drains of nodes. Beside the many short requests go long polls, slow uploads and WebSockets. Then the same with
/// a replica that is killed in each change. Docker Swarm goes through both at the same time, as far as it comes meanwhile.
struct TrafficBench {
    let directory: String
    let binaries: String
    let report: Report
    /// Short ones to all of our apps, at least, in each of the two runs.
    let requests: Int
    /// Updates, and changes of the number of replicas.
    let changes: Int

    private static let apps = [
        TrafficApp(name: "now", seconds: 0, manner: "polite"),
        TrafficApp(name: "soon", seconds: 3, manner: "abrupt"),
        TrafficApp(name: "late", seconds: 10, manner: "abrupt"),
    ]
    /// Of each app and kind of request: one that keeps its connection and one that does not, at each of our six doors.
    private static let clients = 12
    private static let drains = 5
    /// What an update and a change of replicas of the slowest app take at least: two starts, and half a one.
    private static let secondsOfChange = 25

    func run() throws {
        let folder = "\(directory)/server"
        try Program.run(["mkdir", "-p", folder])
        try Program.run(["cc", "-O2", "-static", "-pthread", "-o", "\(folder)/server", "Benchmarks/Server/server.c"])
        let isAlone = ProcessInfo.processInfo.environment["DOCKER"] == "0"
        defer { SwarmCluster.removeNamespaces() }
        let swarm = try isAlone ? nil : SwarmCluster(directory: "\(directory)/t")
        defer { swarm?.end() }
        if swarm == nil, !isAlone { report.note("dockerd is not installed: nothing beside the traffic") }
        let theirs = try swarm.map { try SwarmTraffic($0, apps: Self.apps, folder: folder, directory: directory) }
        defer { theirs?.end() }
        try ClusterBench(directory: directory, binaries: binaries, report: report, rounds: 1)
            .withCluster(nodes: 3, runtime: "containerd", number: 4) { cluster in
                for node in cluster.nodes { try cluster.cli(node, "image", "import", "\(directory)/image.tar") }
                var targets: [any TrafficTarget] = [HivemindTraffic(cluster: cluster, folder: folder)]
                if let theirs { targets.append(theirs) }
                var deploys: [@Sendable () throws -> Void] = []
                for target in targets {
                    for app in Self.apps { deploys.append { try target.deploy(app) } }
                }
                try together(deploys)
                print(
                    "\n| | an app that answers after | changes | replicas killed | requests | lost | long polls | lost "
                        + "| slow uploads | lost | WebSockets | lost | asked again | changes that failed |")
                print("|---|---|---|---|---|---|---|---|---|---|---|---|---|---|")
                let only = ProcessInfo.processInfo.environment["KILLS"].map { [$0 != "0"] }
                for kills in only ?? [false, true] { try measure(targets, kills: kills) }
            }
    }

    /// - Parameter targets: ours first.
    private func measure(_ targets: [any TrafficTarget], kills: Bool) throws {
        for door in targets.flatMap({ target in Self.apps.flatMap { target.doors($0) } }) {
            _ = try eventually("\(door.host) answers at \(door.address):\(door.port)", everyMicroseconds: 50_000) {
                RequestLoad.isAnswered(door) ? true : nil
            }
        }
        let changes = max(1, changes)
        // The requests are spread over the changes: more would only take processors from the nodes.
        let pace = Double(changes * Self.secondsOfChange * Self.clients * Self.apps.count) * 1000 / Double(requests)
        let trials = targets.map { target in
            Self.apps.map { Trial(target, $0, kills: kills, clients: Self.clients, paceMilliseconds: min(pace, 100)) }
        }
        // Each app by a thread of its own, as three people would; the nodes meanwhile.
        let work = trials.map { (some: [Trial]) -> [@Sendable () throws -> Void] in
            var own: [@Sendable () throws -> Void] = some.map { trial in { trial.change(times: changes) } }
            own.append {
                for number in 0..<Self.drains {
                    let trial = some[number % some.count]
                    trial.perform("drain") { try trial.target.drain(node: number % 3) }
                }
            }
            return own
        }
        let ours: @Sendable () throws -> Void = {
            // On two processors the peer would need an hour more.
            defer { for trial in trials.dropFirst().joined() { trial.endChanges() } }
            try together(work[0])
        }
        try together([ours] + work.dropFirst().joined())
        while trials[0].reduce(0, { $0 + $1.loads[0].counts.sent }) < requests { usleep(100_000) }
        let all = trials.flatMap { $0 }
        for load in all.flatMap(\.loads) { load.beginEnd() }
        for trial in all { show(trial) }
        fflush(nil)
    }

    private func show(_ trial: Trial) {
        let counts = trial.loads.map { $0.end() }
        let (made, killed, failures) = trial.outcome
        let columns = counts.map { "\($0.sent) | \($0.lost)" }.joined(separator: " | ")
        print(
            "| \(trial.target.name) | \(trial.app.seconds) s | \(made) | \(killed) | \(columns) "
                + "| \(counts.reduce(0) { $0 + $1.repeated }) | \(failures.count) |")
        let who = "\(trial.target.name), \(trial.app.name)"
        for failure in failures { report.note("\(who): \(failure)") }
        for load in trial.loads {
            for (fault, count) in load.faults.sorted(by: { $0.key < $1.key }) {
                report.note("\(who): \(count) x \(fault)")
            }
        }
    }
}

/// One app under load, and what is done to it. What changes is behind the lock.
private final class Trial: @unchecked Sendable {
    let target: any TrafficTarget
    let app: TrafficApp
    /// Short requests, long polls, slow uploads, WebSockets.
    let loads: [RequestLoad]
    private let kills: Bool
    private let lock = NSLock()
    private var made = 0
    private var isEnding = false
    private var killed = 0
    private var failures: [String] = []

    init(_ target: any TrafficTarget, _ app: TrafficApp, kills: Bool, clients: Int, paceMilliseconds: Double) {
        self.target = target
        self.app = app
        self.kills = kills
        func load(_ shape: (inout RequestLoad.Door) -> Void) -> RequestLoad {
            var doors = target.doors(app)
            for index in doors.indices { shape(&doors[index]) }
            return RequestLoad(doors, clients: clients, paceMilliseconds: paceMilliseconds)
        }
        loads = [
            load { _ in },
            load { $0.head = "GET /poll" },
            load { ($0.head, $0.body, $0.pause) = ("POST /", String(repeating: "x", count: 20_000), 100_000) },
            load { ($0.head, $0.messages, $0.pause) = ("GET /socket", 15, 200_000) },
        ]
    }

    var outcome: (made: Int, killed: Int, failures: [String]) { lock.withLock { (made, killed, failures) } }

    /// No further one is begun.
    func endChanges() { lock.withLock { isEnding = true } }

    func change(times: Int) {
        for number in 1...times {
            perform("update") { try self.target.update(self.app, release: "\(self.kills)-\(number)") }
            perform("scale") { try self.target.scale(self.app, to: (number + self.offset(times)) % 2 + 3) }
        }
    }

    /// Replicas go from 3 to 4 and back; the second run goes on where the first one ended.
    private func offset(_ times: Int) -> Int { kills ? times : 0 }

    /// A change that fails is counted, and the run goes on.
    func perform(_ what: String, _ change: @escaping @Sendable () throws -> Void) {
        guard !lock.withLock({ isEnding }) else { return }
        do {
            try together([change, { try self.killReplica() }])
            lock.withLock { made += 1 }
        } catch {
            lock.withLock { failures.append("\(what): \(error)") }
        }
    }

    /// The oldest, which no update is still judging, once the change is under way. The system is not told.
    private func killReplica() throws {
        guard kills else { return }
        usleep(300_000)
        // The benchmark's process namespace has no other servers.
        let pattern = "^" + app.command(port: target.port(app)).joined(separator: " ")
        _ = try eventually("a replica is there to be killed", everyMicroseconds: 100_000) { () -> Bool? in
            let found = try? Program.run(["pgrep", "--oldest", "--full", pattern]).output
            guard let pid = found.flatMap({ pid_t($0.trimmingCharacters(in: .newlines)) }) else { return nil }
            return kill(pid, SIGKILL) == 0 ? true : nil
        }
        lock.withLock { killed += 1 }
    }
}
