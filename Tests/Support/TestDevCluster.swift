// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// A cluster made by `hivemind dev cluster up`: real daemons in network namespaces, joined by a token.
public struct TestDevCluster: Sendable {
    public struct Node: Sendable {
        public var name: String
        public var netns: String
        public var socket: String
        public var address: String
        public var dataDir: String
        /// The Hivemind namespace of every command and request; nil for the daemon's default.
        var namespace: String?

        private var scope: [String: String] { namespace.map { ["HIVEMIND_NAMESPACE": $0] } ?? [:] }

        /// Runs the program against this node's socket.
        public func cli(_ arguments: String..., timeout: Duration = .seconds(60)) async throws -> ShellOutput {
            try await cli(arguments, timeout: timeout)
        }

        public func cli(_ arguments: [String], timeout: Duration = .seconds(60)) async throws -> ShellOutput {
            // What follows `--` belongs to the container.
            try await Shell.run(
                [Repository.binary] + arguments,
                environment: ["HIVEMIND_COLOR": "never", "HIVEMIND_SOCKET": socket].merging(scope) { $1 },
                timeout: timeout)
        }

        public func json(_ arguments: String..., timeout: Duration = .seconds(60)) async throws -> JSONValue {
            let output = try await Shell.run(
                [Repository.binary] + arguments + ["--socket", socket, "-o", "json"], environment: scope,
                timeout: timeout)
            return try JSONValue(parsing: output.checked().stdout)
        }

        /// What a GET of this node's API answers, as `json` would with the command for it.
        public func ask(_ path: String) async throws -> JSONValue {
            try await APIQuestion.ask("GET", APIQuestion.path(path, in: namespace), body: nil, socket: socket)
        }

        /// - Parameter body: JSON.
        @discardableResult
        public func ask(_ method: String, _ path: String, body: String) async throws -> JSONValue {
            try await APIQuestion.ask(method, APIQuestion.path(path, in: namespace), body: body, socket: socket)
        }

        /// Brings the images of an archive to this node, as `image import` does.
        public func importImages(_ archive: String) async throws {
            try await Shell.run([
                "curl", "-sS", "--fail-with-body", "--unix-socket", socket, "-H", "Content-Type: application/x-tar",
                // Nobody need say first that it may come.
                "-H", "Expect:", "--data-binary", "@\(archive)", "http://localhost/v1/images/import",
            ]).checked()
        }

        /// A token that lets machines into this node's cluster.
        public func joinToken() async throws -> String {
            let made = try await ask("POST", "/v1/cluster/tokens", body: "{}")
            guard let token = made["token"].string else { throw TestFailure("no token in \(made)") }
            return token
        }

        /// Body of an HTTP answer as seen from the node.
        public func get(_ url: String) async throws -> String {
            try await Shell.run(
                ["nsenter", "--net=/run/netns/\(netns)", "curl", "-sS", "-f", "-m", "2", "--noproxy", "*", url],
                timeout: .seconds(5)
            ).checked().stdout
        }
    }

    public let directory: TemporaryDirectory
    public private(set) var nodes: [Node]
    public let runtime: String
    /// Of the one node that was given a small disk of its own.
    public private(set) var disk: TestDisk?
    private let subnet: Reservation

    /// Bytes of the names, so that two of them do not meet. A node of this machine itself takes links that begin with `hm` for
    /// its containers', and lets nothing of others through.
    private static func prefix(_ directory: TemporaryDirectory) -> String {
        "tdev-" + directory.path.suffix(6).lowercased()
    }

