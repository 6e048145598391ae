// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import FoundationEssentials
internal import Idioms
internal import Model

/// Makes the OCI document of a container from its spec, its image and this machine. Pure.
struct OCISpec {
    var container: ContainerSpec
    var image: ImageConfig
    /// Root, until its name was looked for in the image.
    var user = OCIDocument.User(uid: 0, gid: 0, additionalGids: [0])
    var host: HostFacts
    /// Directory with the files `TaskFiles` wrote for this container.
    var filesDirectory: String
    /// Directory with those `MemoryFiles` wrote for it.
    var memoryDirectory = ""
    /// Those its service asks for.
    var devices: [DeviceFiles.Device] = []
    /// What devices that go by a name bring with them.
    var edits = NamedDevices.Edits()
    /// `GroupPlace.own`: several nodes on one machine share the cgroup tree.
    var node: String
    var shared: SharedNamespaces = SharedNamespaces()
    /// The block devices of `ContainerOptions.ioLimits`, by their paths.
    var disks: [String: OCIDocument.DeviceNode] = [:]

    /// The first part of `node`.
    private var nodeName: String { String(node.prefix { $0 != "/" }) }

    private static let path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

    func document() throws(RuntimeError) -> OCIDocument {
        let service = container.service
        let capabilities = try Capabilities.granted(
            add: isPrivileged ? ["ALL"] : service.capabilitiesAdd, drop: service.capabilitiesDrop,
            available: host.capabilities)
        return OCIDocument(
            process: OCIDocument.Process(
                terminal: service.attach?.hasTerminal == true,
                user: user,
                args: try firstProgram() + arguments(),
                env: try environment(),
                cwd: try workingDirectory(),
                capabilities: .init(bounding: capabilities, effective: capabilities, permitted: capabilities),
                rlimits: limits(),
                noNewPrivileges: service.noNewPrivileges == true || host.forbidsNewPrivileges,
                oomScoreAdj: oomScoreAdjustment(),
                apparmorProfile: appArmorProfile()
            ),
            root: .init(readonly: service.readOnlyRoot),
            hostname: service.options?.usesHost(.uts) == true ? nil : container.hostname,
            mounts: mounts(),
            hooks: edits.hooks,
            linux: OCIDocument.Linux(
                cgroupsPath: Self.cgroupPath(node: node, container: container.id),
                namespaces: namespaces(),
                resources: resources(),
                maskedPaths: isWithout(.systempaths) ? [] : Self.maskedPaths,
                readonlyPaths: isWithout(.systempaths) ? [] : Self.readonlyPaths,
                sysctl: sysctls(),
                seccomp: isWithout(.seccomp) ? nil : SeccompProfile.make(capabilities: Set(capabilities)),
                devices: devices.isEmpty ? nil : devices.map(\.node),
                rootfsPropagation: rootPropagation()
            ),
            annotations: [
                ContainerLabel.stopSignal: service.stopSignal ?? image.stopSignal ?? "SIGTERM",
                ContainerLabel.stopTimeout: "\(service.stopTimeoutMilliseconds)",
                ContainerLabel.expand: service.options?.expand?.joined(separator: "\n"),
                ContainerLabel.preStop: service.options?.preStop?.joined(separator: "\0"),
                ContainerLabel.preStopHooks: try preStopHooks(),
            ].compactMapValues { $0 }
        )
    }

    private func appArmorProfile() -> String? {
        guard isWithout(.apparmor) else { return host.appArmorProfile }
        let isBuilder: Bool = container.service.labels[BuildCache.label] != nil
        return isBuilder && host.appArmorProfile != nil ? AppArmor.builderProfile : nil
    }

    private func preStopHooks() throws(RuntimeError) -> String? {
        guard let hooks = container.service.options?.preStopHooks else { return nil }
        do { return String(utf8: try JSON.encodeExact(hooks)) } catch {
            throw RuntimeError(.internal, "cannot encode the pre_stop hooks: \(error)")
        }
    }

    static func cgroupPath(node: String, container: ContainerID) -> String { "/hivemind/\(node)/\(container.raw)" }

    // MARK: Process

