// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Backend
internal import HTTPAPI
package import Model
internal import Replication
internal import Store

/// Which runtime suits an installed model, and whether a definition can use it.
extension InstalledModels {
    /// By `HUB/MODEL@COMMIT`.
    static let modelTraits: RecordType<String, ModelTraits> = RecordType(
        "model_traits", coding: .snakeCase, limits: RecordLimits(keepNewest: 5000))

    /// Stores what the hub says about a model, so that later proposals need no request to it.
    func keep(_ traits: ModelTraits?, of source: WeightsSource) async throws {
        guard let traits, DryRun.current == nil else { return }
        let isNew: Bool = try await backend.state.read { try Self.traits(of: source, $0) != traits }
        guard isNew else { return }
        let item: ChangeRecords.Item = try Self.modelTraits.put(AdmissionCheck.name(of: source), traits)
        try await backend.core.propose(
            .records([item]),
            as: .duty("model metadata"),
            deadline: NodeBackend.writeDeadline)
    }

    private static func traits(of source: WeightsSource, _ view: StateView) throws -> ModelTraits? {
        try view.get(modelTraits, AdmissionCheck.name(of: source))?.value
    }

    /// For the nodes that have the model's volumes, because its replicas run there.
    static func proposal(for row: WeightsRow, in view: StateView) throws -> RuntimeProposal? {
        let isShared: Bool = row.volumes.map(\.key.name) == HubModelName.volumes(of: row.key.name, count: 1)
        let plan: RuntimePlan = RuntimePlan(
            try traits(of: row.source, view), files: row.files, name: row.key.name,
            copies: isShared ? nil : row.volumes.count)
        return plan.proposal(on: try candidates(row.volumes.compactMap(\.node), in: view))
    }

    /// - Parameter ids: nil for the nodes that accept tasks.
    static func candidates(_ ids: [NodeID]?, in view: StateView) throws -> [RuntimePlan.Node] {
        let devices: [NodeID: [NodeDevice]] = try view.devices()
        return try view.nodes()
            .filter { ids?.contains($0.id) ?? ($0.liveness == .ready && $0.availability == .active) }
            .map { RuntimePlan.Node(name: $0.name, memoryBytes: $0.memoryBytes, devices: devices[$0.id] ?? []) }
    }

    /// Checks that the weights of a served model are complete and that its runtime can load them.
    package func checkWeights(of service: ServiceSpec, namespace: String) async throws -> [ServedModelReport.Item] {
        guard let label = ServedModelLabel(service), let volume = label.volume else { return [] }
        let names: [String] =
            ReplicaVolumes.isOwn(volume)
            ? ReplicaVolumes.numbers(of: service.replicas).map { ReplicaVolumes.name(volume, of: $0) } : [volume]
        let keys: [ObjectKey] = names.map { ObjectKey(namespace: namespace, name: $0) }
        return try await backend.state.read { [try Self.check(label, volumes: keys, in: $0)] }
    }

    private static func check(_ label: ServedModelLabel, volumes keys: [ObjectKey], in view: StateView) throws
        -> ServedModelReport.Item
    {
        typealias Item = ServedModelReport.Item
        if let missing = try keys.first(where: { try view.volume($0) == nil }) {
            return Item(
                "weights", .fail, "no volume `\(missing.name)`",
                hint: "install the weights first: hivemind model install OWNER/NAME\(missing.namespaceFlag)")
        }
        let volumes: [WeightsVolumeRow] = try view.weightsVolumes().filter { keys.contains($0.key) }
        if let volume = volumes.first(where: { $0.phase != .ready }) {
            return Item(
                "weights", .fail, "volume `\(volume.key.name)` does not have all files of model `\(volume.weights)`",
                hint:
                    "run `hivemind model info \(volume.weights)\(volume.key.namespaceFlag)` "
                    + "to see the download's progress or error"
            )
        }
        let found: Item = Item("weights", .pass, "in volume `\(label.volume ?? "")`")
        guard let first = volumes.first,
            let row = try view.weights(first.key.sibling(first.weights))
        else { return found }
        if let file = label.file, !row.files.contains(where: { $0.path == file || $0.path.hasPrefix("\(file)/") }) {
            return Item(
                "weights", .fail, "model `\(row.key.name)` has no file \(Validation.shown(file))",
                hint: "run `hivemind model info \(row.key.argument)` to list its files")
        }
        let profile: ModelProfile = ModelProfile(try traits(of: row.source, view), files: row.files)
        guard let unfit = profile.compatibility.first(where: { $0.runtime == label.runtime && !$0.isCompatible }) else {
            return found
        }
        return Item(
            "weights", .warn, unfit.reason,
            hint: "run `hivemind model init --weights \(row.key.argument)` for a definition that fits")
    }
}
