// SPDX-License-Identifier: Apache-2.0
internal import BaseText

// The rules of each field of a service. They add to the faults and go on, so that one answer tells everything.

extension Validation {
    /// - Parameter path: prefix of the field names in faults, empty for a service by itself.
    static func normalised(_ spec: ServiceSpec, _ path: String, _ faults: inout SpecFaults) -> ServiceSpec {
        guard spec.otherContainers.isEmpty else { return normalised(pod: spec, path, &faults) }
        var spec = spec
        func field(_ name: String) -> String { path.isEmpty ? name : "\(path).\(name)" }
        spec.pod = spec.pod?.fileGroup.map { PodSpec(fileGroup: $0) }
        checkContainerNames(of: spec, field("pod"), &faults)
        checkEmptyDirectories(of: spec, field("mounts"), &faults)

        if let fault = labelFault(spec.name, max: 40) {
            faults.add(
                field("name"), "\(shown(spec.name)) \(fault)",
                hint: "use 1 to 40 of a-z, 0-9 and -, starting and ending with a letter or digit")
        }
        if let fault = imageFault(spec.image) { faults.add(field("image"), fault) }
        if let digest = spec.imageDigest, !isDigest(digest) {
            faults.add(field("image_digest"), "\(shown(digest)) is not `sha256:` and 64 hex digits")
        }
        if !(0...replicasMax).contains(spec.replicas) {
            faults.add(field("replicas"), "\(spec.replicas) is not between 0 and \(replicasMax)")
        }
        if spec.isGlobal {
            if spec.replicas != 1 {
                faults.add(
                    field("replicas"),
                    "cannot be \(spec.replicas) for a global service, which has one task on every node",
                    hint: "omit either replicas or the mode")
            }
            spec.useNodeVolumes()
        }
        if spec.mode == .replicated { spec.mode = nil }
        if spec.noNewPrivileges == false { spec.noNewPrivileges = nil }
        checkArguments(spec.entrypoint, field("entrypoint"), &faults)
        // After an entrypoint, even the first word is an ordinary argument, which may be empty.
        let hasProgram: Bool = spec.entrypoint?.isEmpty == false
        checkArguments(spec.command.map { hasProgram ? ["-"] + $0 : $0 }, field("command"), &faults)
        checkPairs(spec.environment, field("environment"), &faults)
        checkStartRoom(of: spec, field("environment"), &faults)
        checkPairs(spec.labels, field("labels"), valueBytesMax: 4096, &faults)
        if let user = spec.user, let fault = userFault(user) { faults.add(field("user"), fault) }
        if let directory = spec.workingDirectory {
            spec.workingDirectory = absolute(directory, field("working_directory"), &faults)
        }
        if let hostname = spec.hostname, let fault = hostnameFault(hostname) { faults.add(field("hostname"), fault) }
        spec.mounts = mounts(spec.mounts, field("mounts"), &faults)
        checkPorts(spec.ports, field("ports"), &faults)
        spec.resources = resources(spec.resources, field("resources"), &faults)
        spec.placement = placement(spec.placement, field("placement"), &faults)
        spec.capabilitiesAdd = capabilities(spec.capabilitiesAdd, field("capabilities_add"), &faults)
        spec.capabilitiesDrop = capabilities(spec.capabilitiesDrop, field("capabilities_drop"), &faults)
        spec.reloadSignal = reloadSignal(spec.reloadSignal, field("reload_signal"), &faults)
        if let text = spec.stopSignal {
            if let signal = SignalName.normalised(text) {
                spec.stopSignal = signal
            } else {
                faults.add(
                    field("stop_signal"), "\(shown(text)) is not a signal",
                    hint: "use a name like SIGTERM or SIGRTMIN+3, or a number")
            }
        }
        if !(0...stopTimeoutMillisecondsMax).contains(spec.stopTimeoutMilliseconds) {
            faults.add(
                field("stop_timeout_milliseconds"),
                "\(spec.stopTimeoutMilliseconds) is not between 0 and \(stopTimeoutMillisecondsMax)")
        }
        if let mode = spec.attach, mode != .console, spec.replicas > 1 || spec.isGlobal || spec.restart != .no {
            faults.add(
                field("attach"), "`\(mode.rawValue)` requires one replica and restart policy `no`",
                hint: "omit it, or use `console`, whose output is logged")
        }
        spec[.secret] = files(.secret, of: spec, field("secrets"), &faults)
        spec[.config] = files(.config, of: spec, field("configs"), &faults)
        checkPlaces(of: spec, field("secrets"), &faults)
        checkIdentity(of: spec, field("identity"), &faults)
        checkDockerSocket(of: spec, field("options.docker_socket"), &faults)
        if let check = spec.health { spec.health = health(check, spec.ports, field("health"), &faults) }
        spec.options = options(spec.options, field("options"), &faults)
        checkOptions(against: &spec, field("options"), &faults)
        checkNetwork(of: spec, field("ports"), &faults)
        spec.aliases = aliases(spec.aliases, field("aliases"), &faults)
        spec.discovery = discovery(spec.discovery, field("discovery"), &faults)
        // Each other service can be named with each condition.
        let dependenciesMax = 3 * servicesMax
        if let count = spec.dependsOn?.count, count > dependenciesMax {
            faults.add(field("depends_on"), "has \(count) entries, more than \(dependenciesMax)")
        }
        spec.dependsOn = spec.dependsOn?.prefix(dependenciesMax).map { dependency in
            ServiceDependency(
                service: dependency.service, condition: dependency.condition,
                restart: dependency.restart == true ? true : nil, required: dependency.required == false ? false : nil)
        }
        if spec.dependsOn?.isEmpty == true { spec.dependsOn = nil }
        spec.networks = networks(spec, field("networks"), &faults)
        if spec.confined == false { spec.confined = nil }
        if spec.balance == .roundRobin { spec.balance = nil }
        spec.update = update(spec.update, of: spec, field("update"), isWayBack: false, &faults)
        spec.rollback = update(spec.rollback, of: spec, field("rollback"), isWayBack: true, &faults)
        spec.beforeRelease = releaseCommand(spec.beforeRelease, of: spec, field("before_release"), &faults)
        spec.automation = automation(of: spec, field("automation"), &faults)
        return spec
    }

