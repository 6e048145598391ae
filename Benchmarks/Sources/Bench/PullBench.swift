// SPDX-License-Identifier: Apache-2.0
import Foundation

/// An image of 60 MB from a registry on loopback until it is unpacked, beside `ctr image pull` into the same containerd.
struct PullBench {
    private static let port: UInt16 = 5000
    private static let address = "127.0.0.1:\(port)"
    private static let image = "\(address)/bench/layers:1.0"

    let node: Node
    let report: Report
    let rounds: Int

    func run() throws {
        let registry = try startRegistry()
        defer {
            registry.kill(SIGKILL)
            registry.wait()
        }
        let listed = try Program.run(["Benchmarks/layers.py", Self.address, "bench/layers", "1.0"]).output
        let digests = listed.split(separator: "\n").map { String($0) }
        let ctr = ["ctr", "--address", node.containerdSocket, "--namespace", "hivemind-bench", "image"]
        var turns = Turns()
        for round in 0...rounds {
            for side in Turns.order(in: round) {
                let pull: [String], remove: [String]
                switch side {
                case .ours:
                    pull = [node.hivemind, "image", "pull", Self.image, "--socket", node.socket]
                    remove = [node.hivemind, "image", "rm", Self.image, "--socket", node.socket]
                case .peer:
                    pull = ctr + ["pull", "--plain-http", Self.image]
                    remove = ctr + ["rm", "--sync", Self.image]
                }
                try node.flushDisk()
                turns.add(try Program.run(pull).milliseconds, of: side, in: round)
                guard try traces(of: digests).allSatisfy({ $0 }) else {
                    throw BenchError("\(pull.joined(separator: " ")): not every layer is stored and unpacked")
                }
                try Program.run(remove)
                // Namespaces of containerd share what they have: whatever stayed would spare the next one its work.
                _ = try eventually("nothing of the image is left", everyMicroseconds: 20_000) { () throws -> Bool? in
                    try traces(of: digests).contains(true) ? nil : true
                }
            }
        }
        report.row(
            "`image pull` of 60 MB in \(digests.count) layers, nothing of it present", turns, beside: "ctr image pull",
            aim: "<= 0.6 x")
    }

    /// Whether containerd's directory has each layer as it was sent, and whether it has its files.
    private func traces(of digests: [String]) throws -> [Bool] {
        let files = FileManager.default
        let blobs = "\(node.data)/containerd/root/io.containerd.content.v1.content/blobs/sha256"
        let snapshots = "\(node.data)/containerd/root/io.containerd.snapshotter.v1.overlayfs/snapshots"
        let names = try files.contentsOfDirectory(atPath: snapshots)
        var found: [Bool] = []
        for (number, digest) in digests.enumerated() {
            found.append(files.fileExists(atPath: "\(blobs)/\(digest)"))
            found.append(names.contains { files.fileExists(atPath: "\(snapshots)/\($0)/fs/layer\(number)") })
        }
        return found
    }

    private func startRegistry() throws -> Program {
        let place = "\(node.directory)/registry"
        let configuration = """
            version: 0.1
            log: {level: warn, accesslog: {disabled: true}}
            storage: {filesystem: {rootdirectory: \(place)}}
            http: {addr: "\(Self.address)"}
            """
        try configuration.write(toFile: "\(place).yml", atomically: true, encoding: .utf8)
        let registry = try Program(["docker-registry", "serve", "\(place).yml"], output: "\(place).log")
        _ = try eventually("the registry listens", everyMicroseconds: 10_000) { () -> Connection? in
            Connection(port: Self.port, seconds: 1)
        }
        return registry
    }
}
