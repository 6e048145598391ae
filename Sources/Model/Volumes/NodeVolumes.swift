// SPDX-License-Identifier: Apache-2.0

/// A global service has its own volumes on each node. They are per-replica volumes whose number belongs to the node.
extension ServiceSpec {
    public var hasNodeVolumes: Bool { isGlobal && hasReplicaVolumes }

    /// Turns the volume `state` of a global service into `state-{replica}`.
    public mutating func useNodeVolumes() {
        guard isGlobal else { return }
        for index in mounts.indices {
            guard case .volume(let name) = mounts[index].source else { continue }
            mounts[index].source = .volume(ReplicaVolumes.pattern(forNodes: name))
        }
    }

    /// The numbers of those `volumes` that are per-replica volumes of this service, in ascending order.
    public func replicaNumbers(among volumes: [String]) -> [Int] {
        var numbers: Set<Int> = []
        for case .volume(let name) in mounts.map(\.source) {
            numbers.formUnion(volumes.compactMap { ReplicaVolumes.replica(of: $0, named: name) })
        }
        return numbers.sorted()
    }
}

extension ReplicaVolumes {
    /// A long name is shortened with a hash, to leave room for the number. An invalid name stays, so that errors show it.
    public static func pattern(forNodes name: String) -> String {
        guard Validation.labelFault(name, max: 40) == nil else { return name }
        let stem: String = name.utf8.count <= 35 ? name : "\(name.prefix(26))-\(StableHash.short(name))"
        return "\(stem)-\(placeholder)"
    }
}

extension Validation {
    /// - Parameter services: as they were given, before `useNodeVolumes`.
    static func checkNodeVolumes(of services: [ServiceSpec], _ faults: inout SpecFaults) {
        func volumes(_ service: ServiceSpec) -> [String] {
            service.mounts.compactMap { if case .volume(let name) = $0.source { name } else { nil } }
        }
        let others: Set<String> = Set(services.filter { !$0.isGlobal }.flatMap(volumes))
        for service in services where service.isGlobal {
            for name in volumes(service) where others.contains(name) {
                faults.add(
                    "services.\(service.name).mounts",
                    "a global service has its own volume \(shown(name)) on each node, so it can share it only with "
                        + "other global services", hint: "mount a host path, or give both services the same mode")
            }
        }
    }
}
