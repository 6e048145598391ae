// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import ByteText
internal import CommandSupport
internal import Console
internal import Model

struct ModelServeInit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init", abstract: "Print the definition of a served model, to be changed.",
        discussion: """
            Examples:
              hivemind model init > chat.yaml
              hivemind model init --runtime vllm --weights qwen3-0-6b > chat.yaml
            """)

    @Option(
        help: ArgumentHelp(
            "What serves it: \(ModelServeInit.names.joined(separator: ", ")) (default llama.cpp).", valueName: "name"))
    var runtime: String?
    @Option(help: ArgumentHelp("Installed model, as `hivemind model ls` calls it.", valueName: "name"))
    var weights: String?
    @Option(help: ArgumentHelp("The file of it that is meant, for llama.cpp.", valueName: "path"))
    var file: String?
    // A command that was suggested has them.
    @OptionGroup(visibility: .hidden) var global: GlobalOptions
    @OptionGroup(visibility: .hidden) var scope: NamespaceOption

    static let names = ServedModelRuntime.all.map(\.name) + [ServedModelRuntime.custom]

    func run() async throws {
        let runtime = runtime ?? "llama.cpp"
        guard Self.names.contains(runtime) else {
            throw CLIError.usage(
                "there is no runtime `\(runtime)`", hint: "use one of \(Self.names.joined(separator: ", "))")
        }
        if runtime == "ollama", weights != nil || file != nil {
            throw CLIError.usage(
                "Ollama fetches its models by itself",
                hint: "leave out --weights and --file, or use llama.cpp with a GGUF file")
        }
        var chosen: String? = file
        let needsFile: Bool = ServedModelRuntime.all.contains { $0.name == runtime && $0.needsFile }
        if chosen == nil, needsFile, let weights { chosen = try await installedFile(of: weights) }
        Terminal.current.print(Self.text(runtime, weights: weights, file: chosen))
    }

    /// Nil, with a note, where none is known: a definition can be begun before its weights are there, and without a daemon.
    private func installedFile(of weights: String) async throws -> String? {
        let end = "-\(ReplicaVolumes.placeholder)"
        let name: String = weights.hasSuffix(end) ? String(weights.dropLast(end.count)) : weights
        let why: String
        do {
            let found = try await global.client(namespace: scope.namespace)
                .call(WeightsAPI.get, name)
            if let first = ModelText.ggufFiles(found.value).first { return first }
            why = "model `\(name)` has no GGUF file, and may want another --runtime"
        } catch let error as CLIError {
            why = error.message
        }
        Terminal.current.note("note: `file` is only an example: \(why.printable)")
        return nil
    }

    /// A definition that is whole but for the names in it.
    static func text(_ runtime: String, weights: String? = nil, file: String? = nil) -> String {
        let source =
            "weights: \(yaml(weights ?? "my-model"))  # as `hivemind model ls` calls them; or `volume: NAME`"
        let profile = ServedModelRuntime.all.first { $0.name == runtime }
        var lines = [
            "# A model that Hivemind serves. Check it with `hivemind model validate -f FILE`, run it with `model apply -f FILE`.",
            "name: chat  # clients ask for it by this name",
            "runtime: \(runtime)",
        ]
        switch runtime {
        case "ollama":
            lines += [
                "fetch: llama3.2:3b  # as `ollama pull` knows it",
                "cache: ollama  # volume that keeps it",
            ]
        case ServedModelRuntime.custom:
            lines += [
                "image: registry.example.com/my-server:1.0",
                "command: [--model, \"{model}\", --port, \"{port}\"]  # {name} and {context} are known, too",
                "port: 8080  # of OpenAI's API, below /v1",
                "health: /health  # answers with 200 once requests are",
                source,
                "mount: /models  # where they are in the container",
            ]
        default:
            lines.append(source)
            if profile?.needsFile == true || file != nil {
                lines.append("file: \(yaml(file ?? "model.gguf"))  # the one that is meant among them")
            }
            let example = runtime == "llama.cpp" ? "ggml-org/gemma-3-4b-it-GGUF" : "Qwen/Qwen3-0.6B"
            lines.append("# fetch: \(example)  # in place of weights: the runtime gets it by itself")
        }
        lines += [
            "context: 8192  # tokens of a conversation",
            "replicas: 1  # on several nodes each has its own weights: my-model-{replica}",
            profile?.wantsDevice == true
                ? "resources: {cpus: 4, memory: 8g, gpus: 1}  # GPUs are its own"
                : "resources: {cpus: 4, memory: 8g}  # gpus: 1 is one of its own",
            "# devices: [nvidia.com/gpu=all]  # in place of gpus: shared with others",
            "# order: stop-first  # where a new version has no room beside the old one",
            "# load_time: 30m  # so long a replica may take until it answers",
            "# env: {LOG_LEVEL: debug}",
            "# secrets: {HF_TOKEN: hugging-face}  # variable: name of the secret",
            "# arguments: [--flag, value]  # for the runtime",
        ]
        return lines.joined(separator: "\n")
    }

    /// As it is where YAML reads it so.
    private static func yaml(_ text: String) -> String {
        let isPlain =
            text.first?.isLetter == true
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_./{}".contains($0)) }
        return isPlain ? text : "'\(text.replacingBytes("'", with: "''"))'"
    }
}
