// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Compose
internal import Model
internal import Parse

/// One service of a project as a service of an app, with a word on every key that says something.
struct ServiceMapping: Sendable {
    private let service: Project.Service
    private let name: String
    private let project: String
    private let names: [String: String]
    private let containers: [String: String]
    let sources: FileSources
    private let borrowed: BorrowedMounts
    private(set) var mounts: MountMapping
    private(set) var findings: [KeyFinding] = []

    /// - Parameters:
    ///   - names: of services here, by those in the file.
    ///   - containers: the same by the names of their containers.
    init(
        _ service: Project.Service, app: String, project: String, names: [String: String],
        containers: [String: String], volumes: ProjectVolumes, sources: FileSources, borrowed: BorrowedMounts,
        ground: ProjectPlan.Ground
    ) {
        self.borrowed = borrowed
        self.service = service
        self.project = project
        self.names = names
        self.containers = containers
        self.sources = sources
        name = names[service.name] ?? ObjectName.make(service.name)
        let memory = service.temporary.map {
            String(utf8: $0.utf8.prefix { $0 != UInt8(ascii: ":") })
        }
        mounts = MountMapping(
            app: app, service: name, needsSeveralNodes: service.needsSeveralNodes,
            targets: service.mounts.map(\.target) + borrowed.mounts.keys + memory,
            known: volumes, ground: ground)
    }

    private mutating func say(_ verdict: KeyFinding.Verdict, _ key: String, _ message: String, at place: Place? = nil) {
        let top = String(key.prefix { $0 != "." && $0 != "[" })
        findings.append(KeyFinding(verdict, service.name, key, message, at: place ?? service.place(of: top)))
    }

    mutating func spec() -> ServiceSpec {
        var spec = ServiceSpec(name: name, image: image())
        spec.replicas = service.replicas
        // An empty list takes the image's command, and no entry point at all.
        spec.entrypoint = service.entrypoint == [""] ? [] : service.entrypoint
        spec.command = service.command?.nilIfEmpty
        spec.environment = environment()
        // `${UID}:${GID}` where one or both are not exported.
        spec.user = service.user.map { $0.hasSuffix(":") ? String($0.dropLast()) : $0 }.flatMap(Self.filled)
        spec.workingDirectory = service.workingDirectory.flatMap(Self.filled).map(PathText.clean)
        spec.labels = service.labels.filter { pair in accepts("labels") { $0.labels = [pair.key: pair.value] } }
        spec.readOnlyRoot = service.isReadOnly
        spec.capabilitiesAdd = service.capabilitiesAdded.filter { !$0.isEmpty }
        spec.capabilitiesDrop = service.capabilitiesDropped.filter { !$0.isEmpty }
        spec.stopSignal = service.stopSignal.flatMap(Self.filled)
        if let grace = service.stopGracePeriod {
            let most: Int64 = Int64(Validation.stopTimeoutMillisecondsMax)
            spec.stopTimeoutMilliseconds = Int(milliseconds(grace, within: 0...most, "stop_grace_period"))
        }
        var options = options()
        (spec.restart, options.restartsMax) = restart()
        spec.dependsOn = dependencies()
        (spec.health, options.healthTiming) = health()
        spec.ports = ports()
        spec.resources = resources()
        spec.resources.reservedDevices = reservations()
        nameIt(&spec)
        place(&spec)
        keepToPlatform(&spec)
        mount(&spec)
        pace(&spec)
        secure(&spec)
        identify(&options)
        var kernel: KernelMapping = KernelMapping(service) { [self] in self.service(named: $0) }
        kernel.apply(to: &options, limits: spec.resources)
        findings += kernel.findings
        options.postStartHooks = HookMapping.hooks("post_start", of: service, &findings)
        options.preStopHooks = HookMapping.hooks("pre_stop", of: service, &findings)
        spec.options = options.isEmpty ? nil : options
        if service.isTerminal || service.keepsInputOpen {
            // As `run -dit` has it; what is logged has an input by a terminal alone.
            spec.attach = .console
            if !service.isTerminal {
                say(.changed, "stdin_open", "standard input is always a terminal; connect to it with `hivemind attach`")
            }
        }
        if mounts.ground.level < .level9, !spec.storesLogs {
            spec.options?.logSize = nil
            say(.changed, "logging", "logs are stored until all nodes run version 0.6.0; then deploy again")
        }
        others()
        return spec
    }

