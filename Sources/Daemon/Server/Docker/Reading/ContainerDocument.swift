// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// The JSON of one container.
struct ContainerDocument {
    private typealias Members = [String: JSONValue]

    /// docker-py reads logs only from this driver.
    private var logs: JSONValue { ["Type": container.spec.storesLogs ? "json-file" : "none", "Config": [:]] }
    private static let hostDefaults: Members = JSONValue.zeros(
        texts:
            "ContainerIDFile VolumeDriver CgroupnsMode Cgroup CgroupParent UTSMode UsernsMode Isolation CpusetCpus CpusetMems",
        numbers: """
            OomScoreAdj CpuShares CpuPeriod CpuQuota CpuRealtimePeriod CpuRealtimeRuntime CpuCount CpuPercent BlkioWeight
            MemorySwap IOMaximumIOps IOMaximumBandwidth
            """,
        flags: "PublishAllPorts OomKillDisable",
        nulls: """
            VolumesFrom DnsOptions Links BlkioWeightDevice BlkioDeviceReadBps BlkioDeviceWriteBps BlkioDeviceReadIOps
            BlkioDeviceWriteIOps DeviceCgroupRules DeviceRequests MemorySwappiness MaskedPaths ReadonlyPaths
            """)
    private static let networkDefaults: Members = JSONValue.zeros(
        texts: "Bridge SandboxID SandboxKey LinkLocalIPv6Address", numbers: "LinkLocalIPv6PrefixLen",
        flags: "HairpinMode", nulls: "SecondaryIPAddresses SecondaryIPv6Addresses")

    let container: DockerContainer
    /// The `config` of its image; nil if no node supplied it.
    let image: JSONValue?
    let volumes: [ObjectKey: DockerVolume]
    let isRedacted: Bool
    /// The directories of its volumes, by stored name.
    var volumePaths: [String: String] = [:]

    private var spec: ServiceSpec { container.spec }

    /// A standalone container got its image's labels when it was created. An image must not set those of Hivemind.
    var labels: [String: String] {
        guard !container.isStandalone, let inherited = image?["Labels"]?.textMap else { return container.labels }
        return inherited.filter { !$0.key.hasPrefix("hivemind.") }.merging(container.labels) { $1 }
    }

    /// The entry of a list, without `Names` and `Status`.
    var summary: JSONValue {
        let words: [String] = (entrypoint + command).map { $0.utf8.contains(32) ? "'\($0)'" : $0 }
        var entry: Members = ["Id": .text(container.id), "Image": .text(container.image)]
        entry["ImageID"] = .text(spec.imageDigest ?? "")
        entry["Command"] = .text(words.joined(separator: " "))
        entry["Created"] = .integer(container.createdAt.milliseconds / 1000)
        entry["Ports"] = .array(container.isUp ? listedPorts : [])
        entry["Labels"] = .texts(labels)
        entry["State"] = .text(container.listedState.rawValue)
        entry["HostConfig"] = ["NetworkMode": networkMode]
        entry["NetworkSettings"] = ["Networks": networks(withSettings: false)]
        entry["Mounts"] = mounts
        return .object(entry)
    }

    func details(name: String) -> JSONValue {
        let words: [String] = entrypoint + command
        var all: Members = ["Driver": "overlayfs", "Platform": "linux", "ExecIDs": .null, "Mounts": mounts]
        for key in [
            "ResolvConfPath", "HostnamePath", "HostsPath", "LogPath", "MountLabel", "ProcessLabel", "AppArmorProfile",
        ] {
            all[key] = ""
        }
        all["Id"] = .text(container.id)
        all["Name"] = .text("/\(name)")
        all["Created"] = .time(container.createdAt)
        all["Path"] = .text(words.first ?? "")
        all["Args"] = .texts(Array(words.dropFirst()))
        all["Image"] = .text(spec.imageDigest ?? "")
        all["RestartCount"] = .number(container.restarts)
        all["GraphDriver"] = ["Name": "overlayfs", "Data": [:]]
        all["State"] = state
        all["Config"] = config
        all["HostConfig"] = hostConfig
        all["NetworkSettings"] = networkSettings
        all.merge(container.overrides) { own, given in
            own.members.isEmpty ? given : .object(own.members.merging(given.members) { $1 == .null ? $0 : $1 })
        }
        if isRedacted {
            all["Config"] = all["Config"].map(Redaction.config)
            // Log options may have tokens.
            all["HostConfig"] = all["HostConfig"].map { .object($0.members.merging(["LogConfig": logs]) { $1 }) }
        }
        return .object(all)
    }

