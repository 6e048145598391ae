// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct DatabaseUpgradeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "upgrade", abstract: "Move a database to another major version of PostgreSQL.",
        discussion: """
            The new image first loads the schema on trial. Then the primary stops while its
            data is dumped and loaded, and the replicas restart with the new image. If a
            step fails, the old version continues with all data. The same works for an
            image that sorts text differently. The old data stays until --delete-old.
            Without --timeout, the command waits up to a day.
            """,
        examples: "database upgrade db --image postgres:18 --dry-run", "database upgrade db --image postgres:18",
        "database upgrade db --undo", "database upgrade db --delete-old")

    @OptionGroup var name: NameArgument
    @Option(help: "Image with the new version.") var image: String?
    @Flag(help: "Cancel a running upgrade, or return to the old data and lose all later writes.") var undo: Bool = false
    @Flag(help: "Delete the old data. The upgrade can then no longer be undone.") var deleteOld: Bool = false
    @Flag(help: "Run the checks, and change nothing.") var dryRun: Bool = false
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        guard [image != nil, undo, deleteOld].count(where: { $0 }) == 1 else {
            throw CLIError.usage(
                "specify one of --image, --undo and --delete-old",
                hint: "for example: hivemind database upgrade db --image postgres:18")
        }
        let watch: DatabaseWatch = try DatabaseWatch(global, scope, wait, patience: .seconds(86_400))
        let before: Answer<DatabaseView> = try await watch.client.call(DatabaseAPI.get, try name.database())
        if let image { return try await upgrade(to: image, before, watch) }
        let view: DatabaseView = before.value
        let request: DatabaseUpgradeRequest = DatabaseUpgradeRequest(undo: undo, deleteOld: deleteOld)
        // The daemon rejects an impossible request before the user is asked.
        _ = try await watch.client.send(DatabaseAPI.upgrade, view.name, query: [("dry_run", "true")], body: request)
        var action: String = "delete the data that database `\(view.name)` had before its upgrades"
        if undo, view.upgrade?.isRunning == true {
            action = "cancel the upgrade of database `\(view.name)`"
        } else if undo, let old = view.oldData {
            action = "return database `\(view.name)` to `\(old.image)` and lose all writes since \(old.until)"
        }
        guard !dryRun else {
            return try watch.output.report(before, name: view.name, "would \(action)")
        }
        let isHarmless: Bool = undo && [.checking, .copying].contains(view.upgrade?.phase)
        try watch.output.terminal.confirm(action, yes: yes || isHarmless)
        let first: Answer<DatabaseView> = try await watch.client.call(DatabaseAPI.upgrade, view.name, body: request)
        guard deleteOld else { return try await followUndo(first, from: view, watch) }
        try await watch.follow(first, "cleanup") { view in
            view.members.allSatisfy { $0.oldData?.isEmpty != false }
        } text: { view, _ in
            "database `\(view.name)` keeps no old data; replicas that are not running delete theirs when they start\n"
        }
    }

    private func upgrade(to image: String, _ before: Answer<DatabaseView>, _ watch: DatabaseWatch) async throws {
        let name: String = before.value.name, output: Output = watch.output
        if !dryRun, output.terminal.canAsk {
            try output.terminal.confirm("stop writes to database `\(name)` while its data is copied", yes: yes)
        }
        let request: DatabaseUpgradeRequest = DatabaseUpgradeRequest(image: image, check: dryRun)
        let login: LoginHandover = LoginHandover(client: watch.client, terminal: watch.output.terminal)
        let first: Answer<DatabaseView> = try await login.retrying {
            try await watch.client.call(DatabaseAPI.upgrade, name, body: request, timeout: .seconds(360))
        }
        var shown: Set<String> = []
        try await watch.follow(first, dryRun ? "check" : "upgrade") { view in
            let upgrade: DatabaseUpgrade = try Self.progress(of: first.value, in: view)
            let lines: [String] = upgrade.notes.map { "note: \($0.printable)" } + [Self.step(upgrade)].compactMap { $0 }
            for line in lines where shown.insert(line).inserted { output.note(line) }
            guard let error = upgrade.error else { return !upgrade.isRunning && (dryRun || view.status == .healthy) }
            // The hint promises a running database, so it waits for one.
            guard !upgrade.isRunning,
                view.status != .unavailable || view.problems.contains(where: { $0.code != .waiting }),
                view.status != .starting
            else { return false }
            throw CLIError(
                .general, "cannot upgrade database `\(name)`: \(error.printable)",
                hint: "it has all its data, and its image is `\(view.image)`")
        } text: { view, _ in
            let version: String = "PostgreSQL \(view.upgrade?.version.map(String.init) ?? "") in `\(image)`"
            return dryRun
                ? "database `\(name)` can be upgraded to \(version); nothing was changed\n"
                : "database `\(name)` runs \(version)\(view.oldData == nil ? "" : "; its old data is kept")\n"
        }
        guard !dryRun else { return output.next("database upgrade \(name) --image \(image)") }
        Self.noteFile(first.value, image: image, output)
        guard !wait.isNotWaiting else { return output.next("database info \(name)") }
        output.next("database upgrade \(name) --delete-old", "database upgrade \(name) --undo")
    }

    private func followUndo(_ first: Answer<DatabaseView>, from before: DatabaseView, _ watch: DatabaseWatch)
        async throws
    {
        // A cancelled upgrade ends as a failed one.
        let isCancelled: Bool = first.value.upgrade?.error != nil
        try await watch.follow(first, "undo") { view in
            let upgrade: DatabaseUpgrade = try Self.progress(of: first.value, in: view)
            if let error = upgrade.error, error != first.value.upgrade?.error {
                throw CLIError(
                    .general, "cannot undo the upgrade of database `\(view.name)`: \(error.printable)",
                    hint: "run `hivemind why \(view.app)\(scope.flag)`")
            }
            return !upgrade.isRunning
                && (view.status == .healthy || view.status == .degraded && before.status == .degraded)
        } text: { view, _ in
            guard !isCancelled, let old = before.oldData else {
                return "the upgrade of database `\(view.name)` is cancelled; no write is lost\n"
            }
            return "database `\(view.name)` runs `\(view.image)` again; the writes since \(old.until) are lost\n"
        }
        guard !isCancelled, let undone = first.value.upgrade else { return }
        watch.output.note("note: the volumes keep the newer data as before-upgrade-\(undone.id) until --delete-old")
        Self.noteFile(first.value, image: undone.image, watch.output)
    }

    private static func progress(of first: DatabaseView, in view: DatabaseView) throws -> DatabaseUpgrade {
        guard let upgrade = view.upgrade, upgrade.id == first.upgrade?.id else {
            throw CLIError(
                .conflict, "another upgrade or undo has started, so the result is unknown",
                hint: "hivemind database info \(view.name)\(ObjectKey.flag(namespace: view.namespace))")
        }
        return upgrade
    }

    private static func step(_ upgrade: DatabaseUpgrade) -> String? {
        switch upgrade.phase {
        case .checking: "checking the image, the extensions, the schema and the disk space"
        case .copying: "stopping writes and copying the data"
        case .switching, .starting: "restarting the replicas with `\(upgrade.image)`"
        case .finished, .failed: nil
        }
    }

    /// The database of a project gets its image from a file, which only the user can change.
    private static func noteFile(_ view: DatabaseView, image: String, _ output: Output) {
        let file: String = view.app == view.service ? "any Compose file that deploys it" : "the Compose file"
        output.note(
            "note: set `image: \(image)` for service `\(view.service)` in \(file), before the next `up`")
    }
}