    private static func filled<T: Collection>(_ list: T) -> T? { list.isEmpty ? nil : list }

    /// Tries a setting that Docker accepts in any form. An invalid one is left out with a warning.
    private mutating func accepts(_ key: String, _ set: (inout ServiceSpec) -> Void) -> Bool {
        var alone: ServiceSpec = ServiceSpec(name: "alone", image: "alone", options: ContainerOptions())
        set(&alone)
        guard let fault = Validation.faults(of: alone).first?.fault else { return true }
        say(.changed, key, "left out: \(fault)")
        return false
    }

    private mutating func milliseconds(_ time: Duration, within range: ClosedRange<Int64>, _ key: String) -> Int64 {
        let given: Double = time / .milliseconds(1)
        if given >= Double(range.lowerBound), given <= Double(range.upperBound) { return Int64(given) }
        let used: Int64 = given < Double(range.lowerBound) ? range.lowerBound : range.upperBound
        say(.changed, key, "is out of range; \(DurationText.text(milliseconds: used)) is used")
        return used
    }

    // MARK: - What runs

    /// What is built has the name that Compose gives it.
    private mutating func image() -> String {
        guard service.build != nil else {
            if service.image == nil { say(.refused, "image", "the service has neither an `image` nor a `build`") }
            return service.image ?? "none"
        }
        if mounts.ground.absent != nil {
            guard let image = service.image else {
                say(.refused, "build", "the build context was not uploaded; specify an image, or use `hivemind up`")
                return "none"
            }
            say(.changed, "build", "the image is not built; the existing `\(image)` is used")
            return image
        }
        return service.image ?? "\(project)-\(service.name)"
    }

    private mutating func environment() -> [String: String] {
        var environment: [String: String] = [:]
        for variable in service.environment where variable.value != nil {
            let isValid: Bool = accepts("environment") { $0.environment = [variable.name: ""] }
            if isValid { environment[variable.name] = variable.value }
        }
        return environment
    }

    private mutating func restart() -> (policy: RestartPolicy, attemptsMax: Int?) {
        let policy: Project.Deploy.RestartPolicy? = service.deploy?.restart
        let attempts: Int? = policy?.attemptsMax.flatMap { $0 > 0 ? $0 : nil }
        if let policy, policy.condition != "none" {
            if attempts != nil, policy.condition != "on-failure" {
                say(.changed, "deploy.restart_policy.max_attempts", "has an effect only with `condition: on-failure`")
            } else if policy.delay != nil || policy.window != nil {
                say(
                    .ignored, "deploy.restart_policy.delay",
                    "the restart delay increases automatically while the container keeps failing")
            }
        }
        switch policy?.condition {
        case "none": return (.no, nil)
        case "on-failure": return (.onFailure, attempts)
        case "any": return (.always, nil)
        default: break
        }
        switch service.restart {
        case .no: return (.no, nil)
        case .always, .unlessStopped: return (.always, nil)
        case .onFailure(let attempts): return (.onFailure, attempts)
        }
    }

    private mutating func dependencies() -> [ServiceDependency]? {
        let known = service.dependencies.compactMap { dependency -> ServiceDependency? in
            guard let name = names[dependency.service], name != self.name else { return nil }
            let condition: ServiceDependency.Condition =
                switch dependency.condition {
                case .started: .started
                case .healthy: .healthy
                case .completed: .completed
                }
            return ServiceDependency(
                service: name, condition: condition, restart: dependency.restarts ? true : nil,
                required: dependency.isRequired ? nil : false)
        }
        return known.isEmpty ? nil : known
    }

