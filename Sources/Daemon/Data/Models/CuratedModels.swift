// SPDX-License-Identifier: Apache-2.0
package import APIModel

/// Well-known models on Hugging Face that need no token and that a built-in runtime can serve.
package enum CuratedModels {
    package static let collections: [HubCollectionView] = [
        collection(
            "cpu", "Chat on a CPU", "Quantized models for llama.cpp that need no GPU.", "text-generation", "gguf",
            [
                "Qwen/Qwen3-0.6B-GGUF", "Qwen/Qwen3-4B-GGUF", "ggml-org/gemma-3-1b-it-GGUF",
                "Qwen/Qwen2.5-Coder-1.5B-Instruct-GGUF",
            ]),
        collection(
            "chat", "Chat on a GPU", "General-purpose and coding models for vLLM.", "text-generation", "safetensors",
            [
                "HuggingFaceTB/SmolLM2-135M-Instruct", "Qwen/Qwen3-0.6B", "Qwen/Qwen3-8B",
                "microsoft/Phi-4-mini-instruct", "Qwen/Qwen2.5-Coder-7B-Instruct",
            ]),
        collection(
            "embeddings", "Embeddings", "Models for semantic search that run on a CPU.", "sentence-similarity",
            "safetensors",
            [
                "sentence-transformers/all-MiniLM-L6-v2", "sentence-transformers/all-mpnet-base-v2",
                "sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2", "intfloat/e5-small-v2",
            ]),
        collection(
            "reranking", "Reranking", "Models that sort search results by relevance.", "text-ranking", "safetensors",
            ["cross-encoder/ms-marco-MiniLM-L6-v2", "BAAI/bge-reranker-v2-m3"]),
    ]

    private static func collection(
        _ name: String, _ title: String, _ description: String, _ task: String, _ format: String, _ ids: [String]
    ) -> HubCollectionView {
        let models: [HubModelSummary] = ids.map { id in
            var summary: HubModelSummary = HubModelSummary(model: id, task: task)
            summary.tags = [format]
            return summary.withRuntimes
        }
        return HubCollectionView(name: name, title: title, description: description, models: models)
    }
}
