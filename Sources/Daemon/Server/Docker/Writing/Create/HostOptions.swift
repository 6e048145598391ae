// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DockerReading
internal import Idioms
internal import Model

// The members of `HostConfig`, except mounts, ports and networks.
extension ContainerDraft {
    mutating func readPrivileges() throws {
        options.privileged = try host.flag("Privileged")
        options.initProcess = try host.flag("Init")
        options.groupAdd = try host.texts("GroupAdd")
        options.sysctls = try host.textMap("Sysctls")
        options.shmSize = try host.positive("ShmSize")
        spec.readOnlyRoot = try host.flag("ReadonlyRootfs")
        spec.capabilitiesAdd = try host.texts("CapAdd") ?? []
        spec.capabilitiesDrop = try host.texts("CapDrop") ?? []
        switch try host.text("PidMode") {
        case nil, "private": break
        case "host": options.hostProcesses = true
        default: throw host.invalid("PidMode", "`host`; Hivemind cannot share the PID namespace of a container")
        }
        // Without a sandbox that was asked for, the container would be less isolated than its user believes.
        if let runtime = try host.text("Runtime"), runtime != "runc", runtime != "io.containerd.runc.v2" {
            throw DockerError(400, "unknown or invalid runtime name: \(Validation.shown(runtime)); Hivemind uses runc")
        }
        host.accept("Isolation", among: ["default"])
        var shared: [HostNamespace] = []
        for (name, namespace) in [("IpcMode", HostNamespace.ipc), ("UTSMode", .uts), ("CgroupnsMode", .cgroup)] {
            if host.value[name] == "host" { shared.append(namespace) }
            host.accept(name, among: ["private", "shareable", "host"])
        }
        options.hostNamespaces = shared.nilIfEmpty
        options.deviceCgroupRules = try host.texts("DeviceCgroupRules")?.nilIfEmpty
        options.oomScoreAdjustment = try host.integer("OomScoreAdj").flatMap { $0 == 0 ? nil : Int($0) }
        options.cpuShares = try host.positive("CpuShares").map { Int(min(max($0, 2), 262_144)) }
        options.cpuset = try host.text("CpusetCpus")
        if let memory = try host.positive("Memory"), let total = host.value["MemorySwap"]?.integer,
            total == -1 || total > memory
        {
            options.memorySwapBytes = try host.integer("MemorySwap")
        }
        host.accept("UsernsMode", among: ["host"])
        host.accept("VolumeDriver", among: ["local"])
        try readSecurityOptions()
        try readDevices()
        var limits: [String: ResourceLimit] = [:]
        for limit in try host.objects("Ulimits") {
            limits[try limit.text("Name") ?? ""] = ResourceLimit(
                soft: try limit.integer("Soft") ?? 0, hard: try limit.integer("Hard") ?? 0)
        }
        options.ulimits = limits
    }

    /// A Compose service must ask for write access. Other containers get it by default, because Testcontainers' reaper cannot ask.
    mutating func grantSocket(at mount: MountSpec, in namespace: String) throws {
        let key: String = "hivemind.docker-socket"
        // The image's labels do not count: Compose also labels the images that it builds.
        let labels: [String: String] = try config.textMap("Labels")
        let standard: String = labels["com.docker.compose.project"] == nil ? "write" : "read"
        guard let asked = DockerSocket.Access(rawValue: labels[key] ?? standard) else {
            throw config.invalid("Labels.\(key)", "read or write")
        }
        let access: DockerSocket.Access = mount.readOnly ? .read : asked
        options.dockerSocket = DockerSocket(target: mount.target, access: access)
        let hint: String = asked == .read && !mount.readOnly ? "; to allow changes, set the label `\(key): write`" : ""
        let word: String = access == .read ? "read-only" : "writable"
        notes.append("the mounted Docker socket is \(word) and limited to namespace `\(namespace)`\(hint)")
    }

    private mutating func readSecurityOptions() throws {
        var words: [String] = try host.texts("SecurityOpt") ?? []
        // The docker CLI turns `systempaths=unconfined` into an empty list.
        if host.value["MaskedPaths"] == .array([]) { words.append(Confinement.systempaths.option) }
        options.unconfined = Confinement.lifted(by: words)
        for word in words where Confinement.lifted(by: [word]) == nil {
            switch word.split(separator: ":").joined(separator: "=") {
            case "no-new-privileges", "no-new-privileges=true": spec.noNewPrivileges = true
            case "no-new-privileges=false", "label=disable", "seccomp=builtin", "apparmor=docker-default": break
            default:
                throw DockerError(
                    400,
                    "security option \(Validation.shown(word)) is not supported; remove it to use Hivemind's default profile"
                )
            }
        }
    }

