// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import HTTPAPI
internal import Logs
package import Model
internal import Orchestrator
internal import Store

/// Lists the releases of an app, and rolls back to one.
package struct Releases: Sendable {
    private let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// Each log is a call to a node.
    private static let failureLogsMax = 3

    /// The newest first.
    /// - Parameter isLimited: for a token of one namespace, which gets at most 10 MiB of specs.
    /// - Parameter logs: adds the last log lines to failed releases.
    package func releases(_ key: ObjectKey, withSpecs: Bool, isLimited: Bool = false, logs: AppLogs? = nil)
        async throws -> ItemList<ReleaseView>
    {
        let (found, failedTasks, index) = try await backend.state.read { state in
            guard try state.app(key) != nil else { throw Apps.unknownApp(key) }
            if withSpecs, isLimited, try state.specMemory(ofReleasesOf: key) > 10 << 20 {
                throw Problem(
                    .conflict,
                    "the specs of these releases have more than 10 MiB, the limit of a token for one namespace",
                    hint: "list them without specs, or ask an operator who is not limited to a namespace")
            }
            let guide = try state.rolloutGuide(of: key)
            var views: [ReleaseView] = []
            var failedTasks: [(place: Int, task: TaskID)] = []
            func add(_ row: ReleaseRow, after previous: ReleaseRow?) throws {
                var view = try Self.view(row, of: key, after: previous, isCurrent: views.isEmpty)
                let origin: ReleaseOrigin? = try ReleaseOrigin.of(row, in: key.namespace, state)
                (view.commit, view.imagesFrom) = (origin?.commit, origin?.imagesFrom)
                if let from: String = origin?.imagesFrom {
                    let number: String = origin?.imagesRelease.map { " (release \($0))" } ?? ""
                    view.changes = ["images from \(from)\(number)"] + (view.changes ?? [])
                }
                if withSpecs { view.services = row.services }
                if let guide, row.rollout?.id == guide.rollout, row.rollout?.state == .running {
                    (view.canary, view.rest) = (guide.canary?.description, guide.rest)
                }
                if let task = row.rollout?.failedTask { failedTasks.append((views.count, task)) }
                views.append(view)
            }
            var newer: ReleaseRow?
            try state.forEachRelease(of: key) { row in
                if let newer { try add(newer, after: row) }
                newer = row
            }
            if let oldest = newer { try add(oldest, after: nil) }
            return (views, failedTasks, try state.meta().appliedIndex)
        }
        guard let logs else { return ItemList(items: found, index: index) }
        var views = found
        for (place, task) in failedTasks.prefix(Self.failureLogsMax) {
            let lines = await lastLines(of: task, key, logs)
            if !lines.isEmpty { views[place].log = lines }
        }
        return ItemList(items: views, index: index)
    }

    /// The end of a task's log, each line cut to a length that fits a report.
    private func lastLines(of task: TaskID, _ key: ObjectKey, _ logs: AppLogs) async -> [String] {
        var said: [String] = []
        do {
            let stream: LogLines = try await logs.read(
                key, LogFilter(service: nil, task: task.raw, tail: 3, since: nil, follow: false))
            for try await lines in stream { said += lines.filter { $0.notice == nil }.map(\.text) }
        } catch {
            backend.log.debug(
                "cannot read the last log lines of a task", metadata: ["task": "\(task)", "error": "\(error)"])
        }
        return said.suffix(3).map { String($0.suffix(400)) }
    }

    /// - Parameters:
    ///   - release: nil for the one before the present one that worked.
    ///   - judge: throws where whoever asks may not deploy what the release was.
    package func rollBackApp(
        _ key: ObjectKey, to release: Int?, idempotencyKey: String?,
        judge: @Sendable (AppSpec) throws -> Void
    ) async throws -> Written<AppView> {
        let (releases, own, replaced) = try await backend.state.read { state in
            guard try state.app(key) != nil else { throw Apps.unknownApp(key) }
            return (try state.releases(of: key), try state.ownFiles(of: key), try state.replacedSecrets(of: key))
        }
        let target = try RollbackChoice.choose(release, among: releases, of: key, own: own, replaced: replaced)
        let spec = AppSpec(key: key, services: target.services)
        try judge(spec)
        let tasks: [TaskRow] = try await backend.state.read { try $0.tasks(app: key) }
        try RollbackChoice.refuseUnprepared(target, among: releases, tasks: tasks, of: key)
        try await PortConflicts(backend).refuseTakenPorts(of: target.services)
        try await PortConflicts(backend).refuseWebPorts(of: spec)
        let (present, restored, kept) = try await backend.state.read {
            (view: StateView) -> ([ServiceSpec], [ServiceSpec], [Reason]) in
            var specs: [ServiceSpec] = spec.services
            let kept: [Reason] = try view.keepAccess(in: &specs, of: key).map { Reason(.rolledBack, $0) }
            for route in specs.flatMap({ $0.routes ?? [] }) {
                guard let login = try ForwardAuth(route.spec, in: key.namespace).flatMap(view.service(behind:)),
                    login.app == key, !specs.contains(where: { $0.name == login.name })
                else { continue }
                throw Problem(
                    .conflict,
                    "release \(target.number) lacks service `\(login.name)`, which is the login of \(route.address)",
                    hint: "deploy the old version with that service, or first remove `forward_auth` from the route")
            }
            return (try view.services(of: key).filter { !$0.removed }.map(\.spec), specs, kept)
        }
        // A rollback keeps the number of replicas.
        let losses: [DeployLoss] = try await Deployer(backend).losses(of: key, from: present, to: restored)
            .filter { $0.kind != .replicas }
        // Clients print these warnings before the changes of a dry run.
        for loss in losses where loss.isGrave && DryRun.current != nil { RequestContext.current?.warn(loss.message) }
        try await DeployRoutes(backend).checkRoutes(restoring: spec)
        let change: Change = .rollBackApp(RollBackApp(app: key, release: target.number))
        var result: Written<AppView>
        do {
            let (index, effect) = try await backend.write(change, idempotencyKey: idempotencyKey)
            result = try await Apps(backend).written(key, index, effect)
        } catch var ended as DryRun.Ended {
            let (changes, warnings) = try await preview(change, to: target, among: releases, of: key)
            ended.rollback = DryRun.RollbackPreview(
                release: target.number, losses: losses, changes: changes, warnings: kept + warnings)
            throw ended
        }
        result.value.losses = losses
        let gaps: [Reason] = try await backend.state.read {
            try kept + RollbackGaps.all(target, among: releases, of: key, in: $0)
        }
        if !gaps.isEmpty { result.value.warnings = (result.value.warnings ?? []) + gaps }
        return result
    }

    /// Applies a rollback in a transaction that is discarded, so that the preview and the rollback cannot differ.
    private func preview(_ rollback: Change, to target: ReleaseRow, among releases: [ReleaseRow], of key: ObjectKey)
        async throws -> (changes: [SpecChange], warnings: [Reason])
    {
        let result: Result<([SpecChange], [Reason]), any Error> = await CPUShare.value { [state = backend.state] in
            Result {
                func services(_ view: StateView) throws -> [ServiceSpec] {
                    try view.services(of: key).filter { !$0.removed }.map(\.deployed)
                }
                let (before, (after, warnings)) = try state.preview([rollback], now: Clock.now(), before: services) {
                    (try services($0), try RollbackGaps.all(target, among: releases, of: key, in: $0))
                }
                let changes: [SpecChange] = try SpecChange.ofDeploy(from: before, to: after)
                return (changes.map(PlannedServices.masked) + RollbackGaps.contents(from: before, to: after), warnings)
            }
        }
        return try result.get()
    }

    private static func view(
        _ row: ReleaseRow, of key: ObjectKey, after previous: ReleaseRow?, isCurrent: Bool
    ) throws -> ReleaseView {
        var changes: [String]?
        if let previous {
            // What ran before it, which is not what a release that was given up asked for.
            var words = try SpecChange.words(from: previous.inForce, to: row.services)
            if words.isEmpty { words = [row.generations == previous.generations ? "nothing" : "new tasks"] }
            changes = words
        } else if row.number == 1 {
            changes = ["first release"]
        }
        let main = row.services.first { $0.name == key.name } ?? row.services.first
        var view = ReleaseView(
            release: row.number, current: isCurrent, image: main?.image ?? "", changes: changes,
            rollbackTo: row.rollbackTo, state: row.rollout?.state, reason: row.rollout?.reason,
            createdAt: row.createdAt, endedAt: row.rollout?.endedAt)
        view.author = row.author
        view.mainImage = row.services.mainImage(ofApp: key.name)
        return view
    }
}

