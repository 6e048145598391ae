// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import FeatureAPI
internal import Model
internal import ProjectDeploys
internal import Replication
internal import Store
internal import VolumeData

/// Finds the host directories that the cluster's backups should include.
struct HostPathSurvey: Sendable {
    let backend: NodeBackend

    init(_ backend: NodeBackend) { self.backend = backend }

    /// The host paths that apps and schedules write to, and those of projects. It works while nodes are down, but then knows less.
    /// - Parameter namespace: nil for all.
    func hostPaths(namespace: String? = nil) async throws -> [HostPath] {
        var (plan, nodes) = try await backend.state.read {
            (try HostPathPlan($0, namespace: namespace), try $0.nodes())
        }
        guard !plan.uses.isEmpty else { return [] }
        for app in Set(plan.uses.filter { $0.project == nil }.map(\.app)) {
            let project: String?
            do { project = try await KeptProjects(backend: backend).projectDirectory(of: app) } catch {
                try Task.checkCancellation()
                // Its paths are then named as left out, unless they have backups already. `busy` means that no voter responds.
                if (error as? Problem)?.code == .busy { break } else { continue }
            }
            for index in plan.uses.indices where plan.uses[index].app == app { plan.uses[index].project = project }
        }
        let uses = plan.uses.filter {
            $0.project.map($0.path.isWithin) == true || $0.isWritten && !$0.path.isSystemPath
                || plan.earlier[$0.path] != nil
        }
        let named = Set(uses.flatMap(\.nodes) + plan.earlier.values.compactMap(\.self))
        // The directory of a stopped app may be on any node.
        let asksAll = uses.contains { $0.nodes.isEmpty }
        nodes.removeAll { $0.liveness == .down || !asksAll && !named.contains($0.name) }
        let call = ClusterBackupCall.inspectHostPaths(uses.map(\.path))
        for (node, result) in await backend.calls.answers(to: call, of: nodes, deadline: .seconds(3)) {
            guard case .success(let answer) = result else { continue }
            plan.facts[node.name] = answer.hostPaths.map { Dictionary($0.map { ($0.path, $0) }) { $1 } }
            plan.dataDirectories[node.name] = answer.dataDirectory
        }
        return plan.paths
    }
}

extension HostPathPlan {
    fileprivate init(_ view: StateView, namespace: String?) throws {
        self.init()
        for service in try view.services(namespace: namespace) where !service.removed {
            guard !service.spec.hostPaths.isEmpty, try view.job(service.app) == nil else { continue }
            let tasks = try view.tasks(app: service.app).filter {
                $0.service == service.name && !$0.status.state.isTerminal
            }
            let nodes = try tasks.compactMap { try view.node($0.node)?.name }
            // Docker Compose sets this label. `hivemind up` stores the directory with the project.
            let project = service.spec.labels["com.docker.compose.project.working_dir"]
            add(service.spec, of: service.app, project: project, nodes: nodes)
        }
        for cron in try view.crons(namespace: namespace) { add(cron.spec.service, of: cron.key) }
        guard !uses.isEmpty else { return }
        let members = Set(try view.nodes().map(\.name))
        for backup in try view.get(ClusterBackupStatus.records)?.value.directories ?? [] {
            earlier.updateValue(backup.node.flatMap { members.contains($0) ? $0 : nil }, forKey: backup.path)
        }
        excluded = Set(try view.list(ClusterBackupRule.excludedPaths).map(\.value))
        included = Set(try view.list(ClusterBackupRule.includedPaths).map(\.value))
        target = try view.get(ClusterBackupRule.records)?.value.target.url
        level = try view.meta().level
    }

    private mutating func add(_ spec: ServiceSpec, of app: ObjectKey, project: String? = nil, nodes: [String] = []) {
        for mount in spec.mounts {
            guard let path = mount.hostPath, !mount.readOnly || !path.isSystemPath else { continue }
            uses.append(
                Use(
                    path: path, app: app, project: project, nodes: nodes, isWritten: !mount.readOnly,
                    isShared: spec.sharesHostPaths))
        }
    }
}

extension ServiceSpec {
    var hostPaths: [String] { mounts.compactMap(\.hostPath) }

    /// Also true for a read-only mount, and for a mount of a path inside the directory.
    func mounts(hostDirectory directory: String) -> Bool {
        mounts.contains { $0.hostPath?.isWithin(directory: directory) == true }
    }
}
