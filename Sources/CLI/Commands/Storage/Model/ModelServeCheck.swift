// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Admission
internal import CommandSupport
package import Console
internal import Deploys
internal import Model
internal import Projects

/// What keeps a model from being served, found before anything moves.
struct ModelServeCheck: Sendable {
    typealias Verdict = ServedModelReport.Verdict
    typealias Item = ServedModelReport.Item
    typealias Report = ServedModelReport

    let client: Client
    /// The daemon of this machine is asked.
    let isSocket: Bool
    var files = LocalFiles.real
    private static let volumesMax = 32

    func report(of file: ModelServeFile) async throws -> Report {
        let model = file.definition
        guard file.faults.isEmpty, let profile = model.profile else { return file.report }
        var items = file.report.items
        items.append(Item("port", .pass, "\(profile.port), with readiness check \(profile.health)"))
        items.append(Self.context(of: model))
        items += try await weights(of: model)
        let placed = try await place(model)
        items += placed.items
        items += try await devices(of: model, profile, on: placed.nodes)
        return Report(model: model.name, items: items)
    }

    private static func context(of model: ServedModelDefinition) -> Item {
        if let tokens = model.context { return Item("context", .pass, "\(tokens) tokens") }
        let options: Set<Substring> = Set(model.arguments.map { $0.prefix { $0 != "=" } })
        if !options.isDisjoint(with: ["--max-model-len", "--ctx-size", "--max-total-tokens"]) {
            return Item("context", .pass, "set in the arguments")
        }
        // Encoders keep no cache that grows with the context, and TGI fits its limits to the memory.
        if ["tei", "tgi", ServedModelRuntime.custom].contains(model.runtime)
            || !options.isDisjoint(with: ["--embeddings", "--reranking"])
        {
            return Item("context", .pass, "chosen by the runtime")
        }
        return Item(
            "context", .warn, "not set: the model's maximum is used, which may need more memory than is available",
            hint: "set the context length in tokens, for example context: 8192")
    }

    // MARK: - Weights

    /// Each volume that it needs has to be there: one that is not would be made, and be empty.
    func weights(of model: ServedModelDefinition) async throws -> [Item] {
        guard let name = model.volumeName else {
            return model.fetch.map { [Item("weights", .pass, "the runtime downloads `\($0)` automatically")] } ?? []
        }
        let names =
            ReplicaVolumes.isOwn(name)
            ? ReplicaVolumes.numbers(of: model.replicas).map { ReplicaVolumes.name(name, of: $0) } : [name]
        var missing: [String] = []
        var found: [VolumeView] = []
        // Of a thousand replicas not each is asked about.
        for name in names.prefix(Self.volumesMax) {
            let volume = try await ifFound { try await client.call(VolumeAPI.get, name) }
            if let volume { found.append(volume.value) } else { missing.append(name) }
        }
        let installed = try await client.call(WeightsAPI.list).value.items
        guard missing.isEmpty else {
            let all = missing.prefix(5).quotedList
            return [
                Item(
                    "weights", .fail, "no volume \(all)\(missing.count > 5 ? " and others" : "")",
                    hint: Self.advice(model, installed))
            ]
        }
        var listed: [WeightsFile] = []
        if let gap = try await gap(in: found, installed, for: model, listed: &listed) { return [gap] }
        guard let first = found.first, let size = first.usedBytes else {
            return [Item("weights", .pass, "in \(names.count == 1 ? "volume `\(name)`" : "\(names.count) volumes")")]
        }
        if size == 0 {
            return [
                Item(
                    "weights", .fail, "volume `\(names[0])` is empty",
                    hint: "copy weights into it, or download a model with `hivemind model install`")
            ]
        }
        var loaded: Int64 = size
        // Other GGUF files are other quantisations. Only an installed model lists the sizes of its files.
        if let file = model.file, file.hasSuffix(".gguf") {
            let group: Substring = WeightsFile.shardGroup(of: file)
            loaded = listed.filter { WeightsFile.shardGroup(of: $0.path) == group }.reduce(0) { $0 + $1.sizeBytes }
        }
        if let memory = model.memoryBytes, memory < loaded, model.devices.isEmpty, model.gpus == nil {
            return [
                Item(
                    "weights", .warn,
                    "the weights are \(Format.bytes(loaded)), but the model's memory limit is "
                        + "\(Format.bytes(memory))",
                    hint: "raise the memory limit, or use smaller weights")
            ]
        }
        return [Item("weights", .pass, "\(Format.bytes(size)) in volume `\(names[0])` on `\(first.node)`")]
    }