/// Which release people mean when they go back.
enum RollbackChoice {
    /// - Parameters:
    ///   - number: nil for the newest one before the present that worked and is another than what runs.
    ///   - releases: the newest first.
    ///   - own: files whose content is part of a release.
    /// - Throws: `notFound` for one that is not kept, `conflict` where there is none to go back to, or the app has gone back already:
    ///   whoever asks for it again does not mean the release before that.
    static func choose(
        _ number: Int?, among releases: [ReleaseRow], of key: ObjectKey, own: Set<FileKey> = [],
        replaced: ReplacedSecrets = ReplacedSecrets()
    ) throws(Problem) -> ReleaseRow {
        let hint = "run `hivemind app history \(key.argument)` to list the releases"
        if let number {
            guard let release = releases.first(where: { $0.number == number }) else {
                let kept = releases.map { String($0.number) }.reversed().joined(separator: ", ")
                throw Problem(
                    .notFound, "app `\(key)` has no release \(number); available releases: \(kept)", hint: hint
                ).at("to")
            }
            return release
        }
        if let left = releases.first?.number, let present = wayBack(from: releases) {
            let further: FixAction = FixAction(.appRollback, key, options: [("to", "N")], needsInput: true)
            throw Problem(
                .conflict,
                "app `\(key)` was already rolled back from release \(left); the current release is \(present)",
                advice: "run `\(further)` to roll back further; \(hint)")
        }
        let worked = releases.dropFirst().filter { $0.rollout?.state == .succeeded }
        let present = releases.first?.inForce ?? []
        // A new version of a secret makes a release, too. It is gone back from only where there is nothing else.
        func first(hasVersions: Bool) -> ReleaseRow? {
            worked.first { release in
                let services: [ServiceSpec] = replaced.kept(in: release.services, present: present)
                return !ServiceSpec.isSame(services, present, hasVersions: hasVersions, own: own)
            }
        }
        guard let release = first(hasVersions: false) ?? first(hasVersions: true) else {
            if let secret = replaced.outdated(in: worked.flatMap(\.services)).min() {
                let set: FixAction = FixAction(.secretSet, [secret.name], namespace: key.namespace)
                throw Problem(
                    .conflict, "the releases of app `\(key)` differ only in secrets that `secret set` has replaced",
                    advice: "a rollback keeps those; to change one: \(set)")
            }
            throw Problem(
                .conflict, "app `\(key)` has no earlier successful release that differs from the current release",
                hint: "\(hint), then select one with --to")
        }
        return release
    }

