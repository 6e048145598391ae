// SPDX-License-Identifier: Apache-2.0
import Foundation

/// How long a daemon needs until it answers, and what memory it holds then. The node has no containers.
struct DaemonBench {
    let node: Node
    let report: Report
    let rounds: Int

    func measureStart() throws {
        var whole = Samples()
        var alone = Samples()
        var beyond = Samples()
        var adopted = Samples()
        for round in 0...rounds {
            try node.kill9WithContainerd()
            let containerd = try startOfContainerd()
            let full = try node.start()
            node.kill9()
            let adoption = try node.start()
            guard round > 0 else { continue }
            whole.add(full)
            alone.add(containerd)
            beyond.add(full - containerd)
            adopted.add(adoption)
        }
        report.row(
            "daemon and its containerd: exec -> ready", unit: "ms", ours: whole, peer: ("containerd alone", alone))
        report.row("of that beyond containerd's own start", unit: "ms", ours: beyond, aim: "< 150")
        report.row("daemon after kill -9, containerd runs: exec -> ready", unit: "ms", ours: adopted, aim: "< 150")
    }

    func measureIdle() throws {
        var memories: [Memory] = []
        for _ in 0..<10 {
            try node.kill9WithContainerd()
            try node.start()
            memories.append(Memory.settled(node.daemonPID))
        }
        report.rows("daemon idle", memories, aim: "< 30")
    }

    /// The same program and configuration, until its Version service answers.
    private func startOfContainerd() throws -> Double {
        let began = now()
        let program = try Program(
            ["containerd", "--config", "\(node.data)/containerd/config.toml"],
            output: "\(node.directory)/containerd.log")
        defer {
            program.kill(SIGKILL)
            program.wait()
        }
        return try eventually("containerd answers", everyMicroseconds: 500) {
            guard let connection = Connection(node.containerdSocket), try connection.containerdAnswers() else {
                return nil
            }
            return now() - began
        }
    }
}
