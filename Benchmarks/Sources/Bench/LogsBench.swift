// SPDX-License-Identifier: Apache-2.0
import Foundation

/// All that one container wrote, from the command's start to its end, beside `docker logs`.
struct LogsBench {
    private static let lines = 100_000
    private static let command = [
        "sh", "-c",
        "seq 1 \(lines) | sed 's/$/ a request was answered with 200 after some milliseconds, all is well/'; "
            + "exec sleep 1000000",
    ]

    let node: Node
    let docker: DockerNode?
    let report: Report
    let rounds: Int

    func run() throws {
        try node.put("logs", services: ["logs"], replicas: 1, command: Self.command)
        try node.waitRunning("logs", 1)
        let own = [node.hivemind, "logs", "logs", "--socket", node.socket]
        try wait(for: own)
        try docker.map { docker in
            try Program.run(
                docker.command(["run", "-d", "--name", "logs", "--network", "none", DockerNode.image] + Self.command))
            try wait(for: docker.command(["logs", "logs"]))
        }
        var ours = Samples(), json = Samples(), theirs = Samples()
        // Round 0 warms both.
        for round in 0...rounds {
            let taken = try milliseconds(own)
            let asJSON = try milliseconds(own + ["-o", "json"])
            let peers = try docker.map { try milliseconds($0.command(["logs", "logs"])) }
            guard round > 0 else { continue }
            ours.add(taken)
            json.add(asJSON)
            if let peers { theirs.add(peers) }
        }
        let peer = docker == nil ? nil : (name: "docker logs", samples: theirs)
        report.row("`logs` of \(Self.lines) lines", unit: "ms", ours: ours, peer: peer, aim: "<= 1.0 x")
        report.row("the same with `-o json`", unit: "ms", ours: json, peer: peer)
        try node.delete("logs")
        try docker?.removeContainers()
    }

    /// Into a file: what reads from a pipe here would be measured, too.
    private func milliseconds(_ command: [String]) throws -> Double {
        let output = "\(node.directory)/logs.out"
        unlink(output)
        let began = now()
        let code = try Program(command, output: output).wait()
        let took = now() - began
        guard code == 0 else {
            throw BenchError("\(command.joined(separator: " ")): exit code \(code): \(Program.lastWords(in: output))")
        }
        return took
    }

    private func wait(for command: [String]) throws {
        _ = try eventually("all lines are written", everyMicroseconds: 100_000) {
            try Program.run(command + ["--tail", "1"]).output.hasPrefix("\(Self.lines) ") ? true : nil
        }
    }
}
