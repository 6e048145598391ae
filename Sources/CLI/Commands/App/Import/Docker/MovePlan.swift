// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import Idioms
internal import Model
internal import Projects

/// Decides how a project that Docker runs becomes an app. The running containers count where they differ from the files. Pure.
struct MovePlan: Sendable {
    typealias Source = DockerContainer.Source

    /// Data that becomes the volume which the service mounts at the target.
    struct Copy: Sendable {
        let source: Source
        let service: String
        let target: String
    }

    /// These belong to the old server, and not to a project.
    private static let serverPaths: Set<String> = [
        "/", "/etc", "/usr", "/var", "/var/log", "/run", "/var/run", "/var/lib/docker", "/var/lib/docker/containers",
    ]

    /// The app gets a copy of these, so that it keeps its time zone and needs no right to mount host paths.
    private static let zonePaths: Set<String> = ["/etc/localtime", "/etc/timezone"]

    private let project: Project
    private let containers: [DockerContainer]
    private let running: Set<String>
    private let folder: MovedFolder
    /// The entries of the override file, by section and name.
    private var entries: [String: [String: [String: JSONValue]]] = [:]
    private(set) var copies: [Copy] = []
    /// The server's paths that go into the folder.
    private(set) var files: [String] = []
    var changes: [String] = []
    var obstacles: [String] = []

    var override: JSONValue {
        JSONValue.object(entries.mapValues { .object($0.mapValues { .object($0) }) }).mapTexts {
            $0.replacingBytes("$", with: "$$")
        }
    }

    private static func isNodes(_ source: Source) -> Bool {
        ProjectPlan.isNodePath(source.name) && !zonePaths.contains(source.name)
    }

    /// The volumes and paths that `addMounts` needs to know.
    static func sources(of containers: [DockerContainer]) -> [Source] {
        let all: Set<Source> = Set(containers.flatMap(\.mounts).map(\.source))
        return all.filter { !isNodes($0) && !serverPaths.contains($0.name) }.sorted(on: \.name)
    }

    /// - Parameter running: the IDs of the containers that ran before the switch.
    init(_ project: Project, _ containers: [DockerContainer], running: Set<String>, _ folder: MovedFolder) {
        (self.project, self.containers, self.running, self.folder) = (project, containers, running, folder)
        for container in containers
        where running.contains(container.id) && !project.services.contains(where: { $0.name == container.service }) {
            obstacles.append("container `\(container.name)` is not a service of the files; stop it, or add it to them")
        }
        for service in project.services { addSettings(of: service) }
    }

    /// The container that stands for a service.
    func container(of service: String) -> DockerContainer? {
        let all: [DockerContainer] = containers.filter { $0.service == service }
        return all.first { running.contains($0.id) } ?? all.first
    }

    private mutating func set(_ key: String, _ value: JSONValue, of name: String, in section: String = "services") {
        entries[section, default: [:]][name, default: [:]][key] = value
    }

    private mutating func addSettings(of service: Project.Service) {
        let count: Int = containers.count { $0.service == service.name && running.contains($0.id) }
        let runsOnce: Bool = project.services.flatMap(\.dependencies).contains {
            $0.service == service.name && $0.condition == .completed
        }
        if count != service.replicas, !runsOnce, !running.isEmpty {
            set("deploy", ["replicas": .integer(Int64(count))], of: service.name)
            if service["scale"] != nil { set("scale", .integer(Int64(count)), of: service.name) }
            changes.append("service `\(service.name)` gets \(plural(count, "replica")), as Docker runs it")
        }
        if service.extensions[RouteMapping.key]?["database"] != nil {
            obstacles.append(
                "service `\(service.name)` is a managed database, which needs a dump; remove `x-hivemind.database`, and use `database import` later"
            )
        }
        guard let container = container(of: service.name) else { return }
        let values: [String: String] = container.environment
        var differing: [String: JSONValue] = [:]
        for variable in service.environment {
            if let value = values[variable.name], value != variable.value { differing[variable.name] = .text(value) }
        }
        var keys: [String] = differing.keys.sorted()
        if !differing.isEmpty { set("environment", .object(differing), of: service.name) }
        for (key, words, actual) in [
            ("command", service.command, container.words("Cmd")),
            ("entrypoint", service.entrypoint, container.words("Entrypoint")),
        ]
        where words != nil && words != actual && !actual.isEmpty {
            set(key, .array(actual.map { .text($0) }), of: service.name)
            keys.append(key)
        }
        let image: String = container.text("Config", "Image")
        if service.image ?? image != image, !image.hasPrefix("sha256:") {
            set("image", .text(image), of: service.name)
            keys.append("image")
        }
        guard !keys.isEmpty else { return }
        changes.append(
            "service `\(service.name)` keeps running values that differ from the files: \(keys.joined(separator: ", "))"
        )
    }

