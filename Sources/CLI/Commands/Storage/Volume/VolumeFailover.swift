// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct VolumeFailover: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "failover", abstract: "Switch a volume and its apps to the standby node.",
        discussion: """
            If the volume's node is down, the apps start from the standby copy, without the
            writes since that copy. The lost node keeps its data as an old copy. With
            manual failover, first check that the apps no longer run there.

            If the node is up, the volume is moved without loss, as by `volume move`.
            """,
        examples: "volume failover data --yes")

    @OptionGroup var volume: NameArgument
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    @Flag(help: "Do not wait for the failover to finish.") var noWait: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let given: String = try volume.required("volume")
        let (client, output) = try global.connect(scope)
        let name: String = try await VolumeName.resolve(given, client, output.terminal)
        var before: StandbyView = try await client.call(StandbyAPI.get, name).value
        let names: String = EachOf.list(before.group)
        guard let node = before.status.node else {
            throw CLIError(
                .conflict, "volume `\(name)` has no standby node", hint: "hivemind volume standby \(name)\(scope.flag)")
        }
        if try await client.call(VolumeAPI.get, name).value.lost == nil {
            try output.terminal.confirm("move \(names) to `\(node)` and restart the apps there", yes: yes)
            if dry.dryRun ? true : try await Self.canMove(name, client, output) {
                var move: VolumeMove = try await VolumeMove.asyncParse([
                    name, "--to", node, "--namespace", before.namespace,
                ])
                move.global = global
                move.noWait = noWait
                return try await move.run()
            }
            before = try await client.call(StandbyAPI.get, name).value
        }
        if before.status.ageSeconds != nil {
            Self.warn(before, output.terminal)
            try await Self.warnOfNewerBackups(before, client, output.terminal)
            try output.terminal.confirm(
                "replace \(names) with the copy on `\(node)`, which is \(before.status.ageText)", yes: yes)
        }
        var answer: Answer<StandbyView> = try await client.call(StandbyAPI.failover, name)
        var text: String = "failing over \(names) to `\(node)`"
        if !noWait {
            output.note(text)
            answer = try await VolumeStandby.wait(answer, client, output) {
                $0.status.state == .failingOver && $0.failure?.code != .startFailed
            }
            guard let done = answer.value.lastFailover, done != before.lastFailover,
                answer.value.status.state != .failingOver
            else {
                throw CLIError(
                    .general,
                    answer.value.failure?.message ?? "the failover was cancelled: the volume's node is up again",
                    hint: answer.value.failure?.hint ?? "hivemind volume info \(name)\(scope.flag)")
            }
            text = "\(names) failed over to `\(node)` with the data of \(done.copiedAt)"
            output.note("note: node `\(done.from)` keeps any later writes in an old copy")
        }
        try output.show(json: answer.body, names: before.group) { _ in "\(text)\n" }
        output.next("volume ls")
    }

    /// Tests the volume's node with a copy. False if that node turns out to be down.
    private static func canMove(_ name: String, _ client: Client, _ output: Output) async throws -> Bool {
        let started: Answer<StandbyView> = try await client.call(StandbyAPI.sync, name)
        let failure: Reason? = try await VolumeStandby.wait(started, client, output) { $0.syncing }.value.failure
        // If the node has lost the files, a move would replace the good copy with an empty volume.
        if let failure, failure.code == .mountSourceMissing {
            throw CLIError(
                .conflict, failure.message, hint: failure.hint ?? "hivemind volume info \(name)\(client.namespaceFlag)")
        }
        // A copy from a dead node fails some seconds before the leader marks that node as down.
        let end: Duration = output.terminal.elapsed() + .seconds(failure?.code == .volumeFailed ? 30 : 0)
        while try await client.call(VolumeAPI.get, name).value.lost == nil {
            guard output.terminal.elapsed() < end else { return true }
            try await output.terminal.sleep(.milliseconds(500))
        }
        return false
    }

    private static func warnOfNewerBackups(_ standby: StandbyView, _ client: Client, _ terminal: Terminal) async throws
    {
        guard let copied = standby.status.copiedAt else { return }
        for volume in try await client.call(VolumeAPI.list).value.items
        where volume.namespace == standby.namespace && standby.group.contains(volume.name) {
            guard let time = volume.lastBackupAt, time > copied else { continue }
            terminal.note(
                "warning: volume `\(volume.name)` has a backup from \(time), which is newer than the copy\n"
                    + "hint: to use it instead: hivemind volume restore \(volume.name) --from "
                    + "latest\(client.namespaceFlag)"
                    + ObjectKey.flag(namespace: volume.namespace))
        }
    }

    /// Also printed with --yes and --dry-run, which skip the question.
    private static func warn(_ standby: StandbyView, _ terminal: Terminal) {
        let node: String = standby.source ?? ""
        terminal.note(
            "warning: node `\(node)` is down or has lost the data, and the copy is \(standby.status.ageText); the apps start without later writes"
        )
        // An automatic failover waits for the lease of the lost node, which stops its apps.
        if standby.status.failover == "auto", standby.status.state == .failingOver { return }
        terminal.note(
            "warning: if `\(node)` is only disconnected, the apps accept writes there until it rejoins; "
                + "shut it down, because those writes are not merged")
    }
}
