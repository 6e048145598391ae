// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import FeatureAPI
internal import Model

/// Checks whether one server can become a node, without regard to the other servers.
struct ServerChecks {
    /// Sorts before the pre-releases of the first version that has a cluster domain.
    private static let oldestVersion: String = "0.5.0-0"

    let machine: Machine
    let wanted: WantedCluster

    private var facts: MachineFacts { machine.facts }

    var problems: [CLIError] {
        // Without root, the other facts are incomplete.
        if let error = machine.wrongSystem ?? machine.missingRoot { return [error] }
        if machine.membership != nil { return [] }
        return [installation, wireGuard, proxy].compactMap { $0 } + takenPorts
    }

    private func problem(_ text: String, hint: String) -> CLIError {
        CLIError(.conflict, "\(machine.destination) \(text)", hint: hint)
    }

    private var installation: CLIError? {
        if let daemon = machine.daemon, daemon.cluster.id != facts.dataID {
            return problem(
                "runs a daemon whose data directory is not in its settings",
                hint: "set data-dir in its /etc/hivemind/daemon.yaml")
        }
        // Starting the daemon would start those apps.
        if machine.daemon == nil, facts.hasAppData {
            return problem(
                "has the data of apps from an earlier installation",
                hint: "use another server, or remove Hivemind and its data there: hivemind uninstall --delete-data")
        }
        guard facts.isInstalled else { return nil }
        if let version = facts.version, UpgradePlan.isDowngrade(from: Self.oldestVersion, to: version) {
            return problem("has Hivemind \(version), which is too old", hint: "upgrade or uninstall it there")
        }
        guard machine.daemon == nil, !facts.hasDaemonProgram else { return nil }
        return problem("has only the Hivemind client", hint: "remove the client there, or install the node's package")
    }

    private var wireGuard: CLIError? {
        guard wanted.encrypts, !facts.hasWireGuard else { return nil }
        return problem(
            "cannot encrypt traffic between nodes: its kernel has no WireGuard",
            hint: "use a kernel with the module wireguard, or add --no-encrypt if the network is private")
    }

    /// apt installs HAProxy with the Debian package, so a new server is checked when its package is known.
    private var proxy: CLIError? { machine.needsPackage ? nil : missingProxy }

    var missingProxy: CLIError? {
        guard wanted.domain != nil, !facts.hasHAProxy else { return nil }
        return problem("has no HAProxy, which serves the domain", hint: "install the package haproxy there")
    }

    private var takenPorts: [CLIError] {
        wanted.ports(web: facts.webPorts).compactMap { port in
            let listener = facts.listeners.first {
                $0.kind == port.kind && $0.port == port.number
                    && (!port.isShared || $0.address == nil || $0.address == facts.address?.description)
            }
            // `import docker --switch` takes the web ports over. The proxy tries them until they are free.
            let isDockers: Bool = ["docker-proxy", "dockerd"].contains(listener?.program)
            guard let listener, !isDockers || !facts.webPorts.contains(port.number) else { return nil }
            let program: String = listener.program.map { "`\($0)`" } ?? "another program"
            return problem(
                "needs \(port.kind.uppercased()) port \(port.number) for \(port.purpose), but \(program) is using it",
                hint: "stop \(listener.program == nil ? "that program" : program) on the server"
                    + (port.alternative.map { ", or \($0)" } ?? ""))
        }
    }
}

extension CLIError {
    /// One error for all problems, with the exit code of the first. Nil if there are none.
    init?(all problems: [CLIError]) {
        guard let first = problems.first else { return nil }
        self = first
        guard problems.count > 1 else { return }
        message = "found \(problems.count) problems:" + problems.map { "\n- \($0.message)" }.joined()
        var hints: [String] = []
        for hint in problems.compactMap(\.hint) where !hints.contains(hint) { hints.append(hint) }
        hint = hints.isEmpty ? nil : hints.joined(separator: "\n")
    }

    /// For a failure before the first change.
    var beforeAnyChange: CLIError {
        var error: CLIError = self
        error.message += "\nnothing was changed"
        return error
    }
}
