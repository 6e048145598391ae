// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import FleetProtocol
internal import FleetServer
internal import Model

struct Serve: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run the hub.",
        discussion: """
            The hub serves plain HTTP, so put a route or another HTTPS proxy in front of it. Unless you give an admin \
            token, the first start creates one in the file admin-token of the data directory.

            Example:
              hivemind-fleet serve --data-dir /var/lib/hivemind-fleet --listen 127.0.0.1:4490
            """)

    @Option("Directory for the hub's database (HIVEMIND_FLEET_DATA_DIR).", valueName: "dir")
    var dataDir: String?
    @Option("Address to listen on; port 0 picks a free port.", valueName: "host:port")
    var listen = "127.0.0.1:4490"
    @OptionGroup var token: AdminTokenOption
    @Option("A cluster is disconnected after three times this long.", valueName: "duration")
    var heartbeatInterval = "\(FleetLimits.heartbeatSeconds)s"

    func run() async throws {
        let terminal = Terminal.current
        guard let path = dataDir ?? terminal.setting("HIVEMIND_FLEET_DATA_DIR"), !path.isEmpty else {
            throw CLIError.usage("no data directory is given", hint: "pass --data-dir DIR")
        }
        let (host, port) = try address()
        let interval = try seconds(heartbeatInterval, flag: "--heartbeat-interval")
        guard interval > 0 else { throw CLIError.usage("--heartbeat-interval must be at least 1s") }
        let (given, directory) = (try token.given(), DataDirectory(path))
        let publish = try directory.lock()
        let store = try HubStore(path: directory.databasePath, heartbeatMilliseconds: Int64(interval) * 1000)
        if given == nil, try directory.ensureAdminToken() {
            terminal.note("created the admin token in \(directory.adminTokenPath)")
        }
        let local = ["0.0.0.0": "127.0.0.1", "::": "[::1]"][host] ?? (host.contains(":") ? "[\(host)]" : host)
        try await HubServer.run(
            store: store, adminToken: given ?? AdminTokenOption.read(directory.adminTokenPath), host: host, port: port
        ) { port in
            defer { terminal.print("listening on http://\(local):\(port)") }
            return publish("http://\(local):\(port)")
        }
    }

    private func address() throws -> (host: String, port: Int) {
        guard let colon = listen.lastIndex(of: ":"), let port = UInt16(listen[colon...].dropFirst()) else {
            throw CLIError.usage("invalid --listen \(Validation.shown(listen))", hint: "write it like 0.0.0.0:4490")
        }
        let host = listen[..<colon].filter { $0 != "[" && $0 != "]" }
        return (host.isEmpty ? "0.0.0.0" : String(host), Int(port))
    }
}
