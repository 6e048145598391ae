// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
package import FeatureAPI
internal import Kubernetes
internal import Model
internal import Synchronization

/// An install, upgrade or rollback.
package struct HelmChange: Codable, Sendable {
    /// Without a history for a new release.
    let release: HelmRelease
    let action: HelmRelease.Action
    let target: HelmManifest
    let summary: String
    /// The deployed revision, to which a failure returns.
    package var current: HelmManifest?
    /// A failed revision whose hooks may still run.
    package var abandoned: HelmManifest?
    package var runsHooks: Bool = true
    package var undoesFailure: Bool = true
    package var waitsForJobs: Bool = false
    package var takesOwnership: Bool = false
    package var historyMax: Int?

    package init(release: HelmRelease, action: HelmRelease.Action, target: HelmManifest, summary: String) {
        self.release = release
        self.action = action
        self.target = target
        self.summary = summary
    }
}

/// Applies a revision under the release's lock, prunes what it no longer has, and undoes it if it fails.
package struct HelmDeploy: Sendable {
    private final class Progress: Sendable {
        /// The pre hooks have passed, and the release's objects may have changed.
        let hasChanged: Mutex<Bool> = Mutex(false)
    }

    private let change: HelmChange
    private let host: ManifestHost
    private let cluster: ReleaseObjects
    private var wait: WaitSettings

    package init(_ change: HelmChange, _ host: ManifestHost, wait: WaitSettings) {
        self.change = change
        self.host = host
        self.wait = wait
        cluster = ReleaseObjects(ObjectKey(namespace: change.release.namespace, name: change.release.name), host)
    }

    private var release: HelmRelease { change.release }
    private var action: HelmRelease.Action { change.action }
    private var target: HelmManifest { change.target }
    private var current: HelmManifest? { change.current }
    /// Has the permissions of the target's author.
    private var author: ReleaseObjects { target.limiting(cluster) }
    private var output: StatusOutput { cluster.output }
    private var name: String { cluster.key.name }

    /// Makes the checks of `run`, and changes nothing.
    /// - Returns: the reason why an app would be rejected.
    package func preview() async throws -> CLIError? {
        let stale = release.objects.without(try await claim().all)
        try await checkVolumes()
        try await announceDeletions(stale, verb: "would delete")
        do { try await writer(of: target, nil, stale: stale, Progress()).preview(target.plan) } catch let error
            as CLIError
        {
            return error
        }
        return nil
    }

    func run() async throws {
        let (objects, created, reclaimed): ([HelmObject], [HelmObject], [String]) = try await claim()
        try await checkVolumes()
        try await announceDeletions(release.objects.without(objects), verb: "will delete")
        let volumes: Set<ObjectKey> = try await cluster.volumes(of: release.objects)
        let lock: HelmLock = HelmLock(cluster: cluster, host), progress: Progress = Progress()
        var first: HelmBegin = request(lock, action, target, after: release.revision, change.summary, objects)
        first.reclaimed = change.takesOwnership ? nil : reclaimed
        try await lock.begin(first)
        try await lock.holding {
            let owned: [HelmObject]
            do {
                let result: [HelmObject]? = try await cluster.terminal.untilInterrupted {
                    try await change.abandoned?.cancelHooks(cluster)
                    return try await apply(target, action, objects, replacing: release.objects, progress)
                }
                guard let result else { throw CLIError(.interrupted, "interrupted") }
                owned = result
            } catch {
                // The lock is lost, so the release is another command's now.
                try Task.checkCancellation()
                let cause: CLIError = error as? CLIError ?? CLIError(.general, "\(error)")
                throw await recover(from: cause, lock, created, progress.hasChanged.withLock { $0 })
            }
            try await lock.end(HelmEnd(id: lock.id, objects: owned))
        }
        cluster.reportKept(volumes.subtracting(try await cluster.volumes(of: objects)))
    }

    /// Checks that the revision replaces nothing of others.
    /// - Returns: its objects, those that do not exist yet, and the IDs of those that it may have left behind earlier.
    private func claim() async throws -> (all: [HelmObject], created: [HelmObject], reclaimed: [String]) {
        var all: [HelmObject] = [], created: [HelmObject] = [], reclaimed: [String] = [], foreign: [String] = []
        let owners: [String: String] = try await author.owners(near: target.inventory.objects)
        for var object in target.inventory.objects {
            if let owned: HelmObject = release.objects.first(where: { $0.id == object.id }) {
                if object.kind == .networkDefault, owned.keep { object.keep = true }
            } else if try await !author.exists(object) {
                created.append(object)
            } else if object.kind == .networkDefault {
                // Releases share a namespace's default, and one that an admin has set stays.
                if owners[object.id] == nil { object.keep = true }
            } else if let owner: String = owners[object.id] {
                foreign.append("\(ReleaseObjects.text(object)) belongs to release `\(owner)`")
            } else if object.keep {
                reclaimed.append(object.id)
            } else {
                foreign.append("\(ReleaseObjects.text(object)) exists and is not part of release `\(name)`")
            }
            all.append(object)
        }
        for (namespaces, direction) in [(target.plan.opened, "ingress"), (target.plan.egressOpened, "egress")] {
            for namespace in namespaces {
                let object: HelmObject = HelmObject(.networkDefault, namespace ?? target.plan.namespace, direction)
                let isOwn: Bool =
                    release.objects.contains { $0.id == object.id && !$0.keep } && owners[object.id] == nil
                guard !isOwn, try await author.exists(object) else { continue }
                foreign.append("the chart allows all \(direction), which namespace `\(object.namespace)` denies")
            }
        }
        try refuse(foreign)
        return (all, created, reclaimed)
    }

    private func refuse(_ foreign: [String]) throws {
        guard foreign.isEmpty || change.takesOwnership else {
            throw CLIError(
                .conflict, "nothing was changed: \(foreign.prefix(10).joined(separator: "\n"))",
                hint: "use another release name or namespace, or add --take-ownership to replace these objects")
        }
    }

    /// A claim of the chart must not give its apps the data of others. A claim that the chart only refers to is meant to.
    private func checkVolumes() async throws {
        var foreign: [String] = []
        for (namespace, claims) in Dictionary(grouping: target.plan.claims, by: \.namespace) {
            let own: [String] = release.objects.filter { $0.kind == .app && $0.namespace == namespace }.map(\.name)
            for volume in try await author.client(namespace).call(VolumeAPI.list).value.items
            where !volume.usedBy.contains(where: own.contains) {
                let isClaimed: Bool = claims.contains {
                    $0.name == volume.name || ReplicaVolumes.stands($0.name, for: volume.name)
                }
                guard isClaimed,
                    current?.plan.claims.contains(ObjectKey(namespace: namespace, name: volume.name)) != true
                else { continue }
                if let app: String = volume.usedBy.first ?? volume.project {
                    foreign.append("volume `\(volume.name)` belongs to app `\(app)`")
                } else if current == nil {
                    output.note("note: volume `\(volume.name)` exists already, and is mounted with its data")
                }
            }
        }
        try refuse(foreign)
    }

    /// Names what the revision drops, before anything else happens.
    private func announceDeletions(_ dropped: [HelmObject], verb: String) async throws {
        let stale = dropped.filter { !$0.keep }
        for object in stale.filter({ $0.kind == .app }) + stale.filter({ $0.kind != .app }) {
            let volumes: [String] = try await cluster.volumes(of: [object]).sorted().map { "`\($0.name)`" }
            let rest: String = volumes.isEmpty ? "" : ", and unmount \(volumes.joined(separator: ", ")); the data stays"
            cluster.terminal.note("\(verb) \(ReleaseObjects.text(object))\(rest)")
        }
    }

    private func request(
        _ lock: HelmLock, _ action: HelmRelease.Action, _ manifest: HelmManifest, after: Int, _ summary: String,
        _ objects: [HelmObject]
    ) -> HelmBegin {
        var request: HelmBegin = HelmBegin(id: lock.id, action: action, after: after)
        request.chart = manifest.chart
        request.content = manifest.content
        request.objects = objects
        request.spansNamespaces = manifest.plan.jobs.contains {
            ($0.namespace ?? release.namespace) != release.namespace
        }
        request.description = summary
        request.historyMax = change.historyMax
        return request
    }

    /// - Parameter action: nil runs no hooks.
    /// - Returns: the objects that the release owns afterwards.
    private func apply(
        _ manifest: HelmManifest, _ action: HelmRelease.Action?, _ objects: [HelmObject], replacing old: [HelmObject],
        _ progress: Progress = Progress()
    ) async throws -> [HelmObject] {
        let stale: [HelmObject] = old.without(objects)
        try await writer(of: manifest, action, stale: stale, progress).write(manifest.plan)
        let files: [HelmObject] = stale.filter { $0.kind == .config || $0.kind == .secret }
        let temporary: [HelmObject] = manifest.limiting(manifest.inventory.temporary)
        return objects.without(temporary) + (try await cluster.remove(files + temporary, timeout: wait.timeout))
    }

    private func writer(
        of manifest: HelmManifest, _ action: HelmRelease.Action?, stale: [HelmObject], _ progress: Progress
    ) -> KubeWriter {
        let timeout: WaitTimeout = wait.timeout
        // A hook may still read a file, so files go last.
        let others: [HelmObject] = stale.filter { $0.kind != .config && $0.kind != .secret }
        let leaving: [HelmObject] = stale.filter { $0.kind == .app && !$0.keep }
        let steps: KubeReleaseSteps = KubeReleaseSteps(
            action: !change.runsHooks || manifest.areHooksPaused
                ? nil : action.flatMap { KubeHook.Action(rawValue: $0.rawValue) },
            leaving: leaving.map(\.name), leavingSecrets: Set(stale.filter { $0.kind == .secret }.map(\.name)),
            beforeChanges: { (blocking: Set<String>) in
                progress.hasChanged.withLock { $0 = true }
                _ = try await cluster.remove(leaving.filter { blocking.contains($0.name) }, timeout: timeout)
            },
            beforeLastHooks: {
                if change.waitsForJobs { try await waitForJobs(manifest, timeout) }
                _ = try await cluster.remove(others, timeout: wait.isNotWaiting ? nil : timeout)
            })
        var limited = host
        limited.client = manifest.limiting(cluster).client
        var writer = KubeWriter(limited, wait: wait)
        writer.release = steps
        return writer
    }

    private func waitForJobs(_ manifest: HelmManifest, _ timeout: WaitTimeout) async throws {
        for job in manifest.plan.jobs where job.hook == nil {
            let client: Client = manifest.limiting(cluster).client(job.namespace ?? manifest.plan.namespace)
            guard let id: String = try await KubeJobRuns(job, client).all().first?.id else {
                continue
            }
            let ended: JobView = try await RolloutWatch(
                client: client, app: id, terminal: cluster.terminal, timeout: timeout,
                started: cluster.terminal.elapsed()
            ).job(id)
            guard ended.state != .completed else { continue }
            await KubeJobRuns.showLog(of: id, client, cluster.terminal)
            throw CLIError(.deployFailed, "job `\(id)` failed: \(ended.reason?.message ?? ended.state.rawValue)")
        }
    }

    /// Undoes the failed revision and unlocks the release.
    /// - Returns: the error to report.
    private func recover(
        from cause: CLIError, _ lock: HelmLock, _ created: [HelmObject], _ hasChanged: Bool
    ) async -> CLIError {
        let reason: String = cause.exit == .interrupted ? "it was interrupted" : cause.message
        let failure: String = "The \(action.rawValue) failed: \(reason)"
        var error: CLIError = cause
        var outcome: String = "its objects are left as they are", isRestored: Bool = false
        if cause.exit == .interrupted || cause.exit == .timeout {
            error.hint = cause.exit == .timeout ? "allow more time with --timeout" : nil
        }
        do {
            if !change.undoesFailure {
                try await lock.end(HelmEnd(id: lock.id, failure: failure))
            } else {
                output.note("the \(action.rawValue) failed; undoing its changes")
                let patient: HelmDeploy = withTimeToUndo()
                let done: String? = try await cluster.terminal.untilInterrupted {
                    try await patient.undo(failure, lock, created, hasChanged)
                }
                guard let done else { throw CLIError(.interrupted, "interrupted") }
                (outcome, isRestored) = (done, current != nil)
                // Such a hint points to an app that has just been deleted or replaced.
                if cause.cause == .inspectApp, cause.exit == .rolledBack || cause.exit == .deployFailed {
                    error.hint = "fix the cause and try again; --no-rollback keeps the failed apps for debugging"
                }
            }
        } catch let second {
            outcome = "undoing it failed too: \((second as? CLIError)?.message ?? "\(second)")"
            error.hint = "run `hivemind helm \(current == nil ? "uninstall" : "rollback") \(name)\(output.context)`"
            // If this fails as well, the lock expires.
            try? await lock.end(HelmEnd(id: lock.id, failure: "\(failure); \(outcome)"))
        }
        if cause.exit == .rolledBack || cause.exit == .deployFailed {
            error.exit = isRestored ? .rolledBack : .deployFailed
        }
        error.message = "the \(action.rawValue) of release `\(name)` failed: \(reason); \(outcome)"
        return error
    }

    /// A timeout that was too short for the change would cut its undoing short as well.
    private func withTimeToUndo() -> HelmDeploy {
        var copy: HelmDeploy = self
        if wait.timeout.duration < .seconds(120) { copy.wait.timeoutMilliseconds = 120_000 }
        return copy
    }

    /// - Returns: the outcome, in words.
    private func undo(
        _ failure: String, _ lock: HelmLock, _ created: [HelmObject], _ hasChanged: Bool
    ) async throws -> String {
        let timeout: WaitTimeout = wait.timeout
        try await target.cancelHooks(cluster)
        let fresh: [HelmObject] = target.limiting(created.map { HelmObject($0.kind, $0.namespace, $0.name) })
        let volumes: Set<ObjectKey> = try await cluster.volumes(of: fresh)
        guard hasChanged, let current, let number: Int = release.deployed?.revision else {
            let owned: [HelmObject] = release.objects + (try await cluster.remove(fresh, timeout: timeout))
            cluster.reportKept(volumes)
            try await lock.end(
                HelmEnd(id: lock.id, failure: failure, objects: owned, purge: release.history.isEmpty && owned.isEmpty))
            if let deployed = release.deployed { return "revision \(deployed.revision) keeps running" }
            return owned.isEmpty
                ? "its objects were removed"
                : "objects of an earlier attempt remain, which `hivemind helm uninstall \(name)` removes"
        }
        let objects: [HelmObject] = current.inventory.objects.map { object in
            release.objects.first { $0.id == object.id } ?? object
        }
        // `claim` has checked only the objects of the failed revision.
        let foreign = try await current.limiting(cluster).foreign(
            objects, besides: release.objects + target.inventory.objects)
        if let taken = foreign.first {
            throw CLIError(.conflict, "\(ReleaseObjects.text(taken)) exists and is not part of release `\(name)`")
        }
        var next: HelmBegin = request(
            lock, .rollback, current, after: release.revision + 1, "Rollback to \(number)", objects)
        next.failure = failure
        try await lock.begin(next)
        let old: [HelmObject] = release.objects + fresh
        var owned: [HelmObject] = []
        do {
            owned = try await apply(current, .rollback, objects, replacing: old)
        } catch let error as CLIError
            where error.exit != .interrupted && current.hasHooks(of: .rollback)
        {
            cluster.terminal.note("warning: \(error.message.printable); rolling back without hooks")
            try await current.cancelHooks(cluster)
            owned = try await apply(current, nil, objects, replacing: old)
        }
        cluster.reportKept(volumes)
        try await lock.end(HelmEnd(id: lock.id, objects: owned))
        return "the release was rolled back to revision \(number)"
    }
}
