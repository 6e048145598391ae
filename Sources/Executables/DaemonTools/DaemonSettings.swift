// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import FoundationEssentials
internal import Model
internal import Parse
internal import Yams

/// What is set for the daemon: by flag, else by variable, else in its file. `data-dir` is `--data-dir`, `HIVEMIND_DATA_DIR`
/// and `data-dir:`.
struct DaemonSettings {
    static let standardFile = "/etc/hivemind/daemon.yaml"
    static let keys = [
        "data-dir", "socket", "listen", "containerd", "runtime", "peers", "node-name", "log-level", "log-format",
        "compare-interval", "snapshot-interval", "min-healthy", "container-subnet", "virtual-subnet", "ipv6",
        "no-new-privileges", "web-ports", "insecure-registry", "registry-ca", "registry-mirror", "registry-helper",
        "advertise",
        "docker-socket",
    ]

    private let terminal: Terminal
    /// Each key with its values: one, or those of a list.
    private let file: [String: [String]]

    /// - Parameter file: as given by flag; the standard one need not be there.
    init(file: String?, _ terminal: Terminal) throws(CLIError) {
        self.terminal = terminal
        self.file = try Self.read(file ?? terminal.setting("HIVEMIND_CONFIG"), terminal)
    }

    /// - Parameter text: the content of a file that is not written yet.
    init(text: String, _ terminal: Terminal) throws(CLIError) {
        self.terminal = terminal
        file = try Self.parse(text, path: "daemon.yaml")
    }

    func value(_ flag: String?, _ key: String) -> String? {
        flag ?? variable(key) ?? file[key]?.joined(separator: ",")
    }

    /// In a variable they are parted by commas or blanks.
    func list(_ flags: [String], _ key: String) -> [String] {
        guard flags.isEmpty else { return flags }
        return variable(key)?.split { $0 == "," || $0 == " " }.map(String.init) ?? file[key] ?? []
    }

    func path(_ flag: String?, _ key: String) -> String? { value(flag, key).map(terminal.absolutePath) }

    func duration(_ flag: String?, _ key: String) throws(CLIError) -> Duration? {
        guard let text = value(flag, key) else { return nil }
        return .milliseconds(try DurationParser.milliseconds(text, flag: "--\(key)"))
    }

    func subnet(_ flag: String?, _ key: String) throws(CLIError) -> IPv4Subnet? {
        guard let text = value(flag, key) else { return nil }
        guard let subnet = IPv4Subnet(text), subnet.description == text else {
            throw .usage(
                "--\(key) `\(text)` is not an IPv4 network",
                hint: "use CIDR notation with the host bits set to zero, for example 10.210.0.0/16")
        }
        return subnet
    }

    /// - Parameter flag: one that is not given says nothing.
    func truth(_ flag: Bool, _ key: String) throws(CLIError) -> Bool? {
        switch value(flag ? "true" : nil, key)?.lowercased() {
        case nil: return nil
        case "true", "1", "yes": return true
        case "false", "0", "no": return false
        case .some:
            throw .usage(
                "--\(key) `\(value(nil, key) ?? "")` is neither true nor false", hint: "use true or false")
        }
    }

    private func variable(_ key: String) -> String? {
        terminal.setting("HIVEMIND_" + key.uppercased().split(separator: "-").joined(separator: "_"))
    }

    private static func read(_ given: String?, _ terminal: Terminal) throws(CLIError) -> [String: [String]] {
        let path = given.map(terminal.absolutePath) ?? standardFile
        guard let data = fileContents(path) else {
            if given == nil { return [:] }
            throw .usage("cannot read configuration file `\(path)`", hint: "check the path and its permissions")
        }
        return try parse(try TextFile.text(Array(data), name: path), path: path)
    }

    private static func parse(_ text: String, path: String) throws(CLIError) -> [String: [String]] {
        let loaded: Any?
        do { loaded = try Yams.load(yaml: text) } catch {
            throw .usage(
                "configuration file `\(path)` is not valid YAML: \(error)", hint: "write one `key: value` per line")
        }
        let known = "valid keys: \(keys.joined(separator: ", "))"
        guard let mapping = (loaded ?? [String: Any]()) as? [String: Any] else {
            throw .usage("configuration file `\(path)` must consist of `key: value` lines", hint: known)
        }
        if let unknown = mapping.keys.sorted().first(where: { !keys.contains($0) }) {
            throw .usage("configuration file `\(path)` has an unknown key `\(unknown)`", hint: known)
        }
        return mapping.mapValues { value in (value as? [Any])?.map { "\($0)" } ?? ["\(value)"] }
    }
}
