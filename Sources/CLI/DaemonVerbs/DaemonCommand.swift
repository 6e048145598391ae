// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Daemon
internal import Model

struct DaemonCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "daemon", abstract: "Run this machine's node until it is told to stop.",
        discussion: """
            Every flag has a variable, HIVEMIND_DATA_DIR for --data-dir and so on, and a
            key of the same name in the configuration file. Flags win over variables,
            variables over the file. Containers go on when the daemon ends and are taken
            over by the next one.

            Examples:
              sudo hivemind daemon
              hivemind daemon --runtime simulated --data-dir /tmp/hm --socket /tmp/hm.sock
            """)

    @Option(
        help: ArgumentHelp("State, volumes and logs (default /var/lib/hivemind).", valueName: "dir"),
        completion: .directory)
    var dataDir: String?
    @Option(help: ArgumentHelp("Socket of the API (default /run/hivemind/hivemind.sock).", valueName: "path"))
    var socket: String?
    @Option(
        help: ArgumentHelp(
            "Serve the API there too, over TLS and for tokens only (port 4483; default: in a cluster, on the node's address).",
            valueName: "address[:port]"))
    var listen: String?
    @Option(
        help: ArgumentHelp("Socket of a containerd to use (default: a private one is started).", valueName: "address"))
    var containerd: String?
    @Option(help: ArgumentHelp("containerd or simulated (default containerd).", valueName: "kind"))
    var runtime: String?
    @Option(
        help: ArgumentHelp("JSON file with the members of the cluster and this node's certificate.", valueName: "file"))
    var peers: String?
    @Option(help: ArgumentHelp("Name of the node (default the host's).", valueName: "name"))
    var nodeName: String?
    @Option(
        help: ArgumentHelp("trace, debug, info, notice, warning, error or critical (default info).", valueName: "level")
    )
    var logLevel: String?
    @Option(
        help: ArgumentHelp("Time between two comparisons of the members' states (default 10m).", valueName: "time"))
    var compareInterval: String?
    @Option(
        help: ArgumentHelp(
            "Time between two snapshots of the state that are kept, or off (default 24h; seven are kept).",
            valueName: "time"))
    var snapshotInterval: String?
    @Option(
        help: ArgumentHelp(
            "Time that the tasks of a new release must be well before it counts (default 10s).", valueName: "time"))
    var minHealthy: String?
    @Option(
        help: ArgumentHelp(
            "Addresses of containers; other ones are taken while the node is alone and has no apps (default 10.210.0.0/16).",
            valueName: "cidr"))
    var containerSubnet: String?
    @Option(
        help: ArgumentHelp(
            "Addresses of services; other ones are taken while the node is alone and has no apps (default 10.211.0.0/16).",
            valueName: "cidr"))
    var virtualSubnet: String?
    @Flag(help: "Give containers and services IPv6 addresses, too; on every node.")
    var ipv6 = false
    @Option(
        help: ArgumentHelp("Ports of web routes, for http and https (default 80,443).", valueName: "port,port"))
    var webPorts: String?
    @Flag(help: "Let sudo and its like give no more rights in any container of this node.")
    var noNewPrivileges = false
    @Option(
        help: ArgumentHelp(
            "Registry whose certificate is not checked, or that has none and speaks http; repeatable.",
            valueName: "host[:port]"))
    var insecureRegistry: [String] = []
    @Option(
        help: ArgumentHelp(
            "Authority of a registry's certificate, PEM; repeatable. Those in /etc/docker/certs.d are believed, too.",
            valueName: "host[:port]=file"))
    var registryCa: [String] = []
    @Option(
        help: ArgumentHelp(
            "Mirror that is asked before docker.io, or before the registry that is named; repeatable.",
            valueName: "[host=]url"))
    var registryMirror: [String] = []
    @Option(
        help: ArgumentHelp(
            "YAML file of these options (default /etc/hivemind/daemon.yaml if it is there).", valueName: "file"))
    var config: String?

    func run() async throws {
        do {
            let configuration = try daemonConfiguration(Terminal.current)
            do {
                try await DaemonMain.run(
                    configuration, readers: FileReaders(compose: SentProject.check, model: ModelServeFile.check))
            } catch is CancellationError {
                throw CancellationError()
            } catch {
                throw Offline.fault(error) ?? CLIError(.general, "\(error)", hint: Hints.generic)
            }
        } catch let error as CLIError where Journal.isConnected {
            // The journal has it with its level; printed as well it would be there twice.
            Journal.fail(error.message, hint: error.hint)
            throw ExitCode(error.exit.rawValue)
        }
    }

    /// Flag, else environment, else file, else default.
    func daemonConfiguration(_ terminal: Terminal) throws(CLIError) -> DaemonConfiguration {
        let settings = try DaemonSettings(file: config, terminal)
        var result = DaemonConfiguration()
        if let path = settings.path(dataDir, "data-dir") { result.dataDirectory = path }
        if let path = settings.path(socket, "socket") { result.socketPath = path }
        if let text = settings.value(listen, "listen") {
            guard let address = ListenAddress(text) else {
                throw .usage(
                    "--listen `\(text)` is no IPv4 address with a port",
                    hint: "write it like 10.0.0.1:4483, 127.0.0.1, or :4483 for all addresses")
            }
            result.listen = address
        }
        result.containerdAddress = settings.value(containerd, "containerd")
        result.peersFile = settings.path(peers, "peers")
        result.nodeName = settings.value(nodeName, "node-name")
        if let text = settings.value(runtime, "runtime") { result.runtime = try Self.runtime(text) }
        if let text = settings.value(logLevel, "log-level") { result.logLevel = try Self.level(text) }
        if let time = try settings.duration(compareInterval, "compare-interval") { result.compareInterval = time }
        if settings.value(snapshotInterval, "snapshot-interval") == "off" {
            result.snapshotInterval = nil
        } else if let time = try settings.duration(snapshotInterval, "snapshot-interval") {
            result.snapshotInterval = time
        }
        if let time = try settings.duration(minHealthy, "min-healthy") { result.minHealthy = time }
        if let subnet = try settings.subnet(containerSubnet, "container-subnet") { result.containerSubnet = subnet }
        if let subnet = try settings.subnet(virtualSubnet, "virtual-subnet") { result.virtualSubnet = subnet }
        if let gives = try settings.truth(ipv6, "ipv6") { result.givesIPv6 = gives }
        if let forbids = try settings.truth(noNewPrivileges, "no-new-privileges") {
            result.forbidsNewPrivileges = forbids
        }
        if let text = settings.value(webPorts, "web-ports") {
            let ports = text.split(separator: ",").compactMap { UInt16($0) }
            guard ports.count == 2, !ports.contains(0), ports[0] != ports[1] else {
                throw .usage("--web-ports `\(text)` are no two ports", hint: "write them like 8080,8443")
            }
            result.webPorts = WebPorts(http: ports[0], https: ports[1])
        }
        result.registries = try RegistryParser.settings(
            insecure: settings.list(insecureRegistry, "insecure-registry"),
            authorities: settings.list(registryCa, "registry-ca"),
            mirrors: settings.list(registryMirror, "registry-mirror"), absolute: terminal.absolutePath)
        return result
    }

    private static func runtime(_ text: String) throws(CLIError) -> DaemonConfiguration.RuntimeKind {
        guard let kind = DaemonConfiguration.RuntimeKind(rawValue: text) else {
            throw .usage("--runtime `\(text)` is unknown", hint: "give containerd or simulated")
        }
        return kind
    }

    private static func level(_ text: String) throws(CLIError) -> String {
        let levels = ["trace", "debug", "info", "notice", "warning", "error", "critical"]
        guard levels.contains(text) else {
            throw .usage("--log-level `\(text)` is unknown", hint: "give one of \(levels.joined(separator: ", "))")
        }
        return text
    }
}

extension GlobalOptions {
    /// Where the daemon listens unless it is told otherwise.
    static let defaultSocket = DaemonConfiguration.standardSocketPath
}
