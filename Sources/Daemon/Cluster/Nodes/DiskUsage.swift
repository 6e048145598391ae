// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import Images
internal import Model
internal import Replication
internal import Store

/// Measures the disks of the nodes, and removes unused images, build caches and volumes.
package struct DiskUsage: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// Volumes are gone through file by file.
    private static let measuringDeadline = Duration.seconds(30)
    private static let deletionDeadline = Duration.seconds(600)

    package func diskUse() async throws -> NodesList<NodeDiskView> {
        try await askEverybody(ImageCall.disk, \.disk) { try await $0.view() }
    }

    /// What nobody needs, neither now nor for going back to an earlier release.
    /// - Parameter all: also the named volumes, and the images that exist nowhere else.
    package func leftovers(withVolumes: Bool, withCaches: Bool, all: Bool) async throws -> NodesList<LeftoverView> {
        let call = ImageCall.leftovers(withVolumes: withVolumes, withCaches: withCaches)
        let found = try await askEverybody(call, \.leftovers) {
            try await $0.leftovers(withVolumes: withVolumes, withCaches: withCaches)
        }
        let items: [LeftoverView] = try await backend.state.read { view in
            try found.items.joined().filter { try all || !$0.isOnlyCopy && !Self.isNamedVolume($0, view) }
        }
        return NodesList(items: items, index: found.index, silent: found.silent ?? [])
    }

    private static func isNamedVolume(_ item: LeftoverView, _ view: StateView) throws -> Bool {
        let key = ObjectKey(namespace: item.namespace ?? ObjectKey.defaultNamespace, name: item.name)
        guard item.kind == .volume, let volume = try view.volume(key) else { return false }
        return try view.origin(of: volume).anonymous != true
    }

    /// - Returns: what was removed, or should have been.
    package func prune(_ request: PruneRequest) async throws -> NodesList<LeftoverView> {
        try await backend.catchUp()
        let names = Set(request.items.filter { $0.kind == .image }.map(\.name))
        var removed = NodesList<LeftoverView>(items: [], index: backend.appliedIndex)
        removed.items = try await removeCaches(request.items.filter { $0.kind == .buildCache })
        if request.items.contains(where: { $0.kind != .volume }) {
            let found = try await askEverybody(ImageCall.removeImages(names, all: request.all), \.leftovers) {
                try await $0.prune(images: names, all: request.all == true)
            }
            removed.items += found.items.flatMap(\.self)
            removed.silent = found.silent
        }
        for var volume in request.items where volume.kind == .volume {
            let key = ObjectKey(namespace: volume.namespace ?? ObjectKey.defaultNamespace, name: volume.name)
            do {
                let needs = try await backend.state.read {
                    try Needs(
                        in: $0, having: Needs.words(forVolume: key.name),
                        models: $0.weightsVolumes().map(\.key) + $0.oldCopies().map(\.volume))
                }
                guard !needs.contains(volume: key) else { continue }
                if request.all != true, try await backend.state.read({ [volume] in try Self.isNamedVolume(volume, $0) })
                {
                    throw Problem(.conflict, "it is a named volume, so only `all` removes it")
                }
                removed.index = try await VolumeDeletion(backend).deleteVolume(key)
            } catch let problem as Problem {
                if problem.code == .notFound { continue }
                volume.refusal = problem.detail
            }
            removed.items.append(volume)
        }
        return removed
    }

    /// Each cache is removed only from the node that listed it, on all nodes at the same time.
    private func removeCaches(_ caches: [LeftoverView]) async throws -> [LeftoverView] {
        let nodes = try await backend.nodeRows()
        return await withTaskGroup(of: [LeftoverView].self) { group in
            for node in nodes {
                let own = caches.filter { $0.node == node.name }
                if !own.isEmpty { group.addTask { await removeCaches(own, from: node) } }
            }
            return await group.reduce([], +).sorted { ($0.node, $0.name) < ($1.node, $1.name) }
        }
    }

    private func removeCaches(_ caches: [LeftoverView], from node: NodeRow) async -> [LeftoverView] {
        let call = ImageCall.removeCaches(Dictionary(keepingFirst: caches.map { ($0.name, $0.sizeBytes) }))
        do {
            let answers = await backend.calls.answers(to: call, of: [node], deadline: Self.deletionDeadline)
            return try answers.flatMap { try $0.answer.get().leftovers ?? [] }
        } catch {
            return caches.map { cache in
                var kept = cache
                kept.refusal = "node `\(node.name)` did not confirm the deletion: \(failureText(error))"
                return kept
            }
        }
    }

    /// This node and all others at the same time.
    private func askEverybody<Value: Codable & Hashable & Sendable>(
        _ call: ImageCall, _ part: (ImageCall.Answer) -> Value?, here: @Sendable (NodeDisk) async throws -> Value
    ) async throws -> NodesList<Value> {
        let (nodes, index) = try await backend.state.read { (try $0.nodes(), try $0.meta().appliedIndex) }
        let disk = NodeDisk(
            own: backend.identity.id, state: backend.state, runtime: backend.effects.runtime,
            volumes: backend.effects.volumes, log: backend.log)
        async let own = here(disk)
        let answers = try await backend.calls.askOthers(call, deadline: Self.measuringDeadline)
        let (others, silent) = NodeCalls.gathered(answers, from: nodes.filter { $0.id != backend.identity.id }, part)
        do { return NodesList(items: [try await own] + others, index: index, silent: silent) } catch {
            throw backend.problem(for: error)
        }
    }
}
