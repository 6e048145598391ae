// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import FeatureAPI
internal import Idioms
package import Model
internal import Parse

/// An app as a Compose file, for those who go elsewhere or keep it in a repository. What Compose has no word for is named.
package struct ComposeExport: Sendable {
    package private(set) var file: JSONValue
    /// What is lost, with its service.
    package private(set) var losses: [String] = []
    /// Files that Compose takes secrets from; they are not written.
    package private(set) var secretFiles: [String] = []

    /// What the file calls things.
    private struct Names {
        var services: [String: String]
        var volumes: [String: String]
        var exports: [NFSExport: String]
        var files: ExportedFiles
    }

    /// - Parameter configs: what they say, by name.
    package init(app: String, _ services: [ServiceSpec], routes: [ProjectRoute] = [], configs: [String: String] = [:]) {
        let deployed: [ServiceSpec] = services
        for spec in deployed.map(DatabaseService.plain) {
            for other in spec.otherContainers {
                losses.append("`\(spec.name)`: the additional container \(other.spec.name)")
            }
            if spec.pod?.fileGroup != nil { losses.append("`\(spec.name)`: the group that owns its volumes") }
            for mount in spec.mainContainer.mounts
            where mount.subPathExpression != nil || mount.subPath != nil && !mount.isVolume {
                losses.append("`\(spec.name)`: the subpath of \(mount.target)")
            }
        }
        let services = deployed.map { DatabaseService.plain($0).mainContainer }
        let project = services.compactMap { $0.labels[OriginLabel.compose] }.first { ObjectName.make($0) == app } ?? app
        let files = ExportedFiles(app: app, services, configs: configs)
        let names = Names(
            services: Dictionary(keepingFirst: services.map { ($0.name, Self.written($0, in: project)) }),
            volumes: Self.volumes(of: services), exports: Self.exports(of: services), files: files)
        var entries: [String: JSONValue] = [:]
        for spec in services {
            if spec.hasReplicaVolumes {
                losses.append("`\(spec.name)`: per-replica volumes, whose names Docker rejects")
            }
            for name in (spec.options?.facts ?? [:]).keys.sorted() {
                losses.append(
                    "`\(spec.name)`: the environment variable \(name), which is set from task or node metadata")
            }
            if spec.health?.separate != nil { losses.append("`\(spec.name)`: separate liveness and startup probes") }
            if spec.discovery != nil { losses.append("`\(spec.name)`: headless names and forwarded ports") }
            if spec.options?.ordinals != nil { losses.append("`\(spec.name)`: numbered host names") }
            if let role = spec.identity { losses.append("`\(spec.name)`: API access with the role \(role.rawValue)") }
            if spec.placement?.tolerations.isEmpty == false { losses.append("`\(spec.name)`: tolerations") }
            var entry = Self.service(spec, names).merging(OptionExport.entries(of: spec, services: names.services)) {
                $1
            }
            .compactMapValues(\.self)
            entry["post_start"] = AutomationExport.hooks(spec.options?.postStartHooks, command: spec.options?.postStart)
            entry["pre_stop"] = AutomationExport.hooks(spec.options?.preStopHooks, command: spec.options?.preStop)
            let mine = routes.filter { route in
                route.spec.service.map { $0 == spec.name } ?? (services.count == 1 || spec.name == app)
            }
            var own = ReleaseMapping.entries(of: spec).merging(SecretVariableMapping.entries(of: spec, files)) { $1 }
            own[UnsetVariableMapping.key] = Self.list(spec.options?.unsetVariables)
            if spec.options?.dockerSocket?.access == .write { own[DockerSocketMapping.key] = "write" }
            if let database = deployed.first(where: { $0.name == spec.name }).flatMap(DatabaseMapping.entry) {
                own["database"] = database
                if case .object(let deploy)? = entry["deploy"] {
                    entry["deploy"] = .object(deploy.filter { $0.key != "replicas" })
                }
            }
            if !mine.isEmpty { own["routes"] = .array(mine.map(\.entry)) }
            own.merge(AutomationExport.entries(of: spec, app: app)) { $1 }
            if !own.isEmpty { entry[RouteMapping.key] = .object(own) }
            entries[names.services[spec.name] ?? spec.name] = .object(entry)
        }
        var top: [String: JSONValue] = ["name": .text(project), "services": .object(entries)]
        var volumes: [String: JSONValue] = [:]
        for (name, key) in names.volumes { volumes[key] = .object(["name": .text(name)]) }
        for export in services.flatMap(\.mounts).compactMap(\.export) {
            let options = DriverOptions(export: export, isReadOnly: false).written
            volumes[names.exports[export] ?? ""] = .object([
                "driver_opts": .object(options.mapValues { .text($0) })
            ])
        }
        if !volumes.isEmpty { top["volumes"] = .object(volumes) }
        for (kind, list) in files.entries { top["\(kind.rawValue)s"] = .object(list) }
        var own: [String: JSONValue] = [:]
        for (kind, list) in files.names { own["\(kind.rawValue)s"] = .object(list) }
        if !own.isEmpty { top[RouteMapping.key] = .object(own) }
        secretFiles = files.paths
        let networks = Self.networks(services)
        if !networks.isEmpty {
            top["networks"] = .object(networks)
            for spec in services where spec.networks == nil && spec.isInCluster {
                losses.append("`\(spec.name)`: access from services on every network")
            }
        }
        // Compose reads `$NAME` in any value as a variable of the shell that deploys the file. Keys stay as they are.
        file = JSONValue.object(top).mapTexts { $0.replacingBytes("$", with: "$$") }
    }

    /// As the Compose file called a service that it came from: `core_api` for `core-api`. Others find it by names made of that.
    private static func written(_ spec: ServiceSpec, in project: String) -> String {
        let aliases = spec.aliases ?? []
        return aliases.first { ObjectName.make($0) == spec.name && aliases.contains("\(project)-\($0)-1") } ?? spec.name
    }

    /// Their keys by their names: a key has no braces.
    private static func volumes(of services: [ServiceSpec]) -> [String: String] {
        var names: Set<String> = []
        for spec in services {
            for case .volume(let name) in spec.mounts.map(\.source) { names.insert(name) }
        }
        var keys: [String: String] = [:]
        for name in names where !ReplicaVolumes.isOwn(name) { keys[name] = name }
        for name in names.sorted() where ReplicaVolumes.isOwn(name) {
            keys[name] = ObjectName.make(name, besides: Set(keys.values))
        }
        return keys
    }

    /// Their keys among the volumes.
    private static func exports(of services: [ServiceSpec]) -> [NFSExport: String] {
        var taken = Set(volumes(of: services).values)
        var keys: [NFSExport: String] = [:]
        for export in services.flatMap(\.mounts).compactMap(\.export) where keys[export] == nil {
            let key = ObjectName.make("nfs\(export.path)", besides: taken)
            taken.insert(key)
            keys[export] = key
        }
        return keys
    }

    /// Under the names that other apps know them by.
    private static func networks(_ services: [ServiceSpec]) -> [String: JSONValue] {
        var networks: [String: JSONValue] = [:]
        // A service is confined when all of its networks are internal. Others may have one of these beside one that is not.
        let closed = Set(services.filter { $0.confined == true }.flatMap { $0.networks ?? [] })
        let others = services.filter { $0.confined != true }.compactMap(\.networks)
        for name in Set(services.flatMap { $0.networks ?? [] }) {
            let isInternal =
                closed.contains(name) && others.allSatisfy { !$0.contains(name) || !closed.isSuperset(of: $0) }
            networks[name] = .object(
                ["name": .text(name)].merging(isInternal ? ["internal": .bool(true)] : [:]) { $1 })
        }
        return networks
    }

    private static func networks(of spec: ServiceSpec) -> JSONValue? {
        guard spec.isInCluster else { return nil }
        let aliases = list(spec.aliases)
        guard let names = spec.networks else { return aliases.map { .object(["default": .object(["aliases": $0])]) } }
        return .object(
            Dictionary(keepingFirst: names.map { ($0, aliases.map { .object(["aliases": $0]) } ?? .object([:])) }))
    }

    private static func list(_ texts: [String]?) -> JSONValue? {
        texts.flatMap { $0.isEmpty ? nil : .array($0.map { .text($0) }) }
    }

    private static func map(_ pairs: [String: String]?) -> JSONValue? {
        pairs.flatMap { $0.isEmpty ? nil : .object($0.mapValues { .text($0) }) }
    }

    private static func duration(_ milliseconds: Int64) -> JSONValue {
        .text(DurationText.text(milliseconds: milliseconds))
    }

    private static func service(_ spec: ServiceSpec, _ names: Names) -> [String: JSONValue?] {
        let options = spec.options
        return [
            "image": .text(spec.image),
            "entrypoint": list(spec.entrypoint),
            "command": list(spec.command),
            "environment": map(spec.environment),
            "labels": map(
                spec.labels.filter {
                    !$0.key.hasPrefix("com.docker.compose.") && !$0.key.hasPrefix(ServiceSpec.environmentLabel)
                }),
            "user": spec.user.map { .text($0) },
            "working_dir": spec.workingDirectory.map { .text($0) },
            "hostname": spec.hostname.map { .text($0) },
            "restart": .text(spec.restart.rawValue + (options?.restartsMax.map { ":\($0)" } ?? "")),
            "ports": ports(spec),
            "volumes": mounts(spec, names),
            "healthcheck": health(spec),
            "depends_on": dependencies(spec, names.services),
            "networks": networks(of: spec),
            "deploy": deploy(spec),
            "read_only": spec.readOnlyRoot ? .bool(true) : nil,
            "cap_add": list(spec.capabilitiesAdd), "cap_drop": list(spec.capabilitiesDrop),
            "security_opt": list(spec.securityOptions),
            "stop_signal": spec.stopSignal.map { .text($0) },
            "stop_grace_period": duration(Int64(spec.stopTimeoutMilliseconds)),
            "secrets": files(.secret, of: spec, names.files),
            "configs": files(.config, of: spec, names.files),
            "sysctls": map(options?.sysctls?.filter { $0.key != Validation.domainSysctl }),
            "ulimits": options?.ulimits.map { limits in
                .object(limits.mapValues { .object(["soft": .integer($0.soft), "hard": .integer($0.hard)]) })
            },
            "shm_size": options?.shmSize.map { .text("\($0)b") },
            "extra_hosts": list(options?.extraHosts?.map { "\($0.name)=\($0.address)" }),
            "dns": list(options?.dns), "dns_search": list(options?.dnsSearch), "dns_opt": list(options?.dnsOptions),
            "logging": logging(options?.logSize),
            "group_add": list(options?.groupAdd),
            "devices": list(
                options?.devices?.map { $0.isNamed ? $0.source : "\($0.source):\($0.target):\($0.permissions)" }),
            "privileged": options?.privileged.map { .bool($0) },
            "init": options?.initProcess.map { .bool($0) },
            "network_mode":
                (options?.network?.rawValue
                ?? options?.networkOf.map { "service:\(names.services[$0] ?? $0)" }).map { .text($0) },
            "tty": spec.attach == .console ? .bool(true) : nil,
            "stdin_open": spec.attach == .console ? .bool(true) : nil,
        ]
    }

    private static func logging(_ size: Int64?) -> JSONValue? {
        guard let size else { return nil }
        guard size > 0 else { return .object(["driver": .text("none")]) }
        return .object(["options": .object(["max-size": .text("\(size)")])])
    }

    private static func ports(_ spec: ServiceSpec) -> JSONValue? {
        guard !spec.ports.isEmpty else { return nil }
        return .array(
            spec.ports.map { port in
                var entry: [String: JSONValue] = [
                    "target": .integer(Int64(port.containerPort)), "protocol": .text(port.protocol.rawValue),
                    "mode": .text(port.mode.rawValue),
                ]
                if let host = port.hostPort { entry["published"] = .text("\(host)") }
                if let address = port.hostAddress { entry["host_ip"] = .text("\(address)") }
                return .object(entry)
            })
    }

    private static func mounts(_ spec: ServiceSpec, _ names: Names) -> JSONValue? {
        var all: [MountSpec] = spec.mounts.filter { OptionExport.tmpfs($0) == nil && !spec.holdsFiles($0) }
        if let socket = spec.options?.dockerSocket {
            all.append(MountSpec(source: .bind(DockerSocket.standardPath), target: socket.target))
        }
        guard !all.isEmpty else { return nil }
        return .array(
            all.map { mount in
                var entry: [String: JSONValue] = ["target": .text(mount.target)]
                if mount.readOnly { entry["read_only"] = .bool(true) }
                switch mount.source {
                case .volume(let name):
                    (entry["type"], entry["source"]) = (.text("volume"), .text(names.volumes[name] ?? name))
                    entry["volume"] = OptionExport.details(of: mount)
                case .nfs(let export):
                    (entry["type"], entry["source"]) = (.text("volume"), .text(names.exports[export] ?? ""))
                    entry["volume"] = .object(["nocopy": .bool(true)])
                case .bind(let path):
                    (entry["type"], entry["source"]) = (.text("bind"), .text(path))
                    entry["bind"] = OptionExport.details(of: mount)
                // A volume without a name is the closest that Compose has.
                case .emptyDirectory(let directory): entry["type"] = .text(directory.isInMemory ? "tmpfs" : "volume")
                case .tmpfs(let size):
                    entry["type"] = .text("tmpfs")
                    var options: [String: JSONValue] = [:]
                    if let size { options["size"] = .text("\(size)b") }
                    if let mode = mount.mode { options["mode"] = Int64(mode, radix: 8).map { .integer($0) } }
                    if !options.isEmpty { entry["tmpfs"] = .object(options) }
                }
                return .object(entry)
            })
    }

    private static func files(_ kind: FileKind, of spec: ServiceSpec, _ names: ExportedFiles) -> JSONValue? {
        let files = spec[kind].filter { $0.target != nil }
        guard !files.isEmpty else { return nil }
        return .array(
            files.map { file in
                var entry: [String: JSONValue] = [
                    "source": .text(names.key(kind, file.name)), "target": .text(file.target ?? file.name),
                ]
                if let mode = file.mode { entry["mode"] = .text("0\(mode)") }
                if let ids = file.ownerIDs {
                    (entry["uid"], entry["gid"]) = (.text("\(ids.user)"), .text("\(ids.group)"))
                }
                return .object(entry)
            })
    }

    private static func dependencies(_ spec: ServiceSpec, _ names: [String: String]) -> JSONValue? {
        spec.dependsOn.map { list in
            let words: [ServiceDependency.Condition: String] = [
                .started: "service_started", .healthy: "service_healthy", .completed: "service_completed_successfully",
            ]
            return .object(
                Dictionary(
                    list.map { need -> (String, JSONValue) in
                        var entry: [String: JSONValue] = ["condition": .text(words[need.condition] ?? "")]
                        if need.restart == true { entry["restart"] = .bool(true) }
                        if need.required == false { entry["required"] = .bool(false) }
                        return (names[need.service] ?? need.service, .object(entry))
                    },
                    uniquingKeysWith: { $1 }))
        }
    }

    private static func health(_ spec: ServiceSpec) -> JSONValue? {
        guard let check = spec.health else { return OptionExport.healthTiming(spec.options?.healthTiming) }
        let first: UInt16 = spec.ports.first(where: { $0.protocol == .tcp })?.containerPort ?? 80
        let words: [String]
        switch check.probe {
        case .disabled: return .object(["disable": .bool(true)])
        case .command(let command): words = ["CMD"] + command
        // Docker asks inside of the container alone. Here the key of `ReleaseMapping` counts, which needs no program there.
        case .http(let path, let port, true, _):
            words = [
                "CMD", "wget", "--no-check-certificate", "-qO", "/dev/null",
                "https://127.0.0.1:\(port ?? first)\(path)",
            ]
        case .http(let path, let port, false, _):
            words = ["CMD", "wget", "-qO", "/dev/null", "http://127.0.0.1:\(port ?? first)\(path)"]
        case .tcp, .grpc: words = ["CMD-SHELL", "nc -z 127.0.0.1 \(check.probe.port ?? first)"]
        }
        return .object([
            "test": .array(words.map { .text($0) }), "interval": duration(check.intervalMilliseconds),
            "timeout": duration(check.timeoutMilliseconds), "retries": .integer(Int64(check.retries)),
            "start_period": duration(check.startPeriodMilliseconds),
        ])
    }

    /// Nil for what Compose has no word for.
    private static func rules(_ rules: UpdateRules) -> JSONValue? {
        let entries: [String: JSONValue?] = [
            "parallelism": rules.parallelism.map { .integer(Int64($0)) },
            "delay": rules.delayMilliseconds.map { duration($0) },
            "monitor": rules.monitorMilliseconds.map { duration($0) },
            "order": rules.order.map { .text($0.rawValue) },
            "failure_action": rules.failureAction.map { .text($0.rawValue) },
            "max_failure_ratio": rules.maxFailurePermille.map { .real(Double($0) / 1000) },
        ]
        let given = entries.compactMapValues(\.self)
        return given.isEmpty ? nil : .object(given)
    }

    private static func deploy(_ spec: ServiceSpec) -> JSONValue? {
        func amounts(_ cpu: Int?, _ memory: Int64?, _ pids: Int64? = nil) -> JSONValue? {
            var entry: [String: JSONValue] = [:]
            if let cpu { entry["cpus"] = .text("\(Double(cpu) / 1000)") }
            if let memory { entry["memory"] = .text("\(memory)b") }
            if let pids { entry["pids"] = .integer(pids) }
            return entry.isEmpty ? nil : .object(entry)
        }
        let resources = spec.resources
        let limits = amounts(
            resources.cpuMillis, resources.memoryBytes,
            resources.pidsMax == Resources().pidsMax ? nil : resources.pidsMax)
        var reserved = amounts(resources.reservedCpuMillis, resources.reservedMemoryBytes)
        if let devices = resources.reservedDevices {
            var entry: [String: JSONValue] = if case .object(let entry)? = reserved { entry } else { [:] }
            entry["devices"] = .array(devices.map(DeviceMapping.entry))
            reserved = .object(entry)
        }
        var deploy: [String: JSONValue] = [:]
        if spec.isGlobal {
            deploy["mode"] = .text("global")
        } else {
            deploy["replicas"] = .integer(Int64(spec.replicas))
        }
        if spec.endpointMode == .dnsrr { deploy["endpoint_mode"] = .text("dnsrr") }
        let both = ["limits": limits, "reservations": reserved].compactMapValues(\.self)
        if !both.isEmpty { deploy["resources"] = .object(both) }
        deploy["update_config"] = spec.update.flatMap(rules)
        deploy["rollback_config"] = spec.rollback.flatMap(rules)
        if let placement = spec.placement {
            var entry: [String: JSONValue] = [:]
            entry["constraints"] = list(placement.constraints)
            if !placement.spread.isEmpty {
                entry["preferences"] = .array(
                    placement.spread.map { .object(["spread": .text("node.labels.\($0)")]) })
            }
            if let most = placement.maxReplicasPerNode { entry["max_replicas_per_node"] = .integer(Int64(most)) }
            if !entry.isEmpty { deploy["placement"] = .object(entry) }
        }
        return .object(deploy)
    }
}

extension ServiceSpec {
    /// Whether the mount is the empty directory below the files of a project's directory. In Docker it would hide them.
    package func holdsFiles(_ mount: MountSpec) -> Bool {
        guard case .tmpfs = mount.source, mount.readOnly else { return false }
        return (self[.config] + self[.secret]).contains { $0.path(below: mount.target) != nil }
    }

    /// As `security_opt` says them; nil for none.
    fileprivate var securityOptions: [String]? {
        var words: [String] = noNewPrivileges == true ? ["no-new-privileges:true"] : []
        words += (options?.unconfined ?? []).map(\.option)
        return words.nilIfEmpty
    }
}
