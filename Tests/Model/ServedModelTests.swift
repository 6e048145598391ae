// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct ServedModelTests {
    private func chat(_ runtime: String, _ change: (inout ServedModelDefinition) -> Void) -> ServedModelDefinition {
        var model = ServedModelDefinition()
        (model.name, model.runtime) = ("chat", runtime)
        change(&model)
        return model
    }

    @Test(
        arguments: [
            (
                "vllm", "/models --served-model-name chat --host 0.0.0.0 --port 8000 --max-model-len 8192 --seed 1",
                8000,
                "/health", "chat"
            ),
            (
                "llama.cpp",
                "--model /models/a/b.gguf --alias chat --host 0.0.0.0 --port 8080 --ctx-size 8192 --seed 1", 8080,
                "/health", "chat"
            ),
            (
                "tgi", "--model-id /models --hostname 0.0.0.0 --port 80 --max-total-tokens 8192 --seed 1", 80,
                "/health",
                "tgi"
            ),
        ] as [(String, String, Int, String, String)])
    func `each runtime is told of the weights, its name and the context in its own words`(
        _ row: (runtime: String, command: String, port: Int, health: String, called: String)
    ) throws {
        let model = chat(row.runtime) {
            ($0.weights, $0.context, $0.arguments) = ("qwen", 8192, ["--seed", "1"])
            if row.runtime == "llama.cpp" { $0.file = "a/b.gguf" }
        }
        #expect(model.faults.isEmpty, "\(model.faults)")
        let spec = try Validation.service(try model.service())
        expectEqual(spec.command?.joined(separator: " "), row.command)
        expectEqual(spec.mounts, [MountSpec(source: .volume("model-qwen"), target: "/models", readOnly: true)])
        #expect(!spec.mustStopFirst, "a new version may load beside the old one")
        expectEqual(spec.health?.probe, .http(path: row.health, port: UInt16(row.port)))
        let label = try #require(ServedModelLabel(spec))
        expectEqual(Int(label.port), row.port)
        expectEqual(label.called, row.called)
        expectEqual(label.volume, "model-qwen")
    }

    @Test func `Ollama fetches its model before anybody reaches it, and is asked by the name it has there`() throws {
        let model = chat("ollama") { ($0.fetch, $0.cache, $0.context) = ("llama3.2:3b", "ollama", 4096) }
        #expect(model.faults.isEmpty, "\(model.faults)")
        let spec = try Validation.service(try model.service())
        expectEqual(spec.entrypoint?.last?.contains("ollama pull \"$0\""), true)
        expectEqual(spec.command, ["llama3.2:3b"])
        expectEqual(spec.environment, ["OLLAMA_CONTEXT_LENGTH": "4096"])
        expectEqual(spec.mounts, [MountSpec(source: .volume("ollama"), target: "/root/.ollama")])
        expectEqual(ServedModelLabel(spec)?.called, "llama3.2:3b")
    }

    @Test func `a runtime of one's own is what the file says`() throws {
        let model = chat("custom") {
            ($0.image, $0.port, $0.health, $0.mount) = ("mine:1", 9000, "/ready", "/weights")
            ($0.volume, $0.command) = ("w-{replica}", ["serve", "{model}", "--as", "{name}", "--port", "{port}"])
            ($0.secrets, $0.replicas) = (["HF_TOKEN": "hub"], 2)
        }
        #expect(model.faults.isEmpty, "\(model.faults)")
        let spec = try Validation.service(try model.service())
        expectEqual(spec.command, ["serve", "/weights", "--as", "chat", "--port", "9000"])
        expectEqual(spec.image, "mine:1")
        expectEqual(spec.secrets, [FileSpec(name: "hub", variable: "HF_TOKEN")])
        expectEqual(spec.volumes(of: [1, 2]), ["w-1", "w-2"])
    }

    @Test func `the image fits the devices`() throws {
        let model = chat("llama.cpp") { ($0.fetch, $0.devices) = ("a/b", ["nvidia.com/gpu=all"]) }
        try expectEqual(model.service().image, "ghcr.io/ggml-org/llama.cpp:server-cuda")
        let own = chat("llama.cpp") { ($0.fetch, $0.devices, $0.image) = ("a/b", ["nvidia.com/gpu=all"], "mine") }
        try expectEqual(own.service().image, "mine")
    }

    @Test func `GPUs of its own are reserved, and choose the image, too`() throws {
        let model = chat("llama.cpp") { ($0.fetch, $0.gpus) = ("a/b", 2) }
        let spec = try Validation.service(try model.service())
        expectEqual(spec.resources.reservedDevices, [DeviceReservation(kind: "nvidia.com/gpu", count: 2)])
        expectEqual(spec.image, "ghcr.io/ggml-org/llama.cpp:server-cuda")
        expectEqual(chat("vllm") { ($0.weights, $0.gpus) = ("a", 0) }.faults.map(\.key), ["resources"])
    }

    @Test(arguments: ["vllm", "llama.cpp", "tgi", "ollama"], ["amd.com/gpu=0", "amd.com/gpu=all", "/dev/kfd"])
    func `an AMD GPU selects the ROCm image`(runtime: String, device: String) throws {
        #expect(try chat(runtime) { ($0.fetch, $0.devices) = ("a/b", [device]) }.service().image.contains("rocm"))
    }

    @Test(arguments: [(4000, "4"), (2500, "2"), (250, "1")])
    func `a CPU limit sets the thread count`(millis: Int, threads: String) throws {
        var model = chat("llama.cpp") { ($0.fetch, $0.cpuMillis) = ("a/b", millis) }
        try expectEqual(model.service().command?.suffix(2), ["--threads", threads])
        model.runtime = "ollama"
        try expectEqual(model.service().environment, ["HIVEMIND_MODEL_THREADS": threads])
    }

    @Test func `a model is split over all of its GPUs`() throws {
        var model = chat("vllm") { ($0.fetch, $0.gpus) = ("a/b", 2) }
        try expectEqual(model.service().command?.suffix(2), ["--tensor-parallel-size", "2"])
        (model.runtime, model.gpus, model.devices) = ("tgi", nil, ["amd.com/gpu=0", "amd.com/gpu=1"])
        try expectEqual(model.service().command?.suffix(2), ["--num-shard", "2"])
        (model.gpus, model.devices) = (1, [])
        try expectEqual(model.service().command?.contains("--num-shard"), false)
    }

    @Test func `a definition's own thread count or GPU split is kept`() throws {
        var model = chat("llama.cpp") { ($0.fetch, $0.cpuMillis, $0.arguments) = ("a/b", 4000, ["-t", "3"]) }
        try expectEqual(model.service().command?.contains("--threads"), false)
        (model.arguments, model.environment) = ([], ["LLAMA_ARG_THREADS": "3"])
        try expectEqual(model.service().command?.contains("--threads"), false)
        (model.runtime, model.gpus, model.arguments) = ("vllm", 2, ["--pipeline_parallel_size=2"])
        try expectEqual(model.service().command?.contains("--tensor-parallel-size"), false)
    }

    @Test func `vLLM does not depend on the entrypoint of its image`() throws {
        let model = chat("vllm") { ($0.fetch, $0.image) = ("a/b", "vllm/vllm-openai:v0.9.2") }
        #expect(try model.service().entrypoint == ["vllm", "serve"] && model.service().command?.first == "a/b")
    }

    @Test func `more or fewer replicas are no new version`() throws {
        var model = chat("vllm") { $0.weights = "qwen" }
        let before = try model.service()
        (model.replicas, model.order) = (3, .stopFirst)
        try expectEqual(model.service().taskFields, before.taskFields)
        model.context = 4096
        #expect(try model.service().taskFields != before.taskFields)
    }

    struct Flaw: Sendable {
        var key: String
        var make: @Sendable (inout ServedModelDefinition) -> Void

        init(_ key: String, _ make: @escaping @Sendable (inout ServedModelDefinition) -> Void) {
            self.key = key
            self.make = make
        }
    }

    private static let flaws = [
        Flaw("runtime") { $0.runtime = "vlm" }, Flaw("name") { $0.name = "My model" },
        Flaw("weights") { $0.weights = nil }, Flaw("volume") { $0.volume = "a" }, Flaw("file") { $0.file = "../a" },
        Flaw("context") { $0.context = 0 }, Flaw("port") { $0.port = 80 }, Flaw("cache") { $0.cache = "a" },
        Flaw("replicas") { $0.replicas = -1 }, Flaw("weights") { $0.weights = "qwen-1{replica}" },
        Flaw("weights") { $0.runtime = "ollama" }, Flaw("file") { $0.runtime = "llama.cpp" },
        Flaw("image") { $0.runtime = "custom" }, Flaw("health") { $0.runtime = "custom" },
        Flaw("cache") { ($0.weights, $0.fetch, $0.cache, $0.replicas) = (nil, "a/b", "hub", 2) },
    ]

    @Test(arguments: flaws) func `what cannot be is refused by its key`(flaw: Flaw) {
        var model = chat("vllm") { $0.weights = "qwen" }
        #expect(model.faults.isEmpty, "\(model.faults)")
        flaw.make(&model)
        #expect(model.faults.contains { $0.key == flaw.key }, "\(model.faults)")
    }

    @Test func `a label that somebody wrote by hand makes no model`() {
        expectEqual(ServedModelLabel(ServiceSpec(name: "a", image: "a", labels: [ServedModelLabel.key: "true"])), nil)
        expectEqual(ServedModelLabel(ServiceSpec(name: "a", image: "a")), nil)
    }
}
