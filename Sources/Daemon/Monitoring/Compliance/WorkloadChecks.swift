// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FeatureAPI
internal import Idioms
internal import Model
internal import Store

// The checks of containers' privileges and of their exposure to the network. Pure.
extension ComplianceFacts {
    func checkPrivileges(_ report: inout ReportBuilder) {
        report.check("privileges.privileged", "No container is privileged", workloads) { (item: Workload) in
            guard item.spec.options?.privileged == true || item.spec.options?.hasPrivilegedHook == true else {
                return []
            }
            let evidence: String = "it is privileged, so it has all capabilities and devices of its node"
            return [item.finding(.critical, evidence, "without --privileged", ["--reset", "privileged"])]
        }
        report.check(
            "privileges.host-access", "No container shares files, devices or processes with its node", workloads
        ) {
            Self.hostAccess($0)
        }
        report.check("privileges.capabilities", "No container adds capabilities or lifts its confinement", workloads) {
            Self.capabilities($0)
        }
        report.check("privileges.root", "No container runs as root", workloads) { rootUser($0) }
    }

    private static func hostAccess(_ item: Workload) -> [Finding] {
        var found: [Finding] = []
        for mount in item.spec.mounts {
            guard case .bind(let path) = mount.source else { continue }
            // A read-only mount does not stop requests to a socket.
            let isTotal: Bool = path == "/" || path.hasSuffix(".sock")
            let evidence: String =
                "it mounts the node's `\(path)` at `\(mount.target)`, "
                + (mount.readOnly ? "read-only" : "writable")
            found.append(
                item.finding(
                    isTotal ? .critical : mount.readOnly ? .medium : .high, evidence, "without this mount",
                    ["--volume-rm", mount.target]))
        }
        if item.spec.options?.hostProcesses == true {
            let evidence: String = "it shares the node's PID namespace"
            found.append(item.finding(.high, evidence, "with its own PID namespace", ["--reset", "host-pid"]))
        }
        let shared: [String] = (item.spec.options?.hostNamespaces ?? []).map {
            "it shares the node's \($0.rawValue) namespace"
        }
        for evidence in shared + (item.spec.options?.deviceCgroupRules ?? []).map({ "it may use the devices `\($0)`" })
        {
            // No flag of `app update` removes these.
            var finding: Finding = item.finding(.medium, evidence, "", [])
            finding.fix = Fix("Remove this setting from the Compose file, and deploy it again.", [], isManual: true)
            found.append(finding)
        }
        if let devices = item.spec.options?.devices, !devices.isEmpty {
            let evidence: String = "it has the node's devices \(devices.map(\.source).joined(separator: ", "))"
            found.append(item.finding(.medium, evidence, "without devices", ["--reset", "devices"]))
        }
        return found
    }

    private static func capabilities(_ item: Workload) -> [Finding] {
        let powerful: [String] = [
            "ALL", "SYS_ADMIN", "SYS_MODULE", "SYS_PTRACE", "SYS_RAWIO", "DAC_READ_SEARCH", "BPF",
        ]
        var found: [Finding] = item.spec.capabilitiesAdd.map { (name: String) -> Finding in
            let short: String = name.hasPrefix("CAP_") ? String(name.dropFirst(4)) : name
            return item.finding(
                powerful.contains(short) ? .high : short == "NET_BIND_SERVICE" ? .low : .medium,
                "it adds the capability \(name)", "without this capability", ["--cap-rm", name])
        }
        if let lifted = item.spec.options?.unconfined, !lifted.isEmpty {
            let evidence: String = "it runs with \(lifted.map(\.option).joined(separator: ", "))"
            found.append(item.finding(.high, evidence, "with the default confinement", ["--reset", "security-opt"]))
        }
        return found
    }

    private func rootUser(_ item: Workload) -> [Finding] {
        let image: String = item.spec.image
        var finding: Finding = item.finding(.low, "", "as a user other than root", ["--user", "65534:65534"])
        guard let user = item.spec.user ?? imageUsers[item.imageKey] else {
            finding.status = .unknown
            finding.evidence = "it sets no user, and this node cannot read the default user of `\(image)`"
            return [finding]
        }
        let name: Substring = user.prefix { $0 != ":" }
        guard name.isEmpty || name == "root" || Int(name) == 0 else { return [] }
        finding.evidence =
            item.spec.user == nil ? "it sets no user, and `\(image)` runs as root" : "its user is `\(user)`"
        return [finding]
    }

