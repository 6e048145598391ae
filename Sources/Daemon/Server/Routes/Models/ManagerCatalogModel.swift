// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import HTTPAPI
internal import Model
internal import Orchestrator

/// A model as catalogs of model managers define it: what of it means something here becomes a definition of ours.
struct ManagerCatalogModel: Decodable, Sendable {
    struct Variable: Decodable, Sendable {
        struct Source: Decodable, Sendable { var secretKeyRef: Reference? }
        struct Reference: Decodable, Sendable { var name: String }

        var name: String
        var value: String?
        var valueFrom: Source?
    }

    struct Engine: Decodable, Sendable {
        var tensorParallelSize: Int?
        var dtype: String?
        var gpuMemoryUtilization: Double?
        var maxModelLen: Int?
        var trustRemoteCode: Bool?
    }

    struct Resources: Decodable, Sendable { var limits: [String: String]? }

    /// Whatever stands there.
    struct Anything: Decodable, Sendable { init(from decoder: any Decoder) {} }

    var id: String
    var hfModelId: String?
    var runtime: String?
    var env: [Variable]?
    var vllm: Engine?
    var resources: Resources?
    // Of Kubernetes alone.
    var nodeSelector: Anything?
    var tolerations: Anything?
    var volumes: Anything?
    var volumeMounts: Anything?

    private struct Form: Decodable {
        var text: String?
        var id: String?
        var hfModelId: String?
    }

    /// Ours has its definition in `text`.
    static func isMeant(by request: APIRequest) throws(Problem) -> Bool {
        let form = try request.json(Form.self)
        return form.text == nil && (form.id != nil || form.hfModelId != nil)
    }

    private var name: String { HubModelName.short(id) }

    func own(among installed: [WeightsView]) -> WeightsView? {
        installed.first { $0.model == hfModelId }
    }

    // MARK: - As a definition

    private struct Definition: Encodable {
        var name: String
        var runtime: String
        var weights: String?
        var fetch: String?
        var context: Int?
        var resources: [String: Int]?
        var env: [String: String] = [:]
        var secrets: [String: String] = [:]
        var arguments: [String] = []
    }

    /// In JSON, which is YAML as well.
    func definition(installed: [WeightsView]) throws -> String {
        let wanted = runtime ?? "vllm"
        // `vllm-runtime` is vLLM.
        let known = ServedModelRuntime.all.map(\.name).first { wanted.lowercased().contains($0) }
        let weights = own(among: installed)?.name
        var definition = Definition(
            name: name, runtime: known ?? wanted, weights: weights, fetch: weights == nil ? hfModelId : nil,
            context: vllm?.maxModelLen)
        for variable in env ?? [] {
            if let secret = variable.valueFrom?.secretKeyRef?.name {
                definition.secrets[variable.name] = secret
            } else {
                definition.env[variable.name] = variable.value ?? ""
            }
        }
        if let text = resources?.limits?["nvidia.com/gpu"], let count = Int(text) {
            definition.resources = ["gpus": count]
        }
        if known == "vllm" { definition.arguments = arguments }
        return String(decoding: try JSON.encodeExact(definition), as: UTF8.self)
    }

    private var arguments: [String] {
        guard let vllm else { return [] }
        var words: [String] = []
        if let size = vllm.tensorParallelSize { words += ["--tensor-parallel-size", "\(size)"] }
        if let type = vllm.dtype { words += ["--dtype", type] }
        if let share = vllm.gpuMemoryUtilization { words += ["--gpu-memory-utilization", "\(share)"] }
        if vllm.trustRemoteCode == true { words.append("--trust-remote-code") }
        return words
    }

    // MARK: - What its definition does not say

    /// - Parameter weights: with its files, where they are known.
    private static func remark(on weights: WeightsView) -> ServedModelReport.Item {
        guard weights.isReady else {
            return .init("weights", .warn, "model `\(weights.name)` is not fully downloaded yet")
        }
        let paths: [String] = (weights.files ?? []).map(\.path)
        let hasWeights: Bool = WeightsFile.endings.contains { (ending: String) -> Bool in
            paths.contains { (path: String) -> Bool in path.hasSuffix(ending) }
        }
        guard hasWeights || paths.isEmpty else {
            let endings: String = WeightsFile.endings.joined(separator: ", ")
            return .init(
                "weights", .fail, "model `\(weights.name)` has no weights that its runtime can read",
                hint: "install files that end in one of \(endings)")
        }
        return .init("weights", .pass, "the weights are installed as `\(weights.name)`")
    }

    func remarks(installed: [WeightsView]) -> [ServedModelReport.Item] {
        var remarks: [ServedModelReport.Item] = []
        if name != id { remarks.append(.init("name", .warn, "the model would be named `\(name)` in this cluster")) }
        if let weights = own(among: installed) {
            remarks.append(Self.remark(on: weights))
        } else if hfModelId != nil {
            remarks.append(
                .init("weights", .warn, "the weights are not installed: the runtime downloads them each time it starts")
            )
        }
        let foreign: [(String, Anything?)] = [
            ("nodeSelector", nodeSelector), ("tolerations", tolerations), ("volumes", volumes),
            ("volumeMounts", volumeMounts),
        ]
        for (key, value) in foreign where value != nil {
            remarks.append(.init("file", .warn, "`\(key)` is not supported and is ignored"))
        }
        return remarks
    }
}