    /// - Returns: a check, or the timing for the image's check if the file has no test.
    private mutating func health() -> (check: HealthCheck?, timing: HealthTiming?) {
        guard let given = service.healthCheck else { return (nil, nil) }
        if given.isDisabled { return (HealthCheck(.disabled), nil) }
        if given.startInterval != nil {
            say(.ignored, "healthcheck.start_interval", "the node decides how often a starting container is checked")
        }
        // As in Docker, 0 stands for the default.
        func time(_ duration: Duration?, least: Int64, _ key: String) -> Int64? {
            guard let duration, duration > .zero else { return nil }
            return milliseconds(duration, within: least...86_400_000, "healthcheck.\(key)")
        }
        var timing: HealthTiming = HealthTiming()
        timing.intervalMilliseconds = time(given.interval, least: 100, "interval")
        timing.timeoutMilliseconds = time(given.timeout, least: 10, "timeout")
        timing.startPeriodMilliseconds = time(given.startPeriod, least: 0, "start_period")
        if let retries = given.retries, retries > 0 {
            timing.retries = min(retries, Validation.healthRetriesMax)
            if timing.retries != retries {
                say(.changed, "healthcheck.retries", "is out of range; \(Validation.healthRetriesMax) is used")
            }
        }
        let words: [String]
        switch given.test {
        case .shell(let line): words = ["/bin/sh", "-c", line]
        case .command(let command): words = command
        case nil: return (nil, timing == HealthTiming() ? nil : timing)
        }
        let standard: HealthCheck = HealthCheck(
            .command(words), intervalMilliseconds: 30_000, timeoutMilliseconds: 30_000, startPeriodMilliseconds: 0)
        return (timing.applied(to: standard), nil)
    }

    // MARK: - Names and ports

    /// Names stay as they are written, as far as they are looked up.
    private mutating func nameIt(_ spec: inout ServiceSpec) {
        var hostname = service.hostname
        if hostname?.contains("{{") == true {
            hostname = nil
            say(.changed, "hostname", "templates are not expanded; each container gets its own host name")
        }
        if let text = hostname, !text.isEmpty, accepts("hostname", { $0.hostname = text }) { spec.hostname = text }
        // A name that is only too long for the kernel still resolves.
        if hostname?.utf8.count ?? 0 <= 63 { hostname = spec.hostname }
        var aliases = [service.name, service.containerName, hostname].compactMap(\.self)
        aliases += service.networks.flatMap(\.aliases)
        for alias in aliases where !ObjectName.isAlias(alias) {
            say(.changed, "networks", "\(Validation.shown(alias)) is not a valid DNS name and does not resolve")
        }
        // Docker cannot resolve these either if they are longer than a DNS label.
        aliases += ["\(project)-\(service.name)-1", "\(project)_\(service.name)_1"]
        let valid: [String] = Set(aliases.filter(ObjectName.isAlias).map { $0.lowercased() }).subtracting([name])
            .sorted()
        spec.aliases = Array(valid.prefix(50))
        if valid.count > 50 {
            say(.changed, "networks", "a service has at most 50 aliases; those after `\(valid[49])` do not resolve")
        }
        // What people rely on of it holds; `hivemind ps` shows another.
        if service.containerName != nil, networkOf == nil {
            say(.honoured, "container_name", "other services can reach the service by this name")
        }
        for network in service.networks {
            for key in network.values.keys {
                guard let entry = KeyTable.networkUse[key] else { continue }
                say(entry.verdict, "networks.\(network.network).\(key)", entry.message)
            }
        }
        switch service.networkMode {
        case nil, "bridge", "default", "host", "none": break
        // As in Docker, no name leads to it.
        case _ where networkOf != nil: spec.aliases = nil
        // Docker takes any other word as the name of an existing network.
        case let other? where !other.contains(":"): spec.networks = other.isEmpty ? nil : [other]
        default: say(.refused, "network_mode", "a service can share only the network of another service in this file")
        }
    }

    /// Nil for one with an address in the cluster.
    private var network: ContainerNetworkMode? { service.networkMode.flatMap { ContainerNetworkMode(rawValue: $0) } }

