// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
internal import Model
internal import Projects

/// One service as the pod that runs it.
struct KubePodExport: Sendable {
    private let whole: ServiceSpec
    /// The container that is being written; else the main one.
    private var service: ServiceSpec
    private(set) var losses: [String] = []
    /// Keys of ConfigMaps and Secrets that it reads, by their names.
    private(set) var keys: [FileKind: [String: Set<String>]] = [:]
    private(set) var claims: [String] = []
    /// Names of claim templates.
    private(set) var templates: [String] = []
    private var volumes: [JSONValue] = []
    private var mounts: [JSONValue] = []

    init(_ service: ServiceSpec) { (whole, self.service) = (service, service.mainContainer) }

    private static func map(_ pairs: [String: JSONValue?]) -> JSONValue? {
        let kept = pairs.compactMapValues(\.self)
        return kept.isEmpty ? nil : .object(kept)
    }

    private static func list(_ values: [JSONValue]) -> JSONValue? { values.isEmpty ? nil : .array(values) }
    private static func number(_ value: some BinaryInteger) -> JSONValue { .integer(Int64(value)) }
    private static func seconds(_ milliseconds: Int64) -> JSONValue { .integer((milliseconds + 999) / 1000) }

    /// `$(NAME)` would be put in, and `$$` is one dollar sign.
    static func literal(_ text: String) -> JSONValue {
        .text(text.containsBytes("$(") || text.containsBytes("$$") ? text.replacingBytes("$", with: "$$") : text)
    }

    mutating func spec() -> JSONValue {
        let options = service.options ?? ContainerOptions()
        let (initial, regular) = containers()
        var pod: [String: JSONValue?] = [
            "initContainers": Self.list(initial), "containers": .array(regular), "volumes": Self.list(volumes),
            "terminationGracePeriodSeconds": Self.seconds(Int64(service.stopTimeoutMilliseconds)),
            // As here: no variables for services, and nobody to log in to.
            "enableServiceLinks": false, "automountServiceAccountToken": false,
            "hostname": service.hostname.map { .text($0) },
            "restartPolicy": service.restart == .always
                ? nil : .text(service.restart == .no ? "Never" : "OnFailure"),
        ]
        if options.network == .host { pod["hostNetwork"] = true }
        if options.hostProcesses == true { pod["hostPID"] = true }
        if options.usesHost(.ipc) { pod["hostIPC"] = true }
        for name in Self.omittedFields(of: service) { lose("`\(name)` is not exported") }
        if let host = options.networkOf { lose("the pod does not share the network (localhost) of `\(host)`") }
        pod["hostAliases"] = Self.list(
            (options.extraHosts ?? []).compactMap { host in
                guard host.address != ExtraHost.gateway else {
                    lose("the host name `\(host.name)` for the node is not exported")
                    return nil
                }
                return ["ip": .text(host.address), "hostnames": [.text(host.name)]]
            })
        let fileGroup = whole.pod?.fileGroup
        let groups = (options.groupAdd ?? []).filter { $0 != fileGroup?.description }.compactMap { group in
            if Int64(group) == nil { lose("the group `\(group)` is not exported; use its numeric GID") }
            return Int64(group).map { JSONValue.integer($0) }
        }
        let settings: [JSONValue] = (options.sysctls ?? [:]).sorted(on: \.key).map {
            ["name": .text($0.key), "value": .text($0.value)]
        }
        pod["securityContext"] = Self.map([
            "supplementalGroups": Self.list(groups), "sysctls": Self.list(settings),
            "fsGroup": fileGroup.map { Self.number($0) },
        ])
        place(&pod)
        if options.ulimits != nil { lose("ulimits are not exported") }
        if options.logSize != nil {
            lose("the log size is not exported; the kubelet has one setting for all containers")
        }
        if options.dns != nil || options.dnsSearch != nil || options.dnsOptions != nil {
            lose("DNS servers, search domains and resolver options are not exported; add a dnsConfig")
        }
        if service.options?.dockerSocket != nil { lose("the Docker socket is not exported") }
        if let role = service.identity { lose("access to Hivemind's API as \(role.rawValue) is not exported") }
        if options.initProcess == true { lose("--init is not exported; add an init process to the image") }
        if service.resources.pidsMax != Resources().pidsMax {
            lose("the process limit of \(service.resources.pidsMax) is not exported")
        }
        if let signal = service.stopSignal {
            lose("the stop signal \(signal) is not exported; set STOPSIGNAL in the image")
        }
        return Self.map(pod) ?? .object([:])
    }

