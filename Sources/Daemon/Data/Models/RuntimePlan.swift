// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Idioms
package import Model
internal import Orchestrator

/// Proposes the runtime and the resources for a model on a node. Pure.
package struct RuntimePlan: Sendable {
    package struct Node: Hashable, Sendable {
        package var name: String
        package var memoryBytes: Int64
        /// The GPUs of one vendor that the runtimes have images for.
        var gpus: [NodeDevice]

        package init(name: String, memoryBytes: Int64, devices: [NodeDevice]) {
            self.name = name
            self.memoryBytes = memoryBytes
            let nvidia: [NodeDevice] = devices.filter { $0.kind == DeviceReservation.gpuKind }
            gpus = nvidia.isEmpty ? devices.filter { $0.kind == "amd.com/gpu" } : nvidia
        }

        var hasNVIDIA: Bool { gpus.first?.kind == DeviceReservation.gpuKind }

        /// The fewest GPUs that hold this many bytes. Tensor parallelism needs a power of two.
        /// - Returns: nil if there are too few. A GPU of unknown size counts as large enough.
        func gpuCount(for bytes: Int64) -> Int? {
            let each: Int64? = gpus.compactMap(\.memoryBytes).min()
            let counts: [Int] = [1, 2, 4, 8, 16].filter { $0 <= gpus.count }
            return counts.first { count in each.map { $0 >= bytes / Int64(count) } ?? true }
        }
    }

    private static let gibibyte: Int64 = 1 << 30
    private static let vllmCPUImage: String = "vllm/vllm-openai-cpu:latest"
    /// Smaller embedding and reranking models are fast enough on a CPU, and leave the GPU to others.
    private static let smallEncoderBytes: Int64 = 1 << 30

    private let profile: ModelProfile
    private let files: [WeightsFile]
    private let name: String
    private let copies: Int?

    /// - Parameters:
    ///   - name: of the installed model.
    ///   - copies: the number of its volumes, if it has one for each replica.
    package init(_ traits: ModelTraits?, files: [WeightsFile], name: String, copies: Int? = nil) {
        profile = ModelProfile(traits, files: files)
        self.files = files
        self.name = name
        self.copies = copies
    }

    /// - Parameter nodes: the candidates. With several copies, the proposal suits the weakest of them, else the best.
    package func proposal(on nodes: [Node]) -> RuntimeProposal? {
        func rank(_ proposal: RuntimeProposal) -> Int { (proposal.fits ? 2 : 0) + (proposal.gpus > 0 ? 1 : 0) }
        let ordered: [Node] = nodes.sorted { ($1.memoryBytes, $0.name) < ($0.memoryBytes, $1.name) }
        let all: [RuntimeProposal] = ordered.map { proposal(on: $0) }
        return copies != nil ? all.reversed().min { rank($0) < rank($1) } : all.min { rank($0) > rank($1) }
    }

    private func proposal(on node: Node) -> RuntimeProposal {
        let runtimes: [String] = profile.runtimes
        let bytes: Int64 = weightsBytes
        let vllmFitsGPU: Bool = runtimes.contains("vllm") && node.gpuCount(for: bytes) != nil
        let order: [String] = ["tei"] + (vllmFitsGPU ? ["vllm"] : []) + ["llama.cpp", "vllm", "tgi"]
        var proposal: RuntimeProposal = RuntimeProposal(
            runtime: order.first { runtimes.contains($0) } ?? ServedModelRuntime.custom, reason: "")
        proposal.task = profile.traits.task
        proposal.architecture = profile.traits.architecture
        proposal.compatibility = profile.compatibility
        switch proposal.runtime {
        case "tei":
            let canUseGPU: Bool = node.hasNVIDIA && profile.hasTransformers && node.gpuCount(for: bytes) == 1
            let gpus: Int? = canUseGPU && bytes > Self.smallEncoderBytes ? 1 : nil
            place(&proposal, bytes, on: node, gpus: gpus, overhead: Self.gibibyte)
        case "llama.cpp":
            let choice: (path: String, bytes: Int64) = ggufFile(for: node)
            proposal.file = choice.path
            place(&proposal, choice.bytes, on: node, gpus: node.gpuCount(for: choice.bytes), overhead: Self.gibibyte)
        case "vllm", "tgi":
            place(&proposal, bytes, on: node, gpus: node.gpuCount(for: bytes), overhead: 4 * Self.gibibyte)
            guard proposal.gpus == 0 else { break }
            let image: String = ServedModelRuntime.all.first { $0.name == proposal.runtime }?.image ?? ""
            proposal.image = proposal.runtime == "vllm" ? Self.vllmCPUImage : "\(image)-intel-cpu"
            if profile.kind == .generation { proposal.reason += "; a GGUF version needs less memory" }
        default:
            proposal.reason =
                profile.kind == .other
                ? "no built-in runtime serves \(profile.traits.task ?? "such") models; specify your own server image"
                : "no built-in runtime can load these files; specify your own server image"
        }
        proposal.definition = definition(proposal, on: node)
        return proposal
    }

    /// - Parameters:
    ///   - gpus: nil for the CPU.
    ///   - overhead: the memory of the server and its cache, on top of the weights.
    private func place(_ proposal: inout RuntimeProposal, _ bytes: Int64, on node: Node, gpus: Int?, overhead: Int64) {
        let subject: String = profile.kind == .unknown ? "the model" : "the \(profile.kind.rawValue) model"
        if let gpus {
            proposal.gpus = gpus
            proposal.reason = "\(subject) needs about \(Self.size(bytes)) of GPU memory on node `\(node.name)`"
            return
        }
        let step: Int64 = Self.gibibyte / 4
        let memory: Int64 = (bytes + overhead + step - 1) / step * step
        proposal.memoryBytes = memory
        proposal.fits = memory <= node.memoryBytes
        proposal.reason = "\(subject) needs about \(Self.size(memory)) of memory"
        if !proposal.fits {
            proposal.reason += ", but node `\(node.name)` has only \(Self.size(node.memoryBytes))"
        } else if node.gpus.isEmpty {
            proposal.reason += ", and node `\(node.name)` has no GPU"
        } else if node.gpuCount(for: bytes) == nil {
            proposal.reason += ", and the GPUs of node `\(node.name)` are too small for it"
        } else {
            proposal.reason += " and no GPU"
        }
    }

    private var weightsBytes: Int64 {
        let onnx: Int64? = files.first { ["model.onnx", "onnx/model.onnx"].contains($0.path) }?.sizeBytes
        return WeightsMemory.estimate(ModelProfile.transformersWeights(files)) ?? onnx ?? 0
    }

    /// Prefers Q4_K_M, the usual balance of size and quality, then the largest file that fits, then the smallest.
    private func ggufFile(for node: Node) -> (path: String, bytes: Int64) {
        // llama.cpp takes the first shard.
        let groups: [Substring: [WeightsFile]] = Dictionary(grouping: files.filter { ModelProfile.isGGUF($0.path) }) {
            WeightsFile.shardGroup(of: $0.path)
        }
        let all: [(path: String, bytes: Int64)] = groups.values
            .map { (path: $0.map(\.path).min() ?? "", bytes: WeightsMemory.estimate($0) ?? 0) }
            .sorted { ($0.bytes, $0.path) < ($1.bytes, $1.path) }
        let onGPU: [(path: String, bytes: Int64)] = all.filter { node.gpuCount(for: $0.bytes) != nil }
        let fitting: [(path: String, bytes: Int64)] =
            onGPU.isEmpty ? all.filter { $0.bytes + 2 * Self.gibibyte <= node.memoryBytes } : onGPU
        return fitting.first { $0.path.uppercased().contains("Q4_K_M") } ?? fitting.last ?? all.first ?? ("", 0)
    }

    private func definition(_ proposal: RuntimeProposal, on node: Node) -> String {
        var lines: [String] = [
            "# Proposed because \(proposal.reason).",
            "# Check it with `hivemind model validate -f FILE`, and run it with `hivemind model apply -f FILE`.",
            "name: \(Self.yaml(name))  # the model name that clients request",
            "runtime: \(proposal.runtime)",
        ]
        if let image = proposal.image { lines.append("image: \(image)  # the runtime's build for CPUs") }
        lines.append("weights: \(Self.yaml(copies != nil ? "\(name)-\(ReplicaVolumes.placeholder)" : name))")
        if let file = proposal.file { lines.append("file: \(Self.yaml(file))") }
        lines.append("replicas: \(copies ?? 1)")
        if let memory = proposal.memoryBytes { lines.append("resources: {memory: \(memory >> 20)m}") }
        if proposal.gpus > 0 {
            let devices: String = node.gpus.prefix(proposal.gpus).map { Self.yaml($0.name) }.joined(separator: ", ")
            lines.append(node.hasNVIDIA ? "resources: {gpus: \(proposal.gpus)}" : "devices: [\(devices)]")
        }
        switch (proposal.runtime, profile.kind) {
        case ("llama.cpp", .embedding): lines.append("arguments: [--embeddings]")
        case ("llama.cpp", .ranking): lines.append("arguments: [--reranking]")
        case ("llama.cpp", _): lines.append("context: 4096  # in tokens; a longer context needs more memory")
        case ("vllm", _):
            lines.append("arguments: [--max-model-len, auto]  # the longest context that fits in memory")
            if proposal.gpus == 0 { lines.append("env: {VLLM_CPU_KVCACHE_SPACE: 1}  # in GiB") }
        case (ServedModelRuntime.custom, _):
            lines += [
                "image: registry.example.com/my-server:1.0",
                "command: [--model, \"{model}\", --port, \"{port}\"]",
                "port: 8080",
                "health: /health  # returns 200 when the server is ready",
            ]
        default: break
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// Quotes a string unless YAML is sure to read it as that string.
    private static func yaml(_ text: String) -> String {
        let isPlain: Bool =
            text.first?.isLetter == true && !["null", "true", "false", "yes", "no", "on", "off"].contains(text)
            && text.allSatisfy { $0.isASCIIAlphanumeric(or: "-_./") }
        guard !isPlain else { return text }
        var quoted: String = "\""
        for scalar in text.unicodeScalars {
            let digits: String = String(scalar.value, radix: 16)
            let isSafe: Bool = (32..<127).contains(scalar.value) && scalar != "\"" && scalar != "\\"
            quoted += isSafe ? String(scalar) : "\\U" + String(repeating: "0", count: 8 - digits.count) + digits
        }
        return quoted + "\""
    }

    private static func size(_ bytes: Int64) -> String {
        let tenths: Int64 = max(1, (bytes + gibibyte / 20) / (gibibyte / 10))
        return "\(tenths / 10).\(tenths % 10) GiB"
    }
}
