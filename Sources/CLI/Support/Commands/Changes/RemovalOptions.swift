// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import ArgumentParser
internal import Console
package import Model

/// The flags of an update that take something away from a service.
package struct RemovalOptions: ParsableArguments {
    @Option("Remove an environment variable; repeatable.", valueName: "name") var envRm: [String] = []

    @Option("Remove a published port, by host port or container port; repeatable.", valueName: "port[/udp]")
    var portRm: [String] = []

    @Option("Remove a mount, by container path or source; repeatable.", valueName: "path-or-name")
    var volumeRm: [String] = []

    @Option("Remove a secret, by name, path or environment variable; repeatable.", valueName: "name")
    var secretRm: [String] = []

    @Option("Remove a mounted config, by name or path; repeatable.", valueName: "name") var configRm: [String] = []

    @Option("Remove a label; repeatable.", valueName: "name") var labelRm: [String] = []

    @Option("Remove a placement constraint, or all constraints on a field; repeatable.", valueName: "node.labels.zone")
    var constraintRm: [String] = []

    @Option("Stop spreading replicas over this node label; repeatable.", valueName: "label") var spreadRm: [String] = []

    @Option("Remove a toleration; repeatable.", valueName: "taint") var tolerationRm: [String] = []

    @Option("Undo --cap-add or --cap-drop for a capability; repeatable.", valueName: "capability")
    var capRm: [String] = []

    @Option(help: ArgumentHelp("Reset a setting to its default; repeatable.", valueName: "flag"))
    var reset: [Setting] = []

    package init() {}

    /// What has one value, by the name of its flag.
    enum Setting: String, CaseIterable, ExpressibleByArgument {
        case command, entrypoint, cpu, memory, pids, user, workdir, hostname, health, options, alias, update, identity
        case dependsOn = "depends-on"
        case beforeRelease = "before-release"
        case reserveCpu = "reserve-cpu"
        case reserveMemory = "reserve-memory"
        case reserveDevice = "reserve-device"
        case maxPerNode = "max-per-node"
        case readOnly = "read-only"
        case stopSignal = "stop-signal"
        case stopTimeout = "stop-timeout"
        case noNewPrivileges = "no-new-privileges"
        case logSize = "log-size"
        case dns
        case dnsSearch = "dns-search"
        case dnsOption = "dns-option"
        case privileged, devices
        case hostNetwork = "host-network"
        case hostPid = "host-pid"
        case securityOpt = "security-opt"

        fileprivate func reset(_ spec: inout ServiceSpec) {
            let new = ServiceSpec(name: spec.name, image: spec.image)
            switch self {
            case .command: spec.command = new.command
            case .entrypoint: spec.entrypoint = new.entrypoint
            case .cpu: spec.resources.cpuMillis = new.resources.cpuMillis
            case .memory: spec.resources.memoryBytes = new.resources.memoryBytes
            case .pids: spec.resources.pidsMax = new.resources.pidsMax
            case .user: spec.user = new.user
            case .workdir: spec.workingDirectory = new.workingDirectory
            case .hostname: spec.hostname = new.hostname
            case .health: spec.health = new.health
            case .options: spec.options = nil
            case .logSize: spec.options?.logSize = nil
            case .dns: spec.options?.dns = nil
            case .dnsSearch: spec.options?.dnsSearch = nil
            case .dnsOption: spec.options?.dnsOptions = nil
            case .privileged: spec.options?.privileged = nil
            case .devices: spec.options?.devices = nil
            case .hostNetwork: if spec.options?.network == .host { spec.options?.network = nil }
            case .hostPid: spec.options?.hostProcesses = nil
            case .securityOpt: spec.options?.unconfined = nil
            case .alias: spec.aliases = nil
            case .identity: spec.identity = nil
            case .dependsOn: spec.dependsOn = nil
            case .beforeRelease: spec.beforeRelease = nil
            case .update: (spec.update, spec.rollback) = (nil, nil)
            case .reserveCpu: spec.resources.reservedCpuMillis = new.resources.reservedCpuMillis
            case .reserveMemory: spec.resources.reservedMemoryBytes = new.resources.reservedMemoryBytes
            case .reserveDevice: spec.resources.reservedDevices = nil
            case .maxPerNode: spec.placement?.maxReplicasPerNode = nil
            case .readOnly: spec.readOnlyRoot = new.readOnlyRoot
            case .stopSignal: spec.stopSignal = new.stopSignal
            case .noNewPrivileges: spec.noNewPrivileges = new.noNewPrivileges
            case .stopTimeout: spec.stopTimeoutMilliseconds = new.stopTimeoutMilliseconds
            }
        }
    }

    package var isEmpty: Bool {
        [envRm, portRm, volumeRm, secretRm, configRm, labelRm, constraintRm, spreadRm, tolerationRm, capRm].allSatisfy(
            \.isEmpty)
            && reset.isEmpty
    }

    /// - Throws: `.usage` for what is not there, with what is.
    package func applied(to service: ServiceSpec) throws(CLIError) -> ServiceSpec {
        var spec = service
        for name in try Self.chosen(envRm, "--env-rm", of: service.environment.keys.sorted(), matches: { $0 == $1 }) {
            spec.environment[name] = nil
        }
        for name in try Self.chosen(labelRm, "--label-rm", of: service.labels.keys.sorted(), matches: { $0 == $1 }) {
            spec.labels[name] = nil
        }
        let ports = try Self.chosen(portRm, "--port-rm", of: service.ports) { port, text in
            port.isMeant(by: text, among: service.ports)
        }
        spec.ports.removeAll(where: ports.contains)
        let mounts = try Self.chosen(volumeRm, "--volume-rm", of: service.mounts, shown: Format.mount) { mount, text in
            // A path in the container first: the node may have the same one.
            let path = text.hasPrefix("/") ? AbsolutePath.normalized(text) : text
            return service.mounts.contains { $0.target == path } ? mount.target == path : mount.source.isNamed(path)
        }
        spec.mounts.removeAll(where: mounts.contains)
        for (kind, texts) in [(FileKind.secret, secretRm), (.config, configRm)] {
            let files = try Self.chosen(texts, "--\(kind.rawValue)-rm", of: service[kind], shown: Format.file) {
                $0.name == $1 || $0.target == $1 || $0.variable == $1
            }
            spec[kind].removeAll(where: files.contains)
        }

        spec.placement = try applied(to: service.placement)

        let capabilities = try Self.chosen(
            capRm, "--cap-rm", of: service.capabilitiesAdd + service.capabilitiesDrop
        ) { capability, text in
            let named = ServiceSpec(name: service.name, image: service.image, capabilitiesAdd: [text])
            return ServiceChange.normalised(named).capabilitiesAdd == [capability]
        }
        spec.capabilitiesAdd.removeAll(where: capabilities.contains)
        spec.capabilitiesDrop.removeAll(where: capabilities.contains)

        for setting in reset {
            let before = spec
            setting.reset(&spec)
            guard spec != before else {
                throw .usage(
                    "--reset \(setting.rawValue): service `\(service.name)` already uses the default",
                    hint: "remove the flag; run `hivemind service info` to see the current settings")
            }
        }
        if spec.placement?.isEmpty == true { spec.placement = nil }
        if spec.options?.isEmpty == true { spec.options = nil }
        return spec
    }

    private func applied(to placement: Placement?) throws(CLIError) -> Placement? {
        var placement = placement ?? Placement()
        let constraints = try Self.chosen(constraintRm, "--constraint-rm", of: placement.constraints) {
            constraint, text in
            constraint == (PlacementConstraint(text)?.description ?? text) || constraint.hasPrefix("\(text) ")
        }
        placement.constraints.removeAll(where: constraints.contains)
        let labels = try Self.chosen(spreadRm, "--spread-rm", of: placement.spread) {
            $0 == $1 || "node.labels.\($0)" == $1
        }
        placement.spread.removeAll(where: labels.contains)
        let taints = try Self.chosen(tolerationRm, "--toleration-rm", of: placement.tolerations) { $0 == $1 }
        placement.tolerations.removeAll(where: taints.contains)
        return placement.isEmpty ? nil : placement
    }

    /// What the words of one flag mean.
    private static func chosen<Item>(
        _ texts: [String], _ flag: String, of items: [Item], shown: (Item) -> String = { "\($0)" },
        matches: (Item, String) -> Bool
    ) throws(CLIError) -> [Item] {
        var all: [Item] = []
        for text in texts {
            let found = items.filter { matches($0, text) }
            guard !found.isEmpty else {
                throw .usage(
                    "\(flag) `\(text)`: the service has no matching entry",
                    hint: items.isEmpty
                        ? "remove the flag: the service has no entries of this kind"
                        : "use one of: \(items.map(shown).joined(separator: ", "))")
            }
            all += found
        }
        return all
    }
}

extension PortSpec {
    /// `8080`, `53/udp` or `8080:80`; a single number is a host port if there is such a one.
    fileprivate func isMeant(by text: String, among ports: [PortSpec]) -> Bool {
        let halves = text.parts(between: "/")
        if halves.count == 2, halves[1].lowercased() != `protocol`.rawValue { return false }
        let numbers = halves[0].parts(between: ":").map { UInt16($0) }
        switch numbers.count {
        case 1 where halves.count <= 2 && numbers[0] != nil:
            return ports.contains { $0.hostPort == numbers[0] }
                ? hostPort == numbers[0] : containerPort == numbers[0]
        case 2 where halves.count <= 2 && numbers[1] != nil:
            return hostPort == numbers[0] && containerPort == numbers[1]
        default: return false
        }
    }
}

extension MountSpec.Source {
    fileprivate func isNamed(_ text: String) -> Bool {
        switch self {
        case .volume(let name): name == text
        case .bind(let path): path == text
        case .nfs(let export): export.source == text
        case .tmpfs, .emptyDirectory: false
        }
    }
}
