// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import ClusterMembership
internal import ContainerRuntime
internal import Findings
internal import Logging
internal import Model
internal import Secrets
internal import Store
internal import TaskInspection
internal import Volumes

extension NodeObserver {
    func observeContainers(_ tasks: [TaskRow]) async -> ContainerObservation {
        guard let runtime = backend.effects.runtime as? ContainerdRuntime else { return ContainerObservation() }
        return await withTaskGroup(of: (TaskID, InspectedTask?).self) { group in
            for task in tasks {
                group.addTask { (task.id, await self.inspect(task, with: runtime)) }
            }
            var observation = ContainerObservation()
            for await (id, inspected) in group { observation.tasks[id] = inspected }
            return observation
        }
    }

    /// Also looks at the files and programs that the task's last errors name.
    private func inspect(_ task: TaskRow, with runtime: ContainerdRuntime) async -> InspectedTask? {
        let spec: ServiceSpec = task.ownSpec.mainContainer
        let container = ContainerSpec(
            id: task.status.container ?? ContainerID(task.id.raw), task: task.id, attempt: 0, service: spec,
            app: task.app, mounts: spec.mounts.compactMap { source(of: $0, in: task.app.namespace) },
            networkNamespace: nil, address: nil, nameServers: [], hostname: spec.name)
        var lines: [TaskLogLine] = []
        do {
            let filter = await backend.seal.filter(for: task.id)
            lines = try await ObservationCall.shortLines(
                of: runtime.logs(TaskLogQuery(task: task.id, tail: 40)), filter)
        } catch {
            // The counters and the mounts are as true without it.
            backend.log.debug("cannot read the log of a task", metadata: ["task": "\(task.id)", "error": "\(error)"])
        }
        let names: (files: [String], programs: [String]) = LoggedError.names(in: lines)
        do {
            return try await runtime.inspect(
                container, pid: task.status.pid, isFailing: !task.status.ready || task.status.restarts > 0,
                files: names.files, programs: names.programs)
        } catch {
            // As while its image is being pulled.
            backend.log.debug("cannot inspect a task", metadata: ["task": "\(task.id)", "error": "\(error)"])
            return nil
        }
    }

    private func source(of mount: MountSpec, in namespace: String) -> ContainerMount? {
        guard mount.subPath == nil, mount.subPathExpression == nil else { return nil }
        let path: String? =
            switch mount.source {
            case .bind(let path): path
            case .volume(let name):
                // The node's driver tells the path only when it may also create the volume.
                LocalVolumes(directory: "\(backend.membership.dataDirectory)/volumes").dataPath(
                    ObjectKey(namespace: namespace, name: name))
            case .tmpfs, .nfs, .emptyDirectory: nil
            }
        return path.map { ContainerMount(kind: .bind(source: $0), target: mount.target, readOnly: mount.readOnly) }
    }
}