    /// Points the keys that name files to the folder, where they lead elsewhere.
    mutating func addPaths(there: Project, here: Project) {
        for (section, old, new) in [("secrets", there.secrets, here.secrets), ("configs", there.configs, here.configs)]
        {
            for (source, own) in zip(old, new) {
                guard case .file(let path) = source.content else { continue }
                files.append(path)
                if own.content != .file(folder.local(path)) {
                    set("file", .text(folder.relative(path)), of: source.name, in: section)
                }
            }
        }
        for (service, own) in zip(there.services, here.services)
        where project.services.contains(where: { $0.name == service.name }) {
            let (old, new): ([String], [String]) = (Self.variableFiles(service), Self.variableFiles(own))
            // The folder's `.env` also gets the lines of those other files.
            let standard: String = "\(project.directory)/.env"
            if old.contains(standard), project.origin.variableFiles.contains(where: { $0 != standard }) {
                obstacles.append(
                    "service `\(service.name)` reads `.env` beside an --env-file; give `.env` another name")
            }
            if old.map(folder.local) != new {
                set(
                    "env_file!", .array(old.map { ["path": .text(folder.relative($0)), "required": false] }),
                    of: service.name)
            }
            guard let context = service.build?.context, context.hasPrefix("/") else { continue }
            files += [context, PathText.absolute(service.build?.dockerfile ?? "Dockerfile", from: context)]
            if own.build?.context != folder.local(context) {
                set("build", ["context": .text(folder.relative(context))], of: service.name)
            }
        }
    }

    private static func variableFiles(_ service: Project.Service) -> [String] {
        (service["env_file"]?.list ?? []).compactMap { $0["path"]?.text }
    }

