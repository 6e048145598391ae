// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model

package struct AppDelete: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Stop and delete apps, but keep their volumes.", example: "app rm web --yes")

    @OptionGroup package var apps: AppNamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @Flag(
        name: [.customShort("v"), .customLong("volumes")],
        help: "Also delete the volumes that the app's images declare, with all their data.")
    var deletesVolumes = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup package var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    /// Volumes that only this app uses, and those of replicas it once had.
    private func volumes(of app: String, _ client: Client) async -> [String] {
        var own: [String] = []
        do {
            let volumes = try await client.call(VolumeAPI.list)
            own = volumes.value.items.filter { DryRun.remaining($0.usedBy) == [app] }.map(\.name)
            let unused = volumes.value.items.filter { $0.usedBy.isEmpty && $0.name.contains(where: \.isNumber) }
            guard !unused.isEmpty else { return own }
            let view = try await client.call(AppAPI.get, app)
            let services = CurrentApp.specs(of: view.value)
            return own + KeptVolumes(of: services, in: view.value.namespace, among: unused).names
        } catch {
            // This list is only for a note; a daemon that is away fails the removal itself.
            return own
        }
    }

    /// - Returns: the app's volumes that were created for an image or an anonymous mount, and those that only have such a name.
    private func anonymousVolumes(of name: String, _ client: Client) async throws -> ([String], [String]) {
        guard let app = try await CurrentApp.find(name, client) else { return ([], []) }
        let volumes = try await client.call(VolumeAPI.list).value.items.filter {
            $0.namespace == app.namespace && $0.usedBy.contains(name)
        }
        // The app may also mount the anonymous volume of another app by its name.
        let named = app.imageVolumes
        let own = volumes.filter { $0.anonymous == true && (named.contains($0.name) || $0.project == name) }.map(\.name)
        return (own, named.filter { !own.contains($0) })
    }

    package func run() async throws {
        let terminal = Terminal.current
        let words = try apps.required()
        let (client, output) = try global.connect(scope)
        _ = try wait.limit()
        guard !deletesVolumes || !wait.isNotWaiting else {
            throw CLIError.usage(
                "--volumes cannot be used with --no-wait: volumes can be deleted only after the app is gone",
                hint: "remove either --no-wait or --volumes")
        }
        let given = try await AppWords.resolve(words, .rm, client, terminal)
        if let part = given.first(where: { $0.contains("/") }) {
            throw CLIError.usage(
                "cannot delete `\(part)`: it is a service, and only whole apps can be deleted",
                hint: "run `hivemind stop \(part)\(output.context)` to stop the service, or `hivemind rm "
                    + "\(part.prefix { $0 != "/" })\(output.context)` to delete the app")
        }
        // An app that does not exist is an error before the question.
        let known = given.count > 1 || !yes && terminal.canAsk ? try await KnownApps(given, client) : nil
        let names = known?.names ?? given
        try terminal.confirm("delete \(names.count == 1 ? "app" : "apps") \(EachOf.list(names))", yes: yes)
        for name in names { try await delete(name, client, output) }
        try known?.end()
        output.next(wait.isNotWaiting ? "ps \(names[0])" : "app ls", "volume ls")
    }

    private func delete(_ name: String, _ client: Client, _ output: Output) async throws {
        let terminal = output.terminal
        var kept = await volumes(of: name, client)
        let (going, doubtful) = deletesVolumes ? try await anonymousVolumes(of: name, client) : ([], [])
        let started = terminal.elapsed()
        let reply = try await client.send(AppAPI.delete, name)
        if !wait.isNotWaiting {
            let watch = RolloutWatch(
                client: client, app: name, terminal: terminal, timeout: try wait.limit(), started: started)
            try await terminal.wait(
                interrupted: "stopped waiting; the deletion of `\(name)` continues",
                hint: "run `hivemind app ls\(output.context)` to see its progress"
            ) {
                try await watch.gone()
            }
        }
        let result = wait.isNotWaiting ? "is being deleted" : "deleted"
        try output.report(reply, name: name, "app `\(name)` \(result)")
        // One that another app has stays.
        for volume in going where kept.contains(volume) {
            _ = try await client.send(VolumeAPI.delete, volume)
            kept.removeAll { $0 == volume }
            output.note("volume `\(volume)` deleted with all its data")
        }
        for volume in kept where doubtful.contains(volume) {
            output.note(
                "note: volume `\(volume)` is kept, because it is not known to have been created for the image; to "
                    + "delete it: hivemind volume rm \(volume)\(output.context)")
        }
        if !kept.isEmpty {
            output.note(
                "the app's data is kept in \(kept.count == 1 ? "volume" : "volumes") "
                    + "\(kept.joined(separator: ", "))")
        }
    }
}
