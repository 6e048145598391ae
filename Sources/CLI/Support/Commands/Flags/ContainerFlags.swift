// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import ArgumentParser
internal import Console
package import Model
internal import Parse

/// Flags for what few containers need, by the names of `docker run`.
package struct ContainerFlags: ParsableArguments {
    @Option("Set a kernel parameter (sysctl) in the container; repeatable.", valueName: "name=value")
    var sysctl: [String] = []

    @Option("Set a ulimit, -1 for unlimited; repeatable.", valueName: "name=soft[:hard]")
    var ulimit: [String] = []

    @Option(
        "Add an entry to /etc/hosts; the address host-gateway means the node. Repeatable.", valueName: "name:address")
    var addHost: [String] = []

    @Option("DNS server for names outside the cluster; repeatable.", valueName: "address")
    package var dns: [String] = []

    @Option("DNS search domain; repeatable.", valueName: "domain")
    package var dnsSearch: [String] = []

    @Option(
        name: [.long, .customLong("dns-opt")],
        help: ArgumentHelp("DNS resolver option, such as ndots:2; repeatable.", valueName: "option"))
    package var dnsOption: [String] = []

    @Option("Maximum size of each container's log; 0 stores none (default: 30m).", valueName: "size")
    package var logSize: String?

    /// Docker's way to say the same.
    @Option(help: .hidden) var logOpt: [String] = []
    @Option(help: .hidden) var logDriver: String?

    @Option(
        "Add a host device, by path or by CDI name such as nvidia.com/gpu=all; repeatable.",
        valueName: "path[:path[:rwm]]")
    var device: [String] = []

    @Option("GPUs to reserve exclusively for each task: 1, all or device=0,2.", valueName: "gpus")
    package var gpus: String?

    @Option(
        "Reserve devices exclusively for each task, by CDI kind such as intel.com/npu=1; repeatable.",
        valueName: "kind=devices")
    package var reserveDevice: [String] = []

    @Option("Add the container's user to an additional group; repeatable.", valueName: "group")
    package var groupAdd: [String] = []

    @Flag(help: "Give the container all privileges and all devices of its node.")
    package var privileged = false

    @Flag(
        name: .customLong("init"), help: "Run an init process that reaps zombie processes.")
    var hasInit = false

    @Option(
        name: [.long, .customLong("net")],
        help: ArgumentHelp(
            "Join a Compose network, such as shop_back (repeatable); or use the node's network, no network, or the "
                + "network of another service of the app.",
            valueName: "name|host|none|service:name"))
    package var network: [String] = []

    @Option(
        name: [.long, .customLong("network-alias")],
        help: ArgumentHelp("Add a DNS alias for the service; repeatable.", valueName: "name"))
    package var alias: [String] = []

    @Option(
        "Start only after another service of the app has started, is healthy or has completed; repeatable.",
        valueName: "service[:condition]")
    package var dependsOn: [String] = []

    @Option(
        "Give the containers access to the cluster API in their namespace, with the viewer or operator role.",
        valueName: "role")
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
                throw .usage("--ulimit `\(text)`: `\(value)` is not a number", hint: "use a form like nofile=1024:2048")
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
                throw .usage("invalid --device `\(text)`", hint: "use a form like /dev/ttyUSB0 or /dev/sda:/dev/disk:r")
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
                throw .usage(
                    "--log-size cannot be used with --log-opt: both set the log size", hint: "remove --log-opt")
            }
            options.logSize = try SizeParser.bytes(logSize, flag: "--log-size")
        }
        if let logDriver, !["json-file", "local"].contains(logDriver) {
            guard logDriver == "none" else {
                throw .usage(
                    "the log driver `\(logDriver)` is not supported",
                    hint: "use `none`, or remove the flag; `hivemind log-target` forwards logs")
            }
            options.logSize = 0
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
            throw .usage(
                "the same kind of device is reserved twice", hint: "specify each kind once: \(kinds.sorted()[0])")
        }
        return all.isEmpty ? nil : all.sorted(on: \.kind)
    }

    package func dependencies() throws(CLIError) -> [ServiceDependency]? {
        var all: [ServiceDependency] = []
        for text in dependsOn {
            let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
            guard let service = parts.first,
                let condition = ServiceDependency.Condition(rawValue: parts.count == 2 ? parts[1] : "started")
            else {
                throw .usage(
                    "invalid --depends-on `\(text)`", hint: "use a form like db, db:healthy or setup:completed")
            }
            all.append(ServiceDependency(service: service, condition: condition))
        }
        return all.nilIfEmpty
    }

    private static func pair(
        _ text: String, _ separator: Character, _ flag: String, form: String
    ) throws(CLIError) -> (String, String) {
        guard let position = text.firstIndex(of: separator), position != text.startIndex else {
            throw .usage(
                "invalid \(flag) `\(text)`: expected two parts separated by `\(separator)`", hint: "use \(form)")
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
