// SPDX-License-Identifier: Apache-2.0
internal import Model

// What `ContainerOptions` changes in the OCI document.

extension OCISpec {
    var isPrivileged: Bool { container.service.options?.privileged == true }

    func isWithout(_ confinement: Confinement) -> Bool {
        isPrivileged || container.service.options?.unconfined?.contains(confinement) == true
    }

    /// Where this process may not raise limits, a container has at most its own.
    func limits() -> [OCIDocument.ResourceLimit] {
        var limits = [
            "nofile": OCIDocument.ResourceLimit(
                type: "RLIMIT_NOFILE", hard: host.openFilesMax, soft: min(host.openFilesMax, HostFacts.openFilesSoft))
        ]
        for (name, limit) in container.service.options?.ulimits ?? [:] {
            let most = host.limitsMax[name] ?? .max
            let hard = min(limit.hard < 0 ? .max : UInt64(limit.hard), most)
            limits[name] = OCIDocument.ResourceLimit(
                type: "RLIMIT_\(name.uppercased())", hard: hard,
                soft: min(limit.soft < 0 ? .max : UInt64(limit.soft), hard))
        }
        return limits.sorted { $0.key < $1.key }.map(\.value)
    }

    /// As in Docker: a process that is not root may listen on port 80 and ping.
    func sysctls() -> [String: String] {
        var given: [String: String] = container.service.options?.sysctls ?? [:]
        // A pod's domain exists only in DNS, as in Kubernetes.
        if container.service.standalone != nil { given["kernel.domainname"] = container.service.options?.domainName }
        // In the node's own network they are the node's.
        if container.service.options?.network == .host { return given }
        let standard = [
            "net.ipv4.ip_unprivileged_port_start": "0", "net.ipv4.ping_group_range": "0 2147483647",
            // By default, each client that stops reading holds megabytes of unsent data in the kernel.
            "net.ipv4.tcp_notsent_lowat": "262144",
        ]
        return standard.merging(given) { _, own in own }
    }

    /// The most that a reservation lowers a container's score. It stays above the daemon's, which the unit sets to -500.
    private static let reservationScoreMax: Int = 450

    /// The kernel kills the process with the most memory, and adds this many thousandths of the node's memory to each.
    /// So a container's reserved memory does not count against it.
    func oomScoreAdjustment() -> Int {
        if container.service.isBackground { return 1000 }
        guard let wanted = container.service.options?.oomScoreAdjustment else {
            let reserved: Int64 = container.service.resources.reservedMemoryBytes ?? 0
            let share: Int = Int(reserved / max(1, host.memoryBytes / 1000))
            let base: Int = min(max(0, host.oomScoreAdjustment + Self.reservationScoreMax), 999)
            return max(base - min(share, Self.reservationScoreMax), host.oomScoreAdjustment)
        }
        // A value below this process's own needs a capability. Without it, runc's error would name something else.
        return host.capabilities.contains("CAP_SYS_RESOURCE") ? wanted : max(wanted, host.oomScoreAdjustment)
    }

    /// A mount propagates only if the container's root does.
    func rootPropagation() -> String? {
        let all: [MountPropagation] = container.service.mounts.compactMap(\.propagation)
        return all.contains(where: \.isShared) ? "shared" : all.contains(where: \.isSlave) ? "rslave" : nil
    }

    /// Adds the cgroup settings other than the main limits. Like Docker, it leaves out those that the kernel lacks.
    func tune(_ resources: inout OCIDocument.Resources) {
        let options: ContainerOptions = container.service.options ?? ContainerOptions()
        let cgroups: CgroupFacts = host.cgroups
        var cpu: OCIDocument.Resources.CPU = resources.cpu ?? .init()
        if let shares = options.cpuShares, !cgroups.missing.contains("cpu") { cpu.shares = UInt64(shares) }
        cpu.cpus = options.cpuset
        if cpu != .init() { resources.cpu = cpu }

        var memory: OCIDocument.Resources.Memory = resources.memory ?? .init()
        if memory.swap != nil, let total = options.memorySwapBytes { memory.swap = total }
        memory.reservation = container.service.resources.reservedMemoryBytes
        if !cgroups.isUnified {
            (memory.swappiness, memory.disableOOMKiller) = (options.swappiness, options.oomKillDisabled)
        }
        if memory != .init(), !cgroups.missing.contains("memory") { resources.memory = memory }

        var io: OCIDocument.Resources.BlockIO = .init(weight: cgroups.weighsIO ? options.ioWeight : nil)
        for limit in options.ioLimits ?? [] {
            guard let disk = disks[limit.device] else { continue }
            func entries(_ rate: Int64?) -> [OCIDocument.Resources.BlockIO.Entry] {
                rate == nil ? [] : [.init(major: disk.major, minor: disk.minor, rate: rate)]
            }
            if let weight = limit.weight, cgroups.weighsIO {
                io.weightDevice.append(.init(major: disk.major, minor: disk.minor, weight: weight))
            }
            io.throttleReadBpsDevice += entries(limit.readBytes)
            io.throttleWriteBpsDevice += entries(limit.writeBytes)
            io.throttleReadIOPSDevice += entries(limit.readOperations)
            io.throttleWriteIOPSDevice += entries(limit.writeOperations)
        }
        if io != .init() { resources.blockIO = io }
    }

    /// Rules for what may be used, after those that hold for everybody.
    func deviceRules() -> [OCIDocument.Resources.Device] {
        if isPrivileged { return [.init(allow: true, access: "rwm")] }
        let rules: [OCIDocument.Resources.Device] = (container.service.options?.deviceCgroupRules ?? [])
            .compactMap(DeviceRule.init).map {
                .init(allow: true, type: $0.type, major: $0.major, minor: $0.minor, access: $0.access)
            }
        return rules
            + devices.filter { $0.permissions != DeviceFiles.noAccess }.map { device in
                .init(
                    allow: true, type: device.node.type, major: device.node.major, minor: device.node.minor,
                    access: device.permissions)
            }
    }
}
