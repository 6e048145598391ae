// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import BaseText
internal import DaemonSupport
internal import DockerReading
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import NodeAgent
internal import Replication
internal import Store
internal import Synchronization

/// Answers `POST /containers/create`. A failure removes the volumes that were created.
final class ContainerCreation: Sendable {
    private let catalog: ContainerCatalog
    private let socketPath: String?
    /// Rotates, so that concurrent requests choose different ports.
    private let portCursor: Atomic<Int> = Atomic(Int.random(in: 0..<2768))

    init(_ catalog: ContainerCatalog, socketPath: String?) {
        self.catalog = catalog
        self.socketPath = socketPath
    }

    private var backend: NodeBackend { catalog.backend }

    func create(_ request: DockerRequest) async throws -> DockerReply {
        let config: RequestFields = RequestFields(try await request.json())
        guard let imageName = try config.text("Image") else { throw config.invalid("Image", "the name of an image") }
        let image: DockerImage = try await DockerImages(catalog).find(imageName, request)
        let snapshot: ContainerSnapshot = try await catalog.snapshot()
        let task: TaskID = TaskID(newID())
        let name: String = try ContainerName.checked(
            request.query("name") ?? ContainerName.generated(image: image.reference, task: task), in: request.namespace,
            snapshot)
        var draft: ContainerDraft = try ContainerDraft(
            config, image: image.config, reference: image.reference,
            own: StandaloneSpec(task: task, node: backend.identity.id, name: name))
        try Self.checkPlatform(request.query("platform"))
        try Self.checkProject(draft.spec.labels, in: request.namespace, snapshot)
        draft.notes += ComposeExtensions.warnings(for: draft.spec.labels, request.caller)
        draft.own.annotation = JSONValue.object(draft.annotation).jsonText
        do {
            try await join(&draft, request, snapshot)
            try completeMounts(&draft, request, snapshot)
        } catch let error as DockerError where error.status == 404 {
            // After a 404, the docker CLI assumes that the image is missing and pulls it.
            throw DockerError(400, error.message)
        }
        var spec: ServiceSpec = draft.spec
        (spec.options, spec.standalone, spec.mounts) = (draft.options, draft.own, draft.mounts.map(\.spec))
        let level: FeatureLevel = try await backend.state.read { try $0.meta().level }
        if level < .level9, !spec.storesLogs {
            spec.options?.logSize = nil
            draft.notes.append("the log driver `none` has no effect until all nodes run version 0.6.0")
        }
        (spec.imageDigest, spec.imageOwner) = (image.id, image.owners[image.reference])
        spec.ports = try await choose(draft.ports)
        spec.name = try await ContainerName.app(for: name, task: task, in: request.namespace, backend)
        try await request.audited("create", .app, ObjectKey(namespace: request.namespace, name: spec.name)) {
            try await store(spec, draft.mounts, request, snapshot)
        }
        return .json(["Id": .text(DockerID.of(task.raw)), "Warnings": .texts(draft.warnings)], status: 201)
    }

    /// Compose and Watchtower would stop a deployed replica to replace it, and then fail to remove it.
    private static func checkProject(_ labels: [String: String], in namespace: String, _ snapshot: ContainerSnapshot)
        throws
    {
        let keys: [String] = ["com.docker.compose.project", "com.docker.compose.service"]
        guard labels[keys[0]] != nil, labels["com.docker.compose.oneoff"] == "False" else { return }
        for other in snapshot.containers where !other.isStandalone && other.namespace == namespace {
            guard keys.allSatisfy({ other.labels[$0] == labels[$0] }) else { continue }
            throw DockerError(
                409,
                "this project is deployed as app `\(other.app)`; update it with `hivemind up`, or use another project name"
            )
        }
    }

    private static func checkPlatform(_ text: String?) throws {
        guard let text else { return }
        let parts: [String] = text.split(separator: "/").filter { $0 != "linux" }.map(String.init)
        guard let wanted = parts.first, "linux/" + NodePlatform.architecture(named: wanted) != NodePlatform.own else {
            return
        }
        throw DockerError(400, "this node cannot run the platform \(Validation.shown(text))")
    }

