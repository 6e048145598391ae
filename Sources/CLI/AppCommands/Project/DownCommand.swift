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
        commandName: "down", abstract: "Stop and delete a Compose app, but keep its volumes.",
        discussion: """
            Examples:
              hivemind down
              hivemind down --volumes
              hivemind down --volumes --dry-run
            """)

    @OptionGroup(title: "Compose file") package var project: ProjectOptions
    @Flag(
        name: [.customShort("v"), .long],
        help: "Also delete the volumes that the Compose file declares, with all their data.")
    package var volumes = false
    @Flag(help: .hidden) var removeOrphans = false
    /// It never asks.
    @Flag(name: [.customShort("y"), .long], help: .hidden) var yes = false
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let timeout = try wait.deadline()
        var chosen = self.project
        // Volumes of every profile go with it.
        if chosen.profile.isEmpty { chosen.profile = ["*"] }
        let project = try chosen.loadNames(terminal)
        let current = try await CurrentApp.find(ObjectName.make(project.name), client)
        let ground = try await ProjectPlan.Ground.find(for: project, client, isSocket: false, present: current)
        let plan = ProjectPlan(project, on: ground)
        // Also those that its images ask for.
        let made = current?.imageVolumes ?? []
        let runs = try await Self.runs(beside: plan.app, client)
        // A token may be limited to a namespace that no flag names.
        let namespace: String = current?.namespace ?? client.namespace ?? ObjectKey.defaultNamespace
        let key: ObjectKey = ObjectKey(namespace: namespace, name: plan.app)
        let hasDeclarations: Bool = current?.services.contains { $0.automation != nil } ?? false
        // The runs of declared schedules are deleted with the app, and hold its volumes until they are gone.
        let jobs: [String] = hasDeclarations ? try await Self.scheduledRuns(of: key, client) : []
        var reply: APIReply?
        do { reply = try await client.send(AppAPI.delete, plan.app) } catch let error
            as CLIError where error.exit == .notFound
        {
            output.note("app `\(plan.app)` is already deleted")
        }
        for name in runs {
            do { _ = try await client.send(AppAPI.delete, name) } catch let error as CLIError
                where error.exit == .notFound
            {
                // `app run --rm` removes its own app, which can happen after the list was read.
                continue
            }
        }
        if !wait.isNotWaiting || volumes || !plan.files.isEmpty {
            let isGone: Bool? = try await terminal.untilInterrupted {
                for name in [plan.app] + runs + jobs {
                    let watch = RolloutWatch(
                        client: client, app: name, terminal: terminal, timeout: timeout, started: started)
                    try await watch.gone()
                }
                if hasDeclarations, DryRun.current == nil {
                    try await DeclarationWatch.wait(for: key, isStrict: false, client, output)
                }
                return true
            }
            guard isGone == true else {
                throw CLIError(
                    .interrupted, "stopped waiting; the deletion of `\(plan.app)` continues",
                    hint: "run `hivemind app ls\(output.context)` to see its progress")
            }
        }
        let there = try await client.call(VolumeAPI.list)
        // Names that are made of paths may meet those of volumes that are somebody else's.
        let others = plan.externalVolumes + Self.paths(plan, of: current)
        let names = Set(plan.volumes + made).subtracting(others)
        let declared = there.value.items.filter { volume in
            let isNamed = names.contains { ReplicaVolumes.stands($0, for: volume.name) }
            let isAnonymous = plan.isAnonymous(volume.name) && !others.contains(volume.name)
            return volume.namespace == namespace && (isNamed || isAnonymous)
        }
        let own = declared.filter { DryRun.remaining($0.usedBy).isEmpty }.map(\.name)
        if volumes {
            for name in own { _ = try await client.send(VolumeAPI.delete, name) }
        }
        // Secrets and configs that were made of the file's; one that another app has stays, as does one with a name of its own.
        let named = Set(plan.services.flatMap(\.fileKeys))
        // The Compose file may have lost some since they were deployed.
        let dropped = Set((current?.services ?? []).flatMap(\.fileKeys)).subtracting(named).sorted().map {
            ProjectPlan.GivenFile(kind: $0.kind, name: $0.name, content: SecretBytes([]))
        }
        for file in plan.files + plan.unreadFiles + dropped where file.name.hasPrefix("\(plan.app).") {
            _ = try await file.remove(client)
        }
        if let reply { try output.show(json: reply.body, names: [plan.app]) { _ in "app `\(plan.app)` deleted\n" } }
        let unchosen = Set(project.leftOut.map { ObjectName.make($0) })
        let along = (current?.services ?? []).map(\.name).filter { unchosen.contains($0) }
        if !along.isEmpty {
            output.note(
                "note: the whole app is deleted, including services of other profiles: "
                    + "\(along.joined(separator: ", "))")
        }
        if !runs.isEmpty { output.note("also deleted: \(runs.joined(separator: ", "))") }
        let anonymous = volumes ? [] : own.filter(plan.isAnonymous), kept = own.filter { !anonymous.contains($0) }
        if !anonymous.isEmpty {
            output.note(
                "the next `up` creates new anonymous volumes; to delete the old ones: "
                    + "hivemind volume rm \(anonymous.joined(separator: " "))")
        }
        if !kept.isEmpty {
            output.note(
                volumes
                    ? "deleted with all their data: \(own.joined(separator: ", "))"
                    : "the app's data is kept in \(kept.joined(separator: ", ")); to delete it: hivemind volume rm "
                        + "\(kept.joined(separator: " "))")
        }
        if volumes, let kept = declared.first(where: { !own.contains($0.name) }) {
            let users = DryRun.remaining(kept.usedBy)
            throw CLIError(
                .conflict, "cannot delete volume `\(kept.name)`: it is also used by \(users.joined(separator: ", "))",
                hint: "run `hivemind rm \(users[0])`, then `hivemind down --volumes`")
        }
        output.next("up")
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