    /// Docker's rules: an entrypoint of the service takes the place of the image's and drops the image's command; a
    /// command of the service takes the place of the image's.
    func arguments() throws(RuntimeError) -> [String] {
        let service = container.service
        let entrypoint = service.entrypoint ?? image.entrypoint
        let command = service.command ?? (service.entrypoint == nil ? image.command : [])
        let arguments = entrypoint + command
        guard !arguments.isEmpty else {
            throw RuntimeError(
                .commandNotFound, "neither image `\(service.image)` nor service `\(service.name)` specifies a command",
                hint: "specify a command after `--`")
        }
        guard let names = service.options?.expand else { return arguments }
        return try Self.expand(arguments, names, in: environment())
    }

    /// Replaces the references to the variables `names`.
    static func expand(_ texts: [String], _ names: [String], in environment: [String]) throws(RuntimeError) -> [String]
    {
        guard let expanded = VariableReferences(names, environment: environment).expand(texts) else {
            throw RuntimeError(
                .commandNotExecutable, "the references to variables expand to more than the Linux limit of 6 MiB",
                hint: "pass long values as files")
        }
        return expanded
    }

    /// Among the devices, where nothing of the image is.
    private static let initPath = "/dev/init"

    /// - Throws: where this node has none.
    private func firstProgram() throws(RuntimeError) -> [String] {
        guard container.service.options?.initProcess == true else { return [] }
        guard host.initProgram != nil else {
            throw RuntimeError(
                .mountSourceMissing, "no init program is installed on this node",
                hint: "install tini on the node (apt install tini), or omit --init")
        }
        return [Self.initPath, "--"]
    }

    /// PATH and HOSTNAME, then the image's, then the service's and its secrets; the last of a name wins, its first position stays.
    func environment() throws(RuntimeError) -> [String] {
        var names: [String] = []
        var lines: [String: String] = [:]
        func set(_ line: String) {
            let name = String(line.prefix { $0 != "=" })
            if lines.updateValue(line, forKey: name) == nil { names.append(name) }
        }
        set(Self.path)
        set("HOSTNAME=\(container.hostname)")
        if container.service.attach?.hasTerminal == true { set("TERM=xterm") }
        if container.service.identity != nil {
            for (name, value) in ContainerIdentity.environment.sorted(on: \.key) {
                set("\(name)=\(value)")
            }
        }
        image.environment.forEach(set)
        for name in container.service.options?.unsetVariables ?? [] {
            lines[name] = nil
            names.removeAll { $0 == name }
        }
        edits.environment.forEach(set)
        for (name, value) in container.service.environment.sorted(on: \.key) { set("\(name)=\(value)") }
        for (name, fact) in (container.service.options?.facts ?? [:]).sorted(on: \.key) {
            switch fact {
            case .hostname: set("\(name)=\(container.hostname)")
            // With the node's own network, or none, it has no address.
            case .address where container.service.options?.network != nil: set("\(name)=")
            case .address: set("\(name)=\(container.address?.description ?? "")")
            case .node: set("\(name)=\(nodeName)")
            case .nodeAddress: set("\(name)=\(container.nodeAddress?.description ?? "")")
            case .task: set("\(name)=\(container.task.pod.raw)")
            // `ServiceSpec.replica` has put it into the environment.
            case .ordinal: break
            }
        }
        for file in container.files {
            guard let variable = file.spec.variable else { continue }
            set("\(variable)=\(String(utf8: file.content.bytes))")
        }
        if let wanted = container.service.options?.expand {
            let own = container.service.environment.filter { lines[$0.key] == "\($0.key)=\($0.value)" }
            let values = try Self.expand(Array(own.values), wanted, in: Array(lines.values))
            for (name, value) in zip(own.keys, values) { lines[name] = "\(name)=\(value)" }
        }
        return names.compactMap { lines[$0] }
    }

    /// runc makes it when the image does not have it.
    func workingDirectory() throws(RuntimeError) -> String {
        let path = container.service.workingDirectory ?? image.workingDirectory
        if path.isEmpty { return "/" }
        guard path.hasPrefix("/") else {
            throw RuntimeError(
                .commandNotExecutable, "working directory `\(path)` is not absolute",
                hint: "use a path that starts with `/`")
        }
        return path
    }

    // MARK: Mounts

