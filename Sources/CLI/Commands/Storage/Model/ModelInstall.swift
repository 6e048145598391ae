// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelInstall: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "install", abstract: "Download a model's files into a volume.",
        discussion: """
            The volume is named model-NAME and is created on the node with the most free
            disk space, or on the node that you specify. With several nodes, each gets its
            own volume: model-NAME-1, model-NAME-2 and so on. The first is downloaded from
            the hub, and the others are copied from it. Files that another volume in the
            cluster already has are also copied instead of downloaded.

            An interrupted download resumes, even after a restart. Ctrl-C stops the wait,
            but the download continues. Run the command again to download missing or
            damaged files. The download is a job named NAME.install, so you can use
            `hivemind job ls`, `watch`, `logs`, `cancel` and `retry` on it.

            A gated model requires an access token in the HF_TOKEN environment variable.
            The cluster stores the token encrypted until the download is complete.

            To serve the model, start with `hivemind model init --weights NAME`.

            Examples:
              hivemind model install Qwen/Qwen3-0.6B
              hivemind model install Qwen/Qwen3-0.6B --include '*.safetensors' --include '*.json' --node alpha --node beta
            """)

    @Argument(help: "Model to download, as OWNER/NAME on the hub.")
    var model: String?
    @Option(help: "Branch, tag or commit on the hub (default: main).")
    var revision: String?
    @OptionGroup var files: FileOptions
    @Option(help: "Name of the installed model (default: derived from its name on the hub).")
    var name: String?
    @Option(help: "Node to install the model on. Repeatable.")
    var node: [String] = []
    @OptionGroup var hub: HubOptions
    @Flag(help: "Do not wait for the download to finish.")
    var noWait = false
    @Flag(help: "Deactivate the namespace's served models during the download, then activate them again.")
    var preemptActive: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        guard let model, !model.isEmpty else {
            throw CLIError.usage("no model specified", hint: "run `hivemind model install OWNER/NAME`")
        }
        let (client, output) = try global.connect(scope)
        let request = InstallWeightsRequest(
            model: model, revision: revision, include: files.included, exclude: files.excluded, name: name,
            nodes: node.nilIfEmpty, endpoint: try hub.address(output.terminal),
            token: hub.token(output.terminal))
        let view: Answer<WeightsView> =
            preemptActive
            ? try await installPreempting(request, client, output) : try await install(request, client, output)
        let result = view.value
        try output.show(json: view.body, names: [result.name]) { _ in
            guard result.isReady else { return "model `\(result.name)` is downloading\n" }
            let places = result.volumes.map { "`\($0.volume)` on `\($0.node)`" }.joined(separator: ", ")
            return "model `\(result.name)` installed in volume\(result.volumes.count == 1 ? "" : "s") \(places)\n"
        }
        if result.isReady, let proposal = result.proposal {
            output.note("proposed runtime: \(ModelText.summary(proposal))")
        }
        output.next(result.isReady ? ModelText.serve(result) : "model info \(result.name)")
    }

    private func install(
        _ request: InstallWeightsRequest, _ client: Client, _ output: Output
    ) async throws -> Answer<WeightsView> {
        let first = try await client.call(WeightsAPI.install, body: request)
        guard !noWait else { return first }
        let watch = WeightsWatch(client: client, output: output, name: first.value.name)
        let last: Answer<WeightsView>?
        do {
            last = try await watch.follow(first, isOver: { !$0.isUnderWay }, lines: { watch.installing($0) })
        } catch var error as CLIError where error.mayPass {
            error.hint =
                "the installation is not cancelled; when the daemon is back, or on another node, follow it with "
                + "`\(Output.program) job wait \(InstallationJob.id(of: first.value.name))`"
            throw error
        }
        guard let last else {
            throw CLIError(
                .interrupted, "stopped waiting; the download of model `\(first.value.name)` continues",
                hint:
                    "run `hivemind model info \(first.value.name)\(scope.flag)` to see the progress, or "
                    + "`model cancel` to "
                    + "cancel the download")
        }
        try Self.check(last.value)
        return last
    }

    private func installPreempting(
        _ request: InstallWeightsRequest, _ client: Client, _ output: Output
    ) async throws -> Answer<WeightsView> {
        guard !noWait else {
            throw CLIError.usage(
                "cannot use --preempt-active with --no-wait",
                hint: "remove --no-wait: this command activates the models again after the download")
        }
        // A mistyped model must not interrupt the served ones.
        let lookup: HubModelRequest = HubModelRequest(
            model: request.model, revision: request.revision, include: request.include, exclude: request.exclude,
            endpoint: request.endpoint, token: request.token)
        _ = try await client.call(HubAPI.model, body: lookup)
        let preemption: ModelPreemption = ModelPreemption(client: client, output: output)
        let models: [String] = try await preemption.activeModels(on: node)
        guard let view = try await preemption.without(models, { try await install(request, client, output) }) else {
            throw CLIError(
                .interrupted, "stopped waiting; a download that has started continues",
                hint: "run `hivemind model ls` to see its progress")
        }
        return view
    }

    private static func check(_ view: WeightsView) throws {
        guard let failed = view.volumes.first(where: { $0.phase == .failed }) else { return }
        throw CLIError(
            .general,
            "download to volume `\(failed.volume)` on `\(failed.node)` failed: \(failed.reason?.message ?? "")",
            hint: failed.reason?.hint ?? "run the command again to resume the download")
    }
}