    private var entrypoint: [String] {
        let words: [String] = spec.entrypoint ?? image?["Entrypoint"]?.textList ?? []
        return isRedacted ? Redaction.command(words, keepsProgram: true) : words
    }

    private var command: [String] {
        let words: [String] = spec.command ?? (spec.entrypoint == nil ? image?["Cmd"]?.textList : nil) ?? []
        return isRedacted ? Redaction.command(words, keepsProgram: image != nil && entrypoint.isEmpty) : words
    }

    private var state: JSONValue {
        var state: Members = ["Status": .text(container.state.rawValue), "Error": .text(container.error)]
        state["Running"] = .bool(container.isUp || container.state == .restarting)
        state["Paused"] = .bool(container.state == .paused)
        state["Restarting"] = .bool(container.state == .restarting)
        state["Dead"] = .bool(container.state == .dead)
        state["OOMKilled"] = .bool(container.isOutOfMemory)
        state["Pid"] = .number(container.pid ?? 0)
        state["ExitCode"] = .number(container.isUp ? 0 : container.exitCode)
        state["StartedAt"] = .time(container.startedAt)
        state["FinishedAt"] = .time(container.finishedAt)
        if container.health != .none {
            let failures: Int = container.health == .unhealthy ? spec.health?.retries ?? 1 : 0
            state["Health"] = [
                "Status": .text(container.health.rawValue), "FailingStreak": .number(failures), "Log": [],
            ]
        }
        return .object(state)
    }

    var config: JSONValue {
        let environment = spec.environment.merging(container.ownVariables) { $1 }
        let unset: [String] = SentSettings(spec).unsetVariables
        let inherited: [String] = (image?["Env"]?.textList ?? []).filter {
            let name: String = String($0.prefix { $0 != "=" })
            return environment[name] == nil && !unset.contains(name)
        }
        var config: Members = ["AttachStdin": false, "StdinOnce": false, "OnBuild": .null]
        for key in ["AttachStdout", "AttachStderr"] { config[key] = .bool(!container.isStandalone) }
        config["Hostname"] = .text(container.hostname)
        config["Domainname"] = .text(spec.options?.domainName ?? "")
        config["User"] = .text(spec.user ?? image?["User"]?.text ?? "")
        config["WorkingDir"] = .text(spec.workingDirectory ?? image?["WorkingDir"]?.text ?? "")
        config["Tty"] = .bool(container.isTerminal)
        config["OpenStdin"] = .bool(spec.attach != nil)
        config["Env"] = .texts(environment.map { "\($0.key)=\($0.value)" }.sorted() + inherited + unset)
        config["Cmd"] = command.isEmpty ? .null : .texts(command)
        config["Entrypoint"] = entrypoint.isEmpty ? .null : .texts(entrypoint)
        config["Image"] = .text(container.image)
        config["Labels"] = .texts(labels)
        config["Volumes"] = .object(image?["Volumes"]?.members ?? [:])
        config["ExposedPorts"] = .object(Members(uniqueKeysWithValues: exposedPorts.map { ($0, .object([:])) }))
        config["StopSignal"] = spec.stopSignal.map(JSONValue.text) ?? image?["StopSignal"]
        config["StopTimeout"] = .number(spec.stopTimeoutMilliseconds / 1000)
        config["Healthcheck"] = spec.health.map(Self.healthCheck) ?? image?["Healthcheck"]
        return .object(config)
    }

    private static func healthCheck(_ check: HealthCheck) -> JSONValue {
        var members: Members = ["Retries": .number(check.retries)]
        if case .command(let words) = check.probe { members["Test"] = .texts(["CMD"] + words) }
        if !check.isActive { members["Test"] = ["NONE"] }
        members["Interval"] = .integer(check.intervalMilliseconds * 1_000_000)
        members["Timeout"] = .integer(check.timeoutMilliseconds * 1_000_000)
        members["StartPeriod"] = .integer(check.startPeriodMilliseconds * 1_000_000)
        return .object(members)
    }

