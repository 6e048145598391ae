// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct VolumeClone: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "clone", abstract: "Copy a volume to a new volume.",
        discussion: """
            The copy is created on the same node, or on the node in --to; files are
            transferred directly between the nodes. The copy has all files as of one
            instant, like a backup.
            """,
        examples: "volume clone data data-test", "volume clone data data-test --to beta")

    @OptionGroup var volume: NameArgument
    @Argument(help: "Name of the new volume.")
    var new: String?
    @Option("Node for the new volume (default: the node of the source volume).", valueName: "node") var to: String?
    @Flag(help: "Stop the volume's apps during the copy, then start them again.")
    var stop = false
    @Flag(inversion: .prefixedNo, help: "Freeze running apps briefly for a consistent copy (default: --freeze).")
    var freeze: Bool?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try await VolumeName.resolve(
            try volume.required("volume"), global.client(scope), Terminal.current)
        guard let new else {
            throw CLIError.usage(
                "no name specified for the new volume", hint: "run `hivemind volume clone \(name) NEW\(scope.flag)`")
        }
        let (client, output) = try global.connect(scope)
        let pause = VolumePause(client: client, terminal: output.terminal, volume: name, stops: stop)
        let (users, size) = try await pause.look()
        if !stop, freeze == false, let app = users.first?.text {
            output.note("note: `\(app)` may write to the volume during the copy, so its files may be inconsistent")
        }
        let request = VolumeCloneRequest(name: new, to: to, freeze: freeze)
        let (progress, faults) = (CopyProgress(output, "copied", total: size), CopyFaults())
        let code: Int? = try await pause.without(stop ? users : []) { [stop] in
            try await SessionClient(client: client).work(
                VolumeAPI.clone, on: name, request, stop: stop,
                SessionClient.Streams(output: progress.take, errorOutput: faults.add))
        }
        _ = progress.end()
        guard let code else {
            throw CLIError(
                .interrupted, "the copy was interrupted", hint: "no volume was created; run the command again")
        }
        guard code == 0 else { throw faults.error(hint: "no volume was created") }
        let view = try await client.call(VolumeAPI.get, new)
        try output.report(view, name: new, "volume `\(new)` created on node `\(view.value.node)`")
        output.next("app deploy NAME --image IMAGE --volume \(new):/data")
    }
}
