// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model

package struct VolumeMove: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "move", abstract: "Move a volume and its data to another node.",
        discussion: """
            The files are copied while the volume's apps keep running. The apps then stop
            briefly, the last changes are copied, and the apps start on the new node. If
            they do not become healthy there, they return to the old node, with the data as
            it was when they stopped.

            Volumes that the same tasks mount move together. Sockets are not copied. Ctrl-C
            stops the wait, but the move continues; use --cancel to cancel it.
            """,
        examples: "volume move data --to beta", "volume move data              follow a move in progress",
        "volume move data --cancel")

    @OptionGroup package var volume: NameArgument
    @Option("Node to move the volume to.", valueName: "node") package var to: String?
    @Flag(help: "Cancel the move in progress and keep the volume on its current node.")
    var cancel = false
    @Flag(help: "Do not wait for the move to finish.") var noWait = false
    @OptionGroup package var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let name = try await VolumeName.resolve(
            try volume.required("volume"), global.client(scope), Terminal.current)
        guard to == nil || !cancel else {
            throw CLIError.usage("cannot use --to with --cancel", hint: "use only one of them")
        }
        let (client, output) = try global.connect(scope)
        var view: Answer<VolumeMoveView>
        if let to {
            // Sizes are measured first, which takes a while where there are many files.
            view = try await client.call(VolumeAPI.move, name, body: VolumeMoveRequest(to: to), timeout: .seconds(120))
            let others = view.value.volumes.filter { $0 != name }
            if !others.isEmpty { output.note("also moving \(EachOf.list(others)), which the same tasks use") }
        } else if cancel {
            view = try await client.call(VolumeAPI.cancelMove, name)
        } else {
            view = try await client.call(VolumeAPI.getMove, name)
        }
        if !noWait {
            let first = view
            view = try await output.terminal.wait(
                interrupted: "stopped waiting; the move of volume `\(name)` continues",
                hint: "run `hivemind volume move \(name)\(scope.flag)` to follow the move, or add --cancel to cancel it"
            ) {
                try await Self.follow(first, name, client, output)
            }
        }
        let move = view.value
        if move.phase == .failed, !cancel, let reason = move.reason {
            throw CLIError(
                .general, "the move failed and volume `\(name)` is still on `\(move.from)`: \(reason.message)",
                hint: reason.hint ?? "hivemind volume info \(name)\(scope.flag)")
        }
        try output.report(view, name: name, Self.text(move, name))
        output.next("volume info \(name)")
    }

    /// Says each phase once, and now and then how much is copied.
    private static func follow(
        _ first: Answer<VolumeMoveView>, _ name: String, _ client: Client, _ output: Output
    ) async throws -> Answer<VolumeMoveView> {
        var view = first
        var said: String?
        while true {
            if view.value.phase.isOver { return view }
            let text = progress(of: view.value)
            if text != said { output.note(text) }
            said = text
            try await output.terminal.sleep(.milliseconds(500))
            do { view = try await client.call(VolumeAPI.getMove, name) } catch let error as CLIError
                where error.mayPass
            {
                // The node that answers may be one of the two, and start again.
                output.note("the daemon is not responding: \(error.message.printable)")
                try await output.terminal.sleep(.seconds(2))
                view = try await client.call(VolumeAPI.getMove, name)
            }
        }
    }

    static func progress(of move: VolumeMoveView) -> String {
        switch move.phase {
        case .copying:
            guard let total = move.totalBytes, total > 0 else {
                return "copying to `\(move.to)`: \(Format.bytes(move.copiedBytes))"
            }
            // Holes and what is written meanwhile count too: it may come to more than there was.
            let percent = min(99, move.copiedBytes * 100 / total)
            return "copying to `\(move.to)`: \(percent) % of \(Format.bytes(total))"
        case .finishing: return "stopping the apps and copying the last changes"
        case .starting: return "starting the apps on `\(move.to)`"
        case .returning: return "returning the apps to `\(move.from)`: \(move.reason?.message ?? "")"
        case .cleaning: return "deleting the copy on `\(move.reason == nil ? move.from : move.to)`"
        case .done, .failed: return text(move, move.volumes.first ?? "")
        }
    }

    private static func text(_ move: VolumeMoveView, _ name: String) -> String {
        switch move.phase {
        case .done: "volume `\(name)` moved to `\(move.to)`"
        case .failed: "volume `\(name)` remains on `\(move.from)`"
        default: "volume `\(name)`: \(progress(of: move))"
        }
    }
}
