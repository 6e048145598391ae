// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Synchronization

/// A real `hivemind daemon` in a network namespace of its own, with its own data directory, socket and containerd.
///
/// A second namespace stands for the world outside: a host on the node's network that is not part of the cluster.
/// Get one with `withTestDaemon`, which removes everything afterwards, also when the test fails.
public final class TestDaemon: Sendable {
    public let directory: TemporaryDirectory
    /// The network the daemon lives in, `node`'s view of published ports and VIPs.
    public let node: TestNamespace
    /// Reaches the node at `nodeAddress` and nothing behind it.
    public let outside: TestNamespace
    public static let nodeAddress = "198.18.0.1"
    public static let outsideAddress = "198.18.0.2"
    public let arguments: [String]
    /// The path of the `hivemind` that is its daemon and its command line.
    private let program: String
    /// The Hivemind namespace of every command and request; nil for the daemon's default.
    private let namespace: String?
    private let process = Mutex<ChildProcess?>(nil)

    public var socket: String { directory.file("hivemind.sock") }
    public var dataDirectory: String { directory.file("data") }
    public var logFile: String { directory.file("daemon.log") }

    /// One of several in a network made by others, who also remove it.
    init(
        directory: TemporaryDirectory, node: TestNamespace, outside: TestNamespace, arguments: [String],
        namespace: String? = nil
    ) {
        self.namespace = namespace
        self.directory = directory
        self.node = node
        self.outside = outside
        self.arguments = arguments
        program = Repository.binary
    }

    /// Prepares the network and the directory. The caller starts the daemon and calls `tearDown`.
    public init(name: String, arguments: [String], program: String = Repository.binary) async throws {
        namespace = nil
        self.program = program
        directory = try TemporaryDirectory(name)
        self.arguments = arguments
        let base = String(directory.path.dropFirst("/tmp/".count))
        do {
            node = try await TestNamespace("\(base)-node")
            outside = try await TestNamespace("\(base)-out")
            let veth = ["ip", "link", "add", "uplink", "type", "veth", "peer", "name", "uplink", "netns", outside.name]
            try await node.run(veth).checked()
            for (side, address) in [(node, Self.nodeAddress), (outside, Self.outsideAddress)] {
                try await side.run("ip", "address", "add", "\(address)/24", "dev", "uplink").checked()
                try await side.run("ip", "link", "set", "uplink", "up").checked()
            }
            try await node.run("ip", "route", "add", "default", "via", Self.outsideAddress).checked()
        } catch {
            for side in ["node", "out"] { _ = try? await Shell.run(["ip", "netns", "delete", "\(base)-\(side)"]) }
            directory.remove()
            throw error
        }
    }

    /// A client of this daemon that works in one Hivemind namespace. It cannot start or stop the daemon.
    public func scoped(to namespace: String) -> TestDaemon {
        TestDaemon(directory: directory, node: node, outside: outside, arguments: arguments, namespace: namespace)
    }

    private func requireOwnership() throws {
        guard namespace == nil else { throw TestFailure("a test cannot start or stop a shared node; use withNode") }
    }

    // MARK: Life

    /// Starts it and waits until it takes requests.
    public func start(within limit: Duration = .seconds(60)) async throws {
        try launch()
        try await waitReady(within: limit)
    }

    /// Starts it and does not wait: a member alone is not ready before it has a leader.
    public func launch(environment: [String: String] = [:]) throws {
        try requireOwnership()
        guard access(program, X_OK) == 0 else {
            throw TestFailure("there is no \(program); build it with: scripts/build tests")
        }
        let command =
            node.prefix + [program, "daemon", "--data-dir", dataDirectory, "--socket", socket] + arguments
        let started = try ChildProcess(
            command, environment: environment.merging(["SWIFT_BACKTRACE": "enable=no"]) { $1 }, log: logFile)
        process.withLock { $0 = started }
    }

    public func waitReady(within limit: Duration = .seconds(60)) async throws {
        try await eventually("the daemon is ready", within: limit) {
            if let status = self.process.withLock({ $0?.exitStatus }) {
                throw GiveUp("the daemon ended with \(status)")
            }
            return try await self.api("GET", "/ready").status == 200
        }
    }

    /// Waits until it has settled: see `waitUntilSettled`.
    public func settled() async throws { try await waitUntilSettled(sockets: [socket]) }

    public var pid: Int32? { process.withLock { $0?.pid } }
    public var isRunning: Bool { process.withLock { $0?.isRunning ?? false } }

    public func signal(_ number: Int32) { process.withLock { $0 }?.signal(number) }

    /// Waits until it ends by itself. Returns its exit status.
    public func waitEnd(within limit: Duration = .seconds(60)) async throws -> Int32 {
        guard let status = try await process.withLock({ $0 })?.wait(within: limit) else {
            throw TestFailure("the daemon still runs after \(limit)")
        }
        return status
    }

    /// SIGKILL, as a crash would: containers and containerd stay.
    public func kill9() async throws {
        try requireOwnership()
        guard let running = process.withLock({ $0 }) else { return }
        running.signal(SIGKILL)
        guard try await running.wait(within: .seconds(60)) != nil else { throw TestFailure("survived SIGKILL") }
    }

