// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Idioms
internal import Model

/// Reads the keys of a service that set cgroup values and namespaces.
struct KernelMapping: Sendable {
    private let service: Project.Service
    /// Finds the service that `service:NAME` or `container:NAME` means.
    private let lookUp: @Sendable (String?) -> String?
    private(set) var findings: [KeyFinding] = []

    init(_ service: Project.Service, lookUp: @escaping @Sendable (String?) -> String?) {
        self.service = service
        self.lookUp = lookUp
    }

    private mutating func say(_ verdict: KeyFinding.Verdict, _ key: String, _ message: String) {
        findings.append(KeyFinding(verdict, service.name, key, message, at: service.place(of: key)))
    }

    mutating func apply(to options: inout ContainerOptions, limits: Resources) {
        // The kernel limits the weight in the same way.
        options.cpuShares = service["cpu_shares"]?.integer.map { min(max($0, 2), 262_144) }
        options.cpuset = service["cpuset"]?.text?.nilIfEmpty
        options.oomScoreAdjustment = service["oom_score_adj"]?.integer
        options.oomKillDisabled = service["oom_kill_disable"]?.bool == true ? true : nil
        options.swappiness = service["mem_swappiness"]?.text.flatMap { Int($0) }.flatMap { $0 < 0 ? nil : $0 }
        options.deviceCgroupRules = service["device_cgroup_rules"]?.list?.compactMap(\.text)
        options.memorySwapBytes = swap(limit: limits.memoryBytes)
        options.ioWeight = service["blkio_config"]?["weight"]?.integer
        options.ioLimits = ioLimits()
        namespaces(&options)
    }

    private mutating func swap(limit: Int64?) -> Int64? {
        guard let total = service["memswap_limit"]?.text.flatMap({ Int64($0) }), total != 0, total != limit else {
            return nil
        }
        if total == -1 { return limit == nil ? nil : total }
        guard let limit, total > limit else {
            say(.changed, "memswap_limit", "has no effect: it counts memory and swap, so it needs a lower `mem_limit`")
            return nil
        }
        return total
    }

    private func ioLimits() -> [IOLimit]? {
        var limits: [String: IOLimit] = [:]
        func read(_ key: String, _ set: (inout IOLimit, Value) -> Void) {
            for entry in service["blkio_config"]?[key]?.list ?? [] {
                let path: String = entry["path"]?.text ?? ""
                set(&limits[path, default: IOLimit(device: path)], entry)
            }
        }
        func rate(_ entry: Value) -> Int64? { entry["rate"]?.text.flatMap { Int64($0) }.flatMap { $0 == 0 ? nil : $0 } }
        read("weight_device") { $0.weight = $1["weight"]?.integer }
        read("device_read_bps") { $0.readBytes = rate($1) }
        read("device_write_bps") { $0.writeBytes = rate($1) }
        read("device_read_iops") { $0.readOperations = rate($1) }
        read("device_write_iops") { $0.writeOperations = rate($1) }
        return limits.isEmpty ? nil : limits.values.sorted { $0.device < $1.device }
    }

    private mutating func namespaces(_ options: inout ContainerOptions) {
        let shared: [HostNamespace] = HostNamespace.allCases.filter { service[$0.rawValue]?.text == "host" }
        options.hostNamespaces = shared.nilIfEmpty
        options.hostProcesses = service.pidNamespace == "host" ? true : nil
        (options.ipcOf, options.processesOf) = (lookUp(service.ipcNamespace), lookUp(service.pidNamespace))
        for (key, other) in [("ipc", options.ipcOf), ("pid", options.processesOf), ("uts", nil), ("cgroup", nil)] {
            switch service[key]?.text ?? "" {
            case "", "host", "private": break
            case "shareable" where key == "ipc": break
            case "none" where key == "ipc": say(.changed, key, "the container has its own /dev/shm all the same")
            case _ where other != nil: break
            case let text where text.contains(":"):
                say(.refused, key, "`\(text)` is not in this file; a service can share namespaces only within its app")
            case let text: say(.refused, key, "invalid value `\(text)`; use `host`, or omit the key")
            }
        }
    }
}