    /// The service whose network it has: by its name, or by that of its container.
    private var networkOf: String? { service(named: service.networkMode) }

    /// - Parameter reference: `service:NAME` or `container:NAME`.
    private func service(named reference: String?) -> String? {
        let parts = reference?.split(separator: ":", maxSplits: 1).map(String.init) ?? []
        guard parts.count == 2 else { return nil }
        return parts[0] == "service" ? names[parts[1]] : parts[0] == "container" ? containers[parts[1]] : nil
    }

    private mutating func ports() -> [PortSpec] {
        if let networkOf, !service.ports.isEmpty {
            say(.refused, "ports", "the service uses the network of `\(networkOf)`; publish the ports in that service")
            return []
        }
        if let network, !service.ports.isEmpty {
            // As in Docker.
            say(
                .changed, "ports",
                "the ports are not published because the service "
                    + "\(network == .host ? "uses the host network" : "has no network")")
            return []
        }
        var ports: [PortSpec] = []
        var named: [HostPort: [PortSpec]] = [:]
        for port in service.ports {
            let shown = "ports[\(port.target)]"
            guard let kind = PortProtocol(rawValue: port.kind.rawValue), let target = UInt16(exactly: port.target)
            else {
                say(.refused, shown, "protocol \(port.kind.rawValue) is not supported", at: port.place)
                continue
            }
            if let range = port.published, range.count > 1 {
                say(.changed, shown, "only the first port of the range, \(range.lowerBound), is used", at: port.place)
            }
            var address: IPAddress?
            if let host = port.hostAddress, !["0.0.0.0", "::", ""].contains(host) {
                address = IPAddress(host)
                guard address != nil else {
                    say(.refused, shown, "`\(host)` is not an IP address", at: port.place)
                    continue
                }
            }
            let published = port.published.flatMap { UInt16(exactly: $0.lowerBound) }
            let isHost = port.mode == "host" && published != nil
            let spec = PortSpec(
                hostPort: published, containerPort: target, protocol: kind, mode: isHost ? .host : .ingress,
                hostAddress: address)
            let number: HostPort = HostPort(published ?? 0, protocol: kind)
            // Files for both address families name a port once for each.
            if published != nil,
                let known = named[number]?.first(where: {
                    $0.isSame(as: spec) && $0.overlaps(spec)
                })
            {
                if let own = known.hostAddress, own != address {
                    say(
                        .changed, shown, "published only on \(own), not on \(address?.description ?? "all addresses")",
                        at: port.place)
                }
                continue
            }
            named[number, default: []].append(spec)
            ports.append(spec)
        }
        return ports
    }

    // MARK: - Resources and place

    /// Of a core: what `cpu_quota` leaves it of each `cpu_period`, both in microseconds.
    private var share: Double? {
        guard let quota = service["cpu_quota"]?.integer, quota > 0 else { return nil }
        let period = service["cpu_period"]?.integer ?? 0
        return Double(quota) / Double(period > 0 ? period : 100_000)
    }

    private mutating func resources() -> Resources {
        let (limits, reserved) = (service.deploy?.limits, service.deploy?.reservations)
        // What no machine has still fits, and is refused by the rules for services.
        func millis(_ cpus: Double?) -> Int? {
            guard let cpus, cpus > 0 else { return nil }
            let millis = Int(min(cpus * 1000, 1e15).rounded())
            return millis > 0 ? millis : nil
        }
        var resources = Resources(
            cpuMillis: millis(service.cpus ?? limits?.cpus ?? share),
            memoryBytes: service.memoryBytes.flatMap { $0 < 0 ? nil : Int64($0) },
            reservedCpuMillis: millis(reserved?.cpus),
            reservedMemoryBytes: (service.memoryReservedBytes ?? reserved?.memoryBytes).map(Int64.init))
        // The kernel has no more processes than that.
        if let most = service.pidsMax, most != 0 { resources.pidsMax = most < 0 ? 1 << 22 : Int64(min(most, 1 << 22)) }
        if let limit = resources.cpuMillis, resources.reservedCpuMillis ?? 0 > limit {
            resources.reservedCpuMillis = limit
            say(.changed, "deploy.resources.reservations.cpus", "is above the CPU limit, so only the limit is reserved")
        }
        return resources
    }

