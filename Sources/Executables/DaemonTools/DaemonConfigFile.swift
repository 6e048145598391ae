// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import BaseText
internal import Console
internal import DaemonSupport
internal import DaemonVerbs
internal import Glibc
internal import Model
internal import Yams

/// The content of a new `daemon.yaml`.
struct DaemonConfigFile {
    private static let lists: Set<String> = ["insecure-registry", "registry-ca", "registry-mirror", "registry-helper"]
    private static let paths: Set<String> = ["data-dir", "socket", "peers", "containerd", "docker-socket"]

    private(set) var values: [String: [String]] = [:]
    private let terminal: Terminal

    init(_ flags: DaemonCommand, _ terminal: Terminal) {
        // The variables of this shell would hide the file's values from the check.
        var plain: Terminal = terminal
        plain.environment = { $0.hasPrefix("HIVEMIND_") ? nil : terminal.environment($0) }
        self.terminal = plain
        let single: [String: String?] = [
            "data-dir": flags.dataDir, "socket": flags.socket, "listen": flags.listen, "advertise": flags.advertise,
            "containerd": flags.containerd, "runtime": flags.runtime, "peers": flags.peers, "node-name": flags.nodeName,
            "log-level": flags.logLevel, "log-format": flags.logFormat, "compare-interval": flags.compareInterval,
            "snapshot-interval": flags.snapshotInterval, "min-healthy": flags.minHealthy,
            "container-subnet": flags.containerSubnet, "virtual-subnet": flags.virtualSubnet,
            "web-ports": flags.webPorts, "docker-socket": flags.dockerSocket,
        ]
        for (key, value) in single { if let value { set(key, value) } }
        if flags.ipv6 { set("ipv6", "true") }
        if flags.noNewPrivileges { set("no-new-privileges", "true") }
        values["insecure-registry"] = flags.insecureRegistry
        values["registry-mirror"] = flags.registryMirror
        values["registry-helper"] = flags.registryHelper
        values["registry-ca"] = flags.registryCa.map { (pair: String) -> String in
            let parts: [Substring] = pair.split(separator: "=", maxSplits: 1)
            return parts.count == 2 ? "\(parts[0])=\(terminal.absolutePath(String(parts[1])))" : pair
        }
        values = values.filter { !$0.value.isEmpty }
    }

    /// Paths become absolute, because the daemon runs in another directory.
    mutating func set(_ key: String, _ value: String) {
        let isPath: Bool = Self.paths.contains(key) && !value.isEmpty && !value.hasPrefix("unix:")
        values[key] = [isPath ? terminal.absolutePath(value) : value]
    }

    var text: String {
        let defaults: [String: [String]] = [
            "data-dir": [DaemonConfiguration.standardDataDirectory], "socket": [DaemonConfiguration.standardSocketPath],
        ]
        var lines: [String] = [
            "# Configuration of the Hivemind daemon. The keys are the flags of `hivemind daemon --help`."
        ]
        for key in DaemonSettings.keys {
            guard let given: [String] = values[key] ?? defaults[key] else { continue }
            let scalars: [String] = given.map(Self.scalar)
            lines += Self.lists.contains(key) ? ["\(key):"] + scalars.map { "  - \($0)" } : ["\(key): \(scalars[0])"]
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// Quoted unless YAML reads it back as the same text.
    private static func scalar(_ value: String) -> String {
        let isPlain: Bool = value.allSatisfy { $0.isASCIIAlphanumeric(or: "/.:=_-") }
        let read: Any? = isPlain ? try? Yams.load(yaml: "- \(value)") : nil
        if value == "true" || (read as? [String]) == [value] { return value }
        return "'\(value.replacingBytes("'", with: "''"))'"
    }

    /// Reads `text` as the daemon will, and applies the checks that the daemon makes when it starts.
    func check() throws {
        for (key, given) in values.sorted(on: \.key) {
            for value in given where value.isEmpty || value != value.printable {
                throw CLIError.usage(
                    "invalid --\(key): the value is empty or has a control character", hint: "omit it, or give a value")
            }
        }
        let settings: DaemonSettings = try DaemonSettings(text: text, terminal)
        var configuration: DaemonConfiguration = try DaemonCommand.parse([]).daemonConfiguration(settings, terminal)
        // Only running containers needs root; writing the file does not.
        configuration.runtime = .simulated
        do { try configuration.validate() } catch { throw CLIError.usage(error.message, hint: error.hint) }
        if let name = configuration.nodeName, !NodeName.isValid(name) {
            throw CLIError.usage("invalid --node-name `\(name)`", hint: NodeName.rule)
        }
        if let kind = Self.kind(of: configuration.dataDirectory), kind != S_IFDIR {
            throw CLIError.usage(
                "--data-dir `\(configuration.dataDirectory)` is not a directory", hint: "choose another path")
        }
        if let kind = Self.kind(of: configuration.socketPath), kind != S_IFSOCK {
            throw CLIError.usage(
                "--socket `\(configuration.socketPath)` exists and is not a socket", hint: "choose another path")
        }
        if let path = configuration.peersFile, Self.kind(of: path) != S_IFREG {
            throw CLIError.usage("--peers `\(path)` is not a file", hint: "write the member list first")
        }
    }

    /// Conflicts with this machine's addresses. They are no errors, because the file may be meant for another machine.
    var warnings: [String] {
        var found: [String] = []
        if let address = values["advertise"]?.first, !HostAddresses.all().contains(address),
            IPv4Address(address).flatMap(HostAddresses.usualNATTarget) == nil
        {
            found.append("this machine does not have the --advertise address \(address)")
        }
        let own: [IPv4Address] = HostAddresses.external().compactMap { IPv4Address($0) }
        for key in ["container-subnet", "virtual-subnet"] {
            guard let text = values[key]?.first, let range = IPv4Subnet(text),
                let address = own.first(where: { range.contains($0) })
            else { continue }
            found.append("--\(key) \(range) contains this machine's address \(address); choose a free range")
        }
        return found
    }

    /// Nil if nothing is there.
    static func kind(of path: String) -> mode_t? {
        var status: stat = stat()
        return stat(path, &status) == 0 ? status.st_mode & S_IFMT : nil
    }
}
