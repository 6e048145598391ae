// SPDX-License-Identifier: Apache-2.0

// The rules for what few containers need, and for what services are to one another.

extension Validation {
    private static let limits: Set<String> = [
        "as", "core", "cpu", "data", "fsize", "locks", "memlock", "msgqueue", "nice", "nofile", "nproc", "rss",
        "rtprio", "rttime", "sigpending", "stack",
    ]
    /// A container has these for itself; all others are the node's.
    private static let sysctls = ["net.", "fs.mqueue.", "kernel.msg", "kernel.shm"]
    /// It may be set only to `ContainerOptions.domainName`.
    public static let domainSysctl: String = "kernel.domainname"

    /// Nil when nothing is left of it.
    static func options(_ options: ContainerOptions?, _ field: String, _ faults: inout SpecFaults) -> ContainerOptions?
    {
        guard var options else { return nil }
        for name in (options.sysctls ?? [:]).keys.sorted()
        where name != "kernel.sem" && !sysctls.contains(where: { name.hasPrefix($0) }) {
            if name == domainSysctl, options.sysctls?[name]?.lowercased() == options.domainName?.lowercased() {
                continue
            }
            faults.add(
                "\(field).sysctls", "\(shown(name)) applies to the whole node and cannot be set for one container",
                hint: "set it on the nodes: sysctl -w \(name)=…")
        }
        for (name, limit) in (options.ulimits ?? [:]).sorted(by: { $0.key < $1.key }) {
            if !limits.contains(name) {
                faults.add(
                    "\(field).ulimits", "unknown ulimit \(shown(name))", hint: limits.sorted().joined(separator: ", "))
            }
            let hard = limit.hard < 0 ? Int64.max : limit.hard, soft = limit.soft < 0 ? Int64.max : limit.soft
            if limit.hard < -1 || limit.soft < -1 || soft > hard {
                faults.add(
                    "\(field).ulimits", "\(shown(name)) has invalid limits: soft \(limit.soft), hard \(limit.hard)",
                    hint: "keep the soft limit at or below the hard limit; -1 means unlimited")
            }
        }
        if let size = options.shmSize, !(4096...(1 << 50)).contains(size) {
            faults.add("\(field).shm_size", "\(size) is not between 4096 and \(1 << 50)")
        }
        if let size = options.logSize, size != 0, !LogSize.range.contains(size) {
            faults.add(
                "\(field).log_size", "\(plural(size, "byte")) is not between 64 KiB and 10 GiB",
                hint: "use a size such as 50m, or 0 to store no logs")
        }
        checkResolver(&options, field, &faults)
        checkHostNames(&options, field, &faults)
        checkCgroupOptions(&options, field, &faults)
        checkNamespaces(&options, field, &faults)
        options.unsetVariables = options.unsetVariables.flatMap { $0.isEmpty ? nil : Set($0).sorted() }
        let unset: [(String, String)] = (options.unsetVariables ?? []).map { ($0, "") }
        checkPairs(Dictionary(uniqueKeysWithValues: unset), "\(field).unset_variables", &faults)
        if options.healthTiming == HealthTiming() { options.healthTiming = nil }
        for (name, words) in [("post_start", options.postStart), ("pre_stop", options.preStop)] {
            if words?.isEmpty == true { faults.add("\(field).\(name)", "is empty") }
            checkArguments(words, "\(field).\(name)", &faults)
        }
        options.postStartHooks = hooks(options.postStartHooks, "\(field).post_start_hooks", &faults)
        options.preStopHooks = hooks(options.preStopHooks, "\(field).pre_stop_hooks", &faults)
        options.expand = options.expand.flatMap { $0.isEmpty ? nil : Set($0).sorted() }
        for name in options.expand ?? []
        where !(1...256).contains(name.utf8.count)
            || name.unicodeScalars.contains(where: { $0 == "=" || isControl($0) })
        {
            faults.add("\(field).expand", "\(shown(name)) is not a valid environment variable name")
        }
        for host in options.extraHosts ?? [] {
            let isAddress =
                host.address == ExtraHost.gateway || IPv4Address(host.address) != nil
                || host.address.contains(":") && host.address.allSatisfy { $0.isHexDigit || ":.".contains($0) }
            if !isAddress {
                faults.add(
                    "\(field).extra_hosts", "\(shown(host.address)) is not an IP address",
                    hint: "use NAME:ADDRESS; the address \(ExtraHost.gateway) means the node")
            }
            if host.name.isEmpty || host.name.utf8.count > 253
                || host.name.unicodeScalars.contains(where: { $0.properties.isWhitespace || isControl($0) || $0 == "#" }
                )
            {
                faults.add("\(field).extra_hosts", "\(shown(host.name)) is not a valid host name")
            }
        }
        for group in options.groupAdd ?? []
        where group.isEmpty || group.unicodeScalars.contains(where: { $0.properties.isWhitespace || $0 == ":" }) {
            faults.add("\(field).group_add", "\(shown(group)) is not a valid group")
        }
        options.devices = options.devices?.map { device in
            var device = device
            if device.isNamed {
                device.target = device.source
                return device
            }
            device.source = absolute(device.source, "\(field).devices", &faults)
            device.target = absolute(device.target, "\(field).devices", &faults)
            if device.permissions.isEmpty || !device.permissions.allSatisfy({ "rwm".contains($0) }) {
                faults.add("\(field).devices", "permissions \(shown(device.permissions)) must consist of r, w and m")
            }
            return device
        }
        for name in (options.facts ?? [:]).keys.sorted()
        where name.isEmpty || name.contains("=") || name.unicodeScalars.contains(where: isControl) {
            faults.add("\(field).facts", "\(shown(name)) is not an environment variable")
        }
        let counts = [
            options.facts?.count, options.sysctls?.count, options.extraHosts?.count, options.groupAdd?.count,
            options.devices?.count, options.expand?.count, options.deviceCgroupRules?.count, options.ioLimits?.count,
        ]
        if counts.contains(where: { $0 ?? 0 > 200 }) { faults.add(field, "has a list of more than 200 entries") }
        // Empty and absent are one spec.
        if options.facts?.isEmpty == true { options.facts = nil }
        if options.sysctls?.isEmpty == true { options.sysctls = nil }
        if options.ulimits?.isEmpty == true { options.ulimits = nil }
        if options.extraHosts?.isEmpty == true { options.extraHosts = nil }
        if options.groupAdd?.isEmpty == true { options.groupAdd = nil }
        if options.devices?.isEmpty == true { options.devices = nil }
        options.unconfined = Confinement.lifted(by: (options.unconfined ?? []).map(\.option))
        if options.privileged == false { options.privileged = nil }
        if options.initProcess == false { options.initProcess = nil }
        if options.hostProcesses == false { options.hostProcesses = nil }
        return options.isEmpty ? nil : options
    }