    private mutating func place(_ spec: inout ServiceSpec) {
        guard let deploy = service.deploy else { return }
        switch deploy.mode {
        case "global":
            spec.mode = .global
            spec.replicas = 1
        case "replicated-job", "global-job":
            say(.changed, "deploy.mode", "job modes are deployed as a normal service; use restart `no` to run it once")
        default: break
        }
        if deploy.endpointMode == "dnsrr" { spec.endpointMode = .dnsrr }
        if !deploy.labels.isEmpty {
            say(.ignored, "deploy.labels", "a service has the same labels as its containers; move them to `labels`")
        }
        if deploy.values["resources"]?["reservations"]?["generic_resources"] != nil {
            say(
                .changed, "deploy.resources.reservations.generic_resources",
                "generic resources are not reserved; use device reservations or node labels instead")
        }
        let constraints = deploy.constraints.filter { text in
            // As every node is.
            if text.filter({ !$0.isWhitespace }).lowercased() == "node.platform.os==linux" { return false }
            guard PlacementConstraint(text) == nil else { return true }
            say(
                .refused, "deploy.placement.constraints",
                "invalid constraint `\(text)`: the supported attributes are node.id, node.hostname, node.role, "
                    + "node.platform.os, node.platform.arch and node.labels.NAME")
            return false
        }
        let placement = Placement(
            constraints: constraints,
            spread: deploy.spreadOver.map {
                $0.hasPrefix("node.labels.") ? String($0.dropFirst("node.labels.".count)) : $0
            }, tolerations: [], maxReplicasPerNode: deploy.replicasPerNodeMax)
        spec.placement = placement.isEmpty ? nil : placement
    }

    private func keepToPlatform(_ spec: inout ServiceSpec) {
        let isThisMachine = mounts.ground.isThisMachine
        guard let constraint = WeighedKeys.platformConstraint(of: service, isThisMachine: isThisMachine) else { return }
        var placement = spec.placement ?? Placement()
        placement.constraints.append(constraint)
        spec.placement = placement
    }

    /// After ports and mounts: they say what may run at once.
    private mutating func pace(_ spec: inout ServiceSpec) {
        for (key, given) in [("update_config", service.deploy?.update), ("rollback_config", service.deploy?.rollback)] {
            guard let given else { continue }
            let (rules, remarks) = UpdateMapping.rules(given, of: spec, isWayBack: key == "rollback_config")
            for (verdict, field, message) in remarks { say(verdict, "deploy.\(key).\(field)", message) }
            if key == "update_config" { spec.update = rules } else { spec.rollback = rules }
        }
    }

    // MARK: - Files and rights

    /// Marks the refusal that was just added for the mount, if an import resolves it.
    private mutating func noteImport(of mount: Project.Mount) {
        guard mounts.unimported.remove(PathText.clean(mount.target)) != nil else { return }
        findings[findings.count - 1].remedy = .importVolume
    }

    private mutating func mount(_ spec: inout ServiceSpec) {
        let entries = service["volumes"]?.list ?? []
        for mount in service.mounts {
            let entry = entries.first { $0["target"]?.text == mount.target }
            let verdicts = mounts.add(mount, of: name, mode: entry?["tmpfs"]?["mode"]?.text)
            for (verdict, message) in verdicts { say(verdict, "volumes[\(mount.target)]", message, at: mount.place) }
            noteImport(of: mount)
        }
        for (verdict, message) in borrowed.verdicts { say(verdict, "volumes_from", message) }
        for (target, entry) in borrowed.mounts.sorted(on: \.key) {
            let verdicts = mounts.add(entry.mount, of: names[entry.owner] ?? name)
            for (verdict, message) in verdicts { say(verdict, "volumes_from[\(target)]", message) }
            noteImport(of: entry.mount)
        }
        spec.mounts = mounts.mounts
        for text in service.temporary where !text.isEmpty {
            do throws(CLIError) {
                let tmpfs: TmpfsMapping = try TmpfsMapping(text)
                spec.mounts.append(tmpfs.mount)
                for change in tmpfs.changes { say(.changed, "tmpfs[\(tmpfs.mount.target)]", change) }
            } catch { say(.refused, "tmpfs", error.message) }
        }
        spec[.secret] = files(.secret, service.secrets) + mounts.secrets
        spec[.config] = files(.config, service.configs) + mounts.configs
        copyWritableConfigs(&spec)
    }

