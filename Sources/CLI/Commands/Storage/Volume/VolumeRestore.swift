// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct VolumeRestore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "restore", abstract: "Restore a volume from a backup.",
        discussion: """
            All files of the volume are replaced in one step after the transfer is
            complete, so a failed restore changes nothing. The file may be compressed with
            gzip or zstd. --from reads a backup written by `volume backup --to`: `latest`
            selects the newest backup in any of the volume's targets, and a directory,
            prefix or repository selects the newest backup in it.

            If the volume's node is down or was removed, the volume is restored on another
            node, its apps start there, and its backup schedules continue. A node that
            comes back keeps its data as volume NAME-old-DATE. A volume that does not exist
            is created.
            """,
        examples: "volume restore data data.tar --stop", "volume restore data - < data.tar.gz",
        "volume restore data --from latest --stop", "volume restore data --from latest --node beta",
        "volume restore data --from s3://backups/shop --credentials backup-keys")

    @OptionGroup var volume: NameArgument
    @Argument(help: "Tar file to restore, or - for standard input.", completion: .file())
    var file: String?
    @Option(
        "Backup to restore instead of a file: `latest`, a backup target, or a backup listed by `volume backup "
            + "ls`.", valueName: "backup")
    var from: String?
    @Option(help: "Node to restore to, if the volume is lost or new.")
    var node: String?
    @Flag(help: "Recreate a lost volume as an empty volume.")
    var empty = false
    @Flag(help: "Stop the volume's apps during the restore, then start them again.")
    var stop = false
    @Flag(name: .yes, help: "Replace the files without asking for confirmation.")
    var yes = false
    @OptionGroup(title: "Buckets") var bucket: BucketOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    /// The cluster calls a silent node down after seconds, and later when the leader has changed.
    private static let verdictLimit = Duration.seconds(45)
    private static let startLimit = Duration.seconds(120)

    func run() async throws {
        let given = try volume.required("volume")
        let request = try request(given)
        let (client, output) = try global.connect(scope)
        let terminal = output.terminal
        if let file, file != "-" { try TarFile.check(terminal.absolutePath(file), as: file) }
        let name = try await VolumeName.resolve(given, client, terminal)
        let before = try await settledView(name, client, terminal)
        let outcome: VolumeRestoreOutcome?
        if let before, before.lost == nil, !before.node.isEmpty {
            outcome = try await replace(before, request, client, output)
        } else {
            if let lost = before?.lost {
                terminal.note("note: \(lost.message.printable)")
                let question =
                    empty ? "recreate volume `\(name)` without its data" : "restore the lost volume `\(name)`"
                try terminal.confirm(question, yes: yes)
            }
            outcome = try await copy(name, request, client, output, isInPlace: false)
        }
        let after = try await client.call(VolumeAPI.get, name)
        if let skipped = outcome?.skipped {
            terminal.note(
                "warning: skipped the newer backup `\(skipped.path.printable)` from \(skipped.at), which cannot "
                    + "be read")
        }
        if let outcome { Self.warn(of: outcome, before: before, name, output) }
        try output.show(json: after.body, names: [name]) { _ in
            let place = after.value.node == before?.node ? "" : " on node `\(after.value.node)`"
            guard !empty else { return "volume `\(name)` recreated empty\(place)\n" }
            let time: Timestamp? = outcome.flatMap { $0.file.at.milliseconds > 0 ? $0.file.at : nil }
            let made: String? = time.map { ", backed up \(Format.age($0, now: terminal.now()) ?? "0s") ago (\($0))" }
            return "volume `\(name)` restored\(place) from `\(outcome?.file.path ?? file ?? request.from)`"
                + (made ?? "") + "\n"
        }
        if before?.lost != nil { try await awaitApps(of: after.value, client, terminal) }
        if from != nil, before == nil || before?.lost != nil { await noteSchedules(of: name, client, terminal) }
        output.next("volume info \(name)")
    }

    /// One name may have stood for several bodies of data, and the user may have meant another one.
    private static func warn(
        of outcome: VolumeRestoreOutcome, before: VolumeView?, _ name: String, _ output: Output
    ) {
        let terminal: Terminal = output.terminal
        if let old = before?.dataId, let chosen = outcome.file.dataId, chosen != old {
            terminal.note("note: the backup is of other data (ID \(chosen)) than volume `\(name)` had (ID \(old))")
        }
        for other in outcome.others ?? [] {
            let kind: String = other.dataId.map { "other data (ID \($0))" } ?? "unknown data, without an ID,"
            terminal.note(
                "warning: `\(other.place.printable)` also holds backups of \(kind) under this name; the newest is "
                    + "from \(other.at)\nhint: to restore that backup: hivemind volume restore \(name) --from "
                    + "\(other.path.printable) --stop\(output.context)")
        }
    }

    private func request(_ name: String) throws(CLIError) -> VolumeRestoreRequest {
        guard file != nil || from != nil || empty else {
            throw .usage(
                "no backup specified",
                hint: "run `hivemind volume restore \(name) FILE\(scope.flag)`, or add --from latest")
        }
        guard file == nil || from == nil else {
            throw .usage("cannot use both a file and --from", hint: "use only one of them")
        }
        guard !empty || file == nil && from == nil else {
            throw .usage("cannot use --empty with a backup", hint: "remove --empty or the backup")
        }
        if let from {
            guard from != VolumeRestoreRequest.input, from != VolumeRestoreRequest.empty else {
                throw .usage(
                    "invalid --from `\(from)`: not a backup", hint: "use --from latest, or specify a path or URL")
            }
            return VolumeRestoreRequest(from: from, bucket: try bucket.access(to: from), node: node)
        }
        guard bucket.isEmpty, !VolumeBackupOrder.isSealed(file ?? "") else {
            throw .usage(
                "use --from to restore from a bucket or repository",
                hint: "hivemind volume restore \(name) --from s3://BUCKET/NAME\(scope.flag)")
        }
        return VolumeRestoreRequest(from: empty ? VolumeRestoreRequest.empty : VolumeRestoreRequest.input, node: node)
    }

    /// The volume, once its node has answered or is known to be down. Nil if there is no such volume.
    private func settledView(_ name: String, _ client: Client, _ terminal: Terminal) async throws -> VolumeView? {
        func isSettled(_ view: VolumeView) -> Bool { view.lost != nil || view.node.isEmpty || !view.path.isEmpty }
        guard let first = try await VolumeName.view(name, client)?.value else { return nil }
        if isSettled(first) { return first }
        let end = terminal.elapsed() + Self.verdictLimit
        while terminal.elapsed() < end {
            // The list measures nothing, so a node answers also for a volume that is too large to measure.
            let view = try await client.call(VolumeAPI.list).value.items.first {
                $0.name == name && $0.namespace == first.namespace
            }
            if view.map(isSettled) ?? true { return view }
            try await terminal.sleep(.milliseconds(500))
        }
        throw CLIError(
            .conflict, "node `\(first.node)`, which has volume `\(name)`, is not responding but is not marked down yet",
            hint: "hivemind why node \(first.node)")
    }

    /// On the node that has the volume.
    private func replace(
        _ volume: VolumeView, _ request: VolumeRestoreRequest, _ client: Client, _ output: Output
    ) async throws -> VolumeRestoreOutcome? {
        let name = volume.name
        guard !empty else {
            throw CLIError(
                .conflict, "volume `\(name)` is not lost: node `\(volume.node)` is up",
                hint: "to discard its data, delete its app and then the volume")
        }
        if let node, node != volume.node, try await client.call(NodeAPI.get, node).value.name != volume.node {
            throw CLIError(
                .conflict, "volume `\(name)` is on node `\(volume.node)`, which is up",
                hint:
                    "remove --node, or move the volume first: hivemind volume move \(name) --to "
                    + "\(node.printable)\(scope.flag)"
            )
        }
        if volume.usedBytes ?? 1 > 0 { try output.terminal.confirm("replace all files of volume `\(name)`", yes: yes) }
        let pause = VolumePause(client: client, terminal: output.terminal, volume: name, stops: stop)
        let users = try await pause.usersToStop()
        return try await copy(name, request, client, output, isInPlace: true, pausing: users)
    }

    /// - Returns: nil for a file.
    private func copy(
        _ name: String, _ request: VolumeRestoreRequest, _ client: Client, _ output: Output, isInPlace: Bool,
        pausing users: [ServiceLife.Part] = []
    ) async throws -> VolumeRestoreOutcome? {
        let terminal = output.terminal
        let (progress, faults) = (CopyProgress(output, "copied", total: nil), CopyFaults())
        let streams = SessionClient.Streams(
            input: file == "-" ? terminal.readInput : nil, source: file == "-" ? nil : file.map(terminal.absolutePath),
            output: progress.take, errorOutput: faults.add)
        let pause = VolumePause(client: client, terminal: terminal, volume: name)
        let transfersFiles: Bool = isInPlace && request.from == VolumeRestoreRequest.input
        var request: VolumeRestoreRequest = request
        if !users.isEmpty { request.stop = true }
        let code: Int? = try await pause.without(users) { [request] in
            let sessions = SessionClient(client: client)
            if transfersFiles { return try await sessions.run(.write, volume: name, stop: !users.isEmpty, streams) }
            return try await sessions.work(VolumeAPI.restore, on: name, request, streams)
        }
        let json = progress.end()
        guard let code else {
            throw CLIError(.interrupted, "the restore was interrupted", hint: "the volume was not changed")
        }
        guard code == 0 else { throw faults.error(hint: "the volume was not changed") }
        return json.isEmpty || from == nil ? nil : try progress.result(VolumeRestoreOutcome.self, json)
    }

    // MARK: - Afterwards

    /// The restore has succeeded whatever the apps do, so their trouble is a warning.
    private func awaitApps(of volume: VolumeView, _ client: Client, _ terminal: Terminal) async throws {
        let lost = try await client.call(VolumeAPI.list).value.items.filter {
            $0.lost != nil && $0.namespace == volume.namespace
        }
        for app in volume.usedBy {
            let missing = lost.filter { $0.usedBy.contains(app) }
            do {
                try await awaitReplicas(of: app, mounting: volume.name, but: missing.map(\.name), client, terminal)
            } catch let error as CLIError {
                terminal.note("warning: \(error.message.printable); see `hivemind why app \(app)\(scope.flag)`")
            }
            for reason in missing.compactMap(\.lost) {
                terminal.note(
                    "warning: app `\(app)` is still waiting: \(reason.message.printable)\nhint: \(reason.hint ?? "")")
            }
        }
    }

    /// - Parameter missing: other lost volumes; their services cannot start yet.
    private func awaitReplicas(
        of app: String, mounting name: String, but missing: [String], _ client: Client, _ terminal: Terminal
    ) async throws {
        let end = terminal.elapsed() + Self.startLimit
        while true {
            let view = try await client.call(AppAPI.get, app).value
            guard view.status != .stopped, view.status != .completed else { return }
            let tasks = try await client.call(TaskAPI.list, query: [("app", app)]).value.items
            let isWaiting = view.services.contains { service in
                let volumes = service.spec.volumes(of: ReplicaVolumes.numbers(of: service.spec.replicas))
                let ended = tasks.count { $0.service == service.name && ["stopped", "failed"].contains($0.state) }
                return service.stopped != true && service.replicas.ready + ended < service.replicas.desired
                    && volumes.contains(name) && !volumes.contains(where: missing.contains)
            }
            guard isWaiting else { return }
            try await terminal.pause(.milliseconds(250), until: end, timeout: "app `\(app)` is not ready yet")
        }
    }

    private func noteSchedules(of name: String, _ client: Client, _ terminal: Terminal) async {
        // Only a note depends on the answer.
        guard let schedules = try? await client.call(VolumeAPI.backups, name).value.schedules else { return }
        for schedule in schedules {
            terminal.note(
                "backups to `\(schedule.rule.directory)` continue" + (schedule.nextAt.map { ", next at \($0)" } ?? ""))
        }
        if schedules.isEmpty {
            terminal.note(
                "note: `\(name)` has no backup schedule; add one with "
                    + "`hivemind volume backup \(name)\(scope.flag) --schedule`"
            )
        }
    }
}