    /// What only a container with an address of its own can have.
    static func checkNetwork(of spec: ServiceSpec, _ field: String, _ faults: inout SpecFaults) {
        if let host = spec.options?.networkOf {
            if !spec.ports.isEmpty {
                faults.add(
                    field, "cannot publish ports, because the container shares the network of \(shown(host))",
                    hint: "publish the ports on that service: both containers can listen on them")
            }
        }
        if let options = spec.options, options.hostService != nil, spec.hasReplicaVolumes || spec.beforeRelease != nil {
            faults.add(
                field,
                "a service that shares the \(options.sharedPart) of another cannot have per-replica volumes or a "
                    + "before-release command", hint: "remove them, or give the service its own \(options.sharedPart)")
        }
        guard let mode = spec.options?.network else { return }
        if !spec.ports.isEmpty {
            faults.add(
                field,
                "cannot publish ports, because the container has no IP address of its own (network "
                    + "\(mode.rawValue))",
                hint: mode == .host
                    ? "remove the ports: the container listens directly on the node"
                    : "remove the ports or the network setting"
            )
        }
        if mode == .host, let name = spec.options?.sysctls?.keys.sorted().first(where: { $0.hasPrefix("net.") }) {
            faults.add(
                field, "cannot set \(shown(name)), because the container uses the host network",
                hint: "set it on the node")
        }
    }

    /// Other names of a service, as they are looked up: lower case, each once.
    static func aliases(_ names: [String]?, _ field: String, _ faults: inout SpecFaults) -> [String]? {
        guard let names, !names.isEmpty else { return nil }
        if names.count > 50 { faults.add(field, "has \(names.count) entries, more than 50") }
        for name in names {
            let labels = name.split(separator: ".", omittingEmptySubsequences: false)
            let isName = labels.allSatisfy { label in
                (1...63).contains(label.utf8.count)
                    && label.unicodeScalars.allSatisfy {
                        $0.isASCII && ($0.properties.isAlphabetic || "0"..."9" ~= $0 || $0 == "-" || $0 == "_")
                    }
            }
            if !isName || name.utf8.count > 200 {
                faults.add(
                    field, "\(shown(name)) is not a valid name",
                    hint: "use a-z, 0-9, `-` and `_`, with dots between the parts")
            }
        }
        return Set(names.map { $0.lowercased() }).sorted()
    }

