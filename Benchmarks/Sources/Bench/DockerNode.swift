// SPDX-License-Identifier: Apache-2.0
import Foundation

/// One dockerd with its defaults. It ends with the benchmark at the latest, as everything does.
struct DockerNode {
    static let image = "docker.io/hivemind/hello:1.0"
    private let socket: String
    private let group: String
    private let daemon: Program

    /// - Parameter hasBridge: with its default bridge and rules, in a network namespace of its own, as those rules would drop
    ///   what our node forwards. Otherwise in the benchmark's, without a network for containers.
    /// - Returns: nil where there is no dockerd.
    init?(directory: String, hasBridge: Bool = false) throws {
        guard (try? Program.run(["sh", "-c", "command -v dockerd && command -v docker"])) != nil else { return nil }
        let name = hasBridge ? "bridged" : "docker"
        let place = "\(directory)/\(name)", archive = "\(directory)/\(name).tar"
        let socket = "unix://\(place).sock", group = "/hivemind-bench/\(name)"
        try Program.run(["mkdir", "-p", place])
        try Program.run(["scripts/demo-image", "--tag", "1.0", "--format", "docker", "--output", archive])
        var command: [String] = [
            "dockerd", "--data-root", "\(place)/data", "--exec-root", "\(place)/exec", "--pidfile", "\(place)/pid",
            "-H", socket, "--cgroup-parent", group,
        ]
        if hasBridge {
            command = ["unshare", "--net", "sh", "-c", "ip link set lo up && exec \"$@\"", "sh"] + command
        } else {
            command += ["--iptables=false", "--ip-forward=false", "--bridge=none"]
        }
        self.socket = socket
        self.group = group
        daemon = try Program(command, output: "\(place)/log")
        do {
            _ = try eventually("dockerd answers", everyMicroseconds: 50_000) { try? run("info") }
        } catch {
            throw BenchError("\(error): \(Program.lastWords(in: "\(place)/log"))")
        }
        try run("load", "-i", archive)
    }

    func command(_ arguments: [String]) -> [String] { ["docker", "-H", socket] + arguments }

    @discardableResult
    func run(_ arguments: String...) throws -> String { try run(arguments) }

    @discardableResult
    func run(_ arguments: [String]) throws -> String { try Program.run(command(arguments)).output }

    func removeContainers() throws {
        let containers: [String] = try run("ps", "-aq").split(separator: "\n").map { String($0) }
        guard !containers.isEmpty else { return }
        try Program.run(command(["rm", "-f"] + containers))
    }

    /// Ends it, and removes its control groups, which outlive the namespaces.
    func stop() {
        daemon.kill(SIGTERM)
        daemon.wait()
        // Which of them there are depends on the version of control groups.
        _ = try? Program.run(["sh", "-c", "rmdir /sys/fs/cgroup\(group) /sys/fs/cgroup/*\(group)"])
    }
}