    /// Going back runs no command before the release, so its tasks would begin on tables that were never made for them.
    /// - Parameter tasks: of the app, ended ones too.
    /// - Throws: `conflict` where nothing shows that such a command has ended well.
    static func refuseUnprepared(
        _ target: ReleaseRow, among releases: [ReleaseRow], tasks: [TaskRow], of key: ObjectKey
    ) throws(Problem) {
        guard let rollout = target.rollout, rollout.state != .succeeded else { return }
        let worked: [ReleaseRow] = releases.filter { $0.rollout?.state == .succeeded }
        for service in target.services {
            guard let command = service.beforeRelease, let generation = target.generations[service.name] else {
                continue
            }
            let hasWorked: Bool = worked.contains { (release: ReleaseRow) -> Bool in
                if release.generations[service.name] == generation { return true }
                return release.services.contains { ServiceSpec.isSame([$0], [service]) }
            }
            let commandName: String = ReleaseCommand.taskName(of: service.name)
            // The service gets tasks only once its command has ended well.
            let hasPassed: Bool = tasks.contains { (task: TaskRow) -> Bool in
                guard task.generation == generation else { return false }
                if task.service == commandName { return task.status.reason?.code == .completed }
                return task.service == service.name
            }
            if hasWorked || hasPassed { continue }
            let name: String =
                "the before-release command `\(command.text)` of service `\(service.name)` in release "
                + "\(target.number)"
            throw Problem(
                .conflict, "\(name) has no recorded successful run, and a rollback does not run it",
                hint:
                    "deploy that release again to run the command, or run `hivemind app history "
                    + "\(key.argument)` to find a successful release"
            )
        }
    }

    /// The release that takes the place of the newest one, which was given up; nil where it was not.
    private static func wayBack(from releases: [ReleaseRow]) -> Int? {
        var number: Int?
        // The one before may have been given up as well: then it stands for what ran in its place.
        for release in releases where number == nil || release.number == number {
            guard let rollout = release.rollout, let previous = rollout.previousRelease,
                rollout.state == .rolledBack || rollout.state == .running && rollout.rollingBack
            else { break }
            number = previous
        }
        return number
    }
}