    /// Only what no registry could mean; the runtime parses it fully.
    static func imageFault(_ image: String) -> String? {
        if image.isEmpty { return "is empty" }
        if image.utf8.count > 512 { return "has \(image.utf8.count) characters, more than 512" }
        if image.unicodeScalars.contains(where: { $0.properties.isWhitespace || isControl($0) }) {
            return "\(shown(image)) contains whitespace"
        }
        return image.hasPrefix("-") ? "\(shown(image)) starts with `-`" : nil
    }

    private static func isDigest(_ text: String) -> Bool {
        guard text.hasPrefix("sha256:") else { return false }
        let hex = text.utf8.dropFirst(7)
        return hex.count == 64
            && hex.allSatisfy { (48...57).contains($0) || (97...102).contains($0) }
    }

    static func checkArguments(_ arguments: [String]?, _ field: String, _ faults: inout SpecFaults) {
        guard let arguments else { return }
        if arguments.contains(where: { $0.unicodeScalars.contains("\0") }) {
            faults.add(field, "contains a NUL character")
        }
        let bytes = arguments.reduce(0) { $0 + $1.utf8.count + 1 }
        // So no single one is longer than Linux takes.
        if bytes > 128 << 10 { faults.add(field, "has \(bytes) bytes, more than \(128 << 10)") }
        if let first = arguments.first, first.isEmpty { faults.add(field, "starts with an empty argument") }
    }

    static func checkPairs(
        _ pairs: [String: String], _ field: String, valueBytesMax: Int = .max, _ faults: inout SpecFaults
    ) {
        if pairs.count > 1000 { faults.add(field, "has \(pairs.count) entries, more than 1000") }
        for (key, value) in pairs.sorted(by: { $0.key < $1.key }).prefix(1000) {
            if key.isEmpty {
                faults.add(field, "has an empty key")
            } else if key.utf8.count > 256 {
                faults.add(field, "key \(shown(key)) has \(key.utf8.count) characters, more than 256")
            } else if key.unicodeScalars.contains(where: { $0 == "=" || $0.properties.isWhitespace || isControl($0) }) {
                faults.add(field, "key \(shown(key)) contains `=`, whitespace or a control character")
            }
            if value.unicodeScalars.contains("\0") {
                faults.add(field, "the value of \(shown(key)) contains a NUL character")
            } else if value.utf8.count > valueBytesMax {
                faults.add(
                    field, "the value of \(shown(key)) has \(value.utf8.count) bytes, more than \(valueBytesMax)")
            }
        }
    }

