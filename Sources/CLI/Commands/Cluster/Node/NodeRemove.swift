// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NodeRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Permanently remove a node from the cluster.",
        discussion: """
            This also works for a node that is down. Its tasks are started on other nodes,
            and its IDs are never reused. If the node comes back, it is notified that it
            was removed. For a node that is still running, prefer `hivemind cluster leave`
            on that node.

            The command lists the volumes on the node. They are lost unless you restore
            them from a backup with `hivemind volume restore`.

            Example:
              hivemind node remove beta --yes
            """, aliases: ["rm"])

    @OptionGroup var nodes: NamesArgument
    @Flag(name: [.customShort("y"), .long], help: "Do not ask for confirmation.")
    var yes = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption

    func run() async throws {
        let names = try nodes.required("node")
        let output = try global.result()
        let client = global.client()
        let kind = names.count == 1 ? "node" : "nodes"
        let lost = try await Self.volumes(on: names, client)
        for volume in lost { output.terminal.note(Self.warning(volume, now: output.terminal.now())) }
        try output.terminal.confirm("permanently remove \(kind) \(EachOf.list(names))", yes: yes)
        try await EachOf.run(names) { name in
            let reply = try await client.send(NodeAPI.delete, name)
            try output.show(json: reply.body, names: [name]) { _ in "node `\(name)` removed\n" }
        }
        output.next("node ls", "cluster status")
    }

    private static func volumes(on names: [String], _ client: Client) async throws -> [VolumeView] {
        let nodes = try await client.call(NodeAPI.list).value.items.filter { node in
            names.contains(node.name) || names.contains("\(node.id)")
        }
        return try await client.call(VolumeAPI.list).value.items.filter { volume in
            volume.oldCopyOf == nil && nodes.contains { $0.name == volume.node }
        }
    }

    private static func warning(_ volume: VolumeView, now: Timestamp) -> String {
        let key = ObjectKey(namespace: volume.namespace, name: volume.name)
        let scope = volume.namespace == ObjectKey.defaultNamespace ? "" : " --namespace \(volume.namespace)"
        let users = volume.usedBy.isEmpty ? "" : ", used by \(EachOf.list(volume.usedBy)),"
        let fact = "warning: volume `\(key)`\(users) will be lost with node `\(volume.node)`"
        guard let age = Format.age(volume.lastBackupAt, now: now) else { return "\(fact); it has no known backup" }
        return "\(fact); its latest backup is \(age) old: hivemind volume restore \(volume.name) --from latest\(scope)"
    }
}
