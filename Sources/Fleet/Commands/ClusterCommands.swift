// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import BaseText
internal import Console
internal import FleetProtocol
internal import FleetServer
internal import Model

struct ListClusters: AsyncParsableCommand {
    static let configuration = CommandConfiguration(commandName: "ls", abstract: "List clusters.", aliases: ["list"])

    @OptionGroup var selection: Selection
    @OptionGroup(title: "Hub") var hub: HubOptions

    func run() async throws {
        let client = try hub.client()
        let clusters = try await selection.clusters(client)
        let columns: [Table.Column] =
            ["NAME", .wide("ID"), "STATUS"] + StatusSummary.titles.map { Table.Column($0.uppercased()) }
            + ["VERSION", "LAST SEEN", "LABELS"]
        let rows = clusters.map { cluster -> [Cell] in
            let rest = [cluster.version, Format.age(cluster.lastSeen, now: .now), labelText(cluster.labels)]
            return [Cell(cluster.name), Cell(cluster.id), Cell(cluster.statusText, cluster.paint)]
                + (cluster.figures + rest).map { Cell($0) }
        }
        try client.show(Items(clusters), names: clusters.map(\.name), text: Table(columns, rows).rendered)
    }
}

struct Info: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show a cluster with its nodes, apps and recent commands.", aliases: ["inspect"])

    @Argument(help: "Name or id of the cluster (or --cluster).") var cluster: String?
    @Option(name: .customLong("cluster"), help: .hidden) var clusterOption: [String] = []
    @OptionGroup(title: "Hub") var hub: HubOptions

    func run() async throws {
        let names = clusterOption + [cluster].compactMap { $0 }
        guard names.count == 1 else { throw CLIError.usage("name one cluster", hint: "run `hivemind-fleet info NAME`") }
        let client = try hub.client()
        let view: AgentView = try await client.get("agents", names[0])
        let commands: Items<CommandView> = try await client.get("agents", view.id, "commands")
        func age(_ time: Timestamp?) -> String? { Format.age(time, now: .now) }
        var block = Block()
        block.add("Name", view.name)
        block.add("ID", view.id)
        block.add("Status", view.statusText, view.paint)
        block.add("Role", view.metadata?["role"]?.text)
        block.add("Version", view.version)
        block.add("Labels", labelText(view.labels))
        block.add("Last seen", age(view.lastSeen).map { "\($0) ago" })
        block.add("Last status", age(view.reportedAt).map { "\($0) ago" } ?? "none")
        for (title, figure) in zip(StatusSummary.titles, view.figures) { block.add(title, figure) }
        let nodes = (view.clusterStatus?.nodes ?? []).map { node -> [Cell] in
            let capacity = node.resources?.capacity
            let memory: String? = (try? capacity?.memoryBytes()).map(Format.bytes) ?? capacity?.memory
            return [Cell(node.name), Cell(ready: node.ready)]
                + [node.version, node.arch, capacity?.cpu, memory].map { Cell($0) }
        }
        block.add("Nodes", Table(["NAME", "READY", "VERSION", "ARCH", "CPU", "MEMORY"], nodes))
        let apps = (view.clusterStatus?.deployments ?? []).map { app -> [Cell] in
            let replicas: String? = app.replicas.map { "\(app.readyReplicas ?? 0)/\($0)" }
            return [Cell(app.namespace), Cell(app.name), Cell(ready: app.ready)]
                + [replicas, age(app.createdAt), app.image].map { Cell($0) }
        }
        block.add("Apps", Table(["NAMESPACE", "NAME", "READY", "REPLICAS", "AGE", "IMAGE"], apps))
        let recent = commands.items.prefix(10).map {
            [Cell($0.id), Cell($0.type), Cell.state($0.state.rawValue), Cell(age($0.createdAt)), Cell($0.error)]
        }
        block.add("Recent commands", Table(["ID", "TYPE", "STATE", "AGE", "ERROR"], recent))
        try client.show(view, names: [view.name], text: block.rendered)
    }
}

struct ListTasks: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ps", abstract: "List the tasks of clusters, from their last status.")

    private struct Row: Codable, Sendable {
        var cluster: String
        var name: String
        var namespace: String?
        var phase: String?
        var ready: Bool?
        var node: String?
        var restarts: Int?
        var createdAt: Timestamp?
        var image: String?

        enum CodingKeys: String, CodingKey {
            case cluster, name, namespace, phase, ready, node, restarts, image
            case createdAt = "created_at"
        }
    }

    @OptionGroup var selection: Selection
    @Option("List only this namespace.", valueName: "ns") var namespace: String?
    @OptionGroup(title: "Hub") var hub: HubOptions

    func run() async throws {
        let client = try hub.client()
        let lists = try await client.forEach(selection.clusters(client)) { [namespace] cluster -> [Row]? in
            let (name, terminal) = (cluster.name.printable, client.output.terminal)
            let status: ClusterStatus?
            do {
                status = (try await client.get("agents", cluster.id) as AgentView).clusterStatus
            } catch let error as CLIError where error.exit == .general || error.exit == .notFound {
                terminal.note("warning: cannot read the tasks of \(name): \(error.message.printable)")
                return nil
            }
            if cluster.status == .disconnected {
                terminal.note("warning: \(name) is \(cluster.statusText); its tasks may be out of date")
            }
            if status?.truncated == true { terminal.note("warning: \(name) reports only the tasks that are not ready") }
            return (status?.pods ?? []).filter { namespace == nil || $0.namespace == namespace }.map {
                Row(
                    cluster: cluster.name, name: $0.name, namespace: $0.namespace, phase: $0.phase, ready: $0.ready,
                    node: $0.nodeName, restarts: $0.restarts, createdAt: $0.createdAt, image: $0.image)
            }
        }
        let (tasks, now) = (lists.flatMap { $0 ?? [] }, Timestamp.now)
        try client.show(Items(tasks), names: tasks.map(\.name)) { style in
            let rows = tasks.map { task -> [Cell] in
                let rest: [String?] = [
                    task.restarts.map { "\($0)" }, task.node, Format.age(task.createdAt, now: now), task.image,
                ]
                return [task.cluster, task.namespace, task.name, task.phase].map { Cell($0) } + [
                    Cell(ready: task.ready)
                ]
                    + rest.map { Cell($0) }
            }
            return Table(["CLUSTER", "NAMESPACE", "TASK", "PHASE", "READY", "RESTARTS", "NODE", "AGE", "IMAGE"], rows)
                .rendered(style)
        }
        if lists.contains(where: { $0 == nil }) { throw CLIError(.general, "the list is incomplete") }
    }
}

struct RemoveCluster: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm", abstract: "Remove a cluster from the hub and revoke its token. Its apps keep running.")

    @Argument(help: "Name or id of the cluster.") var cluster: String
    @Flag(name: [.short, .long], help: "Do not prompt for confirmation.") var yes = false
    @OptionGroup(title: "Hub") var hub: HubOptions

    func run() async throws {
        let client = try hub.client()
        let view: AgentView = try await client.get("agents", cluster)
        try client.output.terminal.confirm("remove cluster \(view.name.printable) from the hub", yes: yes)
        try await client.delete("agents", view.id)
        try client.show(["removed": view.name], names: [view.name]) { _ in "removed cluster \(view.name.printable)\n" }
    }
}

extension AgentView {
    fileprivate var paint: Paint { status == .connected ? .good : .bad }
}

extension Cell {
    fileprivate init(ready: Bool?) { self.init(ready.map { $0 ? "yes" : "no" }, ready == false ? .bad : .plain) }
}