    private var hostConfig: JSONValue {
        let options: ContainerOptions = spec.options ?? ContainerOptions()
        var host: Members = ["ConsoleSize": [0, 0], "Runtime": "runc", "IpcMode": "private"]
        host.merge(Self.hostDefaults) { $1 }
        let binds: [String] = (mounts.array ?? []).filter { $0["Type"] != "tmpfs" }.map { mount in
            let source: String = (mount["Name"] ?? mount["Source"])?.text ?? ""
            return "\(source):\(mount["Destination"]?.text ?? ""):\(mount["RW"] == true ? "rw" : "ro")"
        }
        host["Binds"] = .texts(binds)
        if container.isStandalone { host.merge(hostMounts) { $1 } }
        host["AutoRemove"] = .bool(spec.standalone?.removesAtExit == true)
        host["Init"] = options.initProcess == true ? .bool(true) : nil
        host["LogConfig"] = logs
        host["NetworkMode"] = networkMode
        host["PortBindings"] = .object(bindings)
        host["RestartPolicy"] = [
            "Name": .text(spec.restart.rawValue), "MaximumRetryCount": .number(options.restartsMax ?? 0),
        ]
        host["DnsSearch"] = .texts(options.dnsSearch ?? [])
        host["Dns"] = .texts(options.dns ?? [])
        host["ExtraHosts"] = .texts((options.extraHosts ?? []).map { "\($0.name):\($0.address)" })
        host["ShmSize"] = .integer(options.shmSize ?? 64 << 20)
        host["Memory"] = .integer(spec.resources.memoryBytes ?? 0)
        host["MemoryReservation"] = .integer(spec.resources.reservedMemoryBytes ?? 0)
        host["NanoCpus"] = .number((spec.resources.cpuMillis ?? 0) * 1_000_000)
        host["PidsLimit"] = .integer(spec.resources.pidsMax)
        return .object(host.merging(privileges(options)) { $1 })
    }

    private func privileges(_ options: ContainerOptions) -> Members {
        var host: Members = ["CapAdd": .texts(spec.capabilitiesAdd), "CapDrop": .texts(spec.capabilitiesDrop)]
        host["PidMode"] = options.hostProcesses == true ? "host" : ""
        for (name, namespace) in [("IpcMode", HostNamespace.ipc), ("UTSMode", .uts), ("CgroupnsMode", .cgroup)]
        where options.usesHost(namespace) {
            host[name] = "host"
        }
        host["DeviceCgroupRules"] = options.deviceCgroupRules.map { .texts($0) }
        host["OomScoreAdj"] = .number(options.oomScoreAdjustment ?? 0)
        host["CpuShares"] = .number(options.cpuShares ?? 0)
        host["CpusetCpus"] = .text(options.cpuset ?? "")
        host["MemorySwap"] = .integer(options.memorySwapBytes ?? spec.resources.memoryBytes ?? 0)
        host["Privileged"] = .bool(options.privileged == true)
        host["ReadonlyRootfs"] = .bool(spec.readOnlyRoot)
        host["GroupAdd"] = .texts(options.groupAdd ?? [])
        host["Sysctls"] = .texts(options.sysctls ?? [:])
        let lifted: [String] = (options.unconfined ?? []).map(\.option)
        host["SecurityOpt"] = .texts(lifted + (spec.noNewPrivileges == true ? ["no-new-privileges"] : []))
        let limits: [JSONValue] = (options.ulimits ?? [:]).sorted { $0.key < $1.key }.map { name, limit in
            ["Name": .text(name), "Soft": .integer(limit.soft), "Hard": .integer(limit.hard)]
        }
        host["Ulimits"] = .array(limits)
        let devices: [JSONValue] = (options.devices ?? []).filter { !$0.isNamed }.map {
            [
                "PathOnHost": .text($0.source), "PathInContainer": .text($0.target),
                "CgroupPermissions": .text($0.permissions),
            ]
        }
        host["Devices"] = .array(devices)
        let named: [String] = (options.devices ?? []).filter(\.isNamed).map(\.source)
        if !named.isEmpty { host["DeviceRequests"] = [["Driver": "cdi", "DeviceIDs": .texts(named)]] }
        return host
    }

    var mounts: JSONValue { .array(allMounts.map(mount)) }

    var allMounts: [MountSpec] {
        var all: [MountSpec] = spec.mounts.map(asRequested)
        if let socket = spec.options?.dockerSocket {
            all.append(
                MountSpec(
                    source: .bind(DockerSocket.standardPath), target: socket.target, readOnly: socket.access == .read))
        }
        return all
    }

    func volumeName(_ stored: String) -> String {
        volumes[ObjectKey(namespace: container.namespace, name: stored)]?.name ?? stored
    }

