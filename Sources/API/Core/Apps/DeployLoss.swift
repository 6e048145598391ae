// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import Model

/// Something that a deploy removes or ends. Every front end shows these before the other changes.
public struct DeployLoss: Hashable, Codable, Sendable {
    /// In the order in which losses are listed.
    public enum Kind: String, Hashable, Codable, Sendable, CaseIterable {
        case database, service, volume, backup, standby, schedule, autoscaling, route, port, replicas, variable, limit
        case config
        /// Any other field that returns to its default.
        case setting

        /// A newer node may know more kinds.
        public init(from decoder: any Decoder) throws {
            self = Kind(rawValue: try decoder.singleValueContainer().decode(String.self)) ?? .service
        }
    }

    /// A `volume` is only unmounted, and a `setting` returns to its default.
    public var kind: Kind
    public var service: String
    /// The mount's path, the schedule's name, the route's address and so on.
    public var name: String
    /// A sentence for users, such as ``"`web` loses port 8080:80/tcp"``. It has no values of environment variables.
    public var message: String

    public init(_ kind: Kind, service: String, name: String, _ message: String) {
        self.kind = kind
        self.service = service
        self.name = name
        self.message = message
    }

    /// Data or clients are affected.
    public var isGrave: Bool { kind != .setting }

    /// The losses between two releases of an app, the gravest first.
    public static func between(_ old: [ServiceSpec], _ new: [ServiceSpec]) -> [DeployLoss] {
        // These objects may move to another service.
        let staying: Set<String> = Set(new.flatMap(objects).map(\.id))
        var losses: [DeployLoss] = []
        for before in old {
            let after: ServiceSpec? = new.first { $0.name == before.name }
            losses += objects(of: before).filter { !staying.contains($0.id) }.map(\.loss)
            losses += mounts(from: before, to: after) + ports(from: before, to: after, among: new)
            if let after {
                losses += scale(from: before, to: after) + settings(from: before, to: after)
            } else if before.operatorName == nil {
                let text: String = "the app loses its service `\(before.name)`"
                losses.append(DeployLoss(.service, service: before.name, name: before.name, text))
            }
        }
        return sorted(losses + access(from: old, to: new))
    }

    /// An address can lose its login or its address list, also to another one from a file.
    private static func access(from old: [ServiceSpec], to new: [ServiceSpec]) -> [DeployLoss] {
        let routes: [DeclaredRoute] = new.flatMap { $0.routes ?? [] }
        var losses: [DeployLoss] = []
        for service in old {
            for before in service.routes ?? [] {
                // Without the route, the nearest one above it gets its requests.
                let takers: [DeclaredRoute] = routes.filter {
                    "\(before.address)/".hasPrefix("\($0.address)/") || before.address.hasPrefix("\($0.address)#")
                }
                guard let after: WebRouteSpec = takers.max(by: { $0.address < $1.address })?.spec else { continue }
                let (was, isOpen): (WebRouteSpec, Bool) = (before.spec, !after.hasLogin)
                if was.users != after.users && (isOpen || before.keepsUsers == true)
                    || was.forwardAuth != after.forwardAuth && (isOpen || before.keepsForwardAuth == true)
                {
                    losses.append(DeployLoss(.route, service, before.address, "loses the login of \(before.address)"))
                }
                if before.spec.allow != after.allow, after.allow == nil || before.keepsAllow == true {
                    losses.append(
                        DeployLoss(.route, service, before.address, "loses the address list of \(before.address)"))
                }
            }
        }
        return losses
    }

    public static func sorted(_ losses: [DeployLoss]) -> [DeployLoss] {
        Kind.allCases.flatMap { kind in losses.filter { $0.kind == kind } }
    }

    private init(_ kind: Kind, _ spec: ServiceSpec, _ name: String, _ predicate: String) {
        self.init(kind, service: spec.name, name: name, "`\(spec.name)` \(predicate)")
    }

