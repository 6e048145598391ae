// SPDX-License-Identifier: Apache-2.0

/// A program that serves models, as its makers document it. Words may hold `{name}`, `{model}` (a path, or what is fetched),
/// `{context}` and `{port}`.
public struct ServedModelRuntime: Hashable, Sendable {
    /// A number that the runtime cannot work out from the container's limits.
    struct Count: Hashable, Sendable {
        /// The option that takes the number; nil if `variable` does.
        var option: String?
        var variable: String?
        /// Other options and variables with which a definition makes the choice itself.
        var overrides: [String] = []
    }

    public static let custom = "custom"
    /// Where the weights are, read-only.
    static let weightsPath = "/models"

    public var name: String
    public var title: String
    public var image: String
    /// Images for devices whose names begin so.
    var deviceImages: [String: String] = [:]
    var entrypoint: [String]?
    /// Words that name the model in a volume; nil where it takes none.
    var ofWeights: [String]?
    /// Words that name what it fetches by itself; nil where it fetches nothing.
    var ofFetch: [String]?
    var arguments: [String] = []
    var ofContext: [String] = []
    var contextVariable: String?
    /// Without it the runtime starts a thread for each core of the node, and a CPU limit makes them wait for each other.
    var threads: Count?
    /// Without it the runtime uses only the first GPU.
    var gpus: Count?
    public var port: UInt16
    /// Answers with 200 once requests are.
    public var health: String
    var weightsPath = Self.weightsPath
    /// It wants the path of one file.
    public var needsFile = false
    /// Where it keeps what it fetches.
    var cachePath: String?
    /// `model` of requests, where that is not the name given here.
    var called: String?
    /// Its processes talk through `/dev/shm`.
    var sharedMemoryBytes: Int64?
    /// Its image is made for GPUs.
    public var wantsDevice = false

    /// Sources: docs.vllm.ai (Using Docker, Using Kubernetes), llama.cpp `docs/docker.md` and `tools/server/README.md`, the launcher's
    /// arguments and the Messages API of Text Generation Inference, the FAQ and the API of Ollama, the README of Text
    /// Embeddings Inference.
    public static let all: [ServedModelRuntime] = [
        ServedModelRuntime(
            name: "vllm", title: "vLLM", image: "vllm/vllm-openai:latest",
            deviceImages: rocm("vllm/vllm-openai-rocm:latest"),
            // The entrypoint of older images rejects or ignores a positional model.
            entrypoint: ["vllm", "serve"],
            ofWeights: ["{model}"], ofFetch: ["{model}"],
            arguments: ["--served-model-name", "{name}", "--host", "0.0.0.0", "--port", "{port}"],
            ofContext: ["--max-model-len", "{context}"],
            gpus: Count(
                option: "--tensor-parallel-size",
                overrides: ["-tp", "--pipeline-parallel-size", "-pp", "--data-parallel-size", "-dp", "--config"]),
            port: 8000, health: "/health",
            cachePath: "/root/.cache/huggingface", sharedMemoryBytes: 2 << 30, wantsDevice: true),
        ServedModelRuntime(
            name: "llama.cpp", title: "llama.cpp", image: "ghcr.io/ggml-org/llama.cpp:server",
            deviceImages: rocm("ghcr.io/ggml-org/llama.cpp:server-rocm")
                .merging(["nvidia.com/": "ghcr.io/ggml-org/llama.cpp:server-cuda"]) { $1 },
            ofWeights: ["--model", "{model}"], ofFetch: ["--hf-repo", "{model}"],
            arguments: ["--alias", "{name}", "--host", "0.0.0.0", "--port", "{port}"],
            ofContext: ["--ctx-size", "{context}"],
            threads: Count(option: "--threads", variable: "LLAMA_ARG_THREADS", overrides: ["-t"]), port: 8080,
            health: "/health", needsFile: true),
        ServedModelRuntime(
            name: "tgi", title: "Text Generation Inference",
            image: "ghcr.io/huggingface/text-generation-inference:3.3.5",
            deviceImages: rocm("ghcr.io/huggingface/text-generation-inference:3.3.5-rocm"),
            ofWeights: ["--model-id", "{model}"], ofFetch: ["--model-id", "{model}"],
            arguments: ["--hostname", "0.0.0.0", "--port", "{port}"],
            ofContext: ["--max-total-tokens", "{context}"],
            gpus: Count(option: "--num-shard", variable: "NUM_SHARD", overrides: ["--sharded", "SHARDED"]), port: 80,
            health: "/health", cachePath: "/data",
            called: "tgi", sharedMemoryBytes: 1 << 30, wantsDevice: true),
        ServedModelRuntime(
            name: "ollama", title: "Ollama", image: "ollama/ollama", deviceImages: rocm("ollama/ollama:rocm"),
            entrypoint: ["/bin/sh", "-c", fetchingOllama], ofFetch: ["{model}"],
            contextVariable: "OLLAMA_CONTEXT_LENGTH", threads: Count(variable: "HIVEMIND_MODEL_THREADS"), port: 11434,
            health: "/api/version", cachePath: "/root/.ollama",
            called: "{model}"),
        ServedModelRuntime(
            name: "tei", title: "Text Embeddings Inference",
            image: "ghcr.io/huggingface/text-embeddings-inference:cpu-1.9",
            deviceImages: ["nvidia.com/": "ghcr.io/huggingface/text-embeddings-inference:cuda-1.9"],
            ofWeights: ["--model-id", "{model}"], ofFetch: ["--model-id", "{model}"],
            arguments: ["--hostname", "0.0.0.0", "--port", "{port}"],
            ofContext: ["--max-batch-tokens", "{context}"], port: 80, health: "/health", cachePath: "/data"),
    ]

    /// AMD GPUs are requested by their CDI name or by the driver's device file.
    private static func rocm(_ image: String) -> [String: String] { ["amd.com/": image, "/dev/kfd": image] }

    /// It fetches a model when it is told to, by a server that runs: nobody else reaches that one before the model is there.
    ///
    /// Ollama takes a thread count only as a parameter of the model. It loads models on demand, so its health endpoint says nothing
    /// about them: the script loads the model once. Versions that cannot `run` an embedding model skip that check.
    private static let fetchingOllama = """
        export OLLAMA_HOST=127.0.0.1:11435
        ollama serve &
        server=$!
        until ollama list >/dev/null 2>&1; do kill -0 $server || exit 1; sleep 1; done
        fail() { echo "$1" >&2; kill $server; exit 1; }
        if ! ollama pull "$0"; then
          ollama show "$0" >/dev/null 2>&1 || fail "cannot pull $0"
          echo "cannot pull $0: using the cached copy" >&2
        fi
        if [ -n "$HIVEMIND_MODEL_THREADS" ] && file=$(mktemp); then
          printf 'FROM %s\\nPARAMETER num_thread %s\\n' "$0" "$HIVEMIND_MODEL_THREADS" >"$file"
          ollama create "$0" -f "$file" || echo "cannot set the thread count of $0" >&2
          rm "$file"
        fi
        prompt=
        if ollama show "$0" | grep -qx ' *embedding *'; then prompt=text; fi
        if ! error=$(ollama run "$0" "$prompt" 2>&1 >/dev/null </dev/null); then
          case $error in *"does not support generate"*) ;; *) fail "cannot load $0: ${error##*Error: }" ;; esac
        fi
        kill $server
        wait $server
        export OLLAMA_HOST=0.0.0.0:11434
        exec ollama serve "$@"
        """
}
