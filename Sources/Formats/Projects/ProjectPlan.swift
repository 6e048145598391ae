// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import BaseText
package import Compose
package import FeatureAPI
internal import Idioms
package import Model

/// What a Compose project becomes here: one app, what its services are given, and what was said of each key. Pure.
package struct ProjectPlan: Sendable {
    /// Where it is to run.
    package struct Ground: Sendable {
        /// The cluster is this machine alone: paths of the project are paths of its only node.
        package var isThisMachine: Bool
        package var files: LocalFiles
        /// The project's directory, where it came without what is in it.
        package var absent: String?
        /// The directory of an uploaded archive. A mount outside it is a path of the nodes.
        package var uploaded: String?
        /// Services of the app's present release: what they have on volumes is not to be lost.
        package var present: [ServiceSpec]
        /// Earlier names of the app.
        package var formerNames: [String] = []
        /// The volumes that exist in the app's namespace.
        package var volumes: Set<String> = []
        /// The `ProjectRelease.digest` of each stored config in `ProjectRelease.comparedConfigs`, by name.
        package var configs: [String: String] = [:]
        /// Options that need a higher level are left out with a warning.
        package var level: FeatureLevel = .newest
        package var renewsAnonymousVolumes = false
        package var skipsBuilds: Bool = false
        /// For an upload or a commit, which usually leave out the files of secrets: the cluster's secret stands in.
        var usesStoredSecrets: Bool = false
        /// For an edit of a kept project.
        var deployed: DeployedParts = DeployedParts()
        /// The variables that an edit sets, and those that the user has removed.
        var setVariables: [String: String] = [:]
        var clearedVariables: Set<String> = []

        /// The deployed service of a lone Dockerfile.
        func keptService(_ name: String) -> ServiceSpec? {
            present.first { $0.name == name && $0.isLoneDockerfile }
        }

        /// The folder of a project with environments. They must not share its files, so it counts as another machine's.
        package var sharedFolder: String?

        func mountsDirectly(_ path: String) -> Bool {
            isThisMachine && sharedFolder.map { "\(path)/".hasBytePrefix("\($0)/") } != true
        }

        package init(isThisMachine: Bool, files: LocalFiles, absent: String? = nil, present: [ServiceSpec] = []) {
            self.isThisMachine = isThisMachine
            self.files = files
            self.absent = absent
            self.present = present
        }
    }

    /// What must be there before the app is.
    package struct GivenFile: Hashable, Codable, Sendable {
        package var kind: FileKind
        package var name: String
        package var content: SecretBytes
        /// Other apps may have it, too: what the cluster says there already stays.
        package var isShared: Bool
        /// The path of a bind-mounted file on this machine.
        package var source: String?

        package init(kind: FileKind, name: String, content: SecretBytes, isShared: Bool = false) {
            self.kind = kind
            self.name = name
            self.content = content
            self.isShared = isShared
        }
    }

    /// Another value where another file is mounted under the same name: then the container is made anew.
    static let filesLabel = "hivemind.mounted-files"

    package private(set) var app: String
    package private(set) var services: [ServiceSpec] = []
    package private(set) var files: [GivenFile] = []
    /// Secrets and configs of the project whose content cannot be had now.
    package private(set) var unreadFiles: [GivenFile] = []
    /// Images that are made of the project's own directories.
    package private(set) var builds: [ImageBuild] = []
    /// By service.
    package private(set) var pull: [String: PullPolicy] = [:]
    /// Directories of this machine that are mounted and not there yet.
    package private(set) var directories: [String] = []
    /// Volumes of the project's own, and those it takes from elsewhere.
    package private(set) var volumes: [String] = []
    package private(set) var externalVolumes: [String] = []
    /// The volumes that the file lists under `volumes`.
    private var declaredNames: Set<String> = []
    /// Those that the file names with `name:`, which other projects may share.
    private var chosenNames: Set<String> = []
    private(set) var anonymous: [AnonymousVolume] = []
    private(set) var directoryMounts: [DirectoryMount] = []
    private(set) var binds: [DeployedParts.Bind] = []
    /// Domains that lead to its services.
    package private(set) var routes: [ProjectRoute] = []
    /// In the order of the file.
    package private(set) var findings: [KeyFinding] = []

    package var refused: [KeyFinding] { findings.filter { $0.verdict == .refused } }

    /// For the deploy request; nil for a project without volumes of its own.
    package var volumeClaims: VolumeClaims? {
        guard !volumes.isEmpty else { return nil }
        let derived = volumes.filter { chosenNames.isDisjoint(with: [$0, DatabaseService.baseName(ofVolume: $0)]) }
        return VolumeClaims(
            project: derived, anonymous: derived.filter { isAnonymous($0) && !declaredNames.contains($0) })
    }

    package init(_ project: Project, on ground: Ground) {
        app = ObjectName.make(project.name)
        var names: [String: String] = [:]
        for service in project.services {
            names[service.name] = ObjectName.make(service.name, besides: Set(names.values))
        }
        var sources = FileSources(app: app, project.extensions[RouteMapping.key])
        for (kind, list) in [(FileKind.secret, project.secrets), (.config, project.configs)] {
            for source in list { sources.add(source, kind, ground, &findings) }
        }
        let known = ProjectVolumes(project, app: app, services: names, on: ground)
        (volumes, externalVolumes) = (known.own, known.external)
        declaredNames = Set(project.volumes.map(\.nameHere))
        chosenNames = Set(project.volumes.filter { $0.realName != "\(project.name)_\($0.name)" }.map(\.nameHere))
        findings += known.findings
        let networks = ProjectNetworks(project)
        findings += project.networks.flatMap(ProjectNetworks.findings)
        refuseWhatWouldBeLost(project)
        let containers = Dictionary(
            keepingFirst: project.services.compactMap { service in
                service.containerName.flatMap { own in names[service.name].map { (own, $0) } }
            })
        let middlewares: [String: String] = TraefikLabels.middlewares(of: project)
        var borrowed: [String: BorrowedMounts] = [:]
        for service in project.services {
            var mapping = ServiceMapping(
                service, app: app, project: project.name, names: names, containers: containers, volumes: known,
                sources: sources, borrowed: BorrowedMounts.of(service, in: project, known: &borrowed), ground: ground)
            take(&mapping, of: service, networks)
            let name = names[service.name] ?? ObjectName.make(service.name)
            let publishes: Bool = services.last?.confined != true || services.last?.ports.isEmpty == false
            takeRoutes(
                RouteMapping(
                    service, app: app, name: name, others: names, publishes: publishes, middlewares: middlewares,
                    isEnvironment: project.origin.environment != nil),
                of: service)
        }
        if ground.absent == nil {
            let images: BuildMapping = BuildMapping(project, on: ground)
            builds = images.builds
            findings += images.findings
        }
        takeLinks(of: project.services, names)
        shareNamespaces(of: project.services)
        let automation: AutomationMapping = AutomationMapping(
            project, app: app, services: services, sources: sources, volumes: known.names, level: ground.level)
        services = automation.services
        findings += automation.findings
        takeNodeVolumes(of: project.services)
        // Credentials come first, because their content must fit into the deploy request.
        files = sources.backupCredentials(of: services) + files + sources.used(by: services)
        unreadFiles = sources.unread
        var seen: Set<GivenFile> = []
        files = files.filter { seen.insert($0).inserted }
        MountedFileNames(app: app, directory: project.directory, present: ground.present).apply(to: &files, &services)
        volumes = Set(volumes).sorted()
        directories = Set(directories).sorted()
    }

    /// Whether every node has its own file or directory at this path.
    package static func isNodePath(_ path: String) -> Bool {
        MountMapping.isCommon(path) || path.hasSuffix("/docker.sock")
    }

    /// What has no effect where it stands.
    private mutating func refuseWhatWouldBeLost(_ project: Project) {
        if let extra = project.extensions[RouteMapping.key], extra["routes"] != nil {
            findings.append(
                KeyFinding(
                    .refused, nil, "\(RouteMapping.key).routes",
                    "move the routes into the service that should receive the requests",
                    at: extra.place))
        }
    }

    private mutating func take(
        _ mapping: inout ServiceMapping, of service: Project.Service, _ networks: ProjectNetworks
    ) {
        var spec = mapping.spec()
        networks.place(service, in: &spec)
        let deployed: ServiceSpec? = mapping.mounts.ground.present.first { $0.name == spec.name }
        findings += ProjectNetworks.closePorts(of: service, in: &spec, deployed: deployed)
        let docker = DockerSocketMapping(
            service, mounts: mapping.mounts.dockerSockets)
        docker.apply(to: &spec, present: mapping.mounts.ground.present)
        if !mapping.mounts.fileMarks.isEmpty {
            spec.labels[Self.filesLabel] = StableHash.short(
                mapping.mounts.fileMarks.sorted().joined(separator: "\n"))
        }
        if mapping.mounts.binds.contains(where: { mapping.mounts.ground.deployed.binds[$0] != nil }) {
            spec.labels[Self.filesLabel] = deployed?.labels[Self.filesLabel]
        }
        let variables: [KeyFinding] =
            SecretVariableMapping.apply(service, to: &spec, mapping.sources)
            + UnsetVariableMapping.apply(service, to: &spec)
        let release = ReleaseMapping(service)
        release.apply(to: &spec)
        let database: [KeyFinding] = DatabaseMapping.apply(service, to: &spec, app: app, mapping.mounts)
        if let name = DatabaseService.volume(of: spec),
            !externalVolumes.contains(DatabaseService.baseName(ofVolume: name))
        {
            volumes.append(name)
        }
        services.append(spec)
        // A registry may have a stranger's image under the generated name of a build.
        pull[spec.name] = service.build != nil && service.image == nil ? .never : service.pull
        let found = mapping.findings + docker.findings + variables + database + release.findings
        findings += found
        if !found.contains(where: { $0.verdict == .refused }) {
            // What no key is to blame for alone: a name, a path, two things in one place.
            findings += Validation.faults(of: spec).map { field, fault in
                KeyFinding(.refused, service.name, field, fault, at: service.place(of: field))
            }
        }
        files += mapping.mounts.files
        directories += mapping.mounts.directories
        volumes += mapping.mounts.volumes
        anonymous += mapping.mounts.anonymous
        directoryMounts += mapping.mounts.directoryMounts
        binds += mapping.mounts.binds
    }

    /// Replaces a service by one of `oldForms`.
    package mutating func keep(oldForm old: ServiceSpec, of present: [ServiceSpec]) {
        for mount in oldMounts(of: old.name, in: present) {
            for (index, finding) in findings.enumerated()
            where finding.key == "volumes[\(mount.target)]" && finding.service.map({ ObjectName.make($0) }) == old.name
            {
                findings[index].message = mount.oldFormMessage
            }
        }
        services = services.map { $0.name == old.name ? old : $0 }
    }

    private mutating func takeRoutes(_ web: RouteMapping, of service: Project.Service) {
        findings += web.findings
        for route in web.routes where routes.contains(where: { $0.address == route.address }) {
            findings.append(
                KeyFinding(
                    .refused, service.name, RouteMapping.key, "`\(route.address)` is already routed to another service",
                    at: service.place(of: RouteMapping.key)))
        }
        routes += web.routes
        guard !web.routes.isEmpty, let index = services.indices.last else { return }
        services[index].routes = web.routes.map { DeclaredRoute(address: $0.address.description, spec: $0.spec) }
            .sorted(on: \.address)
    }

    /// Only a service whose IPC namespace is in use becomes shareable, so that `ipc: shareable` alone changes nothing.
    private mutating func shareNamespaces(of given: [Project.Service]) {
        for (service, guest) in zip(given, services) {
            guard let name = guest.options?.hostService, let host = services.firstIndex(where: { $0.name == name })
            else { continue }
            if guest.options?.networkOf == nil, let other = services[host].options?.hostService {
                let key: String = guest.options?.ipcOf == nil ? "pid" : "ipc"
                let message: String =
                    "`\(name)` itself shares a namespace of `\(other)`; name `\(other)` in both services"
                findings.append(KeyFinding(.refused, service.name, key, message, at: service.place(of: key)))
            }
            guard guest.options?.ipcOf != nil else { continue }
            services[host].options = services[host].options ?? ContainerOptions()
            services[host].options?.ipcShareable = true
        }
    }

    /// In Docker only one service sees the alias of a link. Here the whole app does, so an alias can have only one meaning.
    private mutating func takeLinks(of given: [Project.Service], _ names: [String: String]) {
        for service in given {
            for link in service.links {
                let parts: [String] = link.split(separator: ":", maxSplits: 1).map(String.init)
                guard parts.count == 2, let index = services.firstIndex(where: { $0.name == names[parts[0]] })
                else { continue }
                let alias: String = parts[1].lowercased()
                let holder: ServiceSpec? = services.first {
                    $0.name != services[index].name && ($0.name == alias || $0.aliases?.contains(alias) == true)
                }
                if holder == nil, ObjectName.isAlias(alias) {
                    services[index].aliases = Set((services[index].aliases ?? []) + [alias]).sorted()
                    continue
                }
                let fault: String = holder.map { "already resolves to `\($0.name)`" } ?? "is not a valid DNS name"
                findings.append(
                    KeyFinding(
                        .changed, service.name, "links",
                        "\(Validation.shown(alias)) \(fault); connect to `\(parts[0])` instead",
                        at: service.place(of: "links")))
            }
        }
    }

    /// A global service gets its volumes on each node, as in Swarm. One that needs a volume of a single node runs once, as in
    /// Docker Compose.
    private mutating func takeNodeVolumes(of given: [Project.Service]) {
        func mounted(_ spec: ServiceSpec) -> [String] { spec.mounts.compactMap { spec.volume(at: $0.target) } }
        func pinned() -> (index: Int, volume: String)? {
            let single: Set<String> = Set(services.filter { !$0.isGlobal }.flatMap(mounted))
                .union(externalVolumes.filter { !ReplicaVolumes.isOwn($0) })
            for index in services.indices where services[index].isGlobal {
                if let name = mounted(services[index]).first(where: single.contains) { return (index, name) }
            }
            return nil
        }
        while let (index, volume) = pinned() {
            services[index].mode = nil
            findings.append(
                KeyFinding(
                    .changed, given[index].name, "deploy.mode",
                    "the service runs only on the node of volume `\(volume)`, which is external or shared with a service "
                        + "that is not global", at: given[index].place(of: "deploy")))
        }
        for index in services.indices where services[index].isGlobal {
            services[index].useNodeVolumes()
            volumes += mounted(services[index]).filter { !externalVolumes.contains($0) }
        }
    }

    /// The keys of the secrets, configs and volumes that these services use, as findings have them.
    private static func resourceKeys(of services: [Project.Service]) -> Set<String> {
        var keys: Set<String> = []
        for service in services {
            keys.formUnion(service.secrets.map { "secrets.\($0.source)" })
            keys.formUnion(service.configs.map { "configs.\($0.source)" })
            keys.formUnion(service.mounts.compactMap(\.source).map { "volumes.\($0)" })
        }
        return keys
    }

    /// Some of its services, and what has to be there for them.
    /// - Parameters:
    ///   - chosen: as they are called in the file.
    ///   - replicas: of those that are to have another number than the file says.
    package func part(_ chosen: Set<String>, of project: Project, replicas: [String: Int]) -> ProjectPlan {
        var part = self
        let mine = zip(project.services, services).filter { chosen.contains($0.0.name) }.map { given, spec in
            var spec = spec
            if let count = replicas[given.name] { spec.replicas = count }
            return spec
        }
        part.services = mine
        guard mine.count < services.count else { return part }
        let names = Set(mine.map(\.name)), images = Set(mine.map(\.image))
        let sources = mine.flatMap(\.mounts).map(\.source)
        part.files.removeAll { file in
            !file.opensBackups(of: mine) && !mine.contains { $0[file.kind].contains { $0.name == file.name } }
        }
        part.builds = BuildMapping.needed(for: images, among: builds)
        part.directories.removeAll { !sources.contains(.bind($0)) }
        part.externalVolumes.removeAll { !sources.contains(.volume($0)) }
        part.routes.removeAll { $0.spec.service.map { !names.contains($0) } ?? false }
        part.findings.removeAll { $0.service.map { !chosen.contains($0) } ?? false }
        let unused: Set<String> = Self.resourceKeys(of: project.services)
            .subtracting(Self.resourceKeys(of: project.services.filter { chosen.contains($0.name) }))
        part.findings.removeAll { finding in
            finding.service == nil
                && unused.contains { [$0, "\($0).driver", "\($0).driver_opts"].contains(finding.key) }
        }
        return part
    }
}
