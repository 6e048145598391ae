// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import ArgumentParser
package import Model

/// Flags for what few containers need, by the names of `docker run`.
package struct ContainerFlags: ParsableArguments {
    @Option(help: ArgumentHelp("Setting of the kernel for this container; repeatable.", valueName: "name=value"))
    var sysctl: [String] = []

    @Option(
        help: ArgumentHelp("Limit as of ulimit, -1 for none; repeatable.", valueName: "name=soft[:hard]"))
    var ulimit: [String] = []

    @Option(
        help: ArgumentHelp(
            "Line for /etc/hosts; host-gateway is the node. Repeatable.", valueName: "name:address"))
    var addHost: [String] = []

    @Option(help: ArgumentHelp("Server for names outside of the cluster; repeatable.", valueName: "address"))
    package var dns: [String] = []

    @Option(help: ArgumentHelp("Domain in which short names are looked for; repeatable.", valueName: "domain"))
    package var dnsSearch: [String] = []

    @Option(
        name: [.long, .customLong("dns-opt")],
        help: ArgumentHelp("Option of its resolver, as ndots:2; repeatable.", valueName: "option"))
    package var dnsOption: [String] = []

    @Option(help: ArgumentHelp("Output that is kept of each container (default 30m).", valueName: "size"))
    package var logSize: String?

    /// Docker's way to say the same.
    @Option(help: .hidden) var logOpt: [String] = []

    @Option(
        help: ArgumentHelp(
            "Device of the node, or one by its name, as nvidia.com/gpu=all; repeatable.",
            valueName: "path[:path[:rwm]]"))
    var device: [String] = []

    @Option(
        help: ArgumentHelp(
            "GPUs of its node that no other task gets meanwhile: 1, all or device=0,2.", valueName: "gpus"))
    package var gpus: String?

    @Option(
        help: ArgumentHelp(
            "The same for other devices, by their CDI kind, as intel.com/npu=1; repeatable.", valueName: "kind=devices")
    )
    package var reserveDevice: [String] = []

    @Option(help: ArgumentHelp("Further group of its user; repeatable.", valueName: "group"))
    package var groupAdd: [String] = []

    @Flag(help: "Give it every right and device of its node.")
    package var privileged = false

    @Flag(
        name: .customLong("init"), help: "Make a small program the first process, which clears away what others leave.")
    var hasInit = false

    @Option(
        name: [.long, .customLong("net")],
        help: ArgumentHelp(
            "Join a Compose network, such as shop_back (repeatable); or use the network of the node, no network, or "
                + "that of another service of the app.",
            valueName: "name|host|none|service:name"))
    package var network: [String] = []

    @Option(
        name: [.long, .customLong("network-alias")],
        help: ArgumentHelp("Further name by which others find it; repeatable.", valueName: "name"))
    package var alias: [String] = []

    @Option(
        help: ArgumentHelp(
            "Begin a release after another service of the app has started, or is healthy or completed; repeatable.",
            valueName: "service[:condition]"))
    package var dependsOn: [String] = []

    @Option(
        help: ArgumentHelp(
            "Let it use the API of the cluster, in its namespace, as a viewer or an operator.", valueName: "role"))
    package var identity: ContainerRole?

    package init() {}

    /// Nil without any of them.
    package func options() throws(CLIError) -> ContainerOptions? {
        var options = ContainerOptions()
        for text in sysctl {
            let (name, value) = try Self.pair(text, "=", "--sysctl", form: "net.core.somaxconn=1024")
            options.sysctls = (options.sysctls ?? [:]).merging([name: value]) { $1 }
        }
        for text in ulimit {
            let (name, value) = try Self.pair(text, "=", "--ulimit", form: "nofile=1024:2048")
            let numbers = value.split(separator: ":", maxSplits: 1).map { Int64($0) }
            guard let soft = numbers.first ?? nil, let hard = numbers.last ?? nil else {
                throw .usage("--ulimit `\(text)`: `\(value)` is not a number", hint: "write nofile=1024:2048")
            }
            options.ulimits = (options.ulimits ?? [:]).merging([name: ResourceLimit(soft: soft, hard: hard)]) { $1 }
        }
        for text in addHost {
            // An IPv6 address has colons, a name has none.
            let (name, address) = try Self.pair(text, text.contains("=") ? "=" : ":", "--add-host", form: "db:10.0.0.5")
            options.extraHosts = (options.extraHosts ?? []) + [ExtraHost(name: name, address: address)]
        }
        for text in device {
            if DeviceSpec(source: text).isNamed {
                options.devices = (options.devices ?? []) + [DeviceSpec(source: text)]
                continue
            }
            let parts = text.split(separator: ":").map(String.init)
            guard let source = parts.first, parts.count <= 3 else {
                throw .usage("--device `\(text)` names no device", hint: "write /dev/ttyUSB0, or /dev/sda:/dev/disk:r")
            }
            let isTarget = parts.count > 1 && parts[1].hasPrefix("/")
            options.devices =
                (options.devices ?? []) + [
                    DeviceSpec(
                        source: source, target: isTarget ? parts[1] : nil,
                        permissions: parts.count == 3 ? parts[2] : parts.count == 2 && !isTarget ? parts[1] : "rwm")
                ]
        }
        if !dns.isEmpty { options.dns = dns }
        if !dnsSearch.isEmpty { options.dnsSearch = dnsSearch }
        if !dnsOption.isEmpty { options.dnsOptions = dnsOption }
        options.logSize = try DockerLogOptions.size(logOpt)
        if let logSize {
            guard logOpt.isEmpty else {
                throw .usage("--log-size and --log-opt say the same", hint: "leave --log-opt out")
            }
            options.logSize = try SizeParser.bytes(logSize, flag: "--log-size")
        }
        if !groupAdd.isEmpty { options.groupAdd = groupAdd }
        if privileged { options.privileged = true }
        if hasInit { options.initProcess = true }
        if let mode = network.last(where: Self.isMode) {
            guard networkNames.isEmpty else {
                throw .usage("--network \(mode) cannot be combined with a named network", hint: "omit one of them")
            }
            options.network = ContainerNetworkMode(rawValue: mode)
            if options.network == nil { options.networkOf = String(mode.dropFirst("service:".count)) }
        }
        return options.isEmpty ? nil : options
    }

    /// The Compose networks in `--network`, sorted. `bridge` and `default` are Docker's names for what every container has.
    package var networkNames: [String] {
        Set(network.filter { !Self.isMode($0) && !["bridge", "default"].contains($0) }).sorted()
    }

    private static func isMode(_ text: String) -> Bool {
        ContainerNetworkMode(rawValue: text) != nil || text.hasPrefix("service:")
    }

    /// Nil without any; each kind once.
    package func reservations() throws(CLIError) -> [DeviceReservation]? {
        var all: [DeviceReservation] = []
        if let gpus { all.append(try DeviceParser.reservation(gpus, flag: "--gpus")) }
        for text in reserveDevice {
            let (kind, wanted) = try Self.pair(text, "=", "--reserve-device", form: "intel.com/npu=1")
            all.append(try DeviceParser.reservation(wanted, of: kind, flag: "--reserve-device"))
        }
        let kinds = all.map(\.kind)
        guard Set(kinds).count == kinds.count else {
            throw .usage("devices of one kind are reserved twice", hint: "name each kind once: \(kinds.sorted()[0])")
        }
        return all.isEmpty ? nil : all.sorted { $0.kind < $1.kind }
    }

    package func dependencies() throws(CLIError) -> [ServiceDependency]? {
        var all: [ServiceDependency] = []
        for text in dependsOn {
            let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
            guard let service = parts.first,
                let condition = ServiceDependency.Condition(rawValue: parts.count == 2 ? parts[1] : "started")
            else {
                throw .usage(
                    "--depends-on `\(text)` cannot be understood", hint: "write db, db:healthy or setup:completed")
            }
            all.append(ServiceDependency(service: service, condition: condition))
        }
        return all.isEmpty ? nil : all
    }

    private static func pair(
        _ text: String, _ separator: Character, _ flag: String, form: String
    ) throws(CLIError) -> (String, String) {
        guard let position = text.firstIndex(of: separator), position != text.startIndex else {
            throw .usage("\(flag) `\(text)` says only one of two things", hint: "write \(form)")
        }
        return (String(text[..<position]), String(text[text.index(after: position)...]))
    }
}