    /// Names as Docker takes them, each once. A container without an address in the cluster is on none.
    static func networks(_ spec: ServiceSpec, _ field: String, _ faults: inout SpecFaults) -> [String]? {
        guard let names = spec.networks, !names.isEmpty else { return nil }
        if !spec.isInCluster {
            let mode = spec.options?.network?.rawValue ?? "of \(shown(spec.options?.networkOf ?? ""))"
            faults.add(
                field,
                "cannot be set, because the container has no IP address of its own in the cluster (network "
                    + "\(mode))",
                hint: "remove this field or the network setting")
        }
        if names.count > 50 { faults.add(field, "has \(names.count) entries, more than 50") }
        for name in names {
            let isName = name.unicodeScalars.enumerated().allSatisfy { index, letter in
                letter.isASCII
                    && (letter.properties.isAlphabetic || "0"..."9" ~= letter
                        || (index > 0 && ["_", ".", "-"].contains(letter)))
            }
            if name.isEmpty || !isName || name.utf8.count > 200 {
                faults.add(
                    field, "\(shown(name)) is not a valid name",
                    hint: "start with a letter or digit, then use letters, digits, `_`, `.` and `-`, at most 200 "
                        + "characters")
            }
        }
        return Set(names).sorted()
    }

    /// A network can be that of another service of the same app that has one of its own.
    static func checkSharedNetworks(of services: [ServiceSpec], _ faults: inout SpecFaults) {
        for service in services {
            guard let options = service.options, let name = options.hostService else { continue }
            let key: String = options.networkOf != nil ? "network_of" : options.ipcOf != nil ? "ipc_of" : "processes_of"
            let field = "services.\(service.name).options.\(key)"
            guard let host = services.first(where: { $0.name == name }), host.name != service.name else {
                faults.add(field, "this app has no other service \(shown(name))")
                continue
            }
            if options.networkOf != nil, options.network != nil {
                faults.add(field, "cannot be combined with `network`", hint: "remove this field or the network setting")
            }
            if options.networkOf != nil, !host.isInCluster {
                faults.add(
                    field, "\(shown(name)) has no network of its own", hint: "specify the service that owns the network"
                )
            } else if let other = host.options?.hostService {
                faults.add(
                    field, "\(shown(name)) itself shares a namespace of \(shown(other))",
                    hint: "share the namespaces of \(shown(other)) in both services")
            }
            if options.ipcOf != nil, host.options?.ipcShareable != true {
                faults.add(
                    field, "the IPC namespace of \(shown(name)) is not shareable", hint: "set ipc_shareable there")
            }
            if host.update?.mode == .blueGreen {
                faults.add(
                    field,
                    "cannot share the \(options.sharedPart) of \(shown(name)), because its blue-green rollouts run two releases "
                        + "side by side", hint: "remove the update mode `blue_green` from that service")
            }
            if service.isGlobal, !host.isGlobal {
                faults.add(field, "this service runs on every node, but \(shown(name)) does not")
            }
        }
    }

    /// What a service waits for must be in the same app, and must not wait for it.
    static func checkDependencies(of services: [ServiceSpec], _ faults: inout SpecFaults) {
        let names = Set(services.map(\.name))
        for service in services {
            for other in service.dependsOn ?? [] where !names.contains(other.service) {
                faults.add(
                    "services.\(service.name).depends_on", "this app has no service \(shown(other.service))")
            }
        }
        // Whoever waits for nobody that is left goes first; where nobody does, they wait for one another.
        var rest = services
        var waiting: Set<String> = names
        while let next = rest.firstIndex(where: { service in
            (service.dependsOn ?? []).allSatisfy { !waiting.contains($0.service) }
        }) {
            waiting.remove(rest.remove(at: next).name)
        }
        if !rest.isEmpty {
            faults.add(
                "services", "\(rest.map { shown($0.name) }.joined(separator: ", ")) have a dependency cycle",
                hint: "remove one of their depends_on entries")
        }
    }
}
