// SPDX-License-Identifier: Apache-2.0
import Foundation

/// An app of `Benchmarks/Server/server.c`.
struct TrafficApp {
    var name: String
    /// Until it answers.
    var seconds: Int
    /// How it ends.
    var manner: String

    var domain: String { "\(name).example.com" }
    func command(port: UInt16) -> [String] { ["/server/server", "\(port)", "\(seconds)", manner] }
}

/// Three nodes whose apps change under load. Each change returns when it is done; updates replace two replicas at a time, the new
/// ones first.
protocol TrafficTarget: Sendable {
    var name: String { get }
    /// Where the app's replicas listen: no other app or target has it.
    func port(_ app: TrafficApp) -> UInt16
    func doors(_ app: TrafficApp) -> [RequestLoad.Door]
    /// With three replicas.
    func deploy(_ app: TrafficApp) throws
    func update(_ app: TrafficApp, release: String) throws
    func scale(_ app: TrafficApp, to replicas: Int) throws
    /// Empties a node, then lets it have tasks again.
    func drain(node: Int) throws
}

/// Asked at every node, by published port and by domain.
struct HivemindTraffic: TrafficTarget {
    let name = "Hivemind"
    let cluster: Cluster
    /// Has the server.
    let folder: String

    private var first: Cluster.Node { cluster.nodes[0] }

    func port(_ app: TrafficApp) -> UInt16 { 8000 + UInt16(app.seconds) }

    func doors(_ app: TrafficApp) -> [RequestLoad.Door] {
        cluster.nodes.flatMap { node in
            [
                RequestLoad.Door(address: node.address, port: port(app)),
                RequestLoad.Door(address: node.address, port: 80, host: app.domain),
            ]
        }
    }

    func deploy(_ app: TrafficApp) throws {
        let words = [
            cluster.program, "app", "deploy", app.name, "--image", ClusterBench.image, "--replicas", "3", "--port",
            "\(port(app)):\(port(app))", "--mount", "type=bind,source=\(folder),target=/server,readonly", "--socket",
            first.socket, "--",
        ]
        try Program.run(words + app.command(port: port(app)))
        try cluster.cli(first, "route", "add", app.domain, "--app", app.name, "--https", "off")
    }

    func update(_ app: TrafficApp, release: String) throws {
        try cluster.cli(first, "app", "update", app.name, "--env", "RELEASE=\(release)", "--update-parallelism", "2")
    }

    func scale(_ app: TrafficApp, to replicas: Int) throws {
        try cluster.cli(first, "app", "scale", app.name, "\(replicas)", "--yes")
    }

    func drain(node: Int) throws {
        try cluster.cli(first, "node", "drain", cluster.nodes[node].name)
        try cluster.cli(first, "node", "uncordon", cluster.nodes[node].name)
    }
}
