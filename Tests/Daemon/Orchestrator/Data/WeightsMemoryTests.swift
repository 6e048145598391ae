// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Testing

@Suite struct WeightsMemoryTests {
    private static let samples: [(files: [(String, Int64)], bytes: Int64?)] = [
        ([("model-00001-of-00002.safetensors", 600), ("model-00002-of-00002.safetensors", 400)], 1_200),
        ([("model.safetensors", 1_000), ("pytorch_model.bin", 1_000), ("onnx/model.onnx", 900)], 1_200),
        ([("model-00001-of-00001.safetensors", 500), ("consolidated.safetensors", 500)], 600),
        ([("consolidated.00.pth", 500), ("tokenizer.model", 100)], 600),
        ([("mix-of-experts-Q4.gguf", 400), ("mix-of-experts-Q8.gguf", 800)], 960),
        ([("m-Q4.gguf", 400), ("m-Q8-00001-of-00002.gguf", 500), ("m-Q8-00002-of-00002.gguf", 300)], 960),
        ([("pytorch_model.bin", 100), ("training_args.bin", 100)], 120),
        ([("config.json", 5), ("training_args.bin", 100)], nil),
    ]

    @Test(arguments: 0..<samples.count)
    func `weights count once, in whatever formats they are there, and with a fifth more`(number: Int) {
        let sample = Self.samples[number]
        let files = sample.files.map { WeightsFile(path: $0.0, sizeBytes: $0.1, digest: nil) }
        expectEqual(WeightsMemory.estimate(files), sample.bytes, "\(files)")
    }
}