    private func mount(_ mount: MountSpec) -> JSONValue {
        var entry: Members = ["Type": "tmpfs", "Source": "", "Propagation": "", "Destination": .text(mount.target)]
        entry["RW"] = .bool(!mount.readOnly)
        entry["Mode"] = mount.readOnly ? "ro" : "rw"
        switch mount.source {
        case .volume(let name):
            (entry["Type"], entry["Driver"]) = ("volume", "local")
            entry["Name"] = .text(volumeName(name))
            let bound: String? = volumes[ObjectKey(namespace: container.namespace, name: name)]?.directory?.path
            entry["Source"] = .text(volumePaths[name] ?? bound ?? "")
        case .bind(let path):
            (entry["Type"], entry["Source"]) = ("bind", .text(path))
            entry["Propagation"] = .text((mount.propagation ?? .rprivate).rawValue)
        case .nfs(let export): (entry["Type"], entry["Source"]) = ("volume", .text(export.source))
        case .tmpfs, .emptyDirectory: break
        }
        return .object(entry)
    }

    // MARK: Network

    private var networkMode: JSONValue {
        if let mode = spec.options?.network { return .text(mode.rawValue) }
        if container.isStandalone, let task = spec.options?.networkOf { return .text("container:\(DockerID.of(task))") }
        // A spec may call an ordinary network `host`.
        let joined: [DockerContainer.Network] = container.networks.filter {
            $0.name != "host" && !$0.name.utf8.contains(UInt8(ascii: ":"))
        }
        let names: [String] = joined.flatMap { [$0.name, $0.id] } + ["default"]
        let sent: String? = SentSettings(spec).unchecked("NetworkMode")?.text
        return .text(names.first { $0 == sent } ?? joined.first?.name ?? "none")
    }

    /// Such as `80/tcp`, sorted.
    var exposedPorts: [String] {
        var all: Set<String> = Set(container.ports.map(Self.key) + spec.exposedPorts.map { "\($0)/tcp" })
        for config in [image, container.overrides["Config"]] {
            all.formUnion((config?["ExposedPorts"]?.members ?? [:]).keys.map { $0.contains("/") ? $0 : "\($0)/tcp" })
        }
        return all.sorted()
    }

    private static func key(_ port: PortSpec) -> String { "\(port.containerPort)/\(port.protocol.rawValue)" }
    private static func hostAddress(_ port: PortSpec) -> JSONValue { .text(port.hostAddress?.description ?? "0.0.0.0") }

    private var bindings: Members {
        Dictionary(grouping: container.ports, by: Self.key).mapValues { ports in
            .array(ports.map { ["HostIp": Self.hostAddress($0), "HostPort": .text(String($0.hostPort ?? 0))] })
        }
    }

    private var listedPorts: [JSONValue] {
        exposedPorts.flatMap { (key: String) -> [JSONValue] in
            let parts: [Substring] = key.split(separator: "/")
            guard parts.count == 2, let number = UInt16(parts[0]) else { return [] }
            let entry: Members = ["PrivatePort": .number(number), "Type": .text(String(parts[1]))]
            let published: [JSONValue] = container.ports.filter { Self.key($0) == key }.map { port in
                .object(
                    entry.merging(["IP": Self.hostAddress(port), "PublicPort": .number(port.hostPort ?? 0)]) { $1 })
            }
            return published.isEmpty ? [.object(entry)] : published
        }
    }

    private var addressing: Members {
        var members: Members = ["MacAddress": "", "IPv6Gateway": "", "GlobalIPv6Address": "", "GlobalIPv6PrefixLen": 0]
        let hasAddress: Bool = container.address != nil
        members["IPAddress"] = .text(container.address?.description ?? "")
        members["IPPrefixLen"] = hasAddress ? 32 : 0
        members["Gateway"] = .text(container.gateway?.description ?? "")
        members["EndpointID"] = .text(hasAddress ? container.id : "")
        return members
    }

    /// Lists omit the settings that a client sent, because one value of the wrong type would break the whole list for Go clients.
    private func networks(withSettings: Bool) -> JSONValue {
        var all: Members = [:]
        for network in container.networks {
            var entry: Members = addressing
            for key in ["IPAMConfig", "Links", "DriverOpts"] {
                entry[key] = (withSettings ? network.settings?[key] : nil) ?? .null
            }
            entry["NetworkID"] = .text(network.id)
            entry["Aliases"] =
                withSettings ? network.settings.map { $0["Aliases"] ?? .null } ?? .texts(network.aliases) : .null
            entry["DNSNames"] = .texts([container.name] + network.aliases.filter { $0 != container.name })
            all[network.name] = .object(entry)
        }
        return .object(all)
    }

    private var networkSettings: JSONValue {
        let exposed: Members = Members(uniqueKeysWithValues: exposedPorts.map { ($0, .null) })
        var settings: Members = addressing.merging(Self.networkDefaults) { $1 }
        settings["Ports"] = .object(container.isUp ? exposed.merging(bindings) { $1 } : [:])
        settings["Networks"] = networks(withSettings: true)
        return .object(settings)
    }
}
