// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

/// A service, with the facts that decide how many of its tasks write to each of its mounts.
struct WritingService: Sendable {
    var app: ObjectKey
    var spec: ServiceSpec
    var replicas: Int
    /// The maximum of its autoscaling rule; 0 without one.
    var autoscaleMax: Int = 0
    /// A job, a container of `run` or `docker run --rm`, or a service whose completion another one waits for.
    var isOneOff: Bool = false

    /// - Parameter siblings: all services of its app.
    init(_ spec: ServiceSpec, of app: ObjectKey, among siblings: [ServiceSpec]) {
        self.app = app
        self.spec = spec
        replicas = spec.isGlobal ? 1 : spec.replicas
        autoscaleMax = spec.automation?.autoscale?.max ?? 0
        let isAwaited: Bool = siblings.contains { other in
            other.dependsOn?.contains { $0.service == spec.name && $0.condition == .completed } ?? false
        }
        let isInteractive: Bool = spec.attach != nil || spec.standalone?.hasInput == true
        isOneOff = isAwaited || isInteractive || spec.standalone?.removesAtExit == true || RunOf(spec) != nil
    }

    var writers: [FileWriter] { writers(replicas: replicas) }

    /// The most writers that it can get without another request: by autoscaling, or during an update.
    var peakWriters: [FileWriter] {
        let most: Int = max(replicas, autoscaleMax)
        // Validation allows these updates only without a writable volume or host path, so they concern NFS alone.
        let overlaps: Bool = spec.update?.order == .startFirst || spec.update?.mode == .blueGreen
        return writers(replicas: overlaps && most > 0 ? most + 1 : most)
    }

    private func writers(replicas: Int) -> [FileWriter] {
        guard replicas > 0, spec.writesSharedFiles else { return [] }
        let isAllowed: Bool = spec.labels[SharedWriteConsent.label] == "true"
        var pins: [PlacementConstraint.Field: String] = [:]
        for text in spec.placement?.constraints ?? [] {
            if let constraint = PlacementConstraint(text), constraint.isEqual {
                pins[constraint.field] = constraint.value
            }
        }
        pins[.id] = spec.standalone?.node.raw ?? pins[.id]
        var found: [FileWriter] = []
        for container in spec.containers {
            let purpose: ContainerPurpose =
                isAllowed ? .harmless : ContainerPurpose(container, isOneOff: isOneOff, isReplicated: replicas > 1)
            for mount in container.mounts where !mount.readOnly {
                for (directory, count) in directories(of: mount, replicas: replicas) {
                    let role: FileWriter.Role = Self.role(of: mount, at: directory, purpose, among: container.mounts)
                    found.append(
                        FileWriter(
                            app: app, service: spec.name, image: container.imageBaseName, target: mount.target,
                            directory: directory, role: role, count: count, pins: pins))
                }
            }
        }
        return found
    }

    /// The directories behind a mount, each with the number of tasks that share it.
    private func directories(of mount: MountSpec, replicas: Int) -> [(SharedDirectory, Int)] {
        // Such a path usually has the name of the replica in it.
        guard mount.subPathExpression == nil else { return [] }
        let below: [String] = SharedDirectory.parts(of: mount.subPath ?? "")
        let perNode: Int = min(replicas, spec.placement?.maxReplicasPerNode ?? replicas)
        func volume(_ name: String) -> SharedDirectory {
            SharedDirectory(storage: .volume(ObjectKey(namespace: app.namespace, name: name)), path: below)
        }
        switch mount.source {
        case .volume(let name) where ReplicaVolumes.isOwn(name):
            let numbers: Range<Int> = ReplicaVolumes.numbers(of: min(replicas, Validation.replicasMax))
            return numbers.map { (volume(ReplicaVolumes.name(name, of: $0)), 1) }
        case .volume(let name):
            return [(volume(name), perNode)]
        case .bind(let path):
            return [(SharedDirectory(storage: .host, path: SharedDirectory.parts(of: path) + below), perNode)]
        case .nfs(let export):
            let path: [String] = SharedDirectory.parts(of: export.path) + below
            return [(SharedDirectory(storage: .nfs(server: export.server), path: path), spec.isGlobal ? 2 : replicas)]
        case .tmpfs, .emptyDirectory:
            return []
        }
    }

    /// A server is a danger only on the mount that has its data. Replicas may share another one, such as for backups.
    private static func role(
        of mount: MountSpec, at directory: SharedDirectory, _ purpose: ContainerPurpose, among mounts: [MountSpec]
    ) -> FileWriter.Role {
        switch purpose {
        case .harmless: return .harmless
        case .unknown: return .unknown
        case .server(let engine, let candidates):
            for data in candidates.map(SharedDirectory.parts) {
                let targets: [[String]] = mounts.map { SharedDirectory.parts(of: $0.target) }
                let above: [[String]] = targets.filter { data.starts(with: $0) }
                guard let deepest = above.max(by: { $0.count < $1.count }) else { continue }
                guard deepest == SharedDirectory.parts(of: mount.target) else { return .harmless }
                let rest: [String] = Array(data.dropFirst(deepest.count))
                return .server(DatabaseFiles(engine: engine.name, directory: directory.appending(rest)))
            }
            return .unknown
        }
    }
}

extension ServiceSpec {
    var writesSharedFiles: Bool { hasWritableVolume || writesExport }
}