    private func mounts() -> [OCIDocument.Mount] {
        var mounts = Self.kernelMounts
        mounts.append(
            .init(
                destination: "/sys/fs/cgroup", type: "cgroup", source: "cgroup",
                options: ["nosuid", "noexec", "nodev", "ro"]))
        if isPrivileged {
            for index in mounts.indices where mounts[index].destination.hasPrefix("/sys") {
                mounts[index].options.removeAll { $0 == "ro" }
            }
        }
        if let size = container.service.options?.shmSize,
            let index = mounts.firstIndex(where: { $0.destination == "/dev/shm" })
        {
            mounts[index].options.removeAll { $0.hasPrefix("size=") }
            mounts[index].options.append("size=\(size)")
        }
        let etc: String = TaskFiles.etcDirectory(of: container.task, beside: filesDirectory)
        mounts.append(
            .init(
                destination: DockerIdentity.markerPath, type: "bind", source: etc + DockerIdentity.markerPath,
                options: ["bind", "rprivate", "ro"]))
        for (target, source) in shared.directories {
            guard let index = mounts.firstIndex(where: { $0.destination == target }) else { continue }
            mounts[index] = .init(
                destination: target, type: "bind", source: source,
                options: ["rbind", "rprivate"] + (source == target ? [] : ["nosuid", "noexec", "nodev"]))
        }
        for name in TaskFiles.names {
            mounts.append(
                .init(
                    destination: "/etc/\(name)", type: "bind", source: "\(etc)/\(name)",
                    options: ["rbind", "rprivate", container.service.readOnlyRoot ? "ro" : "rw"]))
        }
        // Parents before children; the container's own take the place of ours.
        let own = container.mounts.sorted { left, right in
            let (a, b) = (Self.depth(left.target), Self.depth(right.target))
            return a == b ? left.target < right.target : a < b
        }
        for mount in own {
            mounts.removeAll { $0.destination == Self.normalized(mount.target) }
            mounts += entries(mount)
        }
        mounts += edits.mounts
        if let program = host.initProgram, container.service.options?.initProcess == true {
            mounts.append(
                .init(destination: Self.initPath, type: "bind", source: program, options: ["bind", "rprivate", "ro"]))
        }
        for (place, file) in container.files.enumerated() {
            guard let target = file.spec.target, file.spec.copied != true else { continue }
            mounts.removeAll { $0.destination == target }
            mounts.append(
                .init(
                    destination: target, type: "bind", source: "\(memoryDirectory)/\(place)",
                    options: [
                        "bind", "rprivate", "nosuid", "nodev", file.spec.isExecutable ? "exec" : "noexec", "ro",
                    ]))
        }
        return mounts
    }

    private func entries(_ mount: ContainerMount) -> [OCIDocument.Mount] {
        let access = mount.readOnly ? "ro" : "rw"
        let target = Self.normalized(mount.target)
        let given: MountSpec? = container.service.mounts.first { $0.target == mount.target }
        let flags: [String] = given?.flags ?? []
        switch mount.kind {
        case .bind(let source):
            var options: [String] = flags.contains(MountFlags.nonRecursive) ? [] : ["rbind"]
            options += [(given?.propagation ?? .rprivate).rawValue, access] + flags + container.restrictions(of: mount)
            return [.init(destination: target, type: "bind", source: source, options: options)]
        case .tmpfs(let size):
            let mode = container.mode(of: mount)
            var options: [String] = ["suid", "dev", "exec"].filter { !flags.contains($0) }.map { "no\($0)" }
            options += ["mode=\(mode)", access] + flags
            if let size { options.append("size=\(size)") }
            // runc gives memory the mode of the directory it covers, whatever is asked for: so it covers one of that mode.
            let directory = TaskFiles.modeDirectory(mode, in: filesDirectory)
            return [
                .init(destination: target, type: "bind", source: directory, options: ["bind", "rprivate", "ro"]),
                .init(destination: target, type: "tmpfs", source: "tmpfs", options: options),
            ]
        }
    }

    static func normalized(_ path: String) -> String {
        "/" + path.splitBytes(at: "/").filter { $0 != "." }.joined(separator: "/")
    }

    private static func depth(_ path: String) -> Int { path.splitBytes(at: "/").count }

