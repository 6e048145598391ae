// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import StorageCommands

/// The volumes that keep tasks on a drained node, and where they could go.
struct StayingVolumes {
    let node: String
    let volumes: [VolumeView]
    /// The best first.
    let targets: [String]

    /// - Parameter tasks: those that stay for their volumes.
    init(on node: String, tasks: [TaskView], volumes: [VolumeView], nodes: [NodeView]) {
        self.node = node
        self.volumes = volumes.filter { volume in
            volume.node == node && tasks.contains { $0.namespace == volume.namespace && volume.usedBy.contains($0.app) }
        }
        func rank(_ node: NodeView) -> (Int, Int64, String) {
            (node.taints?.count ?? 0, node.allocated.memoryBytes - node.capacity.memoryBytes, node.name)
        }
        let open = nodes.filter { $0.name != node && $0.state == "ready" && ($0.availability ?? "active") == "active" }
        targets = open.sorted { rank($0) < rank($1) }.map(\.name)
    }

    /// - Returns: nil where no task stays for a volume that can move.
    static func find(
        on node: String, _ staying: [WhyView.Item], among tasks: [TaskView], _ global: GlobalOptions
    ) async throws -> Self? {
        let bound = staying.filter { $0.reason?.code == .volumeElsewhere }
        var kept: [TaskView] = []
        for task in tasks where bound.contains(where: { $0.task == task.id }) {
            let app = try await global.client(namespace: task.namespace)
                .call(AppAPI.get, task.app)
            if app.value.services.contains(where: { $0.name == task.service && !writesPath($0.spec) }) {
                kept.append(task)
            }
        }
        guard !kept.isEmpty else { return nil }
        let client = global.client()
        let volumes = try await client.call(VolumeAPI.list)
        let nodes = try await client.call(NodeAPI.list)
        let found = Self(on: node, tasks: kept, volumes: volumes.value.items, nodes: nodes.value.items)
        return found.volumes.isEmpty ? nil : found
    }

    /// Then its tasks stay on their node, wherever their volumes go.
    static func writesPath(_ service: ServiceSpec) -> Bool {
        service.mounts.contains { mount in
            if case .bind = mount.source { !mount.readOnly } else { false }
        }
    }

    private var names: String {
        let keys = volumes.map { ObjectKey(namespace: $0.namespace, name: $0.name).description }
        return "\(keys.count == 1 ? "volume" : "volumes") \(EachOf.list(keys))"
    }

    /// Nil where they can go nowhere.
    var question: String? {
        guard let first = targets.first else { return nil }
        let other = targets.count > 1 ? " or another suitable node" : ""
        return "move \(names) to `\(first)`\(other) (the affected apps are down until they restart)"
    }

    var hint: String {
        guard let first = targets.first else {
            return "no other node is available for \(names); run `hivemind node ls` to check the nodes"
        }
        let commands = volumes.map { volume in
            let scope = ObjectKey.flag(namespace: volume.namespace)
            return "hivemind volume move \(volume.name) --to \(first)\(scope)"
        }
        return (["hivemind node drain \(node) --move-volumes, or move each volume:"] + commands).joined(separator: "\n")
    }

    /// One after the other. What a move says goes to standard error: the result is the node.
    func move(_ global: GlobalOptions) async throws {
        var terminal = Terminal.current
        terminal.write = terminal.writeError
        for volume in volumes {
            let now = try await global.client(namespace: volume.namespace)
                .call(VolumeAPI.get, volume.name)
            // It may have gone with another one of the same tasks.
            guard now.value.node == node else { continue }
            try await Terminal.$current.withValue(terminal) { try await move(volume, global) }
        }
    }

    /// To the first node that is not refused.
    private func move(_ volume: VolumeView, _ global: GlobalOptions) async throws {
        var verb = try await VolumeMove.asyncParse([volume.name, "--namespace", volume.namespace])
        verb.global = global
        verb.global.output = .table
        var refusal: CLIError?
        for target in targets {
            verb.to = target
            do { return try await verb.run() } catch let error as CLIError where error.exit == .conflict {
                refusal = refusal ?? error
            }
        }
        if let refusal { throw refusal }
    }
}