    /// The JSON names of the service's fields that the pod does not get.
    private static func omittedFields(of service: ServiceSpec) -> [String] {
        let options: ContainerOptions = service.options ?? ContainerOptions()
        let isSet: KeyValuePairs<String, Bool> = [
            "mounts.propagation": service.mounts.contains { $0.propagation != nil },
            "mounts.no_copy": service.mounts.contains { $0.noCopy != nil },
            "mounts.flags": service.mounts.contains { $0.flags != nil },
            "options.cpu_shares": options.cpuShares != nil,
            "options.cpuset": options.cpuset != nil,
            "options.memory_swap_bytes": options.memorySwapBytes != nil,
            "options.swappiness": options.swappiness != nil,
            "options.oom_score_adjustment": options.oomScoreAdjustment != nil,
            "options.oom_kill_disabled": options.oomKillDisabled != nil,
            "options.io_weight": options.ioWeight != nil,
            "options.io_limits": options.ioLimits != nil,
            "options.device_cgroup_rules": options.deviceCgroupRules != nil,
            "options.host_namespaces": options.hostNamespaces != nil && options.hostNamespaces != [.ipc],
            "options.ipc_shareable": options.ipcShareable != nil,
            "options.ipc_of": options.ipcOf != nil,
            "options.processes_of": options.processesOf != nil,
            "options.mac_address": options.macAddress != nil,
            "options.unset_variables": options.unsetVariables != nil,
            "options.restarts_max": options.restartsMax != nil,
            "options.health_timing": options.healthTiming != nil,
            "options.domain_name": options.sysctls?[Validation.domainSysctl] != nil,
        ]
        return isSet.filter(\.value).map(\.key)
    }

    private mutating func lose(_ what: String) { losses.append(what) }

    private mutating func containers() -> (initial: [JSONValue], regular: [JSONValue]) {
        let main = service
        defer { service = main }
        var (initial, regular): ([JSONValue], [JSONValue]) = ([], [container(whole.containerNames[0], .regular)])
        for other in whole.otherContainers {
            service = whole.container(other)
            if other.role == .initial { service.health = nil }
            if service.options?.groupAdd != main.options?.groupAdd {
                lose("the groups of container `\(other.spec.name)` are not exported; a pod has one list of groups")
            }
            let written = container(other.spec.name, other.role)
            if other.role == .regular { regular.append(written) } else { initial.append(written) }
        }
        return (initial, regular)
    }

