// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Workers

/// The namespaces that a container shares with its node or with another container, as paths on the node.
struct SharedNamespaces: Sendable {
    var ipc: String?
    var pid: String?
    /// They replace the container's own `/dev/shm` and `/dev/mqueue`, by target.
    var directories: [String: String] = [:]
}

extension ContainerdRuntime {
    /// No empty directory of a service can have this name.
    private static let sharedMemoryName: String = "dev.shm"

    func sharedNamespaces(of container: ContainerSpec) async throws -> SharedNamespaces {
        var shared: SharedNamespaces = SharedNamespaces()
        guard let options = container.service.options else { return shared }
        if options.usesHost(.ipc) {
            shared.directories["/dev/shm"] = "/dev/shm"
            if MountTable.read().mount(of: "/dev/mqueue")?.point == "/dev/mqueue" {
                shared.directories["/dev/mqueue"] = "/dev/mqueue"
            }
        } else if options.ipcShareable == true {
            // A mount inside one container cannot be given to another, so the node holds it.
            let memory: EmptyDirectory = EmptyDirectory(
                name: Self.sharedMemoryName, isInMemory: true, sizeBytes: options.shmSize ?? 64 << 20)
            shared.directories["/dev/shm"] = try await Blocking.run { [self] in
                Result { try emptyDirectories.ensure(memory, of: container.task.pod, group: nil, isSticky: true) }
            }.get()
        }
        guard let name = options.ipcOf ?? options.processesOf else { return shared }
        guard let other = container.hostContainer, let task = other.parts?.task,
            let pid = try await runningPID(of: other)
        else {
            throw RuntimeError(.waiting, "`\(name)`, whose \(container.service.sharedPart) it shares, is not running")
        }
        if options.processesOf != nil { shared.pid = "/proc/\(pid)/ns/pid" }
        if options.ipcOf != nil {
            shared.ipc = "/proc/\(pid)/ns/ipc"
            shared.directories["/dev/shm"] = "\(emptyDirectories.root)/\(task.raw)/\(Self.sharedMemoryName)"
        }
        return shared
    }

    /// The kernel accepts any propagation, but it has an effect only if the node's own mount is shared.
    func checkPropagation(of service: ServiceSpec) throws(RuntimeError) {
        for mount in service.mounts where mount.propagation?.isShared == true {
            guard case .bind(let path) = mount.source, let found = MountTable.read().mount(of: path), !found.isShared
            else { continue }
            throw RuntimeError(
                .mountSourceMissing,
                "cannot share the mounts below `\(path)`, because the node's mount `\(found.point)` is not shared",
                hint: "run `mount --make-shared \(found.point)` on the node, or remove the propagation")
        }
    }
}
