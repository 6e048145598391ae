// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// What a model does and the formats of its weights, which together decide the runtimes that can serve it. Pure.
package struct ModelProfile: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable {
        case generation = "text generation"
        /// Encoder-decoder models such as T5.
        case sequence = "sequence-to-sequence"
        case embedding
        case ranking = "reranking and classification"
        case speech = "speech recognition"
        case other
        case unknown
    }

    /// The prefixes of the architectures that Text Embeddings Inference lists in its README.
    private static let teiArchitectures: [String] = [
        "Bert", "Camembert", "DistilBert", "Gemma3", "Gte", "JinaBert", "Mistral", "ModernBert", "MPNet", "New",
        "NomicBert", "Qwen2", "Qwen3", "Roberta", "XLMRoberta",
    ]

    package let traits: ModelTraits
    package let kind: Kind
    /// Safetensors or PyTorch weights, with the `config.json` that describes them.
    let hasTransformers: Bool
    let hasGGUF: Bool
    let hasONNX: Bool

    /// - Parameter files: the selected files, which may be fewer than the hub has.
    package init(_ traits: ModelTraits?, files: [WeightsFile]) {
        let paths: Set<String> = Set(files.map(\.path))
        var traits: ModelTraits = traits ?? ModelTraits()
        traits.task = traits.task ?? Self.task(of: traits, paths: paths)
        self.traits = traits
        kind = Self.kind(of: traits)
        hasTransformers = paths.contains("config.json") && !Self.transformersWeights(files).isEmpty
        hasGGUF = paths.contains(where: Self.isGGUF)
        hasONNX = paths.contains("config.json") && !paths.isDisjoint(with: ["model.onnx", "onnx/model.onnx"])
    }

    /// Judges a search result, which has tags instead of files.
    package init(_ summary: HubModelSummary) {
        let tags: Set<String> = Set((summary.tags ?? []) + [summary.library ?? ""])
        var traits: ModelTraits = ModelTraits(task: summary.task, library: summary.library)
        if !tags.isDisjoint(with: ["t5", "mt5", "bart"]) { traits.architecture = "T5" }
        if tags.contains("whisper") { traits.architecture = "Whisper" }
        traits.task = traits.task ?? Self.task(of: traits, paths: [])
        kind = Self.kind(of: traits)
        self.traits = ModelTraits(task: traits.task, library: traits.library)
        hasGGUF = tags.contains("gguf")
        hasONNX = tags.contains("onnx")
        // Repositories with only GGUF files often keep the library tag of their base model.
        hasTransformers =
            !tags.isDisjoint(with: ["safetensors", "pytorch"])
            || (!hasGGUF && !hasONNX && !tags.isDisjoint(with: ["transformers", "sentence-transformers"]))
    }

    /// One entry for each built-in runtime.
    package var compatibility: [RuntimeProposal.Compatibility] {
        ServedModelRuntime.all.map { runtime in
            let obstacle: String? = obstacle(to: runtime.name)
            return RuntimeProposal.Compatibility(
                runtime: runtime.name, isCompatible: obstacle == nil,
                reason: "\(runtime.title) \(obstacle ?? "supports this model's task and format")")
        }
    }

    package var runtimes: [String] { ServedModelRuntime.all.map(\.name).filter { obstacle(to: $0) == nil } }

    /// Nil if the runtime can serve the model.
    private func obstacle(to runtime: String) -> String? {
        let kinds: [Kind]
        switch runtime {
        case "vllm": kinds = [.generation, .embedding, .ranking, .speech, .unknown]
        case "llama.cpp": kinds = [.generation, .embedding, .ranking, .unknown]
        case "tgi": kinds = [.generation, .sequence]
        case "tei": kinds = [.embedding, .ranking]
        default: return "loads only models that it downloads itself"
        }
        guard kinds.contains(kind) else {
            if kind == .unknown { return "may not serve this model, whose task is unknown" }
            return "does not serve \(kind == .other ? traits.task ?? "such" : kind.rawValue) models"
        }
        if runtime == "llama.cpp" { return hasGGUF ? nil : "needs a GGUF file" }
        guard hasTransformers || (runtime == "tei" && hasONNX) else {
            return "needs config.json and safetensors or PyTorch weights"
        }
        guard runtime == "tei", let architecture = traits.architecture else { return nil }
        let isKnown: Bool = Self.teiArchitectures.contains { architecture.hasPrefix($0) }
        return isKnown ? nil : "does not support the architecture \(architecture)"
    }

    /// A projector file only accompanies a model.
    static func isGGUF(_ path: String) -> Bool { path.hasSuffix(".gguf") && !path.contains("mmproj") }

    /// Runtimes load the weights from the top directory.
    static func transformersWeights(_ files: [WeightsFile]) -> [WeightsFile] {
        files.filter { file in
            let isPyTorch: Bool = file.path.hasPrefix("pytorch_model") && file.path.hasSuffix(".bin")
            return !file.path.contains("/") && (file.path.hasSuffix(".safetensors") || isPyTorch)
        }
    }

    /// Infers the task that a hub did not report.
    private static func task(of traits: ModelTraits, paths: Set<String>) -> String? {
        let architecture: String = traits.architecture ?? ""
        if architecture.hasSuffix("ForSequenceClassification") { return "text-classification" }
        let embeddingFiles: [String] = ["modules.json", "sentence_bert_config.json", "1_Pooling/config.json"]
        if traits.library == "sentence-transformers" || !paths.isDisjoint(with: embeddingFiles) {
            return "sentence-similarity"
        }
        if traits.library == "diffusers" || paths.contains("model_index.json") { return "text-to-image" }
        if architecture.hasPrefix("Whisper") { return "automatic-speech-recognition" }
        if architecture.hasSuffix("BertModel") { return "feature-extraction" }
        if architecture.hasSuffix("ForCausalLM") || paths.contains("generation_config.json") {
            return "text-generation"
        }
        return nil
    }

    private static func kind(of traits: ModelTraits) -> Kind {
        let architecture: String = traits.architecture ?? ""
        switch traits.task ?? "" {
        case "sentence-similarity", "feature-extraction": return .embedding
        case "text-ranking", "text-classification": return .ranking
        case "automatic-speech-recognition":
            return architecture.hasPrefix("Whisper") ? .speech : .other
        case "text-generation", "image-text-to-text", "text2text-generation", "translation", "summarization", "":
            if ["T5", "MT5", "Bart"].contains(where: { architecture.hasPrefix($0) }) { return .sequence }
            guard let task = traits.task else { return .unknown }
            let isDecoder: Bool = architecture.hasSuffix("ForCausalLM")
            return isDecoder || ["text-generation", "image-text-to-text"].contains(task) ? .generation : .sequence
        default: return .other
        }
    }
}

extension HubModelSummary {
    /// The summary with the runtimes that can serve the model. They are not cached, because they depend on the version.
    package var withRuntimes: HubModelSummary {
        var summary: HubModelSummary = self
        summary.runtimes = ModelProfile(self).runtimes
        return summary
    }
}