    /// `name`, `uid`, either with `:group`, or `:group` alone, which keeps the user of the image.
    static func userFault(_ user: String) -> String? {
        let parts = user.split(separator: ":", omittingEmptySubsequences: false)
        let bad = user.unicodeScalars.contains { $0.properties.isWhitespace || isControl($0) || $0 == "/" }
        if bad || user.utf8.count > 100 || parts.count > 2 || parts.last == "" {
            return "\(shown(user)) is not USER, UID, USER:GROUP or UID:GID"
        }
        if let part = parts.first(where: { Int64($0) != nil && UInt32($0) == nil }) {
            return "\(shown(String(part))) is not a valid user or group ID"
        }
        return nil
    }

    static func hostnameFault(_ text: String) -> String? {
        if text.isEmpty || text.utf8.count > 63 { return "\(shown(text)) does not have 1 to 63 characters" }
        for label in text.split(separator: ".", omittingEmptySubsequences: false) {
            // Docker accepts underscores.
            if let fault = labelFault(String(label.lowercased().map { $0 == "_" ? "x" : $0 }), max: 63) {
                return "\(shown(text)): \(shown(String(label))) \(fault)"
            }
        }
        return nil
    }

    /// `path` without trailing slashes; a fault when it is not absolute or has `.`, `..` or empty parts.
    static func absolute(_ path: String, _ field: String, _ faults: inout SpecFaults) -> String {
        var clean = Substring(path)
        while clean.utf8.count > 1, clean.hasSuffix("/") { clean.removeLast() }
        if !path.hasPrefix("/") {
            faults.add(field, "\(shown(path)) is not absolute", hint: "start the path with `/`")
        } else if path.utf8.count > 4000 || path.unicodeScalars.contains(where: isControl) {
            faults.add(field, "\(shown(path)) is longer than 4000 bytes or has control characters")
        } else if clean != "/",
            clean.splitBytes(at: "/", omittingEmpty: false).dropFirst()
                .contains(where: { $0.isEmpty || $0 == "." || $0 == ".." })
        {
            faults.add(field, "\(shown(path)) contains `//`, `.` or `..`")
        }
        return String(clean)
    }

    /// runc accepts the host's `/proc`, and replacements for the files that LXCFS provides.
    private static func isAllowedInProc(_ mount: MountSpec) -> Bool {
        guard let source = mount.hostPath else { return false }
        if mount.target == "/proc" { return source.splitBytes(at: "/").last == "proc" }
        let files: [String] = ["cpuinfo", "diskstats", "loadavg", "meminfo", "net/dev", "stat", "swaps", "uptime"]
        return files.contains { mount.target == "/proc/\($0)" }
    }

    private static func mounts(_ mounts: [MountSpec], _ field: String, _ faults: inout SpecFaults) -> [MountSpec] {
        if mounts.count > 100 { faults.add(field, "has \(mounts.count) entries, more than 100") }
        var targets: Set<String> = []
        var volumes: Set<String> = []
        var result: [MountSpec] = []
        for mount in mounts.prefix(100) {
            var mount = mount
            mount.target = absolute(mount.target, field, &faults)
            if mount.target == "/" || mount.target.isWithin(directory: "/proc") && !isAllowedInProc(mount) {
                faults.add(
                    field, "cannot mount at \(shown(mount.target))", hint: "use another target, such as /host/proc")
            }
            if !targets.insert(mount.target).inserted {
                faults.add(field, "two mounts have the target \(shown(mount.target))")
            }
            if let mode = mount.mode {
                if case .tmpfs = mount.source {
                } else {
                    faults.add(
                        field, "cannot set mode \(shown(mode)) at \(shown(mount.target)): only a tmpfs has a mode")
                }
                if !(3...4).contains(mode.utf8.count) || UInt16(mode, radix: 8) == nil {
                    faults.add(field, "mode \(shown(mode)) at \(shown(mount.target)) is not an octal number like 1777")
                }
                if mode == "1777" { mount.mode = nil }
            }
            normaliseSubPath(of: &mount, field, &faults)
            normaliseFlags(of: &mount, field, &faults)
            switch mount.source {
            case .emptyDirectory(let directory): check(directory, field, &faults)
            case .volume(let name):
                if let fault = ReplicaVolumes.fault(name) {
                    faults.add(
                        field, "volume name \(shown(name)) \(fault)",
                        hint: name.contains("{")
                            ? "use a name such as data-{replica}, which gives replica 2 the volume data-2"
                            : "use a volume name of a-z, 0-9 and -, or an absolute host path")
                } else {
                    volumes.insert(name)
                }
            case .bind(let source):
                mount.source = .bind(absolute(source, field, &faults))
            case .nfs(let export):
                if let fault = export.fault { faults.add(field, fault, hint: "specify the source as SERVER:/export") }
            case .tmpfs(let size):
                if let size, !(4096...(1 << 50)).contains(size) {
                    faults.add(field, "tmpfs size \(size) at \(shown(mount.target)) is not between 4096 and \(1 << 50)")
                }
            }
            result.append(mount)
        }
        if let volume = ReplicaVolumes.shared(among: volumes) {
            faults.add(
                field, "two replicas would share the volume \(shown(volume))",
                hint: "use volume names that differ in more than digits")
        }
        return result
    }

