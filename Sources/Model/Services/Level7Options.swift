// SPDX-License-Identifier: Apache-2.0

extension ServiceSpec {
    /// Removes or lowers the container options that version 0.3.0 does not accept.
    /// - Returns: their JSON names.
    public mutating func removeLevel7Options() -> [String] {
        var names: [String] = []
        func remove<Value>(_ name: String, _ value: inout Value?) {
            if value != nil, !names.contains(name) { names.append(name) }
            value = nil
        }
        for index in mounts.indices {
            remove("mounts.propagation", &mounts[index].propagation)
            remove("mounts.no_copy", &mounts[index].noCopy)
            // Without its owner, a tmpfs must be writable by everybody.
            if mounts[index].flags?.contains(where: { $0.hasPrefix("uid=") || $0.hasPrefix("gid=") }) == true {
                mounts[index].mode = nil
            }
            remove("mounts.flags", &mounts[index].flags)
        }
        if stopTimeoutMilliseconds > 3_600_000 {
            stopTimeoutMilliseconds = 3_600_000
            names.append("stop_timeout_milliseconds")
        }
        if health?.retries ?? 0 > 1000 {
            health?.retries = 1000
            names.append("health.retries")
        }
        if hostname?.contains("_") == true { remove("hostname", &hostname) }
        guard var rest = options else { return names }
        remove("options.cpu_shares", &rest.cpuShares)
        remove("options.cpuset", &rest.cpuset)
        remove("options.memory_swap_bytes", &rest.memorySwapBytes)
        remove("options.swappiness", &rest.swappiness)
        remove("options.oom_score_adjustment", &rest.oomScoreAdjustment)
        remove("options.oom_kill_disabled", &rest.oomKillDisabled)
        remove("options.io_weight", &rest.ioWeight)
        remove("options.io_limits", &rest.ioLimits)
        remove("options.device_cgroup_rules", &rest.deviceCgroupRules)
        remove("options.host_namespaces", &rest.hostNamespaces)
        remove("options.ipc_shareable", &rest.ipcShareable)
        remove("options.ipc_of", &rest.ipcOf)
        remove("options.processes_of", &rest.processesOf)
        remove("options.mac_address", &rest.macAddress)
        remove("options.unset_variables", &rest.unsetVariables)
        remove("options.restarts_max", &rest.restartsMax)
        remove("options.health_timing", &rest.healthTiming)
        if rest.sysctls?.removeValue(forKey: Validation.domainSysctl) != nil {
            names.append("options.domain_name")
            rest.domainName = nil
            if rest.sysctls?.isEmpty == true { rest.sysctls = nil }
        }
        options = rest.isEmpty ? nil : rest
        return names
    }

    var hasLevel7Options: Bool {
        ([self] + otherContainers.map(\.spec)).contains { container in
            var container: ServiceSpec = container
            return !container.removeLevel7Options().isEmpty
        }
    }
}
