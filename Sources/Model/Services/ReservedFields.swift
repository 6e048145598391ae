// SPDX-License-Identifier: Apache-2.0

extension ServiceSpec {
    /// The JSON names of the fields of feature level 7 that are set, in any container of the service.
    var level7Fields: [String] {
        var fields: [(name: String, isSet: Bool)] = [
            ("routes", routes?.isEmpty == false),
            ("mounts.propagation", mounts.contains { $0.propagation != nil }),
            ("mounts.no_copy", mounts.contains { $0.noCopy != nil }),
        ]
        if let options {
            fields += [
                ("options.cpu_shares", options.cpuShares != nil), ("options.cpuset", options.cpuset != nil),
                ("options.memory_swap_bytes", options.memorySwapBytes != nil),
                ("options.oom_score_adjustment", options.oomScoreAdjustment != nil),
                ("options.io_weight", options.ioWeight != nil),
                ("options.device_cgroup_rules", options.deviceCgroupRules != nil),
                ("options.host_namespaces", options.hostNamespaces != nil), ("options.ipc_of", options.ipcOf != nil),
                ("options.processes_of", options.processesOf != nil),
                ("options.mac_address", options.macAddress != nil),
            ]
        }
        let others = otherContainers.flatMap { other in
            other.spec.level7Fields.map { "pod.containers.\(other.spec.name).\($0)" }
        }
        return fields.filter(\.isSet).map(\.name) + others
    }

    /// The fields that are set although no request may set them.
    ///
    /// They are declared ahead of their features, because a new field in this module recompiles the whole product. A feature
    /// that honours a field removes it here, and adds its rules, its check of privileges and its entry in `AppSchema`.
    var reservedFields: [String] { level7Fields.filter { $0 != "routes" } }
}

extension Validation {
    /// - Returns: false if a reserved field is set.
    static func checkReservedFields(of spec: ServiceSpec, _ path: String, _ faults: inout SpecFaults) -> Bool {
        let names = spec.reservedFields
        for name in names {
            faults.add(
                path.isEmpty ? name : "\(path).\(name)",
                "is not supported by this version",
                hint: "remove the field")
        }
        return names.isEmpty
    }
}