    private static func checkPorts(_ ports: [PortSpec], _ field: String, _ faults: inout SpecFaults) {
        if ports.count > portsMax {
            faults.add(
                field, "has \(ports.count) entries, more than \(portsMax)",
                hint: "use the host network for so many ports")
        }
        var published: [String: [PortSpec]] = [:]
        for port in ports.prefix(portsMax) {
            if port.containerPort == 0 || port.hostPort == 0 {
                faults.add(field, "`\(port)` has a port that is not between 1 and 65535")
            }
            if port.mode == .host, port.hostPort == nil {
                faults.add(field, "`\(port)` needs a host port in host mode")
            }
            if let address = port.hostAddress, !canPublish(on: address) {
                faults.add(
                    field, "`\(port)`: cannot publish a port on address \(address)",
                    hint: "omit the address to publish on all addresses of the node")
            }
            let hostPort = port.hostPort.map(String.init) ?? "any:\(port.containerPort)"
            let key: String = "\(hostPort)/\(port.protocol.rawValue)"
            if published[key]?.contains(where: port.overlaps) == true {
                faults.add(field, "`\(port)` is published twice")
            }
            published[key, default: []].append(port)
        }
    }

    /// Neither one for many, nor one that means something on a single link, nor the name server's.
    private static func canPublish(on address: IPAddress) -> Bool {
        switch address {
        case .v4(let address):
            address.value != 0 && address.value >> 28 < 14 && address != AddressRanges.nameServer
        case .v6(let address):
            address != IPv6Address(low: 0) && address.high >> 56 != 0xff && address.high >> 54 != 0xfe80 >> 6
                && !(address.high == 0 && address.low >> 32 == 0xffff)
        }
    }

    private static func resources(_ resources: Resources, _ field: String, _ faults: inout SpecFaults) -> Resources {
        var resources = resources
        // Zero means no limit; it is kept as nil so that the two are one spec.
        if resources.cpuMillis == 0 { resources.cpuMillis = nil }
        if resources.memoryBytes == 0 { resources.memoryBytes = nil }
        if resources.reservedCpuMillis == 0 { resources.reservedCpuMillis = nil }
        if resources.reservedMemoryBytes == 0 { resources.reservedMemoryBytes = nil }
        if let cpu = resources.reservedCpuMillis {
            let most = resources.cpuMillis ?? 1_024_000
            if cpu < 0 || cpu > most {
                faults.add("\(field).reserved_cpu_millis", "\(cpu) is not between 0 and \(most)")
            }
        }
        if let memory = resources.reservedMemoryBytes {
            let most = resources.memoryBytes ?? 1 << 50
            if memory < 0 || memory > most {
                faults.add("\(field).reserved_memory_bytes", "\(memory) is not between 0 and \(most)")
            }
        }
        resources.reservedDevices = devices(resources.reservedDevices, "\(field).reserved_devices", &faults)
        if let cpu = resources.cpuMillis, !(10...1_024_000).contains(cpu) {
            faults.add(
                "\(field).cpu_millis", "\(cpu) is not between 10 and 1024000",
                hint: "use thousandths of a core: 500 is half a core")
        }
        if let memory = resources.memoryBytes, !(memoryBytesMin...(1 << 50)).contains(memory) {
            faults.add(
                "\(field).memory_bytes", "\(memory) is not between \(memoryBytesMin) and \(Int64(1) << 50)",
                hint: "allow at least 4 MiB")
        }
        if !(1...4_194_304).contains(resources.pidsMax) {
            faults.add("\(field).pids_max", "\(resources.pidsMax) is not between 1 and 4194304")
        }
        return resources
    }