extension ContainerOptions {
    /// With what `other` says added, or in place of what has the same name.
    package func merged(with other: ContainerOptions?) -> ContainerOptions {
        guard let other else { return self }
        var merged = self
        if let more = other.sysctls { merged.sysctls = (sysctls ?? [:]).merging(more) { $1 } }
        if let more = other.ulimits { merged.ulimits = (ulimits ?? [:]).merging(more) { $1 } }
        if let more = other.extraHosts {
            merged.extraHosts = (extraHosts ?? []).filter { old in !more.contains { $0.name == old.name } } + more
        }
        if let more = other.devices {
            merged.devices = (devices ?? []).filter { old in !more.contains { $0.target == old.target } } + more
        }
        if let more = other.groupAdd { merged.groupAdd = (groupAdd ?? []).filter { !more.contains($0) } + more }
        merged.shmSize = other.shmSize ?? shmSize
        merged.logSize = other.logSize ?? logSize
        // Their order counts: a list is given as a whole.
        merged.dns = other.dns ?? dns
        merged.dnsSearch = other.dnsSearch ?? dnsSearch
        merged.dnsOptions = other.dnsOptions ?? dnsOptions
        merged.unconfined = Confinement.lifted(by: ((unconfined ?? []) + (other.unconfined ?? [])).map(\.option))
        merged.privileged = other.privileged ?? privileged
        merged.initProcess = other.initProcess ?? initProcess
        merged.hostProcesses = other.hostProcesses ?? hostProcesses
        if other.network != nil || other.networkOf != nil {
            (merged.network, merged.networkOf) = (other.network, other.networkOf)
        }
        if let more = other.facts { merged.facts = (facts ?? [:]).merging(more) { $1 } }
        return merged
    }
}
