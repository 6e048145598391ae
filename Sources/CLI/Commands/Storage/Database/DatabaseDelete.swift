// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Deploys
internal import FeatureAPI
internal import Model

struct DatabaseDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete a database, but keep its data.",
        discussion: """
            Creating a database with the same name brings the data back. Backups always
            stay in their bucket. --volumes also works after the database was deleted.
            """,
        examples: "database rm db --volumes --yes")

    @OptionGroup var name: NameArgument
    @Flag("Also delete its volumes with all data, and its secrets.", short: "v")
    var volumes: Bool = false
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let (client, output) = try global.connect(scope)
        let timeout: WaitTimeout = try wait.limit()
        let name: String = try name.database()
        func waitUntilGone(_ app: String) async throws {
            try await RolloutWatch(
                client: client, app: app, terminal: output.terminal, timeout: timeout,
                started: output.terminal.elapsed()
            ).gone()
        }
        let view: DatabaseView
        do { view = try await client.call(DatabaseAPI.get, name).value } catch
            where error.hasExit(.notFound) && volumes
        {
            try output.terminal.confirm("delete any data that is left of database `\(name)`", yes: yes)
            let data: Answer<DatabaseData> = try await client.call(DatabaseAPI.deleteData, name)
            if (try? await client.call(AppAPI.get, data.value.app))?.value.status == .deleting {
                try await waitUntilGone(data.value.app)
            }
            try await Self.delete(data.value.volumes, client)
            return try output.report(data, name: name, "data of database `\(name)` deleted")
        }
        let app: AppView = try await client.call(AppAPI.get, view.app).value
        guard app.services.count == 1, let pattern = DatabaseService.volume(of: app.services[0].spec) else {
            throw CLIError(
                .conflict, "database `\(view.name)` is one of several services of app `\(view.app)`",
                hint: "remove the service from the Compose file and run `hivemind up`, or run `hivemind down`")
        }
        try output.terminal.confirm("delete database `\(view.name)`\(volumes ? " with all its data" : "")", yes: yes)
        let reply: APIReply = try await client.send(AppAPI.delete, view.app)
        // With this request, the operator finishes an interrupted command. The steps below report any failure.
        if volumes, !dry.dryRun { _ = try? await client.send(DatabaseAPI.deleteData, view.name) }
        if !wait.isNotWaiting || volumes { try await waitUntilGone(view.app) }
        let names: [String] = try await client.call(VolumeAPI.list).value.items.filter {
            $0.namespace == view.namespace && ReplicaVolumes.stands(pattern, for: $0.name)
        }.map(\.name)
        if volumes { try await Self.delete(names, client) }
        try output.report(reply, name: view.name, "database `\(view.name)` deleted")
        if !volumes, !names.isEmpty {
            output.note(
                "its data is kept; to delete it: hivemind volume rm \(names.joined(separator: " "))\(output.context)")
        }
    }

    private static func delete(_ volumes: [String], _ client: Client) async throws {
        for volume in volumes {
            // The operator may have been faster.
            _ = try await ifFound { try await client.send(VolumeAPI.delete, volume) }
        }
    }
}