    private mutating func readDevices() throws {
        var devices: [DeviceSpec] = try host.objects("Devices").map { device in
            DeviceSpec(
                source: try device.text("PathOnHost") ?? "", target: try device.text("PathInContainer"),
                permissions: try device.text("CgroupPermissions") ?? "rwm")
        }
        for wish in try host.objects("DeviceRequests") {
            let driver: String = try wish.text("Driver") ?? "nvidia"
            guard ["nvidia", "cdi"].contains(driver) else { throw wish.invalid("Driver", "nvidia or cdi") }
            let prefix: String = driver == "cdi" ? "" : "nvidia.com/gpu="
            let counted: [String] = try wish.positive("Count").map { (0..<min($0, 64)).map { String($0) } } ?? ["all"]
            let named: [String] = try wish.texts("DeviceIDs") ?? []
            devices += (named.isEmpty ? counted : named).map { DeviceSpec(source: prefix + $0) }
            wish.accept("Capabilities", among: [[["gpu"]]])
        }
        options.devices = devices
    }

    mutating func readResolver() throws {
        options.dns = try host.texts("Dns")?.nilIfEmpty
        options.dnsSearch = try host.texts("DnsSearch")?.nilIfEmpty
        let words: [String] = try host.texts("DnsOptions") ?? []
        // As in Docker, the names of a network come before the search domains.
        options.dnsOptions = words.contains { $0.hasPrefix("ndots:") } ? words : words + ["ndots:0"]
        options.extraHosts = try host.texts("ExtraHosts")?.map { entry in
            let (name, address) = entry.halves(at: entry.contains("=") ? "=" : ":")
            return ExtraHost(name: name, address: address ?? "")
        }
    }

    mutating func readLogging() throws {
        let logging: RequestFields = try host.object("LogConfig")
        switch try logging.text("Type") ?? "local" {
        case "json-file", "local": break
        case "none": options.logSize = 0
        case "journald", "syslog", "gelf", "fluentd", "awslogs", "splunk", "gcplogs":
            notes.append("the log driver has no effect: Hivemind keeps the log on the node; see `hivemind log-target`")
        // Clients compare this message.
        case let name: throw DockerError(400, "logger: no log driver named '\(name.prefix(100))' is registered")
        }
        let settings: RequestFields = try logging.object("Config")
        // `docker logs --details` reads these from the annotation.
        for name in ["labels", "env"] { _ = try settings.text(name) }
        guard let size = try settings.text("max-size"), options.logSize != 0 else { return }
        guard let bytes = Self.bytes(size), let files = UInt8(try settings.text("max-file") ?? "1") else {
            throw logging.invalid("Config", "a max-size such as 10m and a max-file up to 255")
        }
        options.logSize = min(max(bytes * Int64(files), LogSize.range.lowerBound), LogSize.range.upperBound)
        if let kept = options.logSize, kept != bytes * Int64(files) {
            notes.append("HostConfig.LogConfig.Config.max-size is out of range; Hivemind keeps up to \(kept) bytes")
        }
    }

    /// Reads the members that `POST /containers/ID/update` also has. Absent ones change nothing.
    static func readLimits(_ host: RequestFields, into spec: inout ServiceSpec, _ own: inout StandaloneSpec) throws {
        if let bytes = try host.positive("Memory") { spec.resources.memoryBytes = bytes }
        // A container with a memory limit swaps only if it was created with a higher total.
        host.accept("MemorySwap", among: [.integer(spec.resources.memoryBytes ?? -1)])
        if spec.resources.memoryBytes == nil { host.warnIfPresent("MemorySwappiness") }
        host.accept("MemorySwappiness", among: [-1])
        let period: Int64 = try host.positive("CpuPeriod") ?? 100_000
        if let quota = try host.positive("CpuQuota") {
            spec.resources.cpuMillis = max(1, Int(min(quota, 1 << 40) * 1000 / period))
        }
        if let nanos = try host.positive("NanoCpus") { spec.resources.cpuMillis = max(1, Int(nanos / 1_000_000)) }
        if let count = try host.integer("PidsLimit"), count != 0 {
            spec.resources.pidsMax = count < 0 ? 1 << 22 : count
        }
        let policy: RequestFields = try host.object("RestartPolicy")
        guard let name = try policy.text("Name") else { return }
        guard let restart = name == "unless-stopped" ? .always : RestartPolicy(rawValue: name) else {
            throw policy.invalid("Name", "no, always, unless-stopped or on-failure")
        }
        spec.restart = restart
        own.restartsMax = try policy.positive("MaximumRetryCount").map { Int($0) }
        guard restart == .onFailure || own.restartsMax == nil else {
            throw policy.invalid("MaximumRetryCount", "0, unless the policy is on-failure")
        }
    }

    static func checkRemoval(_ spec: ServiceSpec, _ own: StandaloneSpec) throws {
        guard own.removesAtExit == true, spec.restart != .no else { return }
        throw DockerError(400, "AutoRemove cannot be combined with a restart policy")
    }

    /// `65536`, `64k`, `1.5m` or `1GB`, up to a pebibyte.
    static func bytes(_ text: String) -> Int64? {
        let digits: Substring = text.prefix { $0.isNumber || $0 == "." }
        let shifts: [String: Int64] = ["": 0, "b": 0, "k": 10, "kb": 10, "m": 20, "mb": 20, "g": 30, "gb": 30]
        guard let number = Double(digits), let shift = shifts[text.dropFirst(digits.count).lowercased()],
            number <= Double(Int64(1) << (50 - shift))
        else { return nil }
        return Int64(number * Double(Int64(1) << shift))
    }
}
