// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct NodeDrain: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "drain", abstract: "Move all tasks off a node and schedule no new ones.",
        discussion: """
            Each task is stopped only after its replacement is running. Jobs run to
            completion, and so do tasks with `--restart no` that have no port or health
            check. A task that writes to a volume on the node stays unless the volume moves
            too. On a terminal, the command asks whether to move volumes; --move-volumes
            moves them without a prompt.

            The command waits until the tasks have moved. Ctrl-C stops the wait, but the
            drain continues. If the remaining tasks cannot move, the command lists them
            with the reasons and exits with code 7.
            """,
        examples: "node drain beta", "node drain beta --move-volumes")

    @OptionGroup var nodes: NamesArgument
    @Flag(
        help:
            """
            Also move the volumes that keep tasks on the node. Each app is down during the switch: it stops, \
            its last changes are copied, and it restarts.
            """
    )
    var moveVolumes = false
    @Flag(help: "Do not wait for the tasks to move.") var noWait = false
    @Option("Maximum time to wait for the tasks to move.", valueName: "time") var timeout = "10m"
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let names = try nodes.required("node")
        guard !moveVolumes || !noWait else {
            throw CLIError.usage("cannot use --move-volumes with --no-wait", hint: "remove one of the two flags")
        }
        let (client, output) = try global.connect()
        var end = output.terminal.elapsed() + .milliseconds(try DurationParser.milliseconds(timeout, flag: "--timeout"))
        // All of them first: what leaves one is not to come to the next.
        var answers: [String: Result<Answer<NodeView>, any Error>] = [:]
        for name in names {
            do {
                let view = try await client.call(NodeAPI.patch, name, body: NodePatch(availability: "drained"))
                answers[name] = .success(view)
            } catch { answers[name] = .failure(error) }
        }
        try await EachOf.run(names) { name in
            guard let view = try answers[name]?.get() else { return }
            let node = view.value.name
            if !noWait { try await waitUntilEmpty(node, until: &end, client, output) }
            try output.report(view, name: node, "node `\(node)` is drained")
        }
        output.next("node uncordon \(names.joined(separator: " "))", "node ls")
    }

    /// - Throws: `CLIError` when only tasks are left that stay, or the time is over.
    private func waitUntilEmpty(
        _ node: String, until end: inout Duration, _ client: Client, _ output: Output
    ) async throws {
        var left = Int.max
        var hasMoved = false
        var staying = Staying(), told: Set<String> = []
        while true {
            let tasks = try await client.call(TaskAPI.list)
            // The list includes one-shot services that have finished. They hold nothing on the node.
            let own = tasks.value.items.filter { $0.node == node && !["stopped", "failed"].contains($0.state) }
            guard let first = own.first else { return }
            if own.count != left {
                left = own.count
                output.terminal.note("\(plural(left, "task")) still on node `\(node)`")
            }
            if try await Self.stays(on: node, client, &staying, moving: moveVolumes && !hasMoved) {
                var refusal = Self.refusal(of: staying.items, on: node)
                guard let volumes = try await StayingVolumes.find(on: node, staying.items, among: own, global) else {
                    guard staying.isWithEnding else { throw refusal }
                    // There is nothing to move: what runs once is waited for after all.
                    (hasMoved, staying) = (true, Staying())
                    continue
                }
                refusal.hint = volumes.hint
                let begun = output.terminal.elapsed()
                guard !hasMoved, let question = volumes.question else { throw refusal }
                do { try output.terminal.confirm(question, yes: moveVolumes) } catch { throw refusal }
                try await volumes.move(global)
                // Copying takes as long as there is data.
                end += output.terminal.elapsed() - begun
                (hasMoved, staying) = (true, Staying())
                continue
            }
            for line in staying.notes where told.insert(line).inserted { output.terminal.note(line) }
            try await output.terminal.pause(
                .milliseconds(200), until: end,
                timeout: "timed out with \(plural(left, "task")) still on node `\(node)`, including task "
                    + "\(first.id) of app `\(first.app)`",
                hint: "run `hivemind why node \(node)` to see why each task is waiting")
        }
    }

    private static func refusal(of staying: [WhyView.Item], on node: String) -> CLIError {
        let told = staying.prefix(8).map { "\($0.about): \($0.reason?.message ?? "")" }.joined(separator: "; ")
        let rest = staying.count > 8 ? "; and \(staying.count - 8) more" : ""
        return CLIError(
            .conflict,
            "node `\(node)` accepts no new tasks, but \(plural(staying.count, "task")) cannot move: "
                + "\(told)\(rest)",
            hint: staying.lazy.compactMap { $0.reason?.hint }.first ?? "hivemind why node \(node)")
    }

    /// The tasks that cannot move, and since when only such are left.
    private struct Staying {
        var items: [WhyView.Item] = []
        var since: Duration?
        /// Beside them some go on to their end.
        var isWithEnding = false
        /// See `DrainRest.notes`.
        var notes: [String] = []
    }

    /// Another node may come back and take them: so long "no node has room" is not final.
    private static let stayingFor = Duration.seconds(5)

    /// Whether only tasks are left that cannot move.
    /// - Parameter moving: volumes are to move, which does not wait for what runs once.
    private static func stays(
        on node: String, _ client: Client, _ staying: inout Staying, moving: Bool
    ) async throws -> Bool {
        let why = try await client.call(SystemAPI.why, "node", node)
        let rest = DrainRest(why.value.items)
        let kept = rest.kept
        guard rest.isAllKept || moving && rest.canMoveVolumes else {
            staying = Staying(notes: rest.notes)
            return false
        }
        let now = Terminal.current.elapsed()
        let since = staying.since ?? now
        staying.since = since
        guard kept.allSatisfy({ $0.reason?.code == .volumeElsewhere }) || now - since >= stayingFor else {
            return false
        }
        (staying.items, staying.isWithEnding) = (kept, !rest.isAllKept)
        return true
    }
}
