// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Projects
import Testing

@testable import ModelWeights

struct RuntimePlanTests {
    private static let gibibyte: Int64 = 1 << 30

    private static func files(_ sizes: [String: Double]) -> [WeightsFile] {
        sizes.map { WeightsFile(path: $0.key, sizeBytes: Int64($0.value * Double(gibibyte)), digest: nil) }
    }

    private static func weights(_ size: Double, with extra: String = "tokenizer.json") -> [WeightsFile] {
        files(["config.json": 0, extra: 0, "model.safetensors": size])
    }

    /// - Parameter gpus: the memory of each in GiB.
    private static func node(_ memory: Int64, gpus: [Int64?] = [], vendor: String = "nvidia") -> RuntimePlan.Node {
        let devices: [NodeDevice] = gpus.enumerated().map { number, size in
            NodeDevice(name: "\(vendor).com/gpu=\(number)", memoryBytes: size.map { $0 * gibibyte })
        }
        return RuntimePlan.Node(name: "n\(memory)", memoryBytes: memory * gibibyte, devices: devices)
    }

    private static let chat: ModelTraits = ModelTraits(task: "text-generation", architecture: "LlamaForCausalLM")
    private static let embedding: ModelTraits = ModelTraits(task: "feature-extraction", architecture: "BertModel")
    private static let quantized: [WeightsFile] = files([
        "m-Q2_K.gguf": 2, "m-Q4_K_M.gguf": 5, "m-Q8_0-00001-of-00002.gguf": 5, "m-Q8_0-00002-of-00002.gguf": 4,
        "mmproj.gguf": 0.5,
    ])

    private static let cases: [(ModelTraits?, [WeightsFile], RuntimePlan.Node, String)] = [
        (embedding, weights(0.1), node(8), "tei 0"),
        (embedding, weights(0.1), node(8, gpus: [24]), "tei 0"),
        (embedding, weights(8), node(64, gpus: [24]), "tei 1"),
        (embedding, weights(8), node(64, gpus: [24], vendor: "amd"), "tei 0"),
        (embedding, files(["config.json": 0, "onnx/model.onnx": 0.1]), node(8), "tei 0"),
        (embedding, files(["e.gguf": 0.1]), node(8), "llama.cpp 0 e.gguf"),
        (nil, weights(0.1, with: "modules.json"), node(8), "tei 0"),
        (ModelTraits(task: "text-ranking"), weights(0.1), node(8), "tei 0"),
        (chat, weights(1), node(16), "vllm 0 image"),
        (chat, weights(16), node(16), "vllm 0 image unfit"),
        (chat, weights(16), node(16, gpus: [24, 24]), "vllm 1"),
        (chat, weights(16), node(16, gpus: [nil]), "vllm 1"),
        (chat, weights(16), node(16, gpus: [24], vendor: "amd"), "vllm 1"),
        (chat, weights(50), node(128, gpus: [24, 24, 24, 24]), "vllm 4"),
        (chat, weights(50), node(128, gpus: [24, 24, 24]), "vllm 0 image"),
        (chat, quantized, node(64), "llama.cpp 0 m-Q4_K_M.gguf"),
        (chat, quantized, node(6), "llama.cpp 0 m-Q2_K.gguf"),
        (chat, quantized, node(2), "llama.cpp 0 m-Q2_K.gguf unfit"),
        (
            chat, quantized.filter { $0.path.contains("Q8") }, node(8, gpus: [8, 8]),
            "llama.cpp 2 m-Q8_0-00001-of-00002.gguf"
        ),
        (chat, quantized + weights(16), node(64), "llama.cpp 0 m-Q4_K_M.gguf"),
        (chat, quantized + weights(16), node(64, gpus: [24]), "vllm 1"),
        (chat, files(["model.safetensors": 1]), node(16), "custom 0"),
        (
            ModelTraits(task: "translation", architecture: "T5ForConditionalGeneration"), weights(1), node(8),
            "tgi 0 image"
        ),
        (ModelTraits(task: "image-classification"), weights(1), node(8, gpus: [24]), "custom 0"),
    ]

    @Test func `the proposal fits the model and the node, and its definition is valid`() throws {
        for (traits, files, node, expected) in Self.cases {
            let proposal: RuntimeProposal = try #require(
                RuntimePlan(traits, files: files, name: "m").proposal(on: [node]))
            let words: [String?] = [
                proposal.runtime, "\(proposal.gpus)", proposal.file, proposal.image.map { _ in "image" },
                proposal.fits ? nil : "unfit",
            ]
            let file: ModelServeFile = try ModelServeFile(Array(proposal.definition.utf8), file: "model.yaml")
            let gpus: Int = file.definition.gpus ?? file.definition.devices.count
            let isValid: Bool = file.faults.isEmpty && gpus == proposal.gpus
            #expect(words.compactMap { $0 }.joined(separator: " ") == expected && isValid, "\(proposal.definition)")
        }
    }

    @Test func `one copy goes to the best node, and several copies suit the weakest`() {
        let nodes: [RuntimePlan.Node] = [Self.node(64), Self.node(16, gpus: [24])]
        let gpus: [Int?] = [nil, 2].map { (copies: Int?) in
            RuntimePlan(Self.chat, files: Self.weights(1), name: "m", copies: copies).proposal(on: nodes)?.gpus
        }
        expectEqual(gpus, [1, 0])
    }
}
