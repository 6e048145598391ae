// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import Console
package import Model

package struct StatusCommand: WatchableVerb {
    package static let configuration = CommandConfiguration(
        verb: "status", abstract: "Show the status of this node.", example: "status -o json")

    @OptionGroup package var watch: WatchOption
    @OptionGroup package var global: GlobalOptions

    package init() {}

    package func show() async throws {
        let (client, output) = try global.connect()
        let view = try await client.call(SystemAPI.status)
        let status = view.value
        var block = Block()
        if IdentityFile(output.terminal.environment) != nil {
            let own = try await client.call(TokenAPI.whoAmI).value
            if own.kind == IdentityView.containerKind {
                block.add("inside", "a container of `\(own.name)`, \(own.role) of namespace \(own.namespace ?? "")")
            }
        }
        block.add("node", status.node)
        block.add("role", status.leader == status.node ? "\(status.role), leader" : status.role)
        if status.leader != status.node {
            block.add("leader", status.leader ?? "none", status.leader == nil ? .bad : .plain)
        }
        block.add("term", status.term)
        block.add("index", status.appliedIndex)
        block.add("version", status.version)
        block.add("up", Format.duration(seconds: Int64(status.uptimeSeconds)))
        block.add("apps", status.apps)
        block.add("tasks", "\(status.tasksRunning) running")
        Self.add(status.runtime, to: &block)
        let obstacles = status.obstacles ?? []
        for condition in status.conditions where !status.runtime.conditions.contains(condition) {
            block.add("condition", condition, .bad)
            block.add("hint", obstacles.first { $0.message == condition }?.hint)
        }
        try output.show(view, names: [status.node], as: block)
        // A token that may not list nodes still gets the status.
        if !output.format.isForPrograms, let nodes = try? await client.call(NodeAPI.list, query: Self.localRead) {
            for node in nodes.value.items.filter({ $0.state == "down" }).prefix(10) {
                output.note("warning: node `\(node.name)` is down; see `hivemind why node \(node.name)`")
            }
        }
        output.next(status.apps == 0 ? "app deploy NAME --image IMAGE" : "app ls", afterReading: true)
    }

    /// `status` must answer without a leader.
    private static let localRead: [(String, String?)] = [("consistency", "local")]

    package static func add(_ runtime: RuntimeInfo, to block: inout Block) {
        let state = runtime.isReady ? "ready" : "not ready"
        // It says its version once it answers.
        let program = runtime.version.isEmpty ? runtime.kind : "\(runtime.kind) \(runtime.version)"
        block.add("runtime", "\(program), \(state)", runtime.isReady ? .good : .bad)
        block.add("endpoint", runtime.address)
        for condition in runtime.conditions { block.add("condition", condition, .busy) }
    }
}