    /// The objects that a service declares, each with its identity and the loss that its end would be.
    private static func objects(of spec: ServiceSpec) -> [(id: String, loss: DeployLoss)] {
        var all: [(id: String, loss: DeployLoss)] = []
        func add(_ kind: Kind, _ name: String, id: String? = nil, _ predicate: String) {
            all.append(("\(kind.rawValue) \(id ?? name)", DeployLoss(kind, spec, name, predicate)))
        }
        if spec.operatorName != nil {
            add(.database, spec.name, "is removed: the database stops and its backups end, but its volumes stay")
        }
        for backup in spec.automation?.backups ?? [] {
            let (volume, place): (String, String) = (
                spec.volume(at: backup.mount) ?? backup.mount, backup.rule.directory
            )
            if spec.operatorName != nil {
                add(.backup, spec.name, id: "\(volume) \(place)", "loses its backups and WAL archiving to \(place)")
                continue
            }
            add(.backup, volume, id: "\(volume) \(place)", "loses the backup schedule of volume \(volume) to \(place)")
        }
        for standby in spec.automation?.standbys ?? [] {
            let volume: String = spec.volume(at: standby.mount) ?? standby.mount
            add(.standby, volume, "loses the standby of volume \(volume)")
        }
        for schedule in spec.automation?.schedules ?? [] {
            add(.schedule, schedule.name, "loses the schedule \(schedule.name)")
        }
        if spec.automation?.autoscale != nil { add(.autoscaling, spec.name, "loses its autoscaling") }
        if spec.automation?.autoUpdate != nil {
            add(.setting, "auto_update", id: "auto_update \(spec.name)", "loses its automatic image updates")
        }
        for route in spec.routes ?? [] { add(.route, route.address, "loses the route \(route.address)") }
        return all
    }

    private static func mounts(from old: ServiceSpec, to new: ServiceSpec?) -> [DeployLoss] {
        old.mounts.compactMap { mount in
            let same: MountSpec? = new?.mounts.first { ($0.target, $0.container) == (mount.target, mount.container) }
            let path: String? = mount.subPath ?? mount.subPathExpression
            if same?.source == mount.source, same?.subPath ?? same?.subPathExpression == path { return nil }
            let source: String
            var kind: Kind = .volume
            switch mount.source {
            case .volume(let name): source = "volume \(name)"
            case .bind(let path): source = "bind \(path)"
            case .nfs(let export):
                if case .nfs(let other)? = same?.source, other.source == export.source, same?.subPath == path {
                    return nil
                }
                source = "nfs \(export.source)"
            case .tmpfs, .emptyDirectory:
                // Their content ends with each task anyway.
                guard new != nil, same == nil else { return nil }
                (source, kind) = ("a temporary directory", .setting)
            }
            let part: String = path.map { "\($0) of " } ?? ""
            let container: String = mount.container.map { " in container \($0)" } ?? ""
            return DeployLoss(
                kind, old, mount.target, "no longer mounts \(part)\(source) on \(mount.target)\(container)")
        }
    }

    /// A port that gets another host port, or that another service takes over, is changed and not lost.
    private static func ports(from old: ServiceSpec, to new: ServiceSpec?, among all: [ServiceSpec]) -> [DeployLoss] {
        func isSame(_ one: PortSpec, _ other: PortSpec) -> Bool {
            one.hostPort != nil && (one.hostPort, one.protocol) == (other.hostPort, other.protocol)
        }
        var added: [PortSpec] = (new?.ports ?? []).filter { port in !old.ports.contains { isSame(port, $0) } }
        return old.ports.compactMap { port in
            if all.contains(where: { $0.ports.contains { isSame(port, $0) } }) { return nil }
            guard
                let index = added.firstIndex(where: {
                    ($0.containerPort, $0.protocol) == (port.containerPort, port.protocol)
                })
            else { return DeployLoss(.port, old, "\(port)", "loses port \(port)") }
            added.remove(at: index)
            return nil
        }
    }

    private static func scale(from old: ServiceSpec, to new: ServiceSpec) -> [DeployLoss] {
        guard !new.isGlobal, old.isGlobal || new.replicas < old.replicas else { return [] }
        let text: String =
            old.isGlobal
            ? "changes from one replica on every node to \(plural(new.replicas, "replica"))"
            : "scales down from \(plural(old.replicas, "replica")) to \(new.replicas)"
        return [DeployLoss(.replicas, old, old.name, text)]
    }

