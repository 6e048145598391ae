// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import FoundationEssentials
internal import Glibc
internal import Model

/// A cluster on this machine, for trying and for tests: each node is a real daemon in a network namespace of its own, all
/// on one bridge.
///
/// Everything is named in `cluster.json` before it is made, so that `down` finds it after a crash, too.
struct DevCluster: Codable {
    struct Node: Codable {
        var name: String
        var netns: String
        var socket: String
        var address: String
        var dataDir: String
    }

    static let nodesMax = 20
    static let standardDirectory = "/var/lib/hivemind-dev"
    private static let fileName = "cluster.json"

    var directory: String
    var bridge: String
    var nodes: [Node]

    // MARK: - Plan

    /// - Parameter network: the first three numbers of the nodes' addresses.
    static func plan(_ directory: String, nodes count: Int, prefix: String, network: String) throws(CLIError)
        -> DevCluster
    {
        guard (1...nodesMax).contains(count) else {
            throw .usage("a dev cluster must have 1 to \(nodesMax) nodes", hint: "use a value such as --nodes 3")
        }
        guard directory.hasPrefix("/"), directory.utf8.count <= 70 else {
            throw .usage(
                "`\(directory)` must be an absolute path of at most 70 bytes",
                hint: "specify another directory with --dir DIR")
        }
        // With `p20` after it, a link's name has at most 15 bytes.
        guard (1...11).contains(prefix.utf8.count),
            prefix.allSatisfy({ $0.isASCIIAlphanumeric(or: "-") })
        else {
            throw .usage(
                "invalid --prefix `\(prefix)`: expected 1 to 11 letters, digits and dashes",
                hint: "specify another prefix with --prefix NAME")
        }
        guard IPv4Address("\(network).1") != nil else {
            throw .usage(
                "invalid --network `\(network)`", hint: "specify the first three octets, as in --network 10.209.0")
        }
        return DevCluster(
            directory: directory, bridge: prefix,
            nodes: (1...count).map { number in
                Node(
                    name: "node\(number)", netns: "\(prefix)-\(number)", socket: "\(directory)/\(number).sock",
                    address: "\(network).\(number)", dataDir: "\(directory)/\(number)")
            })
    }

    /// Nil when there is none in that directory.
    static func read(_ directory: String) throws(CLIError) -> DevCluster? {
        guard let data = fileContents("\(directory)/\(fileName)") else { return nil }
        do { return try JSON.decode(DevCluster.self, from: data) } catch {
            throw CLIError(.general, "cannot read `\(directory)/\(fileName)`: \(error)")
        }
    }

    // MARK: - Up

    /// Makes namespaces and links and starts the daemons; they are alone.
    func start(program: String, runtime: String) throws {
        try createDirectories(directory)
        try JSON.encode(self, pretty: true).write(to: URL(filePath: "\(directory)/\(Self.fileName)"))
        let gateway = (nodes[0].address.split(separator: ".").dropLast() + ["254"]).joined(separator: ".")
        try HostCommand.run("ip", "link", "add", bridge, "type", "bridge")
        try HostCommand.run("ip", "address", "add", "\(gateway)/24", "dev", bridge)
        try HostCommand.run("ip", "link", "set", bridge, "up")
        for (number, node) in nodes.enumerated() {
            let port = "\(bridge)p\(number + 1)"
            try HostCommand.run("ip", "netns", "add", node.netns)
            try HostCommand.run(
                "ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", node.netns)
            try HostCommand.run("ip", "link", "set", port, "master", bridge, "up")
            try HostCommand.run("ip", "-n", node.netns, "address", "add", "\(node.address)/24", "dev", "eth0")
            for link in ["lo", "eth0"] { try HostCommand.run("ip", "-n", node.netns, "link", "set", link, "up") }
            _ = try HostCommand.begin(
                [
                    "nsenter", "--net=/run/netns/\(node.netns)", "--", program, "daemon", "--data-dir", node.dataDir,
                    "--socket", node.socket, "--node-name", node.name, "--runtime", runtime,
                ], log: "\(directory)/\(node.name).log")
        }
    }

    /// The end of a node's log, for errors.
    func lastWords(of node: Node) -> String {
        guard let data = fileContents("\(directory)/\(node.name).log") else { return "" }
        return String(utf8: data.suffix(2_000)).split(separator: "\n").suffix(5).joined(
            separator: "\n")
    }

    // MARK: - Down

    /// Ends and removes everything `start` made and everything that grew from it. No error when half of it is missing.
    func remove() throws {
        var groups: Set<String> = []
        // A process may start another one before it is killed: look again until none is left.
        for _ in 0..<200 {
            let processes = try DevSweep.processes(of: nodes.map(\.netns))
            if processes.isEmpty { break }
            for process in processes {
                groups.formUnion(DevSweep.groups(of: process))
                kill(process, SIGKILL)
            }
            usleep(20_000)
        }
        for node in nodes { _ = try HostCommand.output(["ip", "netns", "delete", node.netns]) }
        for number in nodes.indices { _ = try HostCommand.output(["ip", "link", "delete", "\(bridge)p\(number + 1)"]) }
        _ = try HostCommand.output(["ip", "link", "delete", bridge])
        DevSweep.remove(groups)
        for node in nodes { DevSweep.removeEmptyGroups(of: node.name) }
        // A mount that was under way when its process was killed may still appear.
        for attempt in 1...20 {
            DevSweep.unmount(below: directory)
            do {
                return try FileManager.default.removeItem(atPath: directory)
            } catch {
                guard attempt < 20 else { throw error }
                usleep(50_000)
            }
        }
    }
}