    mutating func addMounts(_ contents: [Source: DockerServer.Content], here: Project) {
        // A volume keeps owners, links and the writes of the app. Only small, unchanging paths stay in the folder.
        let data: [Source] = contents.filter { source, content in
            let writers: [DockerContainer] = containers.filter {
                $0.mounts.contains { $0.source == source && $0.isWritable }
            }
            let isStatic: Bool = writers.allSatisfy { content.isText && content.modified.description < $0.startedAt }
            return source.isPath && !(content.isSmall && isStatic) && !Self.zonePaths.contains(source.name)
        }.keys.sorted(on: \.name)
        for source in data where !containers.flatMap(\.mounts).contains(where: { $0.source == source && $0.isWritable })
        {
            changes.append(
                "`\(source.name)` is large or has links or private files, so it becomes a volume that `up` does not update"
            )
        }
        var keys: [Source: String] = [:]
        for service in project.services {
            var list: [JSONValue] = []
            let container: DockerContainer? = container(of: service.name)
            let all: [DockerContainer] = containers.filter { $0.service == service.name }
            if Set(all.map { $0.mounts.map(\.source) }).count > 1 {
                obstacles.append(
                    "each replica of `\(service.name)` has its own volumes; scale it to one, or name the volumes")
            }
            let unused: [DockerContainer.Mount] = service.mounts.filter { $0.kind == .bind }.map {
                DockerContainer.Mount(
                    source: Source(name: $0.source ?? ""), target: PathText.clean($0.target), isWritable: !$0.isReadOnly
                )
            }
            for mount in container?.mounts ?? unused where !Self.isNodes(mount.source) {
                let declared: Project.Mount? = service.mounts.first { PathText.clean($0.target) == mount.target }
                var entry: [String: JSONValue] = [
                    "type": "volume", "target": .text(mount.target), "read_only": .bool(!mount.isWritable),
                ]
                if Self.serverPaths.contains(mount.source.name)
                    || !["f", "d", nil].contains(contents[mount.source]?.kind)
                {
                    obstacles.append(
                        "service `\(service.name)` mounts `\(mount.source.name)`, which is a part of the server; remove that mount"
                    )
                } else if mount.source.isPath, declared == nil {
                    // Secrets, configs and `volumes_from` are bind mounts too.
                    guard !files.contains(mount.source.name), service["volumes_from"] == nil else { continue }
                    obstacles.append(
                        "the files no longer mount `\(mount.target)` in `\(service.name)`; run `docker compose up -d` first"
                    )
                } else if let volume = project.volumes.first(where: {
                    declared?.kind == .volume && $0.name == declared?.source
                }),
                    !(volume.driverOptions["o"] ?? "").containsBytes("bind")
                {
                    if volume.isExternal {
                        set("external", false, of: volume.name, in: "volumes")
                        set("name", .text(volume.realName), of: volume.name, in: "volumes")
                    }
                    add(mount.source, service.name, mount.target)
                } else if let root = mount.source.isPath
                    ? data.first(where: { mount.source.name.isInside($0.name) }) : mount.source
                {
                    let name: String =
                        root.isPath
                        ? PathText.name(of: root.name) : "\(service.name)-\(PathText.name(of: mount.target))"
                    let key: String =
                        keys[root]
                        ?? ObjectName.make(
                            name, besides: Set(keys.values).union(here.volumes.map { ObjectName.make($0.name) }))
                    let subpath: String =
                        contents[root]?.kind == "f" ? PathText.name(of: root.name) : mount.source.name.below(root.name)
                    (keys[root], entries["volumes", default: [:]][key], entry["source"]) = (key, [:], .text(key))
                    if !subpath.isEmpty { entry["volume"] = ["subpath": .text(subpath)] }
                    list.append(.object(entry))
                    add(root, service.name, mount.target)
                } else {
                    if container != nil { files.append(mount.source.name) }
                    let own: Project.Mount? = here.services.first { $0.name == service.name }?.mounts.first {
                        $0.target == declared?.target
                    }
                    (entry["type"], entry["source"]) = ("bind", .text(folder.relative(mount.source.name)))
                    if own?.source.map(PathText.clean) != folder.local(mount.source.name) {
                        list.append(.object(entry))
                    }
                }
            }
            if !list.isEmpty { set("volumes", .array(list), of: service.name) }
        }
    }

    private mutating func add(_ source: Source, _ service: String, _ target: String) {
        if !copies.contains(where: { $0.source == source }) {
            copies.append(Copy(source: source, service: service, target: target))
        }
    }

    /// The service that publishes a web port to the world, with the container's port.
    func front(_ published: String) -> (service: String, port: UInt16?)? {
        for service in project.services {
            let port = container(of: service.name)?.ports.first {
                $0.published == published && $0.port.hasSuffix("tcp") && !$0.address.hasPrefix("127.")
            }
            if let port { return (service.name, UInt16(port.port.dropLast(4))) }
        }
        return nil
    }