    /// A config with the target of a volume's subpath is copied to that subpath, where the container can change it.
    private mutating func copyWritableConfigs(_ spec: inout ServiceSpec) {
        for (index, var file) in spec[.config].enumerated() {
            file.copied = true
            if spec.mount(ofWritable: file) != nil { spec[.config][index] = file }
        }
    }

    private mutating func files(_ kind: FileKind, _ uses: [Project.FileUse]) -> [FileSpec] {
        uses.compactMap { use in
            // One that could not be read was refused where it is declared.
            guard let name = sources.name(kind, use.source) else { return nil }
            let isScript: Bool = !use.hasMode && sources.executables.contains(FileKey(kind, name))
            var file: FileSpec = FileSpec(
                name: name, target: PathText.clean(use.target),
                mode: FileSpec.mode(isScript ? 0o555 : UInt16(truncatingIfNeeded: use.mode)))
            let ids: [String?] = [use.user, use.group].map { $0.flatMap(Self.filled) }
            guard ids != [nil, nil] else { return file }
            file.owner = ids.map { $0 ?? "0" }.joined(separator: ":")
            if file.ownerIDs == nil {
                file.owner = nil
                say(.refused, "\(kind.rawValue)s[\(use.source)]", "uid and gid must be numbers")
            }
            return file
        }
    }

    private mutating func secure(_ spec: inout ServiceSpec) {
        for text in service.securityOptions {
            switch text.lowercased().split(separator: ":").joined(separator: "=") {
            case "no-new-privileges", "no-new-privileges=true": spec.noNewPrivileges = true
            case "", "no-new-privileges=false", "seccomp=builtin", "apparmor=docker-default": break
            case let option where option.hasPrefix("label"): break
            case _ where Confinement.lifted(by: [text]) != nil: break
            default:
                say(.refused, "security_opt", "`\(text)` is not supported; remove it to use the default profile")
            }
        }
    }

    private mutating func options() -> ContainerOptions {
        func filled<T: Collection>(_ list: T) -> T? { Self.filled(list) }
        // An unset variable leaves an empty entry, which Docker skips.
        func words(_ list: [String]) -> [String]? { filled(list.filter { !$0.isEmpty }) }
        let hosts = service.extraHosts.map { line in
            let parts = line.parts(between: "=", maxSplits: 1).map(String.init)
            return ExtraHost(name: parts[0], address: parts.count > 1 ? parts[1] : "")
        }
        let devices = service.devices.compactMap { device -> DeviceSpec? in
            let named = DeviceSpec(source: device.source)
            if named.isNamed { return named }
            guard device.source.hasPrefix("/") else {
                say(.refused, "devices", "`\(device.source)` is not a device file")
                return nil
            }
            return DeviceSpec(
                source: PathText.clean(device.source), target: PathText.clean(device.target),
                permissions: device.permissions)
        }
        return ContainerOptions(
            sysctls: filled(service.sysctls),
            ulimits: filled(
                service.limits.mapValues { ResourceLimit(soft: Int64($0.soft), hard: Int64($0.hard)) }),
            shmSize: service.sharedMemoryBytes.flatMap { $0 == 0 ? nil : Int64(max($0, 4096)) },
            extraHosts: filled(hosts),
            groupAdd: words(service.groups), devices: filled(devices), privileged: service.isPrivileged ? true : nil,
            initProcess: service["init"]?.bool == true ? true : nil, network: network,
            networkOf: networkOf,
            logSize: try? service.logSize(), dns: words(service.dns), dnsSearch: words(service.dnsSearch),
            dnsOptions: filled(service.dnsOptions.flatMap { $0.split(separator: " ") }.map(String.init)),
            unconfined: Confinement.lifted(by: service.securityOptions))
    }