    private mutating func container(_ name: String, _ role: PodContainer.Role) -> JSONValue {
        let options = service.options ?? ContainerOptions()
        mounts = []
        addMounts(options)
        var variables: [JSONValue] = service.environment.sorted(on: \.key).map {
            ["name": .text($0.key), "value": Self.literal($0.value)]
        }
        let paths: [ContainerFact: String] = [
            .hostname: "metadata.name", .address: "status.podIP", .node: "spec.nodeName", .nodeAddress: "status.hostIP",
            .task: "metadata.uid", .ordinal: "metadata.labels['apps.kubernetes.io/pod-index']",
        ]
        for (name, fact) in (options.facts ?? [:]).sorted(on: \.key) {
            variables.append([
                "name": .text(name), "valueFrom": ["fieldRef": ["fieldPath": .text(paths[fact] ?? "")]],
            ])
        }
        for file in service[.secret] {
            guard let variable = file.variable else { continue }
            let (name, key) = reference(.secret, file.name)
            variables.append([
                "name": .text(variable),
                "valueFrom": ["secretKeyRef": ["name": .text(name), "key": .text(key)]],
            ])
        }
        let ports: [JSONValue] = service.ports.filter { $0.mode == .host }.compactMap { port in
            Self.map([
                "containerPort": Self.number(port.containerPort), "hostPort": port.hostPort.map { Self.number($0) },
                "protocol": .text(port.protocol.rawValue.uppercased()),
                "hostIP": port.hostAddress.map { .text("\($0)") },
            ])
        }
        var container: [String: JSONValue?] = [
            "name": .text(name), "image": .text(service.image), "restartPolicy": role == .sidecar ? "Always" : nil,
            "command": service.entrypoint.flatMap { Self.list($0.map(Self.literal)) },
            "args": service.command.flatMap { Self.list($0.map(Self.literal)) },
            "workingDir": service.workingDirectory.map { .text($0) }, "env": Self.list(variables),
            "ports": Self.list(ports), "volumeMounts": Self.list(mounts), "resources": amounts(options),
            "securityContext": security(options),
        ]
        let hooks = ["postStart": options.postStart, "preStop": options.preStop].compactMapValues {
            words -> JSONValue? in
            words.map { ["exec": ["command": .array($0.map { .text($0) })]] }
        }
        if !hooks.isEmpty { container["lifecycle"] = .object(hooks) }
        if let check = service.health {
            if let probes = KubeProbes.export(check) {
                for (key, probe) in probes { container[key] = probe }
            } else {
                lose("the health check is not exported, because it specifies no port")
            }
        }
        return Self.map(container) ?? .object([:])
    }

    private mutating func amounts(_ options: ContainerOptions) -> JSONValue? {
        let resources = service.resources
        func amounts(_ cpu: Int?, _ memory: Int64?) -> [String: JSONValue] {
            var amounts: [String: JSONValue] = [:]
            if let cpu { amounts["cpu"] = .text("\(cpu)m") }
            if let memory { amounts["memory"] = .text("\(memory)") }
            return amounts
        }
        var limits = amounts(resources.cpuMillis, resources.memoryBytes)
        for devices in resources.reservedDevices ?? [] {
            if let count = devices.count {
                limits[devices.kind] = .integer(Int64(count))
            } else {
                lose("the device reservation \(devices) is not exported")
            }
        }
        for device in options.devices ?? [] {
            let kind = String(device.source.prefix { $0 != "=" })
            guard device.isNamed, ["nvidia.com/gpu", "amd.com/gpu"].contains(kind) else {
                lose("the device \(device.source) is not exported")
                continue
            }
            if case .integer(let count) = limits[kind] { limits[kind] = .integer(count + 1) } else { limits[kind] = 1 }
        }
        return Self.map([
            "limits": Self.map(limits),
            "requests": Self.map(amounts(resources.reservedCpuMillis, resources.reservedMemoryBytes)),
        ])
    }