    private func store(
        _ draft: ServiceSpec, _ mounts: [MountDraft], _ request: DockerRequest, _ snapshot: ContainerSnapshot
    ) async throws {
        let key: ObjectKey = ObjectKey(namespace: request.namespace, name: draft.name)
        // Before the paths are checked, so that a caller who may not mount them learns nothing about the node.
        try Authorization.judge(request.caller, AppSpec(key: key, services: [draft]))
        if try await ImageChoice(backend).safePolicy(.missing, for: draft) == .always {
            throw DockerError(
                403,
                "a limited token may have stored image `\(draft.image)`, and the container has access to its node; "
                    + "name the image by its digest")
        }
        var deploy: PutAppRequest = PutAppRequest(services: [draft])
        deploy.pull = [key.name: .never]
        var missing: [String] = []
        for case .hostPath(let path, let creates) in mounts.map(\.preparation)
        where !pathExists(path) {
            guard creates else { throw DockerError(400, "bind source path does not exist: \(path)") }
            missing.append(path)
        }
        let volumes: DockerVolumes = DockerVolumes(catalog)
        var created: [DockerVolume] = []
        do {
            var anonymous: [String] = []
            for (index, mount) in mounts.enumerated() {
                guard case .volume(let name, let labels) = mount.preparation else { continue }
                let volume: DockerVolume = try await volumes.ensure(name, labels: labels, request)
                guard volume.key.namespace == key.namespace else {
                    throw DockerError(400, "volume `\(volume.key)` belongs to another namespace")
                }
                if snapshot.volumes[volume.key] == nil { created.append(volume) }
                if name == nil { anonymous.append(volume.key.name) }
                deploy.services[0].mounts[index].source = .volume(volume.key.name)
            }
            if !anonymous.isEmpty { deploy.services[0].standalone?.anonymousVolumes = anonymous }
            // A second lookup of the image would ask every node, and might find another one than the client has seen. A
            // limited caller needs it, because it decides whether the image is the namespace's own or the cluster's.
            let options: Deployer.Options = Deployer.Options(
                condition: .absent, choosesImages: request.caller.namespace != nil)
            _ = try await Deployer(backend).apply(deploy, for: key, options)
        } catch {
            // The client needs the first error. A volume that another container has mounted meanwhile stays.
            for volume in created { try? await volumes.remove(volume, request) }
            guard error.hasCode(.preconditionFailed) else { throw error }
            throw DockerError(
                409, "Conflict. The container name \"/\(draft.standalone?.name ?? "")\" is already in use")
        }
        for path in missing {
            // If this fails, the start reports the missing path.
            try? FileManager.default.createDirectory(
                atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o755])
        }
    }

    /// Adds the volumes of other containers and of the image, and replaces a mount of the Docker socket by a limited socket.
    private func completeMounts(_ draft: inout ContainerDraft, _ request: DockerRequest, _ snapshot: ContainerSnapshot)
        throws
    {
        var further: [MountDraft] = []
        for entry in try draft.host.texts("VolumesFrom")?.prefix(101) ?? [] {
            let (name, mode) = entry.halves(at: ":")
            for var mount in try neighbour(name, request, snapshot).spec.mounts {
                if case .tmpfs = mount.source { continue }
                mount.readOnly = mount.readOnly || mode == "ro"
                further.append(MountDraft(spec: mount))
            }
        }
        let declared: [String] =
            try draft.config.map("Volumes").keys + Array((draft.image["Volumes"]?.members ?? [:]).keys)
        further += declared.sorted().map { MountDraft.volume(nil, at: $0) }
        var targets: Set<String> = Set(draft.mounts.map(\.spec.target))
        draft.mounts += further.filter { targets.insert($0.spec.target).inserted }
        for (index, mount) in draft.mounts.enumerated() {
            guard case .volume(let name?, _) = mount.preparation else { continue }
            let key: ObjectKey = ObjectKey(namespace: request.namespace, name: DockerVolume.storedName(name))
            guard let directory = snapshot.volumes[key]?.directory else { continue }
            draft.mounts[index].bind(directory)
            draft.own["BoundVolumes", mount.spec.target] = .text(key.name)
        }
        let sockets: [Int] = draft.mounts.indices.filter { index in
            guard case .bind(let path) = draft.mounts[index].spec.source else { return false }
            return path == socketPath || path.hasSuffix("/docker.sock")
        }
        guard let socket = sockets.first else { return }
        guard sockets.count == 1 else { throw DockerError(400, "a container can mount the Docker socket only once") }
        let mount: MountSpec = draft.mounts.remove(at: socket).spec
        try draft.grantSocket(at: mount, in: request.namespace)
    }

    private func neighbour(_ name: String, _ request: DockerRequest, _ snapshot: ContainerSnapshot) throws
        -> DockerContainer
    {
        let other: DockerContainer = try snapshot.find(name, for: request)
        guard other.node == backend.identity.id, other.namespace == request.namespace else {
            throw DockerError(400, "container \(other.name) is on another node or in another namespace")
        }
        return other
    }

    private func join(_ draft: inout ContainerDraft, _ request: DockerRequest, _ snapshot: ContainerSnapshot)
        async throws
    {
        var mode: String = try draft.host.text("NetworkMode") ?? "default"
        if try draft.config.flag("NetworkDisabled") { mode = "none" }
        let networking: RequestFields = try draft.config.object("NetworkingConfig")
        var endpoints: [String: JSONValue] = try networking.map("EndpointsConfig")
        guard endpoints.count <= 50 else { throw networking.invalid("EndpointsConfig", "at most 50 networks") }
        draft.options.network = ContainerNetworkMode(rawValue: mode)
        if case ("container", let name?) = mode.halves(at: ":") {
            guard let host = try neighbour(name, request, snapshot).spec.standalone else {
                throw DockerError(400, "cannot share the network of a deployed app's replica; join its network by name")
            }
            draft.options.networkOf = host.task.raw
        }
        guard draft.options.network == nil, draft.options.networkOf == nil else {
            guard endpoints.keys.allSatisfy({ $0 == mode || $0 == "default" }) else {
                throw DockerError(400, "network mode \(Validation.shown(mode)) cannot be combined with other networks")
            }
            if !draft.ports.isEmpty { draft.notes.append("published ports have no effect in network mode \(mode)") }
            draft.ports = []
            // The other settings, such as aliases, stay unread and get a warning.
            for (name, settings) in endpoints {
                try networking.child(settings, name).skip("NetworkID", "EndpointID", "DNSNames")
            }
            return
        }
        let networks: DockerNetworks = try await DockerNetworks(request, snapshot, backend)
        if mode != "default" || endpoints.isEmpty {
            let first: String = try networks.find(mode).id
            if try !endpoints.keys.contains(where: { try networks.find($0).id == first }) { endpoints[mode] = .null }
        }
        for (name, settings) in endpoints.sorted(on: \.key) {
            try networks.connect(&draft.own, in: request.namespace, to: name, try networking.child(settings, name))
        }
        draft.spec.confined = networks.confines(draft.own, in: request.namespace)
        if let links = try draft.host.texts("Links"), !links.isEmpty {
            // On other networks, Docker also allows a link to a container that does not exist yet.
            for link in links.prefix(51) where mode == "default" || mode == "bridge" {
                _ = try snapshot.find(link.halves(at: ":").0, for: request)
            }
            networks.link(&draft.own, links)
            draft.notes.append("links add DNS names only, and no environment variables")
        }
    }

    /// A chosen port stays the same for all runs of the container.
    private func choose(_ drafts: [PortDraft]) async throws -> [PortSpec] {
        var taken: Set<UInt16> = Set(drafts.filter { $0.range.count == 1 }.map(\.range.lowerBound))
        if drafts.contains(where: { $0.range.count > 1 }) {
            taken.formUnion(try await backend.state.read { try ($0.ports() + $0.hostPorts()).map(\.port.hostPort) })
        }
        var ports: [PortSpec] = []
        for draft in drafts {
            var port: PortSpec = draft.spec
            port.hostPort = draft.range.count == 1 ? draft.range.lowerBound : try await freePort(draft, &taken)
            ports.append(port)
        }
        return ports
    }

    private func freePort(_ draft: PortDraft, _ taken: inout Set<UInt16>) async throws -> UInt16 {
        for _ in 0..<2 * draft.range.count {
            let offset: Int = portCursor.add(1, ordering: .relaxed).newValue % draft.range.count
            let port: PublishedPort = PublishedPort(
                hostPort: draft.range.lowerBound + UInt16(offset), containerPort: draft.spec.containerPort,
                protocol: draft.spec.protocol, hostAddress: draft.spec.hostAddress)
            guard taken.insert(port.hostPort).inserted else { continue }
            if await backend.effects.networking.portsInUse([port]).isEmpty { return port.hostPort }
        }
        throw DockerError(409, "no free host port from \(draft.range.lowerBound) to \(draft.range.upperBound)")
    }
}
