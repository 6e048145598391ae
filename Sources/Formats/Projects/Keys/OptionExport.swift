// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// The Compose keys for a service's cgroup values, namespaces and tmpfs options. `KernelMapping` reads them.
enum OptionExport {
    /// - Parameter services: their names in the file.
    static func entries(of spec: ServiceSpec, services: [String: String]) -> [String: JSONValue?] {
        let options: ContainerOptions = spec.options ?? ContainerOptions()
        func other(_ name: String?) -> JSONValue? { name.map { .text("service:\(services[$0] ?? $0)") } }
        var entries: [String: JSONValue?] = [
            "cpu_shares": number(options.cpuShares), "cpuset": options.cpuset.map { .text($0) },
            "memswap_limit": options.memorySwapBytes.map { .integer($0) }, "mem_swappiness": number(options.swappiness),
            "oom_score_adj": number(options.oomScoreAdjustment),
            "oom_kill_disable": options.oomKillDisabled.map { .bool($0) },
            "device_cgroup_rules": options.deviceCgroupRules.map { .array($0.map { .text($0) }) },
            "mac_address": options.macAddress.map { .text($0) }, "blkio_config": blockIO(options),
            "ipc": options.ipcShareable == true ? .text("shareable") : other(options.ipcOf),
            "pid": options.hostProcesses == true ? .text("host") : other(options.processesOf),
            "domainname": options.sysctls?[Validation.domainSysctl].map { .text($0) },
        ]
        for namespace in options.hostNamespaces ?? [] { entries[namespace.rawValue] = JSONValue.text("host") }
        let memory: [JSONValue] = spec.mounts.compactMap(tmpfs).map { .text($0) }
        if !memory.isEmpty { entries["tmpfs"] = JSONValue.array(memory) }
        return entries
    }

    /// The short form of a tmpfs with flags, for which the long form has no keys.
    static func tmpfs(_ mount: MountSpec) -> String? {
        guard case .tmpfs(let size) = mount.source, var words = mount.flags else { return nil }
        if let size { words.append("size=\(size)") }
        if let mode = mount.mode { words.append("mode=\(mode)") }
        if mount.readOnly { words.append("ro") }
        return "\(mount.target):\(words.joined(separator: ","))"
    }

    /// The `bind` or `volume` of a mount's long form.
    static func details(of mount: MountSpec) -> JSONValue? {
        let flags: [String] = mount.flags ?? []
        let recursion: String? =
            flags.contains(MountFlags.nonRecursive)
            ? "disabled" : flags.contains(MountFlags.recursiveReadOnly) ? "readonly" : nil
        return object([
            "propagation": mount.propagation.map { .text($0.rawValue) }, "recursive": recursion.map { .text($0) },
            "nocopy": mount.noCopy.map { .bool($0) },
            "subpath": mount.isVolume ? mount.subPath.map { .text($0) } : nil,
        ])
    }

    static func healthTiming(_ timing: HealthTiming?) -> JSONValue? {
        func time(_ milliseconds: Int64?) -> JSONValue? { milliseconds.map { .text("\($0)ms") } }
        return object([
            "interval": time(timing?.intervalMilliseconds), "timeout": time(timing?.timeoutMilliseconds),
            "retries": number(timing?.retries), "start_period": time(timing?.startPeriodMilliseconds),
        ])
    }

    private static func blockIO(_ options: ContainerOptions) -> JSONValue? {
        func list(_ key: String, _ value: (IOLimit) -> Int64?) -> JSONValue? {
            let entries: [JSONValue] = (options.ioLimits ?? []).compactMap { limit in
                value(limit).map { .object(["path": .text(limit.device), key: .integer($0)]) }
            }
            return entries.isEmpty ? nil : .array(entries)
        }
        return object([
            "weight": number(options.ioWeight), "weight_device": list("weight") { $0.weight.map { Int64($0) } },
            "device_read_bps": list("rate", \.readBytes), "device_write_bps": list("rate", \.writeBytes),
            "device_read_iops": list("rate", \.readOperations), "device_write_iops": list("rate", \.writeOperations),
        ])
    }

    private static func number(_ value: Int?) -> JSONValue? { value.map { .integer(Int64($0)) } }

    private static func object(_ members: [String: JSONValue?]) -> JSONValue? {
        let given: [String: JSONValue] = members.compactMapValues { $0 }
        return given.isEmpty ? nil : .object(given)
    }
}

extension MountSpec {
    var isVolume: Bool { if case .volume = source { true } else { false } }
}