    private mutating func security(_ options: ContainerOptions) -> JSONValue? {
        func bare(_ names: [String]) -> JSONValue? {
            Self.list(names.map { .text($0.hasPrefix("CAP_") ? String($0.dropFirst(4)) : $0) })
        }
        let names = (service.user ?? "").parts(between: ":")
        let user = names.map { Int64($0) }
        let isNamed: Bool = names.first.map { !["", "root"].contains($0) && Int64($0) == nil } == true
        if names.contains(where: { !$0.isEmpty && Int64($0) == nil }) {
            lose("the user \(service.user ?? "") is not exported; use its numeric UID")
        }
        func profile(_ confinement: Confinement) -> JSONValue? {
            options.unconfined?.contains(confinement) == true ? .object(["type": .text("Unconfined")]) : nil
        }
        if options.unconfined?.contains(.systempaths) == true {
            lose("systempaths=unconfined is not exported; `procMount: Unmasked` requires `hostUsers: false`")
        }
        return Self.map([
            "seccompProfile": profile(.seccomp), "appArmorProfile": profile(.apparmor),
            "runAsUser": user.first.flatMap(\.self).map { .integer($0) },
            "runAsGroup": user.count > 1 ? user[1].map { .integer($0) } : nil,
            "runAsNonRoot": isNamed ? true : options.nonRoot.map { .bool($0) },
            "readOnlyRootFilesystem": service.readOnlyRoot ? true : nil,
            "allowPrivilegeEscalation": service.noNewPrivileges == true && options.privileged != true ? false : nil,
            "privileged": options.privileged == true ? true : nil,
            "capabilities": Self.map(["add": bare(service.capabilitiesAdd), "drop": bare(service.capabilitiesDrop)]),
        ])
    }

    // MARK: - Files

    /// A config `site.nginx.conf` is the key `nginx.conf` of `site`, as an import calls it; others have one key.
    private mutating func reference(_ kind: FileKind, _ name: String) -> (object: String, key: String) {
        let parts = name.split(maxSplits: 1) { $0 == "." || $0 == "/" }.map(String.init)
        let object = ObjectName.make(parts[0])
        let key = parts.count > 1 ? parts[1].replacing("/", with: ".") : "value"
        keys[kind, default: [:]][object, default: []].insert(key)
        return (object, key)
    }

    /// Adds a volume to the pod, unless it has one of that name.
    private mutating func add(_ source: [String: JSONValue], named given: String? = nil, _ entry: MountSpec) {
        var name = given ?? "volume-\(volumes.count + 1)"
        while given == nil, whole.mounts.contains(where: { $0.emptyDirectory?.name == name }) { name += "x" }
        let volume = JSONValue.object(source.merging(["name": .text(name)]) { $1 })
        if !volumes.contains(volume) { volumes.append(volume) }
        mount(name, entry)
    }

    private mutating func mount(_ name: String, _ entry: MountSpec) {
        let mount = Self.map([
            "name": .text(name), "mountPath": .text(entry.target), "readOnly": entry.readOnly ? true : nil,
            "subPath": entry.subPath.map { .text($0) }, "subPathExpr": entry.subPathExpression.map { .text($0) },
        ])
        if let mount { mounts.append(mount) }
    }

    private mutating func addMounts(_ options: ContainerOptions) {
        var files = FileKind.allCases.flatMap { kind in service[kind].filter { $0.target != nil }.map { (kind, $0) } }
        for entry in service.mounts {
            switch entry.source {
            case .volume(let name) where ReplicaVolumes.isOwn(name):
                let template = ObjectName.make(name.replacing(ReplicaVolumes.placeholder, with: ""))
                if !templates.contains(template) { templates.append(template) }
                mount(template, entry)
            case .volume(let name):
                if !claims.contains(name) { claims.append(name) }
                add(["persistentVolumeClaim": ["claimName": .text(name)]], entry)
            case .bind(let path): add(["hostPath": ["path": .text(path)]], entry)
            case .nfs(let export):
                if !export.options.isEmpty { lose("the mount options of `\(export.source)` are not exported") }
                add(["nfs": ["server": .text(export.server), "path": .text(export.path)]], entry)
            case .emptyDirectory(let directory):
                let medium = directory.isInMemory ? Self.memory(directory.sizeBytes) : .object([:])
                add(["emptyDir": medium], named: directory.name, entry)
            case .tmpfs where entry.readOnly:
                // A directory that holds only the files below it.
                let top = SubPath.names(entry.target)
                var sources: [JSONValue] = []
                for (kind, file) in files {
                    let names = SubPath.names(file.target ?? "")
                    guard names.starts(with: top) else { continue }
                    let path = names.dropFirst(top.count).joined(separator: "/")
                    sources.append(.object(source(kind, file, path: path, nameKey: "name")))
                }
                files.removeAll { SubPath.names($0.1.target ?? "").starts(with: top) }
                add(["projected": ["sources": .array(sources)]], entry)
            case .tmpfs(let size): add(["emptyDir": Self.memory(size)], entry)
            }
        }
        if let size = options.shmSize {
            add(["emptyDir": Self.memory(size)], MountSpec(source: .tmpfs(sizeBytes: size), target: "/dev/shm"))
        }
        for (kind, file) in files {
            var entry = MountSpec(source: .tmpfs(sizeBytes: nil), target: file.target ?? "", readOnly: true)
            let key = reference(kind, file.name).key
            entry.subPath = key
            add(source(kind, file, path: key, nameKey: kind == .secret ? "secretName" : "name"), entry)
        }
    }