    /// - Parameter domains: those that the user has named.
    /// - Parameter hasProxy: the cluster's proxy needs the web ports.
    /// - Parameter fallback: the app's name below the cluster domain.
    /// - Returns: the domains that are routed to the service of port 80.
    mutating func addPorts(domains: [String], hasProxy: Bool, fallback: String?) -> [String] {
        let (http, https) = (front("80"), front("443"))
        let isRouted: Bool = (hasProxy || !domains.isEmpty) && (http != nil || https != nil)
        var routed: [String] = []
        if isRouted, let http {
            routed = Set(
                domains + project.services.flatMap(\.proxiedAddresses).map { String($0.address.prefix { $0 != "/" }) }
            ).sorted()
            if routed.isEmpty, project.services.allSatisfy({ $0.extensions[RouteMapping.key]?["routes"] == nil }) {
                routed = fallback.map { [$0] } ?? []
                let text: String =
                    "port 80 becomes a route, which serves only its own domain; name the domains of the site with --domain"
                if fallback == nil { obstacles.append(text) } else { changes.append(text) }
            }
            route(routed.map { ($0, http.port) }, to: http.service)
            if https != nil {
                changes.append("port 443 is not published; the cluster serves HTTPS, and sends the requests to port 80")
            }
        } else if isRouted {
            obstacles.append("the cluster's proxy needs port 443; publish the site's HTTP port as port 80 too")
        } else if http != nil {
            changes.append("port 80 stays a published port; with --domain it becomes a route with HTTPS")
        }
        for service in project.services {
            if http == nil, https == nil { route(service.proxiedAddresses, to: service.name) }
            guard let ports = container(of: service.name)?.ports else { continue }
            let kept = ports.filter { !isRouted || !["80", "443"].contains($0.published) }
            let written: Set<String> = Set(service.ports.map { $0.published.map { "\($0.lowerBound)" } ?? "" })
            guard kept.count < ports.count || written != Set(ports.map(\.published)) else { continue }
            let texts: [String] = kept.map { port in
                let address: String =
                    port.address.contains(":") ? "[\(port.address)]:" : port.address.isEmpty ? "" : "\(port.address):"
                return address + (address.isEmpty && port.published.isEmpty ? "" : "\(port.published):") + port.port
            }
            set("ports!", .array(texts.map { .text($0) }), of: service.name)
        }
        return routed
    }

    private mutating func route(_ addresses: [(address: String, port: UInt16?)], to service: String) {
        guard !addresses.isEmpty else { return }
        // An override file would replace the whole key.
        if let own = project.services.first(where: { $0.name == service })?.extensions[RouteMapping.key] {
            if own["routes"] == nil { obstacles.append("add the routes of `\(service)` to its `x-hivemind` key") }
            return
        }
        var routes: [String: JSONValue] = [:]
        for (address, port) in addresses {
            routes[address] = port.map { ["domain": .text(address), "port": .integer(Int64($0))] } ?? .text(address)
        }
        set(RouteMapping.key, ["routes": .array(JSONValue.object(routes).members.map(\.value))], of: service)
    }

    /// Finds what the project shares with the server's other running containers.
    mutating func addNeighbours(_ others: [DockerContainer]) {
        let own: [DockerContainer.Mount] = containers.flatMap(\.mounts).filter { mount in
            copies.contains { $0.source == mount.source }
        }
        let networks: Set<String> = Set(containers.flatMap(\.networks)).subtracting(["bridge", "host", "none"])
        for other in others where other.text("Config", "Image") != CopyTools.image {
            let shared: DockerContainer.Mount? = other.mounts.first { theirs in
                theirs.isWritable && own.contains { theirs.source.name.isInside($0.source.name) }
            }
            if other.project == project.name {
                obstacles.append("`docker compose run` is running container `\(other.name)`; wait until it has ended")
            } else if let shared {
                obstacles.append(
                    "container `\(other.name)` also writes to `\(shared.source.name)`; stop it, or add it to the project"
                )
            } else if let network = other.networks.first(where: networks.contains) {
                changes.append(
                    "the app cannot reach container `\(other.name)` of network `\(network)` until that has moved too")
            }
        }
    }

    /// The containers in the order of `depends_on`.
    var waves: [[DockerContainer]] {
        var depths: [String: Int] = [:]
        for _ in project.services {
            for service in project.services {
                depths[service.name] = service.dependencies.map { 1 + (depths[$0.service] ?? 0) }.max() ?? 0
            }
        }
        return Dictionary(grouping: containers) { depths[$0.service] ?? 0 }.sorted(on: \.key).map(\.value)
    }
}
