// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Transfers

struct VolumeClone: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "clone", abstract: "Copy a volume into a new one.",
        discussion: """
            On the same node, or on another one with --to; the files go from node to node.
            What a running database writes meanwhile may not fit together: use --stop,
            which stops the apps that use the volume for that time.

            Examples:
              hivemind volume clone data data-test --stop
              hivemind volume clone data data-test --to beta
            """)

    @OptionGroup var volume: NameArgument
    @Argument(help: "Name of the new volume.")
    var new: String?
    @Option(help: ArgumentHelp("The node it is to be on.", valueName: "node"))
    var to: String?
    @Flag(help: "Stop the apps that use it, and start them again.")
    var stop = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let name = try await VolumeName.resolve(
            try volume.required("volume"), global.client(namespace: scope.namespace), Terminal.current)
        guard let new else {
            throw CLIError.usage(
                "what is the new volume called? no name is given", hint: "write `hivemind volume clone \(name) NEW`")
        }
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let pause = VolumePause(client: client, terminal: output.terminal, volume: name)
        let (users, size) = try await pause.look()
        if !stop, let app = users.first?.text {
            output.note(
                "note: `\(app)` goes on writing to it. A copy of a running database is like one after a power cut, at best; "
                    + "--stop stops it meanwhile")
        }
        let request = VolumeCloneRequest(name: new, to: to)
        let (progress, faults) = (CopyProgress(output, "copied", total: size), CopyFaults())
        let code: Int? = try await pause.without(stop ? users : []) {
            try await SessionClient(client: client).work(
                VolumeAPI.clone, on: name, request,
                SessionClient.Streams(output: progress.take, errorOutput: faults.add))
        }
        _ = progress.end()
        guard let code else {
            throw CLIError(.interrupted, "the copy was broken off", hint: "no volume was made; run it again")
        }
        guard code == 0 else { throw faults.error(hint: "no volume was made") }
        let view = try await client.call(VolumeAPI.get, new)
        try output.show(json: view.body, names: [new]) { _ in "volume `\(new)` is on `\(view.value.node)`\n" }
        output.next("app deploy NAME --image IMAGE --volume \(new):/data")
    }
}