    /// One file as a volume, or as a source of a projected one. A key that is named can be had where the Secret itself is not among
    /// the manifests.
    private mutating func source(_ kind: FileKind, _ file: FileSpec, path: String, nameKey: String) -> [String:
        JSONValue]
    {
        let (name, key) = reference(kind, file.name)
        var item: [String: JSONValue] = ["key": .text(key), "path": .text(path)]
        if file.owner != nil || file.mode != nil, file.permissions != 0o644 {
            item["mode"] = Self.number(file.permissions)
        }
        if file.owner == nil, file.permissions & 0o004 == 0 {
            lose(
                "the owner of `\(file.target ?? file.name)` is not exported, so root owns the file; set an "
                    + "fsGroup")
        }
        return [kind == .secret ? "secret" : "configMap": .object([nameKey: .text(name), "items": [.object(item)]])]
    }

    private static func memory(_ size: Int64?) -> JSONValue {
        map(["medium": "Memory", "sizeLimit": size.map { .text("\($0)") }]) ?? .object([:])
    }

    // MARK: - Place

    private mutating func place(_ pod: inout [String: JSONValue?]) {
        guard let placement = service.placement else { return }
        var expressions: [JSONValue] = []
        for text in placement.constraints {
            guard let constraint = PlacementConstraint(text) else { continue }
            let label: String
            switch constraint.field {
            case .hostname: label = "kubernetes.io/hostname"
            case .os: label = "kubernetes.io/os"
            case .architecture: label = "kubernetes.io/arch"
            case .label(Placement.zoneLabel): label = "topology.kubernetes.io/zone"
            case .label(let name): label = name
            case .id, .role:
                lose("the constraint \(text) is not exported")
                continue
            }
            expressions.append([
                "key": .text(label), "operator": constraint.isEqual ? "In" : "NotIn",
                "values": [.text(constraint.value)],
            ])
        }
        var affinity: [String: JSONValue] = [:]
        if !expressions.isEmpty {
            affinity["nodeAffinity"] = [
                "requiredDuringSchedulingIgnoredDuringExecution": [
                    "nodeSelectorTerms": [["matchExpressions": .array(expressions)]]
                ]
            ]
        }
        let selector: JSONValue = ["matchLabels": ["app.kubernetes.io/name": .text(service.name)]]
        if placement.maxReplicasPerNode == 1 {
            affinity["podAntiAffinity"] = [
                "requiredDuringSchedulingIgnoredDuringExecution": [
                    ["topologyKey": "kubernetes.io/hostname", "labelSelector": selector]
                ]
            ]
        } else if let most = placement.maxReplicasPerNode {
            lose("the limit of replicas per node (\(most)) is not exported")
        }
        pod["affinity"] = Self.map(affinity)
        pod["tolerations"] = Self.list(
            placement.tolerations.map { ["key": .text($0), "operator": "Exists"] })
        pod["topologySpreadConstraints"] = Self.list(
            placement.spread.map { label in
                [
                    "topologyKey": .text(label), "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway",
                    "labelSelector": selector,
                ]
            })
    }
}