    private static let kernelMounts: [OCIDocument.Mount] = [
        .init(destination: "/proc", type: "proc", source: "proc", options: ["nosuid", "noexec", "nodev"]),
        .init(
            destination: "/dev", type: "tmpfs", source: "tmpfs",
            options: ["nosuid", "strictatime", "mode=755", "size=65536k"]),
        .init(
            destination: "/dev/pts", type: "devpts", source: "devpts",
            options: ["nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620", "gid=5"]),
        .init(
            destination: "/dev/shm", type: "tmpfs", source: "shm",
            options: ["nosuid", "noexec", "nodev", "mode=1777", "size=65536k"]),
        .init(destination: "/dev/mqueue", type: "mqueue", source: "mqueue", options: ["nosuid", "noexec", "nodev"]),
        .init(destination: "/sys", type: "sysfs", source: "sysfs", options: ["nosuid", "noexec", "nodev", "ro"]),
    ]

    private static let maskedPaths = [
        "/proc/acpi", "/proc/asound", "/proc/interrupts", "/proc/kcore", "/proc/keys", "/proc/latency_stats",
        "/proc/sched_debug", "/proc/scsi", "/proc/timer_list", "/proc/timer_stats",
        "/sys/devices/virtual/powercap", "/sys/firmware",
    ]
    private static let readonlyPaths = [
        "/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger",
    ]

    // MARK: Isolation and limits

    private func namespaces() -> [OCIDocument.Namespace] {
        let options: ContainerOptions = container.service.options ?? ContainerOptions()
        var list: [OCIDocument.Namespace] = []
        if !options.usesHost(.ipc) { list.append(.init(type: "ipc", path: shared.ipc)) }
        list.append(.init(type: "mount"))
        if !options.usesHost(.uts) { list.append(.init(type: "uts")) }
        if options.hostProcesses != true { list.append(.init(type: "pid", path: shared.pid)) }
        switch container.service.options?.network {
        case nil: list.append(.init(type: "network", path: container.networkNamespace))
        case .some(.none): list.append(.init(type: "network"))
        case .host: break
        }
        // As in Docker: the v2 tree is hidden behind a namespace, v1 trees are shown read-only.
        if host.cgroups.isUnified, !options.usesHost(.cgroup) { list.append(.init(type: "cgroup")) }
        return list
    }

    private func resources() -> OCIDocument.Resources {
        let limits = container.service.resources
        let missing = host.cgroups.missing
        var result = OCIDocument.Resources(devices: Self.standardDevices + deviceRules())
        result.setLimits(limits, cgroups: host.cgroups)
        tune(&result)
        if limits.pidsMax > 0, !missing.contains("pids") { result.pids = .init(limit: limits.pidsMax) }
        return result
    }

    /// Nothing but null, full, zero, random, urandom, tty, console and pseudo terminals; nodes may be made.
    private static let standardDevices: [OCIDocument.Resources.Device] = {
        typealias Device = OCIDocument.Resources.Device
        var list = [Device(allow: false, access: "rwm")]
        for type in ["c", "b"] { list.append(Device(allow: true, type: type, access: "m")) }
        for (major, minor) in [(1, 3), (1, 5), (1, 7), (1, 8), (1, 9), (5, 0), (5, 1), (5, 2)] as [(Int64, Int64)] {
            list.append(Device(allow: true, type: "c", major: major, minor: minor, access: "rwm"))
        }
        list.append(Device(allow: true, type: "c", major: 136, access: "rwm"))
        return list
    }()
}

extension OCIDocument.Resources {
    /// Sets the CPU and memory limits.
    mutating func setLimits(_ limits: Resources, cgroups: CgroupFacts) {
        // runc refuses a limit the kernel does not know; the node says that it is not kept.
        if let bytes = limits.memoryBytes, bytes > 0, !cgroups.missing.contains("memory") {
            // Swap counts memory and swap together: equal values mean no swap.
            memory = .init(limit: bytes, swap: cgroups.limitsSwap ? bytes : nil)
        }
        if let millis = limits.cpuMillis, millis > 0, !cgroups.missing.contains("cpu") {
            // The kernel refuses a quota below 1 ms and shares below 2.
            cpu = .init(
                shares: UInt64(max(2, millis * 1024 / 1000)), quota: Int64(max(1000, millis * 100)), period: 100_000)
        }
    }
}