    /// Sorted, each once, `CAP_` in front; `ALL` stays as it is.
    private static func capabilities(_ names: [String], _ field: String, _ faults: inout SpecFaults) -> [String] {
        var result: Set<String> = []
        for name in names {
            let upper = name.uppercased()
            let bare = upper.hasPrefix("CAP_") ? String(upper.dropFirst(4)) : upper
            if bare == "ALL" {
                result.insert("ALL")
            } else if CapabilityName.all.contains(bare) {
                result.insert("CAP_\(bare)")
            } else {
                faults.add(field, "\(shown(name)) is not a capability", hint: "use a name such as NET_ADMIN, or ALL")
            }
        }
        return result.sorted()
    }
}

/// Linux capabilities, `capabilities(7)` of kernel 6.x, without `CAP_`.
enum CapabilityName {
    static let all: Set<String> = [
        "AUDIT_CONTROL", "AUDIT_READ", "AUDIT_WRITE", "BLOCK_SUSPEND", "BPF", "CHECKPOINT_RESTORE", "CHOWN",
        "DAC_OVERRIDE", "DAC_READ_SEARCH", "FOWNER", "FSETID", "IPC_LOCK", "IPC_OWNER", "KILL", "LEASE",
        "LINUX_IMMUTABLE", "MAC_ADMIN", "MAC_OVERRIDE", "MKNOD", "NET_ADMIN", "NET_BIND_SERVICE", "NET_BROADCAST",
        "NET_RAW", "PERFMON", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYSLOG", "SYS_ADMIN", "SYS_BOOT",
        "SYS_CHROOT", "SYS_MODULE", "SYS_NICE", "SYS_PACCT", "SYS_PTRACE", "SYS_RAWIO", "SYS_RESOURCE", "SYS_TIME",
        "SYS_TTY_CONFIG", "WAKE_ALARM",
    ]
}

/// Signals by name, numbered as on x86-64 and arm64.
public enum SignalName {
    private static let numbers: [String: Int32] = [
        "SIGHUP": 1, "SIGINT": 2, "SIGQUIT": 3, "SIGILL": 4, "SIGTRAP": 5, "SIGABRT": 6, "SIGBUS": 7, "SIGFPE": 8,
        "SIGKILL": 9, "SIGUSR1": 10, "SIGSEGV": 11, "SIGUSR2": 12, "SIGPIPE": 13, "SIGALRM": 14, "SIGTERM": 15,
        "SIGSTKFLT": 16, "SIGCHLD": 17, "SIGCONT": 18, "SIGSTOP": 19, "SIGTSTP": 20, "SIGTTIN": 21, "SIGTTOU": 22,
        "SIGURG": 23, "SIGXCPU": 24, "SIGXFSZ": 25, "SIGVTALRM": 26, "SIGPROF": 27, "SIGWINCH": 28, "SIGIO": 29,
        "SIGPWR": 30, "SIGSYS": 31,
    ]
    private static let others = [
        "SIGCLD": "SIGCHLD", "SIGIOT": "SIGABRT", "SIGPOLL": "SIGIO", "SIGRTMAX": "SIGRTMIN+30",
    ]

    /// `sigterm`, `TERM`, `15` and `SIGTERM` are all `SIGTERM`; real-time signals are `SIGRTMIN+n`, n in 0...30, also when
    /// given as `SIGRTMAX-n` or by their number.
    /// Nil when it is not a signal.
    public static func normalised(_ text: String) -> String? {
        if let number = Int32(text) {
            return numbers.first { $0.value == number }?.key ?? ((34...64).contains(number) ? realTime(number) : nil)
        }
        let upper = text.uppercased()
        let name = upper.hasPrefix("SIG") ? upper : "SIG\(upper)"
        if let other = others[name] { return other }
        if name.hasPrefix("SIGRTMAX-") {
            guard let offset = Int32(name.dropFirst(9)), (0...30).contains(offset) else { return nil }
            return realTime(64 - offset)
        }
        return self.number(name) == nil ? nil : name
    }

    private static func realTime(_ number: Int32) -> String { number == 34 ? "SIGRTMIN" : "SIGRTMIN+\(number - 34)" }

    /// Number of a normalised name, or nil.
    public static func number(_ name: String) -> Int32? {
        if let number = numbers[name] { return number }
        guard name.hasPrefix("SIGRTMIN") else { return nil }
        let rest = name.dropFirst(8)
        if rest.isEmpty { return 34 }
        // 34 is the first one glibc leaves to programs.
        guard rest.hasPrefix("+"), let offset = Int32(rest.dropFirst()), (0...30).contains(offset) else { return nil }
        return 34 + offset
    }
}
