// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Daemon
internal import DaemonSupport
internal import DaemonVerbs
internal import Model
internal import Parse

extension DaemonCommand: DaemonTool {
    func perform() async throws {
        do {
            let configuration = try daemonConfiguration(Terminal.current)
            do {
                try await DaemonMain.run(configuration)
            } catch is CancellationError {
                throw CancellationError()
            } catch {
                throw DaemonFault.translated(error) ?? CLIError(.general, "\(error)", hint: Hints.generic)
            }
        } catch let error as CLIError where logsJSON {
            JSONLogHandler.fail(error.message, hint: error.hint)
            throw ExitCode(error.exit.rawValue)
        } catch let error as CLIError where Journal.isConnected {
            // The journal has it with its level; printed as well it would be there twice.
            Journal.fail(error.message, hint: error.hint)
            throw ExitCode(error.exit.rawValue)
        }
    }

    /// Also known when another setting is invalid, so that the error about it is JSON too.
    private var logsJSON: Bool {
        let settings: DaemonSettings? = try? DaemonSettings(file: config, Terminal.current)
        let format: String? = logFormat ?? Terminal.current.setting("HIVEMIND_LOG_FORMAT")
        return (format ?? settings?.value(nil, "log-format")) == "json"
    }

    /// Flag, else environment, else file, else default.
    func daemonConfiguration(_ terminal: Terminal) throws(CLIError) -> DaemonConfiguration {
        try daemonConfiguration(try DaemonSettings(file: config, terminal), terminal)
    }

    func daemonConfiguration(_ settings: DaemonSettings, _ terminal: Terminal) throws(CLIError) -> DaemonConfiguration {
        var result = DaemonConfiguration()
        if let path = settings.path(dataDir, "data-dir") { result.dataDirectory = path }
        if let path = settings.path(socket, "socket") { result.socketPath = path }
        result.dockerSocketPath = settings.path(dockerSocket, "docker-socket")
        if let text = settings.value(listen, "listen") {
            guard let address = ListenAddress(text) else {
                throw .usage(
                    "invalid --listen `\(text)`: expected an IPv4 address and port",
                    hint: "for example 10.0.0.1:4483, 127.0.0.1, or :4483 for all addresses")
            }
            result.listen = address
        }
        if let text = settings.value(advertise, "advertise") {
            guard let address = IPv4Address(text) else {
                throw .usage(
                    "invalid --advertise `\(text)`: expected an IPv4 address", hint: "for example --advertise 10.0.0.1")
            }
            result.advertise = address
        }
        result.containerdAddress = settings.value(containerd, "containerd")
        result.peersFile = settings.path(peers, "peers")
        result.nodeName = settings.value(nodeName, "node-name")
        if let text = settings.value(runtime, "runtime") { result.runtime = try Self.runtime(text) }
        if let text = settings.value(logLevel, "log-level") { result.logLevel = try Self.level(text) }
        if let text = settings.value(logFormat, "log-format") {
            guard let format = DaemonConfiguration.LogFormat(rawValue: text) else {
                throw .usage("unknown --log-format `\(text)`", hint: "use text or json")
            }
            result.logFormat = format
        }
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
                throw .usage(
                    "invalid --web-ports `\(text)`: expected two different ports", hint: "for example 8080,8443")
            }
            result.webPorts = WebPorts(http: ports[0], https: ports[1])
        }
        result.registries = try RegistryParser.settings(
            insecure: settings.list(insecureRegistry, "insecure-registry"),
            authorities: settings.list(registryCa, "registry-ca"),
            mirrors: settings.list(registryMirror, "registry-mirror"),
            helpers: settings.list(registryHelper, "registry-helper"), absolute: terminal.absolutePath)
        return result
    }

    private static func runtime(_ text: String) throws(CLIError) -> DaemonConfiguration.RuntimeKind {
        guard let kind = DaemonConfiguration.RuntimeKind(rawValue: text) else {
            throw .usage("unknown --runtime `\(text)`", hint: "use containerd or simulated")
        }
        return kind
    }

    private static func level(_ text: String) throws(CLIError) -> String {
        let levels = ["trace", "debug", "info", "notice", "warning", "error", "critical"]
        guard levels.contains(text) else {
            throw .usage("unknown --log-level `\(text)`", hint: "use one of \(levels.joined(separator: ", "))")
        }
        return text
    }
}
