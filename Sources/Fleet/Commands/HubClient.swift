// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import FleetServer
internal import FoundationEssentials
internal import HTTPClient
internal import Model
internal import Synchronization

/// The options of every command that calls the hub.
struct HubOptions: ParsableArguments {
    @Option("URL of the hub (HIVEMIND_FLEET_URL).", valueName: "url")
    var hub: String?
    @Option("Use the hub that runs in this directory (HIVEMIND_FLEET_DATA_DIR).", valueName: "dir")
    var dataDir: String?
    @OptionGroup var token: AdminTokenOption
    @Option("CA certificate to trust for the hub (HIVEMIND_FLEET_CA).", valueName: "file")
    var caFile: String?
    /// The earlier name of --ca-file.
    @Option(help: .private) var ca: String?
    @OptionGroup var show: ShowOptions
    @Flag(help: "Print JSON, like -o json.") var json = false

    func client() throws -> HubClient {
        let terminal = Terminal.current
        guard hub == nil || dataDir == nil else { throw CLIError.usage("give either --hub or --data-dir") }
        guard !json || show.output == nil || show.output == .json else {
            throw CLIError.usage("give either --json or -o")
        }
        let output = json ? Output(format: .json, terminal: terminal) : try show.result()
        var (url, secret) = (hub ?? (dataDir == nil ? terminal.setting("HIVEMIND_FLEET_URL") : nil), try token.given())
        if let url {
            try Self.requireSafe(url)
        } else if let path = dataDir ?? terminal.setting("HIVEMIND_FLEET_DATA_DIR") {
            let directory = DataDirectory(path)
            url = try directory.runningURL()
            guard url != nil else {
                throw CLIError(
                    .connection, "no hub is running in \(path)", hint: "start it with `hivemind-fleet serve`")
            }
            secret = try secret ?? AdminTokenOption.read(directory.adminTokenPath)
        }
        guard var url else {
            throw CLIError.usage("no hub is given", hint: "pass --hub URL or --data-dir DIR, or set HIVEMIND_FLEET_URL")
        }
        guard let secret else {
            throw CLIError(
                .authentication, "no admin token is given",
                hint: "pass --admin-token-file or set \(AdminTokenOption.variable)")
        }
        while url.hasSuffix("/") { url.removeLast() }
        let connections = Connections(ca: caFile ?? ca ?? terminal.setting("HIVEMIND_FLEET_CA"))
        return HubClient(url: url, token: secret, connections: connections, output: output)
    }

    /// The admin token controls every cluster, so it must not cross a network unencrypted.
    private static func requireSafe(_ text: String) throws {
        // `URLComponents` needs the ICU data that this program leaves out.
        let parts = text.parts(between: "/")
        guard parts.count > 2, ["http:", "https:"].contains(parts[0]), parts[1].isEmpty, !parts[2].isEmpty,
            percentEncoded(text, keeping: ":/[]") == text
        else { throw CLIError.usage("the hub's URL is invalid", hint: "write it like https://hub.example.com") }
        let host = parts[2].hasPrefix("[") ? parts[2].dropFirst().prefix { $0 != "]" } : parts[2].prefix { $0 != ":" }
        let numbers = host.split(separator: ".").map { UInt8($0) }
        let isLoopback =
            ["localhost", "::1"].contains(host) || (numbers.count == 4 && numbers[0] == 127 && !numbers.contains(nil))
        guard parts[0] == "https:" || isLoopback else {
            throw CLIError.usage("plain HTTP is allowed only to a loopback address", hint: "use the hub's https:// URL")
        }
    }
}

struct AdminTokenOption: ParsableArguments {
    static let variable = "HIVEMIND_FLEET_ADMIN_TOKEN"

    @Option("File with the admin token (or the token itself in \(variable)).", valueName: "file")
    var adminTokenFile: String?

    func given() throws -> String? {
        try adminTokenFile.map(Self.read)
            ?? Terminal.current.setting(Self.variable).map { try Self.checked($0, Self.variable) }
    }

    static func read(_ path: String) throws -> String {
        try checked(String(utf8: InputSource.file(path).read()), path)
    }

    private static func checked(_ text: String, _ source: String) throws -> String {
        let words = text.split(whereSeparator: \.isWhitespace)
        guard words.count == 1, (16...512).contains(words[0].utf8.count),
            words[0].utf8.allSatisfy({ $0 > 32 && $0 < 127 })
        else {
            throw CLIError.usage(
                "the admin token in \(source) is invalid", hint: "use 16 to 512 ASCII characters without spaces")
        }
        return String(words[0])
    }
}

/// The connections to the hub.
final class Connections: Sendable {
    private let ca: String?
    private let current = Mutex<HTTPClient?>(nil)

    init(ca: String?) { self.ca = ca }

    var http: HTTPClient {
        current.withLock { current in
            let client = current ?? HTTPClient(caBundle: ca, userAgent: "hivemind-fleet/\(BuildInfo.version)")
            current = client
            return client
        }
    }

