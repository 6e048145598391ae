// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct VolumeStandby: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "standby", abstract: "Keep an up-to-date copy of a volume on another node.",
        discussion: """
            Sends only the changed blocks. The volume's containers are frozen briefly, so
            each copy is crash-consistent. Volumes that the same tasks mount are copied
            together. A failover loses the writes since the last copy.

            With --failover auto, the apps start from the copy about 25 seconds after their
            node is lost. To prevent a split brain, a node suspends them when its daemon
            has reached neither a quorum nor the standby node for 15 seconds.

            Without flags, shows the standby. With flags, changes only those settings.
            """,
        examples: "volume standby data --every 1m --failover auto", "volume standby data --now",
        "volume standby data --off")

    @OptionGroup var volume: NameArgument
    @Option("Time between copies, from 1s to 7d (default: 1m).", valueName: "time") var every: String?
    @Option("Failover when the node is lost: manual (default) or auto.", valueName: "mode") var failover: String?
    @Option(name: [.long, .customLong("to")], help: ArgumentHelp("Node that keeps the copy.", valueName: "node"))
    var node: String?
    @Flag(help: "Let the cluster choose the node (default).") var anyNode: Bool = false
    @Flag(help: "Update the copy now.") var now: Bool = false
    @Flag(help: "Turn off the standby and delete the copy.") var off: Bool = false
    @Flag(help: "Do not wait for the copy.") var noWait: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    private var changesRule: Bool { every != nil || failover != nil || node != nil || anyNode }

    func run() async throws {
        let given: String = try volume.required("volume")
        _ = try changed(StandbyRule())
        let (client, output) = try global.connect(scope)
        let name: String = try await VolumeName.resolve(given, client, output.terminal)
        var present: Answer<StandbyView>?
        do { present = try await client.call(StandbyAPI.get, name, query: read.query) } catch let error as CLIError
            where error.exit == .notFound && (changesRule || off)
        {
            _ = try await client.call(VolumeAPI.get, name)
        }
        if off { return try await turnOff(name, present?.value, client, output) }
        if changesRule {
            present = try await client.edit(StandbyAPI.get, StandbyAPI.put, name) {
                try changed($0?.rule ?? StandbyRule())
            }
        }
        if now { present = try await client.call(StandbyAPI.sync, name) }
        guard var answer = present else { return }
        if !noWait, now || changesRule && answer.value.syncing {
            if answer.value.syncing { output.note("copying to `\(answer.value.target ?? "")`") }
            answer = try await Self.wait(answer, client, output) { $0.syncing }
            if let failure = answer.value.failure {
                throw CLIError(
                    .general, "the standby of `\(name)` is on, but its copy was not updated: \(failure.message)",
                    hint: failure.hint ?? "the copy is retried automatically")
            }
        }
        let block: Block = Self.block(answer.value)
        try output.show(answer, names: [name], as: block)
        // A token for one namespace may not list the nodes.
        if failover == "auto", let nodes = try? await global.client().call(NodeAPI.list), nodes.value.items.count < 3 {
            output.note("warning: automatic failover needs three nodes; with two, losing the leader stops the app")
        }
        output.next("volume ls", afterReading: !changesRule && !now)
    }

    private func changed(_ old: StandbyRule) throws -> StandbyRule {
        guard !off || !changesRule && !now else {
            throw CLIError.usage("--off cannot be combined with other settings", hint: "remove one of them")
        }
        guard node == nil || !anyNode else {
            throw CLIError.usage("cannot use --node with --any-node", hint: "use only one of them")
        }
        guard let mode = StandbyRule.Failover(rawValue: failover ?? old.failover.rawValue) else {
            throw CLIError.usage("invalid --failover \(Validation.shown(failover ?? ""))", hint: "use manual or auto")
        }
        let rule: StandbyRule = StandbyRule(
            everySeconds: try every.map { try DurationParser.milliseconds($0, flag: "--every") / 1000 }
                ?? old.everySeconds,
            failover: mode, node: anyNode ? nil : node ?? old.node)
        try checkingUsage { try rule.validate() }
        return rule
    }

    private func turnOff(_ name: String, _ old: StandbyView?, _ client: Client, _ output: Output) async throws {
        let reply: APIReply = try await client.send(StandbyAPI.delete, name)
        let rest: [StandbyView] = try await client.call(StandbyAPI.list).value.items
        let others: [String] = rest.filter {
            $0.namespace == old?.namespace && !$0.inherited && $0.group.contains(name)
        }
        .map(\.volume)
        try output.report(
            reply, name: name,
            others.isEmpty
                ? "the standby of volume `\(name)` is off"
                : "volume `\(name)` is still copied with \(EachOf.list(others)), which the same tasks mount")
        output.next(others.first.map { "volume standby \($0) --off" } ?? "volume ls")
    }

    static func wait(
        _ first: Answer<StandbyView>, _ client: Client, _ output: Output,
        while isBusy: @escaping @Sendable (StandbyView) -> Bool
    ) async throws -> Answer<StandbyView> {
        let name: String = first.value.volume
        return try await output.terminal.wait(
            interrupted: "stopped waiting; the cluster continues",
            hint: "hivemind volume standby \(name)\(client.namespaceFlag)"
        ) {
            var answer: Answer<StandbyView> = first
            var failures: Int = 0
            var hasWarned: Bool = false
            while isBusy(answer.value) {
                if !hasWarned, answer.value.status.state == .stale, let reason = answer.value.status.reason {
                    output.note("warning: \(reason.message)")
                    hasWarned = true
                }
                try await output.terminal.sleep(.milliseconds(failures == 0 ? 200 : 2000))
                do {
                    answer = try await client.call(StandbyAPI.get, name)
                    failures = 0
                } catch let error as CLIError where error.mayPass && failures < 5 { failures += 1 }
            }
            return answer
        }
    }

    private static func block(_ view: StandbyView) -> Block {
        var block: Block = Block()
        block.add("volume", view.volume)
        block.add("node", view.source)
        block.add(
            "copied with", view.group.count > 1 ? view.group.filter { $0 != view.volume }.joined(separator: ", ") : nil)
        view.status.describe(in: &block)
        block.add("next standby", view.target == view.status.node ? nil : view.target)
        block.add(
            "last copy",
            view.lastSync.map {
                "sent \(Format.bytes($0.sentBytes)) in \($0.durationMilliseconds) ms, frozen for \($0.frozenMilliseconds) ms"
            })
        block.add(
            "last failover", view.lastFailover.map { "\($0.at) from \($0.from), with the data of \($0.copiedAt)" })
        return block
    }
}

extension StandbyStatus {
    var ageText: String { ageSeconds.map { "\(Format.duration(seconds: $0)) old" } ?? "no copy yet" }

    /// `beta, 12s old`
    var summary: String {
        let note: String = state == .stale ? " (stale)" : state == .failingOver ? " (failing over)" : ""
        return (node.map { "\($0), " } ?? "") + ageText + note
    }

    func describe(in block: inout Block) {
        block.add("standby", summary)
        block.add("copy every", DurationText.text(milliseconds: everySeconds * 1000))
        block.add("failover", failover)
        block.add("standby problem", reason?.message)
        block.add("standby hint", reason?.hint)
    }
}
