// SPDX-License-Identifier: Apache-2.0
import Foundation

/// The programs themselves: their size and the time of a command.
struct ProgramsBench {
    let node: Node
    let report: Report
    let rounds: Int

    func run() throws {
        // Releases before 0.3.0 have no `hivemindd`.
        let names = ["hivemind", "hivemindd", "hivemind-log"]
        for name in names where FileManager.default.fileExists(atPath: "\(node.binaries)/\(name)") {
            var size = Samples()
            size.add(Double(try self.size("\(node.binaries)/\(name)")) / 1e6)
            report.row("size of `\(name)` as built", unit: "MB", ours: size)
            let copy = "\(node.directory)/stripped"
            try Program.run(["strip", "-o", copy, "\(node.binaries)/\(name)"])
            var stripped = Samples()
            stripped.add(Double(try self.size(copy)) / 1e6)
            report.row("size of `\(name)`, stripped", unit: "MB", ours: stripped)
        }
        var ours = Samples()
        var theirs = Samples()
        for round in 0...max(rounds, 20) {
            let mine = try Program.run([node.hivemind, "version", "--socket", node.socket]).milliseconds
            let peers = try Program.run(["ctr", "--address", node.containerdSocket, "version"]).milliseconds
            guard round > 0 else { continue }
            ours.add(mine)
            theirs.add(peers)
        }
        report.row("`version` of the CLI, asking the daemon", unit: "ms", ours: ours, peer: ("ctr version", theirs))
        try readProject()
    }

    private func readProject() throws {
        let file = "\(node.directory)/thousand.yaml"
        var text = "name: thousand\nservices:\n"
        for number in 1...1000 { text += "  s\(number): {image: a, ports: ['\(number):80'], environment: {A: b}}\n" }
        try text.write(toFile: file, atomically: true, encoding: .utf8)
        var ours = Samples()
        for round in 0...max(rounds, 20) {
            let took = try Program.run([node.hivemind, "app", "config", "--quiet", "--file", file]).milliseconds
            if round > 0 { ours.add(took) }
        }
        report.row("a Compose file of 1,000 services: read", unit: "ms", ours: ours, aim: "< 500")
    }

    private func size(_ path: String) throws -> Int {
        try FileManager.default.attributesOfItem(atPath: path)[.size] as? Int ?? 0
    }
}
