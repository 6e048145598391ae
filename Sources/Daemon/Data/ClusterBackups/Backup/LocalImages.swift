// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import FeatureAPI
internal import Images
internal import Model
internal import Replication
internal import Store

/// The images that no registry has: those that were imported, built or tagged on a node.
struct LocalImages: Sendable {
    struct Image: Sendable {
        var image: ClusterBackupImage
        var nodes: [NodeRow]
        /// The apps, schedules and jobs that use it now.
        var users: [ObjectKey]
    }

    /// Sorted by name. An image that has lost its tag is listed only while an app, a kept release or a job needs it.
    var images: [Image] = []
    /// The nodes that did not answer. They may have more.
    var silent: [NodeRow] = []
    /// What the apps, their kept releases, the schedules and the jobs need.
    var needs: Needs

    init(_ backend: NodeBackend, deadline: Duration = .seconds(20)) async throws {
        typealias Specs = [(app: ObjectKey, spec: ServiceSpec)]
        let (current, all, nodes): (Specs, Needs, [NodeRow]) = try await backend.state.read { view in
            let services: Specs = try view.services().filter { !$0.removed }.map { ($0.app, $0.spec) }
            let workloads: Specs = services + (try view.comingJobs().map { ($0.key, $0.spec) })
            var found = Needs(workloads)
            for app in try view.apps() {
                try view.forEachRelease(of: app.key) { for spec in $0.inForce { found.add(spec, of: app.key) } }
            }
            return (workloads, found, try view.nodes())
        }
        needs = all
        silent = nodes.filter { $0.liveness == .down }
        var holders: [ClusterBackupImage: [NodeRow]] = [:]
        for (node, answer) in await backend.calls.answers(
            to: ClusterBackupCall.listLocalImages, of: nodes.filter { $0.liveness != .down }, deadline: deadline)
        {
            guard let found = try? answer.get().images else {
                silent.append(node)
                continue
            }
            for image in found { holders[image, default: []].append(node) }
        }
        let users: [(ObjectKey, Needs)] = current.map { ($0.app, Needs([$0])) }
        images = holders.filter { !$0.key.name.contains("@") || needs.contains($0.key.summary) }.map { image, nodes in
            Image(image: image, nodes: nodes, users: Set(users.filter { $1.contains(image.summary) }.map(\.0)).sorted())
        }.sorted { ($0.image.name, $0.image.digest) < ($1.image.name, $1.image.digest) }
    }

    /// Those of this node.
    static func own(_ runtime: any Runtime) async throws -> [ClusterBackupImage] {
        var found: [ClusterBackupImage] = []
        for image in try await runtime.images() {
            guard let held = try await runtime.held(image: image.name), held.importedAt != nil, held.arrival == nil
            else { continue }
            var local = ClusterBackupImage(name: image.name, digest: image.digest, sizeBytes: image.sizeBytes)
            if ScopedName(image.name).owner != nil { local.isTrusted = held.isTrusted }
            found.append(local)
        }
        return found
    }
}

extension ClusterBackupImage {
    var summary: ImageSummary { ImageSummary(name: name, digest: digest, sizeBytes: sizeBytes, createdAt: nil) }
}
