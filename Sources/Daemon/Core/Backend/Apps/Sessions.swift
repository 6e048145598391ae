// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
internal import Orchestrator
internal import Replication
internal import Sessions
internal import Store
internal import VolumeData
internal import Workers

/// Two-way streams into running tasks, on whichever node they are.
extension NodeBackend {
    /// Opens a two-way stream into a running task.
    /// - Throws: `notFound`, `conflict` for a task that does not run, `invalidSpec` for a program that cannot be run there.
    package func openSession(_ purpose: SessionPurpose, in id: TaskID, sparse: Bool? = nil) async throws
        -> any ContainerSession
    {
        let (task, nodes, meta) = try await state.read { (try $0.task(id.pod), try $0.nodes(), try $0.meta()) }
        guard let task, (id.memberIndex ?? -1) < task.spec.otherContainers.count else {
            throw Problem(.notFound, "no task `\(id)`", hint: "run `hivemind ps --all` to list the tasks")
        }
        // Whoever attaches may come when it has ended already: its output waits.
        let isLate = purpose == .attach && [.stopping, .stopped, .failed].contains(task.status.state)
        // Only its node knows the process of a pod's member.
        let member = id.memberIndex == nil ? nil : ContainerID(task: id, attempt: 0)
        guard isLate || member != nil || task.status.state == .running,
            let container = member ?? task.status.container,
            let pid = task.status.pid ?? (isLate || member != nil ? 0 : nil)
        else {
            throw Problem(
                .conflict,
                "task `\(id)` of app `\(task.app.name)` is not running: its state is "
                    + "\(task.status.state.rawValue)",
                hint: "run `hivemind why task \(id)` to see the cause")
        }
        switch purpose {
        case .run, .readFiles, .writeFiles: CPUShare.countProcessStart()
        case .attach, .join, .port: break
        }
        var spec = SessionSpec(container: container, pid: pid, address: task.address, purpose: purpose)
        spec.sparse = sparse
        if task.node == identity.id {
            do {
                return try await Worker.$share.withValue(task.app.namespace) { try await effects.runtime.open(spec) }
            } catch { throw problem(for: error, absent: .notFound) }
        }
        guard let node = nodes.first(where: { $0.id == task.node }) else {
            throw Problem(.notFound, "the node of task `\(id)` of app `\(task.app.name)` was removed from the cluster")
        }
        guard meta.level >= .level5 else { throw LevelPlan.gap(to: .level5, meta, nodes).problem }
        return try await remote(SessionCall.openSession(spec), on: node, of: "task `\(id)` of app `\(task.app.name)`")
    }

    func remote<Call: NodeCall>(_ opening: Call, on node: NodeRow, of subject: String) async throws
        -> RemoteSession where Call.Answer: SessionAnswer
    {
        do { return try await RemoteSession(opening, on: node, calls) } catch let error as PeerError {
            throw Problem(
                .runtimeUnavailable, "node `\(node.name)`, which has \(subject), is not responding: \(error.message)",
                hint: "run `hivemind node ls` to check the nodes"
            ).because(error)
        }
    }

    /// All files of a volume as a tar stream, or one that takes their place once all of it has come.
    /// - Returns: also the name of its node.
    /// - Throws: `notFound`; `conflict` for writing while a task mounts it.
    /// - Parameter freeze: for reading; see `VolumeBackupOrder.freeze`.
    package func openVolume(_ key: ObjectKey, _ purpose: FilePurpose, freeze: Bool? = nil) async throws -> (
        any ContainerSession, node: String
    ) {
        let node = try await volumeHome(key)
        if purpose == .write { try await state.read { try $0.checkUnused(key) } }
        // An older node reads the files as they are, and the client notes that.
        if purpose == .read, try await state.read({ try $0.meta().level }) >= .level7 || node.id == identity.id {
            return (try await open(.stream(key, freeze: freeze), of: key, on: node, BucketUse()), node.name)
        }
        if node.id == identity.id {
            do { return (try await nodeVolumes.openVolume(key, purpose), node.name) } catch {
                throw problem(for: error)
            }
        }
        return (try await remote(VolumeCall.openVolume(key, purpose), on: node, of: "volume `\(key)`"), node.name)
    }

    /// The node that has a volume.
    /// - Throws: also when that is another one that would not know what it is asked.
    func volumeHome(_ key: ObjectKey) async throws -> NodeRow {
        let (volume, nodes, meta) = try await state.read { (try $0.volume(key), try $0.nodes(), try $0.meta()) }
        guard let volume, !volume.deleting else {
            throw Problem(.notFound, "no volume `\(key)`", hint: "run `hivemind volume ls` to list the volumes")
        }
        try await state.read { try Self.refuseLost(key, in: $0) }
        // One that no task has used yet is here when there is no other node.
        guard let home = volume.node ?? (nodes.count == 1 ? identity.id : nil) else {
            throw Problem(
                .conflict, "volume `\(key)` is not on a node yet: no task has used it",
                hint: "start the app that uses the volume first")
        }
        guard let node = nodes.first(where: { $0.id == home }) else {
            throw Problem(.notFound, "the node of volume `\(key)` was removed from the cluster")
        }
        guard home == identity.id || meta.level >= .level5 else {
            throw LevelPlan.gap(to: .level5, meta, nodes).problem
        }
        return node
    }
}