    /// SIGTERM. Returns its exit status.
    @discardableResult
    public func stop(within limit: Duration = .seconds(60)) async throws -> Int32 {
        try requireOwnership()
        guard let running = process.withLock({ $0 }) else { return 0 }
        running.signal(SIGTERM)
        guard let status = try await running.wait(within: limit) else {
            throw TestFailure("the daemon still runs \(limit) after SIGTERM")
        }
        return status
    }

    public func restart() async throws {
        try await kill9()
        try await start()
    }

    /// Ends whatever is left of it and removes its namespaces and files.
    public func tearDown() async {
        _ = try? await kill9()
        let scope = ["--data-dir", directory.path, "--netns", node.path, "--delete-data", "--quiet"]
        let output = try? await Shell.run(["python3", Repository.script("sweep")] + scope)
        if let output, !output.succeeded || !output.stderr.isEmpty { print("test: \(output)") }
        await node.remove()
        await outside.remove()
        directory.remove()
    }

    /// All it has said so far.
    public var log: String { (try? directory.read("daemon.log")) ?? "" }

    /// The end of its log, for a failure to show.
    public func logTail(_ lines: Int = 60) -> String {
        log.split(separator: "\n").suffix(lines).joined(separator: "\n")
    }

    // MARK: Talking to it

    /// Runs `hivemind …` against it, from the node's network.
    public func cli(_ arguments: String..., timeout: Duration = .seconds(120)) async throws -> ShellOutput {
        try await cli(arguments, timeout: timeout)
    }

    public func cli(
        _ arguments: [String], input: String? = nil, timeout: Duration = .seconds(120)
    ) async throws -> ShellOutput {
        var environment = ["HIVEMIND_SOCKET": socket, "NO_COLOR": "1"]
        environment["HIVEMIND_NAMESPACE"] = namespace
        return try await Shell.run(
            node.prefix + [program] + arguments, environment: environment,
            input: input, timeout: timeout)
    }

    /// `hivemind … -o json`, decoded; an error when it failed.
    public func json(_ arguments: String..., timeout: Duration = .seconds(120)) async throws -> JSONValue {
        try JSONValue(parsing: try await cli(arguments + ["-o", "json"], timeout: timeout).checked().stdout)
    }

    /// What a GET of the API answers, as `json` would with the command for it; an error when it was refused.
    public func ask(_ path: String) async throws -> JSONValue {
        try await APIQuestion.ask("GET", APIQuestion.path(path, in: namespace), body: nil, socket: socket)
    }

    public struct Reply: Sendable {
        public var status: Int
        /// Names in lower case.
        public var headers: [String: String]
        public var body: String
        public func json() throws -> JSONValue { try JSONValue(parsing: body) }
    }

    /// A request to the API over its socket.
    public func api(
        _ method: String, _ path: String, body: String? = nil, headers: [String: String] = [:],
        timeoutSeconds: Int = 30
    ) async throws -> Reply {
        var command = ["curl", "-sS", "-i", "--max-time", "\(timeoutSeconds)", "--unix-socket", socket, "-X", method]
        for (name, value) in headers.sorted(by: { $0.key < $1.key }) { command += ["-H", "\(name): \(value)"] }
        if body != nil { command += ["-H", "Content-Type: application/json", "-H", "Expect:", "--data-binary", "@-"] }
        command.append("http://localhost\(APIQuestion.path(path, in: namespace))")
        let output = try await Shell.run(command, input: body).checked().stdout
        let normal = output.split(separator: "\r\n", omittingEmptySubsequences: false)
        guard let end = normal.firstIndex(where: \.isEmpty), let first = normal.first,
            let status = first.split(separator: " ").dropFirst().first.flatMap({ Int($0) })
        else { throw TestFailure("not an HTTP reply: \(output.prefix(200))") }
        var fields: [String: String] = [:]
        for line in normal[1..<end] {
            guard let colon = line.firstIndex(of: ":") else { continue }
            fields[line[..<colon].lowercased()] = String(line[line.index(after: colon)...].drop { $0 == " " })
        }
        return Reply(status: status, headers: fields, body: normal[(end + 1)...].joined(separator: "\r\n"))
    }
}

/// Starts a daemon, runs `body`, and removes all that the daemon made. When `body` throws, the end of the daemon's log
/// goes with the error.
///
/// - Parameters:
///   - name: a few letters, part of every name this daemon makes on the machine.
///   - arguments: further arguments of `hivemind daemon`.
public func withTestDaemon<Result>(
    _ name: String, _ arguments: [String] = [], program: String = Repository.binary,
    isolation: isolated (any Actor)? = #isolation,
    _ body: (TestDaemon) async throws -> Result
) async throws -> Result {
    let daemon = try await TestDaemon(name: name, arguments: ["--node-name", name] + arguments, program: program)
    do {
        try await daemon.start()
        try await daemon.settled()
        let result = try await body(daemon)
        await daemon.tearDown()
        return result
    } catch {
        let log = daemon.logTail()
        await daemon.tearDown()
        throw TestFailure("\(error)\n--- end of the daemon's log\n\(log)")
    }
}
