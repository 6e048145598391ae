// SPDX-License-Identifier: Apache-2.0
import Foundation

/// Docker Swarm without its routing mesh, which needs IP_VS and so does not run on every kernel: replicas share a port of their
/// node, and one HAProxy in front asks the nodes that answer its checks, and another node when one refuses. A health check
/// tells Swarm when a replica listens. Its losses are those of this setup, not of the mesh.
struct SwarmTraffic: TrafficTarget {
    let name = "Docker Swarm behind HAProxy"
    private let swarm: SwarmCluster
    private let folder: String
    private let proxy: Program

    private static let proxyPort: UInt16 = 9080
    private static func port(_ app: TrafficApp) -> UInt16 { 9000 + UInt16(app.seconds) }

    /// - Parameter folder: has the server.
    init(_ swarm: SwarmCluster, apps: [TrafficApp], folder: String, directory: String) throws {
        self.swarm = swarm
        self.folder = folder
        try swarm.plugIn()
        var text = """
            defaults
                mode http
                option http-server-close
                option redispatch 1
                retries 3
                timeout connect 5s
                timeout client 1m
                timeout server 1m
                default-server check inter 500ms fall 1 rise 1
            frontend all
                bind 127.0.0.1:\(Self.proxyPort)
                use_backend %[req.hdr(host)]

            """
        for app in apps {
            text += "backend \(app.domain)\n"
            for node in swarm.nodes { text += "    server \(node.name) \(node.address):\(Self.port(app))\n" }
        }
        let file = "\(directory)/swarm-haproxy.cfg"
        try text.write(toFile: file, atomically: true, encoding: .utf8)
        proxy = try Program(["haproxy", "-db", "-f", file], output: "\(file).log")
    }

    func end() {
        proxy.kill(SIGKILL)
        proxy.wait()
    }

    func port(_ app: TrafficApp) -> UInt16 { Self.port(app) }

    func doors(_ app: TrafficApp) -> [RequestLoad.Door] { [RequestLoad.Door(port: Self.proxyPort, host: app.domain)] }

    func deploy(_ app: TrafficApp) throws {
        let words = [
            "service", "create", "--quiet", "--no-resolve-image", "--name", app.name, "--replicas", "3", "--network",
            "host", "--env", "SHARED_PORT=/dev/shm/listens", "--health-cmd", "test -e /dev/shm/listens",
            "--health-interval", "2s", "--health-start-period", "1m", "--update-order", "start-first",
            "--update-parallelism", "2", "--update-monitor", "1s", "--update-failure-action", "continue", "--mount",
            "type=bind,source=\(folder),target=/server,readonly", "--entrypoint", "", SwarmCluster.image,
        ]
        try docker(words + app.command(port: port(app)))
    }

    func update(_ app: TrafficApp, release: String) throws {
        try docker(["service", "update", "--quiet", "--no-resolve-image", "--env-add", "RELEASE=\(release)", app.name])
    }

    func scale(_ app: TrafficApp, to replicas: Int) throws {
        try docker(["service", "update", "--quiet", "--no-resolve-image", "--replicas", "\(replicas)", app.name])
    }

    func drain(node: Int) throws {
        let node = swarm.nodes[node]
        try docker(["node", "update", "--availability", "drain", node.name])
        _ = try eventually("\(node.name) is empty", everyMicroseconds: 500_000) {
            try Program.run(["docker", "-H", node.socket, "ps", "-q"]).output.isEmpty ? true : nil
        }
        try docker(["node", "update", "--availability", "active", node.name])
    }

    /// With a deadline: its command line waits for ever for a service that does not settle.
    private func docker(_ words: [String]) throws {
        _ = try eventually("Docker Swarm takes the change", everyMicroseconds: 100_000) { () -> Bool? in
            do {
                try Program.run(["timeout", "180", "docker", "-H", swarm.nodes[0].socket] + words)
                return true
            } catch let error as BenchError where error.description.contains("update out of sequence") {
                // Swarm itself wrote to the object since the command line read it.
                return nil
            }
        }
    }
}