    private static func settings(from old: ServiceSpec, to new: ServiceSpec) -> [DeployLoss] {
        var losses: [DeployLoss] = []
        // A variable may move into a secret or a config.
        let variables: [String] = FileKind.allCases.flatMap { new[$0] }.compactMap(\.variable) + new.environment.keys
        for (kind, noun, before, after) in [
            (Kind.variable, "environment variable", old.environment, Set(variables)),
            (.setting, "label", old.labels, Set(new.labels.keys)),
        ] {
            let lost: [String] = before.keys.filter { !after.contains($0) }.sorted()
            guard !lost.isEmpty else { continue }
            let names: String = lost.joined(separator: ", ")
            losses.append(DeployLoss(kind, old, names, "loses the \(noun)\(lost.count == 1 ? "" : "s") \(names)"))
        }
        for kind in FileKind.allCases {
            for file in old[kind] where !new[kind].contains(where: { $0.name == file.name && $0.isPlaced(like: file) })
            {
                let place: String = file.variable.map { "in environment variable \($0)" } ?? "on \(file.target ?? "")"
                let loss: Kind = file.variable.map(variables.contains) == false ? .variable : .setting
                losses.append(DeployLoss(loss, old, file.name, "loses the \(kind.rawValue) \(file.name) \(place)"))
            }
        }
        for name in old.otherContainers.map(\.spec.name)
        where !new.otherContainers.contains(where: { $0.spec.name == name }) {
            losses.append(DeployLoss(.service, old, name, "loses its container `\(name)`"))
        }
        let fields: [String] =
            reset(old, new, ServiceSpec(name: old.name, image: old.image))
            + reset(old.placement ?? Placement(), new.placement ?? Placement(), Placement())
            + reset(old.options ?? ContainerOptions(), new.options ?? ContainerOptions(), ContainerOptions())
        losses += reset(old.resources, new.resources, Resources()).map {
            DeployLoss(.limit, old, $0, "loses its \($0)")
        }
        return losses + fields.map { DeployLoss(.setting, old, $0, "loses its \($0)") }
    }

    /// Compared elsewhere, or not a setting.
    private static let otherFields: Set<String> = [
        "name", "image", "imageDigest", "imageOwner", "replicas", "mode", "ports", "mounts", "environment", "labels",
        "resources", "placement", "options", "secrets", "configs", "automation", "routes", "pod", "standalone",
        "imageArchitectures",
    ]

    private static let words: [String: String] = [
        "restart": "restart policy", "readOnlyRoot": "read-only root file system",
        "capabilitiesAdd": "added capabilities",
        "capabilitiesDrop": "dropped capabilities", "stopTimeoutMilliseconds": "stop timeout", "cpuMillis": "CPU limit",
        "memoryBytes": "memory limit", "pidsMax": "process limit", "reservedCpuMillis": "CPU reservation",
        "reservedMemoryBytes": "memory reservation", "constraints": "placement constraints", "health": "health check",
        "update": "rollout settings", "rollback": "rollback settings", "dependsOn": "dependencies",
        "beforeRelease": "before-release command", "balance": "load balancing mode",
    ]

    /// The properties that had a value and now have the default, in words. Reflection also finds new ones.
    private static func reset<Value>(_ old: Value, _ new: Value, _ blank: Value) -> [String] {
        func values(_ value: Value) -> [AnyHashable?] {
            Mirror(reflecting: value).children.map { $0.value as? AnyHashable }
        }
        let (before, after, defaults): ([AnyHashable?], [AnyHashable?], [AnyHashable?]) = (
            values(old), values(new), values(blank)
        )
        return Mirror(reflecting: old).children.enumerated().compactMap { index, child in
            // A property wrapper adds an underscore.
            guard let label = child.label.map({ $0.filter { $0 != "_" } }),
                !otherFields.contains(label), before[index] != after[index], after[index] == defaults[index]
            else { return nil }
            return words[label] ?? label.map { $0.isUppercase ? " \($0.lowercased())" : "\($0)" }.joined()
        }
    }
}

extension SpecChange {
    /// The changes of a deploy as users make them: without the versions of files, and with a digest only where a tag has moved.
    public static func ofDeploy(from old: [ServiceSpec], to new: [ServiceSpec]) throws -> [SpecChange] {
        func plain(_ service: ServiceSpec) -> ServiceSpec {
            var spec: ServiceSpec = service
            spec.forgetImageDigests()
            spec.setVersions { _, _ in nil }
            return spec
        }
        let moved: [SpecChange] = old.flatMap { service -> [SpecChange] in
            let containers: [ServiceSpec] = new.first { $0.name == service.name }?.containers ?? []
            return service.containers.compactMap { before in
                guard let after = containers.first(where: { $0.name == before.name }), after.image == before.image,
                    let from = before.imageDigest, let to = after.imageDigest, from != to
                else { return nil }
                let prefix: String = before.name == service.name ? "" : "container \(before.name) "
                return SpecChange(service: service.name, field: "\(prefix)image_digest", from: from, to: to)
            }
        }
        return try between(old.map(plain), new.map(plain)) + moved
    }
}
