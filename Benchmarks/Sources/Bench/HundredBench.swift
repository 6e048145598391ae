// SPDX-License-Identifier: Apache-2.0
import Foundation

/// A hundred replicas, each with an address: the time until all run, and the memory of the daemon that started them.
///
/// Each round has a new daemon, and each turn a machine without the other's containers.
struct HundredBench {
    private static let app = "hundred"
    private static let replicas = 100
    private static let rounds = 10

    let node: Node
    /// With its bridge; nil leaves Docker's turns out.
    let docker: DockerNode?
    let report: Report

    func run(time: Bool, memory: Bool) throws {
        let gate = try Gate("\(node.directory)/hundred-gate")
        var turns = Turns()
        var memories: [Memory] = []
        for round in 0...Self.rounds {
            // A few are enough to warm both.
            let count = round == 0 ? 4 : Self.replicas
            for side in Turns.order(in: round) {
                switch side {
                case .ours:
                    turns.add(try deploy(count, gate), of: side, in: round)
                    if memory, round > 0 { memories.append(Memory.settled(node.daemonPID)) }
                    try node.delete(Self.app)
                case .peer:
                    guard time, let docker else { continue }
                    turns.add(try runByFour(count, gate, docker), of: side, in: round)
                    try docker.removeContainers()
                }
            }
            if round > 0 { report.note("\(Self.replicas) replicas: round \(round) of \(Self.rounds) is done") }
        }
        if time {
            report.row(
                "\(Self.replicas) replicas with a network: create -> all processes run", turns,
                beside: "docker run -d, four at once", aim: "<= 0.4 x")
        }
        if memory { report.rows("\(Self.replicas) containers, the daemon that started them", memories, aim: "< 45") }
    }

    /// - Returns: milliseconds until the last one runs.
    private func deploy(_ count: Int, _ gate: Gate) throws -> Double {
        node.kill9()
        try node.start()
        try node.flushDisk()
        let began = now()
        try node.put(Self.app, services: [Self.app], replicas: count, command: gate.command, mounts: gate.mounts)
        for _ in 0..<count { try gate.pass() }
        let took = now() - began
        try node.waitRunning(Self.app, count)
        return took
    }

    /// - Returns: milliseconds until the last one runs.
    private func runByFour(_ count: Int, _ gate: Gate, _ docker: DockerNode) throws -> Double {
        let one: [String] = ["run", "-d", "--name", "replica-{}", "-v", "\(gate.directory):/gate", DockerNode.image]
        let byFour: [String] = ["sh", "-c", "seq \(count) | xargs -P 4 -I {} \"$@\" >/dev/null", "sh"]
        let log = "\(node.directory)/replicas.log"
        try node.flushDisk()
        let began = now()
        let program = try Program(byFour + docker.command(one + gate.command), output: log)
        var passed = 0
        while passed < count, (try? gate.pass()) != nil { passed += 1 }
        let took = now() - began
        guard program.wait() == 0, passed == count else {
            throw BenchError("\(passed) of \(count) containers of Docker ran: \(Program.lastWords(in: log))")
        }
        return took
    }
}
