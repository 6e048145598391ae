// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelInfo: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show details of an installed model or a hub model.",
        discussion: """
            Specify NAME for an installed model, or OWNER/NAME for a model on the hub. For
            a hub model, the output also shows which nodes have enough disk space and GPU
            memory, the compatible runtimes and a recommended definition. For the state of
            a served model, run `hivemind model status`.
            """,
        examples: "model info Qwen/Qwen3-0.6B", "model info qwen3-0-6b")

    @Argument(help: "Name of an installed model, or OWNER/NAME of a model on the hub.")
    var model: String?
    @Option(help: "Branch, tag or commit on the hub (default: main).")
    var revision: String?
    @OptionGroup var files: FileOptions
    @OptionGroup var hub: HubOptions
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        guard let model, !model.isEmpty else {
            throw CLIError.usage("no model specified", hint: "run `hivemind model info OWNER/NAME`")
        }
        let (client, output) = try global.connect(scope)
        let isOfHub =
            model.contains("/") || revision != nil || hub.endpoint != nil || files.included != nil
            || files.excluded != nil
        guard isOfHub else { return try await showInstalled(model, client, output) }
        guard !watch.watch else {
            throw CLIError.usage("--watch works only with an installed model", hint: "remove --watch")
        }
        let request = HubModelRequest(
            model: model, revision: revision, include: files.included, exclude: files.excluded,
            endpoint: try hub.address(output.terminal), token: hub.token(output.terminal))
        let found = try await client.call(HubAPI.model, body: request)
        try output.show(json: found.body, names: [found.value.model]) {
            Self.block(found.value).rendered($0) + Self.definition(found.value.proposal, $0)
        }
        ModelText.note(found.value.answeredAt, output)
        output.next("model install \(found.value.model)", afterReading: true)
    }

    private static func block(_ view: HubModelView) -> Block {
        var block = Block()
        block.add("model", view.model)
        block.add("revision", "\(view.revision), commit \(view.commit.prefix(12))")
        block.add("access", view.isGated ? "gated: requires approval from the model's owner" : "open")
        block.add("license", view.license)
        block.add("size", "\(Format.bytes(view.sizeBytes)) in \(plural(view.files.count, "file"))")
        block.add("gpu memory", view.gpuMemoryBytes.map { "about \(Format.bytes($0)), more with a long context" })
        block.add("files", ModelText.files(view.files))
        block.add("nodes", nodes(view))
        if let proposal = view.proposal {
            block.add("task", proposal.task)
            block.add("architecture", proposal.architecture)
            block.add("runtime", ModelText.summary(proposal), proposal.fits ? .plain : .bad)
            let rows: [[Cell]] = proposal.compatibility.map {
                [Cell($0.runtime), $0.isCompatible ? Cell("yes", .good) : Cell("no", .dim), Cell($0.reason)]
            }
            block.add("compatibility", Table(["RUNTIME", "COMPATIBLE", "REASON"], rows))
        }
        return block
    }

    private static func definition(_ proposal: RuntimeProposal?, _ style: Style) -> String {
        guard let text = proposal?.definition, !text.isEmpty else { return "" }
        return "\n\(Paint.strong.applied(to: "recommended definition", style.usesColor))\n"
            + text.split(separator: "\n").map { "  \(String($0).printable)\n" }.joined()
    }

    /// Whether the files fit on the disk of each, and the weights into its GPUs.
    private static func nodes(_ view: HubModelView) -> Table {
        var table = Table([
            "NODE", .right("FREE"), .right("COMING"), .right("DISK"), "ROOM", .right("GPUS"), .right("GPU MEMORY"),
            "FITS",
        ])
        for node in view.nodes {
            let coming = Cell(Format.bytes(node.comingBytes ?? 0))
            let memory: String? = node.gpuMemoryBytes.map { Format.bytes($0) }
            let fits: Cell = node.hasGpuMemory.map { verdict($0) } ?? Cell(nil)
            table.rows.append([
                Cell(node.node), .bytes(node.freeBytes), coming, .bytes(node.totalBytes),
                verdict(node.hasRoom ?? true), Cell(node.gpuCount ?? 0), Cell(memory), fits,
            ])
        }
        return table
    }

    private static func verdict(_ isEnough: Bool) -> Cell {
        isEnough ? Cell("enough", .good) : Cell("not enough", .bad)
    }

    private func showInstalled(_ name: String, _ client: Client, _ output: Output) async throws {
        let found: Answer<WeightsView>
        do { found = try await client.call(WeightsAPI.get, name) } catch let error as CLIError
            where error.exit == .notFound
        {
            throw CLIError(
                .notFound, error.message,
                hint: "run `hivemind model ls` for installed models, or `model status` for served models; for a "
                    + "hub model, specify OWNER/NAME, or add --revision main if it has no owner")
        }
        let view = found.value
        var block = Block()
        block.add("name", view.name)
        block.add("namespace", view.namespace)
        block.add("model", view.model)
        block.add("revision", "\(view.revision), commit \(view.commit.prefix(12))")
        block.add("hub", view.endpoint)
        block.add("runtime", view.proposal.map { ModelText.summary($0) })
        block.add("size", "\(Format.bytes(view.sizeBytes)) in \(plural(view.fileCount, "file"))")
        block.add("age", Format.age(view.createdAt, now: output.terminal.now()))
        block.add("volumes", ModelText.volumes(view))
        block.add("files", ModelText.files(view.files ?? []))
        try output.show(found, names: [name], as: block)
        output.next(ModelText.next(view), afterReading: true)
    }
}
