// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelInstall: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "install", abstract: "Bring the files of a model into a volume.",
        discussion: """
            The volume is called model-NAME, on the node with the most room, or on the one
            you name. With several nodes there is one on each, model-NAME-1, model-NAME-2…;
            the first is fetched from the hub and the others are copied from it, and so is
            what any other volume of the cluster has. What broke off goes on where it was,
            also after a restart. Ctrl-C ends the waiting, not the fetching. Run again, it
            fetches what is missing or damaged. It is a job, NAME.install, for
            `hivemind job ls`, `watch`, `logs`, `cancel` and `retry`.

            A model that its owner gives to some people only takes their token in the
            variable HF_TOKEN. The cluster keeps it, encrypted, until all files are there.

            `hivemind model init --weights NAME` begins to serve it.

            Examples:
              hivemind model install Qwen/Qwen3-0.6B
              hivemind model install Qwen/Qwen3-0.6B --include '*.safetensors' --include '*.json' --node alpha --node beta
            """)

    @Argument(help: "OWNER/NAME on the hub.")
    var model: String?
    @Option(help: ArgumentHelp("Branch, tag or commit (default main).", valueName: "revision"))
    var revision: String?
    @OptionGroup var files: FileOptions
    @Option(help: ArgumentHelp("What it is called here (default: like on the hub).", valueName: "name"))
    var name: String?
    @Option(parsing: .singleValue, help: ArgumentHelp("Where to; may be repeated.", valueName: "node"))
    var node: [String] = []
    @OptionGroup var hub: HubOptions
    @Flag(help: "Do not wait until all files are there.")
    var noWait = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        guard let model, !model.isEmpty else {
            throw CLIError.usage("which model? none is given", hint: "write `hivemind model install OWNER/NAME`")
        }
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let request = InstallWeightsRequest(
            model: model, revision: revision, include: files.included, exclude: files.excluded, name: name,
            nodes: node.isEmpty ? nil : node, endpoint: try hub.address(output.terminal),
            token: hub.token(output.terminal))
        let first = try await client.call(WeightsAPI.install, body: request)
        var view = first
        if !noWait {
            let watch = WeightsWatch(client: client, output: output, name: first.value.name)
            let last = try await watch.follow(first, isOver: { !$0.isUnderWay }, lines: { watch.installing($0) })
            guard let last else {
                throw CLIError(
                    .interrupted, "stopped waiting; model `\(first.value.name)` goes on being fetched",
                    hint: "hivemind model info \(first.value.name) shows how far it is, `model cancel` ends it")
            }
            view = last
            try Self.check(view.value)
        }
        let result = view.value
        try output.show(json: view.body, names: [result.name]) { _ in
            guard result.isReady else { return "model `\(result.name)` is being fetched\n" }
            let places = result.volumes.map { "`\($0.volume)` on `\($0.node)`" }.joined(separator: ", ")
            return "model `\(result.name)` is in volume\(result.volumes.count == 1 ? "" : "s") \(places)\n"
        }
        output.next(result.isReady ? ModelText.serve(result) : "model info \(result.name)")
    }

    private static func check(_ view: WeightsView) throws {
        guard let failed = view.volumes.first(where: { $0.phase == .failed }) else { return }
        throw CLIError(
            .general,
            "volume `\(failed.volume)` on `\(failed.node)` did not get all files: \(failed.reason?.message ?? "")",
            hint: failed.reason?.hint ?? "run it again: what is there stays")
    }
}
