// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
internal import Compose
package import Console
internal import Model
internal import Projects

package struct DownCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "down", abstract: "Stop and delete a Compose app, but keep its volumes.",
        discussion: """
            A secret or config stays too, unless `up` can create it again from the files.
            An app of only a Dockerfile is just stopped if the cluster has its settings.

            Without a Compose file, name the app. Its secrets and configs then stay, and
            --volumes asks before it deletes the mounted volumes that are named APP-*.
            """,
        examples: "down", "down shop", "down --volumes", "down --volumes --dry-run")

    @OptionGroup(title: "Compose file") package var project: ProjectOptions
    @Flag(
        "Also delete the volumes that the Compose file declares, with all their data, and all secrets and configs of the app.",
        short: "v")
    package var volumes = false
    @Flag(help: .hidden) var removeOrphans = false
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup package var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package mutating func validate() throws { try project.environment.choose(&scope) }

    package func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let (client, output) = try global.connect(scope)
        let timeout = try wait.limit()
        var chosen = self.project
        // Volumes of every profile go with it.
        if chosen.profile.isEmpty { chosen.profile = ["*"] }
        let target: DownTarget = try await DownTarget.find(chosen, client, terminal)
        let (app, current): (String, CurrentApp?) = (target.name, target.current)
        let unchosen = Set((target.project?.leftOut ?? []).map { ObjectName.make($0) })
        if let other = current?.services.first(where: { unchosen.contains($0.name) }) {
            throw CLIError(
                .conflict, "`down` deletes the whole app, but service `\(other.name)` belongs to another profile",
                hint: "leave out --profile, or run `hivemind stop SERVICE`")
        }
        if !volumes, target.hasSettingsOnlyInCluster {
            let watch = RolloutWatch(client: client, app: app, terminal: terminal, timeout: timeout, started: started)
            var answer: Answer<AppView> = try await client.call(AppAPI.stop, app)
            if !wait.isNotWaiting, DryRun.current == nil { answer = try await watch.stopped(answer) }
            try output.show(json: answer.body, names: [app]) { _ in "app `\(app)` stopped\n" }
            output.note(
                "only the cluster has its settings, so it is kept; to delete it: hivemind rm \(app)\(output.context)")
            return output.next(self.project.environment.up)
        }
        var plan: ProjectPlan?
        if let project: Project = target.project {
            plan = ProjectPlan(project, on: try await .find(for: project, client, isSocket: false, present: current))
        }
        // Also those that its images ask for.
        let made = current?.imageVolumes ?? []
        // Names that are made of paths may meet those of volumes that are somebody else's.
        let others: [String] = plan.map { $0.externalVolumes + Self.paths($0, of: current) } ?? []
        let names = Set((plan?.volumes ?? target.prefixedVolumes) + made).subtracting(others)
        // Only the Compose file knows which volumes are external.
        if plan == nil, volumes, !names.isEmpty {
            try terminal.confirm("delete app `\(app)` and all data in \(EachOf.list(names.sorted()))", yes: yes)
        }
        let runs = try await Self.runs(beside: app, client)
        // A token may be limited to a namespace that no flag names.
        let namespace: String = current?.namespace ?? client.namespace ?? ObjectKey.defaultNamespace
        let key: ObjectKey = ObjectKey(namespace: namespace, name: app)
        let hasDeclarations: Bool = current?.services.contains { $0.automation != nil } ?? false
        // The runs of declared schedules are deleted with the app, and hold its volumes until they are gone.
        let jobs: [String] = hasDeclarations ? try await Self.scheduledRuns(of: key, client) : []
        // A token that may not list routes can still delete its app.
        let routes: [WebRouteView] = (try? await client.call(RouteAPI.list).value.items) ?? []
        let manual: [WebRouteView] = routes.filter {
            $0.namespace == namespace && $0.spec.app == app && $0.declared != true
        }
        var reply: APIReply?
        do { reply = try await client.send(AppAPI.delete, app) } catch let error
            as CLIError where error.exit == .notFound
        {
            output.note("app `\(app)` is already deleted")
        }
        for name in runs {
            do { _ = try await client.send(AppAPI.delete, name) } catch  where error.hasExit(.notFound) {
                // `app run --rm` removes its own app, which can happen after the list was read.
                continue
            }
        }
        if !wait.isNotWaiting || volumes || plan?.files.isEmpty == false {
            try await terminal.wait(
                interrupted: "stopped waiting; the deletion of `\(app)` continues",
                hint: "run `hivemind app ls\(output.context)` to see its progress"
            ) {
                for name in [app] + runs + jobs {
                    let watch = RolloutWatch(
                        client: client, app: name, terminal: terminal, timeout: timeout, started: started)
                    try await watch.gone()
                }
                if hasDeclarations, DryRun.current == nil {
                    try await DeclarationWatch.wait(for: key, client, output)
                }
            }
        }
        let there = try await client.call(VolumeAPI.list)
        let named = there.value.items.filter { volume in
            let isNamed = names.contains { ReplicaVolumes.stands($0, for: volume.name) }
            let isAnonymous = plan?.isAnonymous(volume.name) == true && !others.contains(volume.name)
            return volume.namespace == namespace && (isNamed || isAnonymous)
        }
        let ownNames = [app] + (current?.formerNames ?? [])
        let foreign = named.filter { volume in volume.project.map { !ownNames.contains($0) } ?? false }
        let declared = named.filter { !foreign.contains($0) }
        let own = declared.filter { DryRun.remaining($0.usedBy).isEmpty }.map(\.name)
        if volumes {
            // A volume on a node that is down fails, which must not keep the others.
            var failure: (any Error)?
            for name in own {
                do { _ = try await client.send(VolumeAPI.delete, name) } catch { failure = failure ?? error }
            }
            if let failure { throw failure }
        }
        var keptFiles: Set<FileKey> = []
        if let plan { keptFiles = try await removeFiles(of: plan, current, client) }
        if let reply { try output.show(json: reply.body, names: [app]) { _ in "app `\(app)` deleted\n" } }
        if !runs.isEmpty { output.note("also deleted: \(runs.joined(separator: ", "))") }
        if !manual.isEmpty {
            output.note(
                "also deleted: the routes that no file declares, \(EachOf.list(manual.map(\.address.description)))")
        }
        let anonymous = volumes ? [] : own.filter { plan?.isAnonymous($0) == true },
            kept = own.filter { !anonymous.contains($0) }
        if !anonymous.isEmpty {
            output.note(
                "the next `up` creates new anonymous volumes; to delete the old ones: "
                    + "hivemind volume rm \(anonymous.joined(separator: " "))\(output.context)")
        }
        if !kept.isEmpty {
            output.note(
                volumes
                    ? "deleted with all their data: \(own.joined(separator: ", "))"
                    : "the app's data is kept in \(kept.joined(separator: ", ")); to delete it: hivemind volume rm "
                        + "\(kept.joined(separator: " "))\(output.context)")
        }
        for kind in FileKind.allCases {
            let names: [String] = keptFiles.filter { $0.kind == kind }.map(\.name).sorted()
            guard !names.isEmpty else { continue }
            output.note(
                "\(kind.rawValue)s that exist only in the cluster are kept; to delete them: hivemind \(kind.rawValue) rm "
                    + "\(names.joined(separator: " "))\(output.context)")
        }
        for volume in foreign where volumes {
            output.note("note: volume `\(volume.name)` is kept: it belongs to project `\(volume.project ?? "")`")
        }
        if volumes, let kept = declared.first(where: { !own.contains($0.name) }) {
            let users = DryRun.remaining(kept.usedBy)
            throw CLIError(
                .conflict, "cannot delete volume `\(kept.name)`: it is also used by \(users.joined(separator: ", "))",
                hint: "first remove it from those apps")
        }
        output.next(plan == nil ? "app ls" : self.project.environment.up)
    }

    /// Secrets and configs that were made of the file's; one that another app has stays, as does one with a name of its own.
    /// - Returns: those that stay because `up` cannot create them again.
    private func removeFiles(of plan: ProjectPlan, _ current: CurrentApp?, _ client: Client) async throws -> Set<
        FileKey
    > {
        var kept: Set<FileKey> = []
        let named = Set(plan.services.flatMap(\.fileKeys))
        // The Compose file may have lost some since they were deployed.
        let dropped = Set((current?.services ?? []).flatMap(\.fileKeys)).subtracting(named).sorted().map {
            ProjectPlan.GivenFile(kind: $0.kind, name: $0.name, content: SecretBytes([]))
        }
        for file in plan.files + plan.unreadFiles + dropped where file.name.hasPrefix("\(plan.app).") {
            // The backups outlive the app, and a restore needs their credentials.
            if file.opensBackups(of: plan.services + (current?.services ?? [])) { continue }
            if !volumes, try await Self.isOnlyCopy(file, of: plan, client) {
                kept.insert(FileKey(file.kind, file.name))
            } else {
                _ = try await file.remove(client)
            }
        }
        return kept
    }

    /// Whether the cluster has content that the project's files lack. A dry run compares a secret without reading it.
    private static func isOnlyCopy(_ file: ProjectPlan.GivenFile, of plan: ProjectPlan, _ client: Client) async throws
        -> Bool
    {
        let probe = DryRun()
        do {
            if file.kind == .config {
                let stored: String = try await client.call(ConfigAPI.get, file.name).value.data
                return !plan.files.contains(file) || Array(stored.utf8) != file.content.bytes
            }
            _ = try await client.call(SecretAPI.get, file.name)
            guard plan.files.contains(file) else { return true }
            try await DryRun.$current.withValue(probe) {
                _ = try await client.send(SecretAPI.put, file.name, body: PutSecretRequest(file.content))
            }
        } catch let error as CLIError { return error.exit != .notFound }
        return !probe.outcome.changes.isEmpty
    }

    /// Names that volumes would have in place of paths which the app has as they are.
    private static func paths(_ plan: ProjectPlan, of current: CurrentApp?) -> [String] {
        var names: [String] = []
        for service in plan.services {
            let there = current?.services.first { $0.name == service.name }?.mounts ?? []
            for mount in service.mounts {
                guard case .volume(let name) = mount.source,
                    case .bind? = there.first(where: { $0.target == mount.target })?.source
                else { continue }
                names.append(name)
            }
        }
        return names
    }

    private static func scheduledRuns(of app: ObjectKey, _ client: Client) async throws -> [String] {
        try await client.call(JobAPI.list).value.items
            .filter { $0.namespace == app.namespace && $0.cron != nil && $0.spec.declaringService?.app == app.name }
            .map(\.id)
    }

    /// Containers of `hivemind app run` that are still listed, by the names of their apps.
    private static func runs(beside app: String, _ client: Client) async throws -> [String] {
        let all = try await client.call(AppAPI.list)
        let namespace = client.namespace ?? ObjectKey.defaultNamespace
        return all.value.items.filter { item in
            item.namespace == namespace && item.services.contains { RunOf($0.spec)?.app == app }
        }.map(\.name).sorted()
    }
}