    /// - Parameters:
    ///   - program: whose `dev cluster` makes it, and whose daemons it has.
    ///   - flags: further ones of `dev cluster up`.
    public init(
        _ name: String, nodes count: Int, runtime: String, diskOf limited: Int?, program: String = Repository.binary,
        flags: [String] = []
    ) async throws {
        directory = try TemporaryDirectory(name)
        disk = nil
        if let limited {
            disk = try await TestDisk(
                mounting: directory.file("disk"), at: directory.file("dev/\(limited + 1)"), mebibytes: 1_024)
        }
        self.runtime = runtime
        // Other tests have clusters on this machine at the same time.
        let taken = try await Shell.run(["ip", "-4", "route"]).checked().stdout
        subnet = try Reservation("subnet", among: (10...200).filter { !taken.contains("198.18.\($0).") })
        let number = subnet.number
        let made = try await Shell.run(
            [
                program, "dev", "cluster", "up", "--nodes", "\(count)", "--runtime", runtime, "--dir",
                directory.file("dev"), "--prefix", Self.prefix(directory), "--network", "198.18.\(number)", "-o",
                "json",
            ] + flags,
            // A proxy that is not there: whatever nodes said to one another through it would fail, as it does with 0.1.0.
            environment: program == Repository.binary ? ["HTTPS_PROXY": "http://127.0.0.1:9"] : [:],
            timeout: .seconds(120))
        if !made.succeeded {
            try? await disk?.unmount()
            directory.remove()
        }
        let view = try JSONValue(parsing: made.checked().stdout)
        let place = directory.file("dev")
        nodes = view["nodes"].array.enumerated().map { index, node in
            Node(
                name: node["name"].string ?? "", netns: node["netns"].string ?? "", socket: node["socket"].string ?? "",
                address: node["address"].string ?? "", dataDir: "\(place)/\(index + 1)")
        }
    }

    /// Waits until all nodes have settled: see `waitUntilSettled`. All of them must run.
    public func settled() async throws { try await waitUntilSettled(sockets: nodes.map(\.socket)) }

    /// The same cluster, with every command and request in one Hivemind namespace.
    public func scoped(to namespace: String) -> TestDevCluster {
        var cluster = self
        for index in nodes.indices { cluster.nodes[index].namespace = namespace }
        return cluster
    }

    public func down() async throws {
        defer { directory.remove() }
        try await Shell.run(
            [Repository.binary, "dev", "cluster", "down", "--dir", directory.file("dev")], timeout: .seconds(60)
        ).checked()
    }

    // MARK: - Faults

    /// The daemon of a node, by the directory in its command line.
    public func daemon(of node: Node) async throws -> Int32 {
        let found = try await Shell.run(["pgrep", "-f", "daemon --data-dir \(node.dataDir) "])
        guard let pid = found.stdout.split(separator: "\n").compactMap({ Int32($0) }).first else {
            throw TestFailure("no daemon of \(node.name) runs")
        }
        return pid
    }

    public func kill9(_ node: Node) async throws {
        let pid = try await daemon(of: node)
        kill(pid, SIGKILL)
        try await eventually("the daemon of \(node.name) is gone") { !Host.isAlive(pid) }
    }

    /// Ends a daemon as systemd does; its containers go on.
    public func stop(_ node: Node) async throws {
        let pid = try await daemon(of: node)
        kill(pid, SIGTERM)
        try await eventually("the daemon of \(node.name) has ended") { !Host.isAlive(pid) }
    }

    public func pause(_ node: Node, _ isPaused: Bool) async throws {
        kill(try await daemon(of: node), isPaused ? SIGSTOP : SIGCONT)
    }

    /// Starts a daemon again as `up` did.
    /// - Parameters:
    ///   - clock: what its clock is off by; nil for the machine's.
    ///   - program: the daemon's.
    ///   - flags: further ones of the daemon.
    public func start(
        _ node: Node, clock: ShiftedClock? = nil, program: String = Repository.binary, flags: [String] = []
    ) async throws {
        let skew = clock.map { "\($0.command) " } ?? ""
        let command = """
            setsid nsenter --net=/run/netns/\(node.netns) -- \(skew)\(program) daemon --data-dir \(node.dataDir) \
            --socket \(node.socket) --node-name \(node.name) --runtime \(runtime) \
            \(flags.joined(separator: " ")) \
            >>\(directory.file("dev"))/\(node.name).log 2>&1 </dev/null &
            """
        try await Shell.run(["sh", "-c", command]).checked()
    }

