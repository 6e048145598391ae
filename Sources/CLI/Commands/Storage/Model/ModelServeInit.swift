// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import BaseText
internal import CommandSupport
internal import Compose
internal import Console
internal import Model
internal import Projects

struct ModelServeInit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "init", abstract: "Print a template for a model definition.",
        discussion: """
            For an installed model, the template has the runtime and the resources that fit
            the model and the nodes, unless you specify --runtime or --file.
            """,
        examples: "model init > chat.yaml", "model init --id qwen3-0.6b > qwen3.yaml",
        "model init --runtime vllm --weights qwen3-0-6b > chat.yaml")

    @Option("Name of the served model, and the default of --weights. Dots become dashes.", valueName: "name")
    var id: String?
    @Option(
        help: ArgumentHelp(
            "Inference server: \(ModelServeInit.names.joined(separator: ", ")) (default: llama.cpp).", valueName: "name"
        ))
    var runtime: String?
    @Option("Installed model to serve, as listed by `hivemind model ls`.", valueName: "name") var weights: String?
    @Option("Weights file to load from the installed model (for llama.cpp).", valueName: "path") var file: String?
    // A command that was suggested has them.
    @OptionGroup(visibility: .hidden) var global: GlobalOptions
    @OptionGroup(visibility: .hidden) var scope: NamespaceOption

    static let names = ServedModelRuntime.all.map(\.name) + [ServedModelRuntime.custom]

    func run() async throws {
        let output: Output = try global.result(scope)
        var text: String = try await template()
        if let id {
            guard id.contains(where: { $0.isASCIIAlphanumeric() }) else {
                throw CLIError.usage("invalid --id `\(id.printable)`", hint: "use letters, digits and dashes")
            }
            text = text.split(separator: "\n").map { line in
                line.hasPrefix("name:") ? "name: \(Self.yaml(HubModelName.short(id)))" : String(line)
            }.joined(separator: "\n")
        }
        switch output.format {
        case .table, .wide, .yaml: output.terminal.print(text)
        default:
            let file: ModelServeFile = try ModelServeFile(Array(text.utf8), file: "model.yaml")
            try output.show(json: try ModelServeFile.json(text), names: [file.definition.name]) { _ in text }
        }
    }

    private func template() async throws -> String {
        let runtime: String = self.runtime ?? "llama.cpp"
        let weights: String? = self.weights ?? (runtime == "ollama" ? nil : id.map { HubModelName.short($0) })
        var installed: Result<WeightsView, CLIError>?
        let needsFile: Bool = ServedModelRuntime.all.contains { $0.name == runtime && $0.needsFile }
        if file == nil, needsFile, let weights { installed = try await find(weights) }
        if self.runtime == nil, let proposal = try? installed?.get().proposal, !proposal.definition.isEmpty {
            return proposal.definition.split(separator: "\n").map { String($0).printable }.joined(separator: "\n")
        }
        guard Self.names.contains(runtime) else {
            throw CLIError.usage(
                "unknown runtime `\(runtime)`", hint: "use one of \(Self.names.joined(separator: ", "))")
        }
        if runtime == "ollama", weights != nil || file != nil {
            throw CLIError.usage(
                "cannot use --weights or --file with Ollama, which downloads its own models",
                hint: "remove --weights and --file, or use llama.cpp with a GGUF file")
        }
        return Self.text(runtime, weights: weights, file: file ?? installed.flatMap(Self.firstFile))
    }

    /// A failure is not fatal: a definition can be written before its weights are installed, and without a daemon.
    private func find(_ weights: String) async throws -> Result<WeightsView, CLIError> {
        let end = "-\(ReplicaVolumes.placeholder)"
        let name: String = weights.hasSuffix(end) ? String(weights.dropLast(end.count)) : weights
        do {
            return .success(try await global.client(scope).call(WeightsAPI.get, name).value)
        } catch let error as CLIError { return .failure(error) }
    }

    private static func firstFile(_ installed: Result<WeightsView, CLIError>) -> String? {
        let why: String
        switch installed {
        case .success(let model):
            if let first = ModelText.ggufFiles(model).first { return first }
            why = "model `\(model.name)` has no GGUF file and may need another --runtime"
        case .failure(let error): why = error.message
        }
        Terminal.current.note("note: the value of `file` is a placeholder: \(why.printable)")
        return nil
    }

    /// A definition that is whole but for the names in it.
    static func text(_ runtime: String, weights: String? = nil, file: String? = nil) -> String {
        let source =
            "weights: \(yaml(weights ?? "my-model"))  # a name from `hivemind model ls`; or use `volume: NAME`"
        let profile = ServedModelRuntime.all.first { $0.name == runtime }
        var lines = [
            "# A Hivemind model definition. Check it with `hivemind model validate -f FILE`, run it with `model "
                + "apply -f FILE`.",
            "name: chat  # the model name that clients request",
            "runtime: \(runtime)",
        ]
        switch runtime {
        case "ollama":
            lines += [
                "fetch: llama3.2:3b  # the name used by `ollama pull`",
                "cache: ollama  # volume that stores the download",
            ]
        case ServedModelRuntime.custom:
            lines += [
                "image: registry.example.com/my-server:1.0",
                "command: [--model, \"{model}\", --port, \"{port}\"]  # {name} and {context} are also available",
                "port: 8080  # port of the OpenAI API, under /v1",
                "health: /health  # returns 200 when the server is ready",
                source,
                "mount: /models  # path of the weights in the container",
            ]
        default:
            lines.append(source)
            if profile?.needsFile == true || file != nil {
                lines.append("file: \(yaml(file ?? "model.gguf"))  # the weights file to load")
            }
            let example = runtime == "llama.cpp" ? "ggml-org/gemma-3-4b-it-GGUF" : "Qwen/Qwen3-0.6B"
            lines.append("# fetch: \(example)  # instead of weights: the runtime downloads the model")
        }
        lines += [
            "context: 8192  # context length in tokens",
            "replicas: 1  # on several nodes, each replica needs its own weights: my-model-{replica}",
            profile?.wantsDevice == true
                ? "resources: {cpus: 4, memory: 8g, gpus: 1}  # GPUs are exclusive to each replica"
                : "resources: {cpus: 4, memory: 8g}  # add gpus: 1 for an exclusive GPU",
            "# devices: [nvidia.com/gpu=all]  # instead of gpus: share GPUs with other apps",
            "# order: stop-first  # if a new version does not fit next to the old one",
            "# load_time: 30m  # maximum time for a replica to become ready",
            "# env: {LOG_LEVEL: debug}",
            "# secrets: {HF_TOKEN: hugging-face}  # environment variable: secret name",
            "# arguments: [--flag, value]  # extra arguments for the runtime",
        ]
        return lines.joined(separator: "\n")
    }

    /// As it is where YAML reads it so.
    private static func yaml(_ text: String) -> String {
        let isPlain =
            text.first?.isLetter == true
            && text.allSatisfy { $0.isASCIIAlphanumeric(or: "-_./{}") }
        return isPlain ? text : "'\(text.replacingBytes("'", with: "''"))'"
    }
}