    func checkExposure(_ report: inout ReportBuilder) {
        let services: [Workload] = workloads.filter { $0.pod == nil && !$0.isStopped }
        var restricted: Set<[String]> = []
        for item in network {
            guard let clients = item.clients else { continue }
            if clients.contains(where: { $0.hasPrefix("0.0.0.0/0") || $0.hasPrefix("::/0") }) { continue }
            restricted.insert([item.namespace, item.app, item.service])
        }
        report.check("exposure.ports", "No published port is open to all clients", services) { (item: Workload) in
            guard !restricted.contains([item.key.namespace, item.key.name, item.spec.name]) else { return [] }
            return item.spec.ports.filter { $0.hostAddress?.isLoopback != true }.map { Self.openPort($0, of: item) }
        }
        report.check("exposure.host-network", "No container uses its node's network", services) { (item: Workload) in
            guard item.spec.options?.network == .host else { return [] }
            let evidence: String = "it uses the host network, where network policies do not apply"
            return [item.finding(.high, evidence, "in its own network", ["--reset", "host-network"])]
        }
        let namespaces: [String] = Set(services.filter { $0.kind == .app }.map(\.key.namespace)).sorted()
        report.check("exposure.default-deny", "Namespaces deny connections by default", namespaces) { (name: String) in
            guard !closedNamespaces.contains(name) else { return [] }
            let fix: Fix = Fix(
                "Deny connections by default. First allow the necessary ones with network policies.",
                [command(["network", "policy", "default", "deny", "--namespace", name])])
            let evidence: String = "its default is not `deny`, so its apps accept some callers without a policy"
            return [Finding(.medium, "namespace \(name)", evidence, fix: fix)]
        }
    }

    private static func openPort(_ port: PortSpec, of item: Workload) -> Finding {
        let server: String? = DataServer.name(image: item.spec.image, port: port.containerPort)
        let target: String = "\(port.containerPort)/\(port.protocol.rawValue)"
        let both: String = port.hostPort.map { "\($0):\(target)" } ?? target
        let evidence: String =
            "it publishes \(server.map { "\($0) as " } ?? "")\(both) on "
            + (port.hostAddress.map { "\($0)" } ?? "all addresses") + ", and no network policy limits the clients"
        let local: String = "127.0.0.1:\(port.hostPort.map { "\($0)" } ?? ""):\(target)"
        return item.finding(
            server == nil ? .low : .high, evidence, "with the port on loopback only",
            ["--port-rm", both, "--port", local])
    }

    /// Such as `postgres://user:password@db/shop`. A reference such as `$(PASSWORD)` is not a password.
    private static func isURLWithPassword(_ value: String) -> Bool {
        let parts: [Substring] = value.parts(between: "/", maxSplits: 3)
        guard parts.count >= 3, parts[0].hasSuffix(":"), parts[1].isEmpty, let end = parts[2].lastIndex(of: "@")
        else { return false }
        let password: Substring = parts[2][..<end].drop { $0 != ":" }.dropFirst()
        return !password.isEmpty && !password.hasPrefix("$(") && !password.hasPrefix("${")
    }

    /// The value never appears in the report.
    static func plainSecrets(_ item: Workload) -> [Finding] {
        let endings: [String] = [
            "PASSWORD", "PASSWD", "SECRET", "TOKEN", "API_KEY", "ACCESS_KEY", "SECRET_KEY", "PRIVATE_KEY",
            "_PASS", "_PWD", "PASSPHRASE", "APIKEY",
        ]
        return item.spec.environment.sorted(on: \.key).compactMap {
            (name: String, value: String) -> Finding? in
            let isSwitch: Bool = ["", "0", "1", "true", "false", "yes", "no"].contains(value.lowercased())
            let upper: String = name.uppercased()
            let isNamed: Bool = endings.contains(where: { upper.hasSuffix($0) }) && !upper.hasSuffix("PROXY_PASS")
            guard (isNamed && !isSwitch) || isURLWithPassword(value) else { return nil }
            let words: [Substring] = "\(item.key.name)-\(name)".lowercased().split {
                !$0.isASCII || !($0.isLetter || $0.isNumber)
            }
            let secret: String = String(words.joined(separator: "-").suffix(63).drop { $0 == "-" })
            var finding: Finding = item.finding(
                .medium, "its environment variable `\(name)` is stored unencrypted",
                "with a secret", ["--env-rm=\(name)", "--secret", "\(secret):env:\(name)"])
            guard item.oldRelease == nil else { return finding }
            finding.fix.summary = "Store a new value as a secret, from standard input. " + finding.fix.summary
            finding.fix.commands.insert(command(["secret", "set", secret, "--namespace", item.key.namespace]), at: 0)
            finding.fix.isManual = true
            return finding
        }
    }
}