    /// What to do where a volume is missing.
    private static func advice(_ model: ServedModelDefinition, _ installed: [WeightsView]) -> String {
        guard let weights = model.weights else { return "run `hivemind volume ls` to list the volumes" }
        let end = "-\(ReplicaVolumes.placeholder)"
        let name = weights.hasSuffix(end) ? String(weights.dropLast(end.count)) : weights
        guard let known = installed.first(where: { $0.name == name }) else {
            return "install the weights first: hivemind model install OWNER/NAME --name \(name)"
        }
        let count = known.volumes.count
        return ModelText.isShared(known)
            ? "`\(name)` is installed in a single volume; use weights: \(name)"
            : "`\(name)` is installed in \(plural(count, "volume")), one per replica; use weights: \(name)\(end) and "
                + "at most replicas: \(count)"
    }

    /// What an installed model lacks, while it is on its way or for good.
    private func gap(
        in found: [VolumeView], _ installed: [WeightsView], for served: ServedModelDefinition,
        listed: inout [WeightsFile]
    ) async throws -> Item? {
        func isFound(_ volume: WeightsVolumeView, of model: WeightsView) -> Bool {
            found.contains { $0.name == volume.volume && $0.namespace == model.namespace }
        }
        guard let model = installed.first(where: { model in model.volumes.contains { isFound($0, of: model) } }) else {
            return nil
        }
        if let volume = model.volumes.first(where: { $0.phase != .ready && isFound($0, of: model) }) {
            return Item(
                "weights", .fail, "volume `\(volume.volume)` does not have all files of model `\(model.name)`",
                hint:
                    "run `hivemind model info \(model.name)\(client.namespaceFlag)` to see the download's "
                    + "progress or error"
            )
        }
        guard served.file != nil || served.runtime != ServedModelRuntime.custom else { return nil }
        let whole = try await client.call(WeightsAPI.get, model.name)
        listed = whole.value.files ?? []
        let paths = listed.map(\.path)
        guard !paths.isEmpty else { return nil }
        guard let file = served.file else { return Self.noWeights(among: paths, of: model.name, for: served) }
        let named: [String] = paths.filter { $0 == file || $0.hasPrefix("\(file)/") }
        guard named.isEmpty else { return Self.noWeights(among: named, of: model.name, for: served) }
        let likely = paths.filter { $0.hasSuffix(".gguf") }
        return Item(
            "weights", .fail, "model `\(model.name)` has no file `\(file)`",
            hint: "use one of its files, such as "
                + "\((likely.isEmpty ? paths : likely).prefix(5).joined(separator: ", "))")
    }

    /// Names tell it. Whoever chose the image or the file may know better, and is only warned.
    private static func noWeights(among paths: [String], of name: String, for served: ServedModelDefinition) -> Item? {
        guard served.runtime != ServedModelRuntime.custom, let profile = served.profile else { return nil }
        for ending in WeightsFile.endings where paths.contains(where: { $0.hasSuffix(ending) }) { return nil }
        let verdict: Verdict = served.image == nil && served.file == nil ? .fail : .warn
        let some: String = paths.prefix(5).joined(separator: ", ")
        let more: String = paths.count > 5 ? " and others" : ""
        let endings: String = WeightsFile.endings.joined(separator: ", ")
        return Item(
            "weights", verdict, "model `\(name)` has no weights that \(profile.title) can read among \(some)\(more)",
            hint: "install files that end in one of \(endings); for other formats, use runtime: custom")
    }

    // MARK: - Image and node

