// SPDX-License-Identifier: Apache-2.0
import Foundation

/// What people do with one container, from the command's start to its end, beside the same of Docker.
struct SessionsBench {
    static let words = ["exec", "run", "cp"]
    private static let copyRounds = 10

    let node: Node
    /// With its bridge, as our containers have a network.
    let docker: DockerNode?
    let report: Report
    let rounds: Int
    /// Of the file that is copied.
    let megabytes: Int

    /// - Parameter wanted: has some of `words`.
    func run(_ wanted: Set<String>) throws {
        try node.put("box", services: ["box"], replicas: 1, command: ["sleep", "1000000"])
        try node.waitRunning("box", 1)
        try docker?.run("run", "-d", "--name", "box", DockerNode.image, "sleep", "1000000")
        if wanted.contains("exec") {
            try compare("`exec` of `true`", ours: ["exec", "box", "--", "true"], theirs: ["exec", "box", "true"])
        }
        if wanted.contains("run") {
            try compare(
                "`run --rm` of `true` with a network, image present", ours: ["run", "--rm", node.image, "--", "true"],
                theirs: ["run", "--rm", DockerNode.image, "true"])
        }
        if wanted.contains("cp") { try copy() }
        try node.delete("box")
        try docker?.removeContainers()
    }

    private func compare(_ what: String, ours: [String], theirs: [String]) throws {
        let apps = try node.apps()
        var turns = Turns()
        for round in 0...rounds {
            for side in sides(in: round) {
                turns.add(try milliseconds(side == .ours ? ours : theirs, of: side), of: side, in: round)
                // Nothing of one turn is cleared away during the next.
                _ = try eventually("what has run is gone", everyMicroseconds: 20_000) { () throws -> Bool? in
                    try node.apps() == apps ? true : nil
                }
            }
        }
        report.row(what, turns, beside: "docker \(theirs[0])", aim: "<= 0.7 x")
    }

    /// Both copies go after each turn: nothing is overwritten, and the disk is not busy with them during the next.
    private func copy() throws {
        let file = "\(node.directory)/file", back = "\(node.directory)/back"
        try Program.run(["sh", "-c", "head -c \(megabytes * 1_000_000) /dev/urandom >\(file)"])
        defer { unlink(file) }
        var inward = Turns(), outward = Turns()
        for round in 0...Self.copyRounds {
            for side in sides(in: round) {
                try node.flushDisk()
                inward.add(try milliseconds(["cp", file, "box:/tmp/file"], of: side), of: side, in: round)
                outward.add(try milliseconds(["cp", "box:/tmp/file", back], of: side), of: side, in: round)
                if round == 0 { try Program.run(["cmp", file, back]) }
                unlink(back)
                let exec: [String] = side == .ours ? ["exec", "box", "--"] : ["exec", "box"]
                _ = try milliseconds(exec + ["rm", "/tmp/file"], of: side)
            }
        }
        report.row("`cp` of \(megabytes) MB into a container", inward, beside: "docker cp", aim: "<= 1.0 x")
        report.row("`cp` of \(megabytes) MB out of it", outward, beside: "docker cp", aim: "<= 1.0 x")
    }

    private func sides(in round: Int) -> [Turns.Side] { docker == nil ? [.ours] : Turns.order(in: round) }

    /// - Parameter words: the verb, and what follows it.
    private func milliseconds(_ words: [String], of side: Turns.Side) throws -> Double {
        if side == .peer, let docker { return try Program.run(docker.command(words)).milliseconds }
        let verb: [String] = [node.hivemind, words[0], "--socket", node.socket]
        return try Program.run(verb + Array(words.dropFirst())).milliseconds
    }
}