    /// Makes a stopped node take the system clock of its next start for true, as if that much time had passed.
    public func forgetTime(of node: Node) async throws {
        try await Shell.run(["rm", "\(node.dataDir)/clock.json"]).checked()
    }

    /// Cuts a node off from the others, or lets it back.
    public func unplug(_ node: Node, _ isUnplugged: Bool) async throws {
        try await Shell.run(["ip", "-n", node.netns, "link", "set", "eth0", isUnplugged ? "down" : "up"]).checked()
    }

    /// Nothing more from the others arrives at a node; what it sends itself goes out.
    public func deafen(_ node: Node, _ isDeaf: Bool) async throws {
        let rules =
            isDeaf
            ? "add table inet deaf; add chain inet deaf input { type filter hook input priority -300; }; "
                + "add rule inet deaf input iifname eth0 drop"
            : "delete table inet deaf"
        try await Shell.run(["nsenter", "--net=/run/netns/\(node.netns)", "nft", rules]).checked()
    }

    public func log(of node: Node) -> String { (try? directory.read("dev/\(node.name).log")) ?? "" }

    /// The last lines of every node's log, for a failure to show.
    public var logTails: String {
        nodes.map { "--- \($0.name)\n" + log(of: $0).split(separator: "\n").suffix(25).joined(separator: "\n") }
            .joined(separator: "\n")
    }

    // MARK: - What is there

    /// Name to state, as `observer` sees them.
    /// - Parameter isCurrent: with every change that was acknowledged before, through whichever node; takes a leader. Otherwise
    ///   what `observer` has applied by now.
    public func states(seenBy observer: Node, isCurrent: Bool = false) async throws -> [String: String] {
        let list = try await observer.ask("/v1/nodes?consistency=\(isCurrent ? "linearizable" : "local")").items
        return Dictionary(
            list.map { ($0["name"].string ?? "", $0["state"].string ?? "") }, uniquingKeysWith: { first, _ in first })
    }

    public func waitState(
        _ state: String, of node: Node, seenBy observer: Node, within limit: Duration = .seconds(60)
    ) async throws {
        try await eventually("\(node.name) is \(state)", within: limit) {
            try await states(seenBy: observer)[node.name] == state
        }
    }

    /// Nodes that run ready tasks of an app, one entry for each task.
    /// - Parameter isCurrent: as for `states`.
    public func places(of app: String, seenBy observer: Node, isCurrent: Bool = false) async throws -> [String] {
        let consistency = isCurrent ? "linearizable" : "local"
        return try await observer.ask("/v1/tasks?app=\(app)&consistency=\(consistency)").items
            .filter { $0["state"].string == "running" && $0["ready"].bool != false }
            .map { $0["node"].string ?? "" }.sorted()
    }
}

/// Makes a cluster, hands it to `body` and removes it, also when that throws; what is left then is an error.
public func withDevCluster<Result>(
    _ name: String, nodes: Int = 3, runtime: String = "containerd", diskOf limited: Int? = nil,
    program: String = Repository.binary, flags: [String] = [], isolation: isolated (any Actor)? = #isolation,
    _ body: (TestDevCluster) async throws -> Result
) async throws -> Result {
    let cluster = try await TestDevCluster(
        name, nodes: nodes, runtime: runtime, diskOf: limited, program: program, flags: flags)
    let result: Result
    do {
        try await cluster.settled()
        result = try await body(cluster)
    } catch {
        let logs = cluster.logTails
        try? await cluster.down()
        throw TestFailure("\(error)\n\(logs)")
    }
    try await cluster.down()
    return result
}
