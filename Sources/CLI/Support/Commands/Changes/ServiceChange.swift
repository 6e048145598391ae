// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Console
package import Model
internal import Parse

/// The change that the flags of an update make to a service: what they do not name stays.
package struct ServiceChange: Sendable {
    private let options: ServiceFlags
    /// Made of the flags alone.
    private let given: ServiceSpec
    /// A service made of no flags at all.
    private let blank: ServiceSpec
    /// No flag was given.
    package let isEmpty: Bool
    /// Times for the health check that the service has; nil where the flags make a whole check.
    private let times: HealthOptions.Times?

    /// - Parameter made: what `options` make of a new service.
    package init(_ options: ServiceFlags, made: ServiceSpec, times: HealthOptions.Times? = nil) {
        self.times = times
        self.options = options
        given = Self.normalised(made)
        blank = ServiceSpec(name: made.name, image: made.image)
        let isReachedAsBefore: Bool = options.endpointMode == nil && options.balance == nil
        let namesNoSignal: Bool = options.reloadSignal == nil
        isEmpty =
            options.image == nil && options.replicas == nil && options.mode == nil && options.restart == nil
            && isReachedAsBefore && options.pids == nil && options.stopTimeout == nil && made == blank
            && namesNoSignal && times?.isEmpty ?? true
    }

    /// For a service whose image may stay.
    package init(_ options: ServiceFlags, command: [String], terminal: Terminal) throws {
        var complete = options
        complete.image = options.image ?? "unchanged"
        complete.health.forgetTimes()
        self.init(
            options, made: try complete.spec(name: "unchanged", command: command, terminal: terminal),
            times: try options.health.times())
    }

    /// Why it cannot be made of this service.
    package func fault(of service: ServiceSpec) -> CLIError? {
        guard let times, !times.isEmpty, given.health == nil, service.health == nil else { return nil }
        return .usage(
            "cannot change the health check timing: service `\(service.name)` defines no health check",
            hint: "add --health-cmd, --health-http or --health-tcp; an image's health check keeps its own timing")
    }

    private func health(_ current: HealthCheck?) -> HealthCheck? {
        guard let times else { return given.health ?? current }
        let hasNone: Bool = current == nil || current?.probe == HealthCheck.Probe.disabled
        if hasNone, let probe = given.health?.probe, probe != .disabled { return times.newCheck(probe) }
        guard var check = current, given.health?.probe != .disabled else { return given.health.map(times.applied) }
        if let probe = given.health?.probe { check.probe = probe }
        return times.applied(to: check)
    }

    /// In the spelling of the daemon. What it would refuse stays as it is: the daemon says what is wrong with it.
    package static func normalised(_ spec: ServiceSpec) -> ServiceSpec { (try? Validation.service(spec)) ?? spec }

    /// `service` with what was named, and nothing else, changed.
    package func applied(to service: ServiceSpec) -> ServiceSpec {
        var spec = service
        if options.image != nil {
            spec.image = given.image
            // Without it, the tag is looked up anew.
            (spec.imageDigest, spec.imageOwner) = (nil, nil)
        }
        // Compared with nil, not with the default: naming the default is a change, too.
        if options.replicas != nil { spec.replicas = given.replicas }
        if options.mode != nil {
            spec.mode = given.mode
            if given.isGlobal { spec.replicas = given.replicas }
        }
        if options.restart != nil { spec.restart = given.restart }
        if options.endpointMode != nil { spec.endpointMode = given.endpointMode }
        if options.balance != nil { spec.balance = given.balance }
        if options.reloadSignal != nil { spec.reloadSignal = given.reloadSignal }
        if options.memory != nil { spec.resources.memoryBytes = given.resources.memoryBytes }
        if options.reserveMemory != nil { spec.resources.reservedMemoryBytes = given.resources.reservedMemoryBytes }
        if options.pids != nil { spec.resources.pidsMax = given.resources.pidsMax }
        if options.stopTimeout != nil { spec.stopTimeoutMilliseconds = given.stopTimeoutMilliseconds }

        func take<Value: Equatable>(_ path: WritableKeyPath<ServiceSpec, Value>) {
            if given[keyPath: path] != blank[keyPath: path] { spec[keyPath: path] = given[keyPath: path] }
        }
        take(\.entrypoint)
        take(\.command)
        take(\.user)
        take(\.workingDirectory)
        take(\.hostname)
        take(\.readOnlyRoot)
        take(\.noNewPrivileges)
        take(\.identity)
        take(\.stopSignal)
        take(\.beforeRelease)
        spec.health = health(service.health)
        take(\.resources.cpuMillis)
        take(\.resources.reservedCpuMillis)

        if let devices = given.resources.reservedDevices {
            let kept = (spec.resources.reservedDevices ?? []).filter { old in !devices.contains { $0.kind == old.kind }
            }
            spec.resources.reservedDevices = (kept + devices).sorted(on: \.kind)
        }

        spec.environment.merge(given.environment) { $1 }
        spec.labels.merge(given.labels) { $1 }
        for mount in given.mounts {
            // At the same index: another order would be another spec.
            if let index = spec.mounts.firstIndex(where: { $0.target == mount.target }) {
                spec.mounts[index] = mount
            } else {
                spec.mounts.append(mount)
            }
        }
        for kind in FileKind.allCases {
            for file in given[kind] {
                if let index = spec[kind].firstIndex(where: { $0.isPlaced(like: file) }) {
                    // Without a version, the newest is taken.
                    spec[kind][index] = file
                } else {
                    spec[kind].append(file)
                }
            }
        }
        spec.ports = Self.ports(spec.ports, with: given.ports)
        let (added, dropped) = (given.capabilitiesAdd, given.capabilitiesDrop)
        spec.capabilitiesAdd = spec.capabilitiesAdd.filter { !added.contains($0) && !dropped.contains($0) } + added
        spec.capabilitiesDrop = spec.capabilitiesDrop.filter { !added.contains($0) && !dropped.contains($0) } + dropped
        let placement = Self.placement(spec.placement ?? Placement(), with: given.placement ?? Placement())
        spec.placement = placement.isEmpty ? nil : placement
        if given.options != nil { spec.options = (spec.options ?? ContainerOptions()).merged(with: given.options) }
        if let aliases = given.aliases { spec.aliases = Set(aliases + (spec.aliases ?? [])).sorted() }
        if let networks = given.networks { spec.networks = Set(networks + (spec.joinedNetworks ?? [])).sorted() }
        if let dependencies = given.dependsOn {
            let kept = (spec.dependsOn ?? []).filter { old in !dependencies.contains { $0.service == old.service } }
            spec.dependsOn = kept + dependencies
        }
        if let rules = given.update { spec.update = (spec.update ?? UpdateRules()).merged(with: rules) }
        return spec
    }

    /// A port takes the place of the one with the same host port, else of the only one that leads to the same port of the
    /// container. Of several nobody can tell which one is meant: all stay.
    package static func ports(_ current: [PortSpec], with given: [PortSpec]) -> [PortSpec] {
        var ports = current
        var open = Array(ports.indices)
        var rest: [PortSpec] = []
        for port in given {
            let index = open.firstIndex { port.hostPort != nil && ports[$0].isPublished(like: port) }
            if let index { ports[open.remove(at: index)] = port } else { rest.append(port) }
        }
        for port in rest {
            let same = open.filter { ports[$0].leads(like: port) }
            if port.hostPort == nil, let first = same.first {
                // Any host port will do, and it has one.
                open.removeAll { $0 == first }
            } else if same.count == 1 {
                open.removeAll { $0 == same[0] }
                ports[same[0]] = port
            } else {
                ports.append(port)
            }
        }
        return ports
    }

    /// A field of a node equals one value: a second `==` for it takes the place of the first.
    private static func placement(_ current: Placement, with given: Placement) -> Placement {
        var placement = current
        let equal = given.constraints.compactMap { PlacementConstraint($0) }.filter(\.isEqual).map(\.field)
        placement.constraints.removeAll { text in
            let field = PlacementConstraint(text).flatMap { $0.isEqual ? $0.field : nil }
            return given.constraints.contains(text) || field.map(equal.contains) == true
        }
        placement.constraints = (placement.constraints + given.constraints).sorted()
        placement.spread += given.spread.filter { !placement.spread.contains($0) }
        placement.tolerations += given.tolerations.filter { !placement.tolerations.contains($0) }
        placement.maxReplicasPerNode = given.maxReplicasPerNode ?? placement.maxReplicasPerNode
        return placement
    }
}

extension PortSpec {
    func isPublished(like other: PortSpec) -> Bool { hostPort == other.hostPort && `protocol` == other.protocol }
    func leads(like other: PortSpec) -> Bool { containerPort == other.containerPort && `protocol` == other.protocol }
}
