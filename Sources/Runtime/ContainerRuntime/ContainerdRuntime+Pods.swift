// SPDX-License-Identifier: Apache-2.0
internal import Idioms
internal import Model
internal import Workers

/// The mounts that pods add to a container, and the containers of a pod as one task.
extension ContainerdRuntime {
    /// Adds the container's empty directories to its mounts, and replaces each mount with a subpath by that subpath.
    /// Call `SubPathMount.detachAll` afterwards, also when it throws.
    func withPodMounts(_ given: ContainerSpec, image: ImageConfig) async throws -> ContainerSpec {
        let entries = given.service.mounts.filter { $0.emptyDirectory != nil || $0.hasSubPath }
        guard !entries.isEmpty else { return given }
        let lines = try OCISpec(
            container: given, image: image, host: host, filesDirectory: "", node: configuration.nodeName
        )
        .environment()
        return try await Blocking.run { [self] in Result { try addPodMounts(entries, to: given, environment: lines) } }
            .get()
    }

    private func addPodMounts(
        _ entries: [MountSpec], to given: ContainerSpec, environment: [String]
    ) throws -> ContainerSpec {
        var container = given
        for (number, entry) in entries.enumerated() {
            if let directory = entry.emptyDirectory {
                let path =
                    try BuildCache.ensure(directory, of: given, in: configuration.dataDirectory)
                    ?? emptyDirectories.ensure(directory, of: given.task.pod, group: given.service.pod?.fileGroup)
                container.mounts.append(
                    ContainerMount(kind: .bind(source: path), target: entry.target, readOnly: entry.readOnly))
            }
            guard let path = try Self.subPath(of: entry, environment: environment),
                let index = container.mounts.firstIndex(where: { $0.target == entry.target }),
                case .bind(let volume) = container.mounts[index].kind
            else { continue }
            let point = "\(files.directory(given.id))/\(SubPathMount.prefix)\(number)"
            let isNew = try SubPathMount.mount(path, of: volume, on: point, label: entry.subPathExpression ?? path)
            container.mounts[index].kind = .bind(source: point)
            // A new directory of a volume starts like a new volume, so that the container's user can write to it.
            if case .volume = entry.source { container.mounts[index].seedsFromImage = isNew && entry.noCopy != true }
        }
        return container
    }

    /// - Parameter environment: `NAME=value` of each variable.
    static func subPath(of mount: MountSpec, environment: [String]) throws(RuntimeError) -> String? {
        guard let expression = mount.subPathExpression else { return mount.subPath }
        var variables: [String: String] = [:]
        for line in environment {
            let parts = line.utf8.parts(between: UInt8(ascii: "="), maxSplits: 1)
            guard parts.count == 2 else { continue }
            variables[String(utf8: parts[0])] = String(utf8: parts[1])
        }
        // The value may hold a secret, so only the expression is quoted.
        let name = "subpath \(Validation.shown(expression))"
        guard let path = SubPath.expanded(expression, with: variables) else {
            throw RuntimeError(
                .mountSourceMissing, "\(name) uses an environment variable that is missing or empty",
                hint: "set the variable for this container")
        }
        if let fault = SubPath.fault(path) { throw RuntimeError(.mountSourceMissing, "the value of \(name) \(fault)") }
        return path
    }

    /// Gives the writable volumes among `mounts` to the pod's file group. Paths of the node and NFS exports keep their owners.
    func giveVolumes(_ mounts: [ContainerMount], toGroupOf service: ServiceSpec) async throws {
        guard let group = service.pod?.fileGroup else { return }
        for mount in mounts where !mount.readOnly {
            guard case .volume? = service.mounts.first(where: { $0.target == mount.target })?.source,
                case .bind(let path) = mount.kind
            else { continue }
            try await Blocking.runLong { Result { try VolumeGroup.give(path, to: group) } }.get()
        }
    }

    /// The cluster does not know the container and process of a pod's member, so they are looked up here.
    func located(_ session: SessionSpec) async throws -> SessionSpec {
        guard let task = session.container.parts?.task, task.memberIndex != nil else { return session }
        for container in try await containers() where container.task == task {
            guard case .running(let pid) = container.state else { continue }
            return SessionSpec(container: container.id, pid: pid, address: session.address, purpose: session.purpose)
        }
        throw RuntimeError(
            .mountSourceMissing, "the selected container of task `\(task.pod)` is not running",
            hint: "find the cause: hivemind why task \(task.pod)")
    }
}

extension MountSpec {
    fileprivate var hasSubPath: Bool { subPath != nil || subPathExpression != nil }
}
