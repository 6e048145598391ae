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
        let standard = ["net.ipv4.ip_unprivileged_port_start": "0", "net.ipv4.ping_group_range": "0 2147483647"]
        return standard.merging(given) { _, own in own }
    }

    /// Rules for what may be used, after those that hold for everybody.
    func deviceRules() -> [OCIDocument.Resources.Device] {
        if isPrivileged { return [.init(allow: true, access: "rwm")] }
        return devices.filter { $0.permissions != DeviceFiles.noAccess }.map { device in
            .init(
                allow: true, type: device.node.type, major: device.node.major, minor: device.node.minor,
                access: device.permissions)
        }
    }
}
