// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import FeatureAPI
internal import Kubernetes
package import Model

/// Uninstalls a release under its lock.
package struct HelmRemoval: Codable, Sendable {
    private let key: ObjectKey
    /// The latest revision that the client has seen.
    private let revision: Int
    private let keepHistory: Bool
    /// The revision whose delete hooks run.
    package var manifest: HelmManifest?
    /// A failed revision whose hooks may still run.
    package var abandoned: HelmManifest?

    package init(_ key: ObjectKey, revision: Int, keepHistory: Bool) {
        self.key = key
        self.revision = revision
        self.keepHistory = keepHistory
    }

    func run(_ host: ManifestHost, limit: WaitTimeout) async throws {
        let cluster = ReleaseObjects(key, host), lock = HelmLock(cluster: cluster, host)
        // An object may have been replaced since the client read the release.
        let objects = try await lock.begin(HelmBegin(id: lock.id, action: .uninstall, after: revision)).objects
        try await lock.holding {
            try await abandoned?.cancelHooks(cluster)
            try await remove(objects, lock, cluster, limit)
        }
    }

    private func remove(_ objects: [HelmObject], _ lock: HelmLock, _ cluster: ReleaseObjects, _ limit: WaitTimeout)
        async throws
    {
        var hooks: KubeHookRunner?
        // Hooks may read the release's configs and secrets, so those go last.
        let files: [HelmObject] = objects.filter { $0.kind == .config || $0.kind == .secret }
        var end: HelmEnd = HelmEnd(id: lock.id), failure: CLIError?
        do {
            var temporary: [HelmObject] = []
            if let manifest {
                // The hooks must neither overwrite nor clean up a file of others.
                var plan = manifest.plan
                let foreign = try await manifest.limiting(cluster).foreign(
                    plan.fileHooks.keys.map { HelmInventory.object($0, plan) }, besides: objects)
                plan.files.removeAll { foreign.contains(HelmInventory.object($0, manifest.plan)) }
                temporary = manifest.limiting(manifest.inventory.temporary.without(foreign))
                hooks = try await KubeHookRunner(
                    plan, release: .delete, output: cluster.output, timeout: limit,
                    client: manifest.limiting(cluster).client)
            }
            try await hooks?.runBefore()
            let volumes: Set<ObjectKey> = try await cluster.volumes(of: objects.filter { !$0.keep })
            end.objects = objects
            _ = try await cluster.remove(objects.without(files), timeout: limit)
            cluster.reportKept(volumes)
            do { try await hooks?.runAfter() } catch let error as CLIError {
                failure = CLIError(
                    error.exit, "release `\(key.name)` is uninstalled, but \(error.message)", hint: error.hint)
            }
            try await manifest?.cancelHooks(cluster)
            _ = try await cluster.remove(files + temporary.without(files), timeout: limit)
            (end.objects, end.purge) = ([], !keepHistory)
        } catch let error as CLIError {
            try Task.checkCancellation()
            let isUntouched: Bool = end.objects == nil
            if isUntouched { try await manifest?.cancelHooks(cluster) }
            end.failure = "The uninstall failed: \(error.message)"
            failure = CLIError(
                error.exit,
                "cannot uninstall release `\(key.name)`: \(error.message)\(isUntouched ? "; nothing was deleted" : "")",
                hint: isUntouched ? "fix the cause, or add --no-hooks" : "run the command again to delete the rest")
        }
        try await lock.end(end)
        if let failure { throw failure }
    }
}
