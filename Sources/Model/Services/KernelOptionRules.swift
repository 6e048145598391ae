// SPDX-License-Identifier: Apache-2.0

// The rules for a container's cgroup settings and namespaces.

extension Validation {
    static func checkCgroupOptions(_ options: inout ContainerOptions, _ field: String, _ faults: inout SpecFaults) {
        var numbers: [(name: String, value: Int?, range: ClosedRange<Int>)] = [
            ("cpu_shares", options.cpuShares, 2...262_144), ("io_weight", options.ioWeight, 10...1000),
            ("oom_score_adjustment", options.oomScoreAdjustment, -1000...1000),
            ("swappiness", options.swappiness, 0...100), ("restarts_max", options.restartsMax, 1...Int.max),
        ]
        for limit in options.ioLimits ?? [] {
            _ = absolute(limit.device, "\(field).io_limits", &faults)
            numbers.append(("io_limits", limit.weight, 10...1000))
            for rate in [limit.readBytes, limit.writeBytes, limit.readOperations, limit.writeOperations] {
                numbers.append(("io_limits", rate.map { Int($0) }, 1...(1 << 50)))
            }
        }
        for (name, value, range) in numbers {
            guard let value, !range.contains(value) else { continue }
            faults.add("\(field).\(name)", "\(value) is not between \(range.lowerBound) and \(range.upperBound)")
        }
        if let cpuset = options.cpuset, !isCPUList(cpuset) {
            faults.add(
                "\(field).cpuset", "\(shown(cpuset)) is not a list of CPU cores", hint: "use a list such as 0-3,6")
        }
        for rule in options.deviceCgroupRules ?? [] where DeviceRule(rule) == nil {
            faults.add(
                "\(field).device_cgroup_rules", "\(shown(rule)) is not a device rule",
                hint: "use TYPE MAJOR:MINOR ACCESS, such as `c 189:* rmw`")
        }
        if options.deviceCgroupRules?.isEmpty == true { options.deviceCgroupRules = nil }
        if options.ioLimits?.isEmpty == true { options.ioLimits = nil }
        if options.oomScoreAdjustment == 0 { options.oomScoreAdjustment = nil }
        if options.oomKillDisabled == false { options.oomKillDisabled = nil }
    }

    private static func isCPUList(_ text: String) -> Bool {
        text.utf8.count <= 1000
            && text.split(separator: ",", omittingEmptySubsequences: false).allSatisfy { part in
                let ends: [Substring] = part.split(separator: "-", omittingEmptySubsequences: false)
                guard ends.count <= 2, let low = UInt16(ends[0]), let high = UInt16(ends[ends.count - 1]) else {
                    return false
                }
                return low <= high && !part.contains("+")
            }
    }

    static func checkNamespaces(_ options: inout ContainerOptions, _ field: String, _ faults: inout SpecFaults) {
        let shared: [HostNamespace] = HostNamespace.allCases.filter(options.usesHost)
        options.hostNamespaces = shared.isEmpty ? nil : shared
        if options.ipcShareable == false { options.ipcShareable = nil }
        if [options.usesHost(.ipc), options.ipcOf != nil, options.ipcShareable != nil].count(where: { $0 }) > 1 {
            faults.add(field, "can have only one of the host's IPC namespace, `ipc_of` and `ipc_shareable`")
        }
        if options.hostProcesses == true, options.processesOf != nil {
            faults.add("\(field).processes_of", "cannot be combined with `host_processes`")
        }
        if Set([options.networkOf, options.ipcOf, options.processesOf].compactMap { $0 }).count > 1 {
            faults.add(
                field, "cannot share namespaces with two different services",
                hint: "name the same service for the network, IPC and PID namespaces")
        }
        for name in (options.sysctls ?? [:]).keys.sorted() where !name.hasPrefix("net.") {
            let isShared: Bool =
                name == domainSysctl ? options.usesHost(.uts) : options.usesHost(.ipc) || options.ipcOf != nil
            guard isShared else { continue }
            faults.add("\(field).sysctls", "cannot set \(shown(name)) in a namespace that is not the container's own")
        }
        guard let text = options.macAddress else { return }
        let parts: [Substring] = text.lowercased().split(omittingEmptySubsequences: false) { $0 == ":" || $0 == "-" }
        let bytes: [UInt8] = parts.compactMap { $0.count == 2 && $0.first != "+" ? UInt8($0, radix: 16) : nil }
        options.macAddress = parts.joined(separator: ":")
        if parts.count != 6 || bytes.count != 6 || bytes[0] & 1 == 1 || bytes.allSatisfy({ $0 == 0 }) {
            faults.add(
                "\(field).mac_address", "\(shown(text)) is not a unicast MAC address",
                hint: "use an address such as 02:42:ac:11:00:02")
        } else if options.network != nil || options.networkOf != nil {
            faults.add("\(field).mac_address", "cannot be set, because the container has no network of its own")
        }
    }

    /// Checks the options that depend on other fields of the service, and removes those that the fields override.
    static func checkOptions(against spec: inout ServiceSpec, _ field: String, _ faults: inout SpecFaults) {
        if spec.restart != .onFailure { spec.options?.restartsMax = nil }
        if spec.health != nil { spec.options?.healthTiming = nil }
        if spec.options?.isEmpty == true { spec.options = nil }
        guard let options = spec.options else { return }
        if let total = options.memorySwapBytes, total != -1, total < spec.resources.memoryBytes ?? .max {
            faults.add(
                "\(field).memory_swap_bytes", "needs a memory limit of at most \(total) bytes",
                hint: "specify the total of memory and swap, or -1 for unlimited swap")
        }
        if let timing = options.healthTiming {
            _ = health(timing.applied(to: HealthCheck(.tcp(port: nil))), [], "\(field).health_timing", &faults)
        }
    }
}