    /// As the daemon would place it.
    private func place(_ model: ServedModelDefinition) async throws -> (items: [Item], nodes: [String]) {
        if let current = try await CurrentApp.find(model.name, client), !current.services.isEmpty,
            !current.services.contains(where: { ServedModelLabel($0) != nil })
        {
            let error = ModelServeApp.noModel(model.name)
            return ([Item("name", .fail, error.message, hint: error.hint)], [])
        }
        let plan: AppPlanView
        do {
            let request = PutAppRequest(services: [try model.service()])
            plan = try await DeployPlan(app: model.name, request: request).ask(client).value
        } catch let error as CLIError where error.subject?.kind == AdmissionAPI.subjectKind {
            return ([Item("policy", .fail, error.message, hint: error.hint)], [])
        } catch let error as CLIError where error.exit == .permission {
            return ([Item("node", .warn, "no permission to check placement: \(error.message)", hint: error.hint)], [])
        } catch let error as CLIError where error.exit == .usage || error.exit == .conflict {
            return ([Item("node", .fail, error.message, hint: error.hint)], [])
        }
        guard let service = plan.services.first(where: { $0.name == model.name }) else { return ([], []) }
        var items: [Item] = []
        if let image = service.image {
            items.append(
                image.reason.map { Item("image", .fail, $0.message, hint: $0.hint) } ?? Item("image", .pass, image.name)
            )
        }
        let nodes = service.nodes.filter { $0.starts + $0.stays > 0 }.map(\.node)
        if service.unplaced > 0 {
            items.append(
                Item(
                    "node", .fail,
                    "no node is available for \(service.unplaced) of "
                        + "\(plural(model.replicas, "replica"))\(service.reason.map { ": \($0.message)" } ?? "")",
                    hint: service.reason?.hint
                        ?? "free enough resources to run the new version next to the old one, or set order: "
                        + "stop-first"))
        } else {
            items.append(
                Item("node", .pass, nodes.isEmpty ? "no node is needed" : "fits on \(nodes.joined(separator: ", "))"))
        }
        return (items, nodes)
    }

    // MARK: - Devices

    /// Only this machine's can be looked at from here.
    private func devices(
        of model: ServedModelDefinition, _ profile: ServedModelRuntime, on nodes: [String]
    ) async throws -> [Item] {
        guard !model.devices.isEmpty else {
            let isCPUBuild: Bool = model.image?.split(separator: "/").last?.contains("-cpu") == true
            // Those it has for itself are the plan's business.
            return profile.wantsDevice && model.gpus == nil && !isCPUBuild
                ? [
                    Item(
                        "devices", .warn, "\(profile.title) is designed for GPUs, but the definition requests none",
                        hint: "request a GPU with resources: {gpus: 1}")
                ] : []
        }
        var own: String?
        if isSocket { own = try await client.call(SystemAPI.status).value.node }
        let others = nodes.filter { $0 != own }
        guard !nodes.isEmpty, others.isEmpty else {
            let places = others.isEmpty ? "the model's node" : others.joined(separator: ", ")
            return [
                Item(
                    "devices", .warn, "cannot check the devices of \(places) from this machine",
                    hint: "run the command on that node, using its local socket")
            ]
        }
        let missing = model.devices.filter { !ModelServeDevices(files: files).has(DeviceSpec(source: $0)) }
        guard let first = missing.first else { return [Item("devices", .pass, model.devices.joined(separator: ", "))] }
        return [
            Item(
                "devices", .fail, "this node has no device `\(first)`",
                hint: DeviceSpec(source: first).isNamed
                    ? "generate its CDI specification: nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml"
                    : "check the device's path under /dev")
        ]
    }
}

extension ServedModelReport {
    package var table: Table {
        let paints: [Verdict: Paint] = [.pass: .good, .warn: .busy, .fail: .bad]
        return Table(["CHECK", "RESULT", "WHAT"], of: items) {
            [Cell($0.check), Cell($0.verdict.rawValue, paints[$0.verdict] ?? .plain), Cell($0.detail)]
        }
    }
}