    /// Sets the domain name and the MAC address, and names the image's variables that the service unsets.
    private mutating func identify(_ options: inout ContainerOptions) {
        let unset: [String] = service.environment.filter { $0.value == nil }.map(\.name).sorted()
        options.unsetVariables = Self.filled(
            unset.filter { name in accepts("environment") { $0.environment = [name: ""] } })
        if let domain = service["domainname"]?.text.flatMap(Self.filled) {
            if service["uts"]?.text == "host" || domain.utf8.count > 64 {
                say(.changed, "domainname", "has no effect with `uts: host`, or with more than 64 characters")
            } else if accepts("domainname", { $0.options?.domainName = domain }) {
                options.domainName = domain
                options.sysctls = (options.sysctls ?? [:]).merging([Validation.domainSysctl: domain]) { $1 }
            }
        }
        var addresses: [(key: String, text: String?)] = service.networks.map {
            ("networks.\($0.network).mac_address", $0.values["mac_address"]?.text)
        }
        addresses.append(("mac_address", service["mac_address"]?.text))
        for case (let key, let text?) in addresses where !text.isEmpty && text != options.macAddress {
            if options.macAddress != nil || network != nil || networkOf != nil {
                say(.changed, key, "has no effect: a container has at most one network interface of its own")
            } else if accepts(key, { $0.options?.macAddress = text }) {
                options.macAddress = text
            }
        }
    }

    /// `gpus`, and the devices that `deploy` reserves. Docker lets any number of containers use them at once.
    private mutating func reservations() -> [DeviceReservation]? {
        var reserved: [String: DeviceReservation] = [:]
        for (key, requests) in [
            ("gpus", service.gpus),
            ("deploy.resources.reservations.devices", service.deploy?.reservations?.devices ?? []),
        ] {
            for request in requests {
                for one in DeviceMapping.reservations(request) {
                    switch one {
                    case .failure(let fault): say(.refused, key, fault.message)
                    case .success(let reservation):
                        let known = reserved[reservation.kind]
                        guard let both = known.map({ $0.joined(with: reservation) }) ?? reservation else {
                            say(
                                .refused, key,
                                "\(reservation.kind) is requested in two different ways; combine them into one "
                                    + "entry")
                            continue
                        }
                        reserved[reservation.kind] = both
                    }
                }
            }
            if !requests.isEmpty, !findings.contains(where: { $0.key == key && $0.verdict == .refused }) {
                say(.changed, key, KeyTable.devices)
            }
        }
        return reserved.isEmpty ? nil : reserved.values.sorted(on: \.kind)
    }

    // MARK: - All other keys

    /// Each key gets a word: those without one so far are as the table says.
    private mutating func others() {
        let told = Set(findings.map { String($0.key.prefix { $0 != "." && $0 != "[" }) })
        for key in service.keys where !told.contains(key) && !key.hasPrefix("x-") {
            let weighed = WeighedKeys.verdict(key, of: service, isThisMachine: mounts.ground.isThisMachine)
            let entry = weighed ?? KeyTable.service[key] ?? (.honoured, "")
            // Values that ask for what is there anyway.
            let isPlain =
                ["private", "shareable", ""].contains(service[key]?.text ?? "-") || service[key]?.bool == false
            say(isPlain && entry.verdict == .refused ? .honoured : entry.verdict, key, isPlain ? "" : entry.message)
        }
        for (key, place) in service.resolved.sorted(on: \.key) { say(.honoured, key, "", at: place) }
    }
}

extension PortSpec {
    /// Leads from the same port to the same, whatever its address.
    fileprivate func isSame(as other: PortSpec) -> Bool {
        (hostPort, containerPort, `protocol`, mode)
            == (other.hostPort, other.containerPort, other.protocol, other.mode)
    }
}