    /// An HTTP/2 connection outlives a request that timed out, even if the machine at its other end is off.
    func discard() { current.withLock { $0 = nil } }
}

/// Calls the hub's admin API and prints the replies.
struct HubClient: Sendable {
    let url: String
    let token: String
    let connections: Connections
    let output: Output
    /// How long the hub may be silent, beyond the `wait` of a request.
    var silenceSeconds = 30

    func get<Value: Decodable>(_ path: String..., wait: Int = 0) async throws -> Value {
        try decoded(await send("GET", path, wait: wait))
    }

    func post<Value: Decodable>(_ path: String..., body: some Encodable) async throws -> Value {
        try decoded(await send("POST", path, body: .bytes(Array(JSON.encodeExact(body)))))
    }

    func delete(_ path: String...) async throws { _ = try await send("DELETE", path) }

    func show(_ value: some Encodable, names: [String], text: (Style) -> String) throws {
        try output.show(json: Array(JSON.encodeExact(value)), names: names.map(\.printable), text: text)
    }

    /// Repeats a read for up to two minutes while the hub is unreachable, for example while it restarts.
    func persistently<Value>(_ read: (HubClient) async throws -> Value) async throws -> Value {
        var client = self
        client.silenceSeconds = 5
        var firstFailure: ContinuousClock.Instant?
        while true {
            do { return try await read(client) } catch let error as CLIError where error.exit == .connection {
                if firstFailure == nil { output.note("lost the connection to the hub; reconnecting") }
                let start = firstFailure ?? .now
                firstFailure = start
                guard start.duration(to: .now) < .seconds(120) else { throw error }
                try await Task.sleep(for: .milliseconds(500))
            }
        }
    }

    /// Sends a command to a cluster, and waits until it has ended.
    func run(_ request: CommandRequest, on cluster: AgentView) async throws -> CommandView {
        var command: CommandView = try await post("agents", cluster.id, "commands", body: request)
        while !command.state.hasEnded {
            command = try await persistently { [id = command.id] client in
                try await client.get("agents", cluster.id, "commands", id, wait: 20)
            }
        }
        return command
    }

    /// Calls the hub for a few clusters at a time, and returns the values in the clusters' order.
    func forEach<Value: Sendable>(
        _ clusters: [AgentView], _ body: @escaping @Sendable (AgentView) async throws -> Value
    )
        async throws -> [Value]
    {
        try await withThrowingTaskGroup(of: (Int, Value).self) { group in
            var done: [(Int, Value)] = []
            for (index, cluster) in clusters.enumerated() {
                if index >= 16, let next = try await group.next() { done.append(next) }
                group.addTask { (index, try await body(cluster)) }
            }
            for try await next in group { done.append(next) }
            return done.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    private func send(_ method: String, _ path: [String], wait: Int = 0, body: HTTPRequest.Body = .none)
        async throws
        -> Data
    {
        // A URL would lose these parts and name another object.
        if let part = path.first(where: ["", ".", ".."].contains) { throw CLIError.usage("invalid name `\(part)`") }
        let query = wait > 0 ? "?wait=\(wait)" : ""
        let limits = HTTPLimits(stall: .seconds(wait + silenceSeconds), bodyBytesMax: 64 << 20)
        let request = HTTPRequest(
            method: method, url: "\(url)/api/v1/\(path.map { percentEncoded($0) }.joined(separator: "/"))\(query)",
            headers: ["Authorization": "Bearer \(token)", "Content-Type": "application/json"], body: body,
            limits: limits, followsRedirects: false)
        let response: HTTPResponse
        do { response = try await connections.http.send(request) } catch {
            if error.code == .cancelled { throw CancellationError() }
            connections.discard()
            let mayHaveEffect = method != "GET" && (error.code == .connectionLost || error.code == .timeout)
            let hint =
                error.code == .tls ? "pass the hub's CA certificate with --ca-file" : "check that the hub is running"
            throw CLIError(
                .connection, "cannot reach the hub at \(url): \(error.message)",
                hint: mayHaveEffect ? "the hub may have made the change; check before you repeat it" : hint)
        }
        guard !response.isSuccess else { return Data(response.body) }
        if let problem = try? JSON.decodeExact(Problem.self, from: Data(response.body)) {
            throw CLIError(fromHub: problem)
        }
        throw CLIError(
            (502...504).contains(response.status) ? .connection : .general, "\(url) returned status \(response.status)",
            hint: "check that the hub is running at this URL")
    }

    private func decoded<Value: Decodable>(_ data: Data) throws -> Value {
        do { return try JSON.decodeExact(Value.self, from: data) } catch {
            throw CLIError(
                .general, "the reply from \(url) is not a hub's", hint: "check the URL and the hub's version")
        }
    }
}

extension CLIError {
    init(fromHub problem: Problem) {
        let exits: [Int: CLIExitStatus] = [
            400: .usage, 401: .authentication, 403: .permission, 404: .notFound, 409: .conflict, 422: .usage,
        ]
        self.init(exits[problem.status] ?? .general, problem.detail, hint: problem.hint)
    }
}
