// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
public import ArgumentParser
internal import BaseText
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal
internal import Model

public struct ClusterCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "[internal] Inspect, restart and scale what runs on the cluster.",
        discussion: "A pod is a Hivemind task, and a deployment is an app.",
        subcommands: [ListPods.self, ListServices.self, Logs.self, Restart.self, Scale.self, Describe.self])

    public init() {}
}

let targetHelp: ArgumentHelp = "An app, APP/SERVICE, a model deployment, a job, or a pod's name or ID."

private struct ListPods: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "pods", abstract: "[internal] List pods.")
    @Argument(help: .init("Namespace (default: your own).", valueName: "namespace")) var name: String?
    @Flag(help: "Include pods that have ended.") var all = false
    @Flag(name: [.long, .customShort("A")], help: "List every namespace that you may see.") var allNamespaces = false
    @OptionGroup var options: ClusterOptions

    struct Pod: Encodable {
        var name, namespace, app, service, status: String
        var ready = false
        var restarts = 0
        var release: Int?
        var id, node, address, image, reason: String?
        var created: Model.Timestamp?
    }

    func run() throws {
        guard [name != nil, options.namespace != nil, allNamespaces].count(where: \.self) <= 1 else {
            throw HopsError(.invalid, "give only one of a namespace, --namespace and --all-namespaces")
        }
        var options = options
        options.namespace = name ?? options.namespace
        let platform = try options.platform()
        let namespace: String?
        do { namespace = allNamespaces ? nil : try platform.namespace() } catch let error as HopsError {
            if error.code == .denied { try rejectAppName() }
            throw error
        }
        let list = try platform.requireCluster().run { [all] client in
            try await Client(transport: client.transport, namespace: namespace)
                .call(TaskAPI.list, query: [("all", all ? "true" : nil)], timeout: platform.timeout).value
        }
        var pods = list.items.map {
            Pod(
                name: $0.podName, namespace: $0.namespace, app: $0.app, service: $0.service, status: $0.state,
                ready: $0.ready, restarts: $0.restarts, release: $0.release, id: $0.id.raw, node: $0.node,
                address: $0.address?.description,
                image: $0.image, reason: $0.explanation.map { Secrets.masked($0) }, created: $0.createdAt)
        }
        pods += (list.unplaced ?? []).map {
            Pod(
                name: $0.app == $0.service ? $0.app : "\($0.app)/\($0.service)", namespace: $0.namespace, app: $0.app,
                service: $0.service, status: "pending", reason: "\(counted($0.count, "replica")): \($0.reason.message)")
        }
        if pods.isEmpty, let name {
            try rejectAppName()
            Output.note("namespace `\(name)` has no pods; `hops cluster pods -A` lists all namespaces")
        }
        pods.sort { ($0.namespace, $0.app, $0.service) < ($1.namespace, $1.app, $1.service) }
        let head = ["NAME", "NAMESPACE", "READY", "STATUS", "RESTARTS", "RELEASE", "AGE", "NODE", "ID", "REASON"]
        try options.output.list(pods, head) {
            [
                $0.name, $0.namespace, $0.ready ? "yes" : "no", $0.status, "\($0.restarts)",
                $0.release.map(String.init) ?? "-",
                $0.created.map { age(since: $0.milliseconds) } ?? "-", $0.node ?? "-", $0.id ?? "-", $0.reason ?? "",
            ]
        }
    }

    private func rejectAppName() throws {
        guard let name, try options.platform().services().contains(where: { $0.app == name && $0.namespace != name })
        else { return }
        throw HopsError(
            .invalid, "`\(name)` is an app, not a namespace",
            hint: "run `hops cluster pods` or `hops cluster describe \(name)`")
    }
}

private struct ListServices: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "services", abstract: "[internal] List services and their addresses in the cluster.")
    @OptionGroup var options: ClusterOptions

    struct Service: Encodable {
        var name, namespace, host: String
        var app, kind, external: String?
        var ports: [Int] = []
        var ready, replicas: Int?
    }

    func run() throws {
        let platform = try options.platform()
        var services = try platform.services().map {
            Service(
                name: $0.name, namespace: $0.namespace, host: $0.hostName, app: $0.app,
                kind: $0.spec.labels[ServiceKind.label], ports: $0.containerPorts.map(Int.init),
                ready: $0.replicas.ready, replicas: $0.replicas.expected)
        }
        services += try platform.externalServices().map {
            Service(name: $0.name, namespace: $0.namespace, host: $0.hostname, external: $0.external)
        }
        try options.output.list(services, ["NAME", "APP", "KIND", "READY", "HOST", "PORTS"]) {
            [
                $0.name, $0.app ?? "(external)", $0.kind ?? "-",
                $0.external == nil ? "\($0.ready ?? 0)/\($0.replicas ?? 0)" : "-", $0.external ?? $0.host,
                $0.ports.map(String.init).joined(separator: ","),
            ]
        }
    }
}

private struct Logs: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "logs", abstract: "[internal] Show the log of a pod, or of all pods of an app.",
        discussion: "With --json it prints a list; with --follow, one object per line.")
    @Argument(help: targetHelp) var name: String
    @Option("Show only the last lines.", valueName: "n") var tail: Int?
    @Option("Show only lines that are newer, such as 10m.", valueName: "duration") var since: String?
    @Flag(name: .shortAndLong, help: "Keep printing new lines.") var follow = false
    @Flag(help: "Print the time of each line.") var timestamps = false
    @OptionGroup var secrets: SecretsOption
    @OptionGroup var options: ClusterOptions

    func run() throws {
        guard tail ?? 0 >= 0 else { throw HopsError(.invalid, "--tail must not be negative") }
        let now = HopsModel.Timestamp.now.microseconds / 1000
        let start = try since.map { Model.Timestamp(milliseconds: max(0, now - min(try parseSeconds($0), now) * 1000)) }
        let platform = try options.platform()
        let (isShown, workload) = (try secrets.isShown(on: platform), try platform.workload(name))
        let masker =
            isShown ? nil : Masker(for: try Value(json: Array(JSON.encode(platform.specs()[workload.app] ?? []))))
        let query: Client.Query = [
            (workload.task == nil ? "target" : "task", workload.target), ("tail", tail.map(String.init)),
            ("since", start?.description), ("follow", follow ? "true" : nil),
        ]
        try platform.requireCluster().run { [isJSON = options.global.json, follow, timestamps] client in
            let writer = FileWriter(1, name: "standard output")
            var (isEmpty, failure) = (true, (any Error)?.none)
            func flush() { do { try writer.flush() } catch { failure = error } }
            try await client.logs(app: nil, query, timeout: follow ? nil : .seconds(3600), pause: flush) { line, _ in
                if let failure { throw failure }
                if let notice = line.notice { return Output.note(notice) }
                let text = masker?.masked(line.text) ?? line.text
                if isJSON {
                    let item: Value = [
                        "pod": .text(line.name), "stream": .text("\(line.stream)"), "text": .text(text),
                        "time": .text("\(line.at)"),
                    ]
                    let json = item.json
                    try writer.write(follow ? json + "\n" : (isEmpty ? "[\n  " : ",\n  ") + json)
                } else {
                    let prefix = (timestamps ? "\(line.at) " : "") + (workload.task == nil ? "\(line.name) | " : "")
                    try writer.write(prefix + printableLog(text) + "\n")
                }
                isEmpty = false
            }
            if let failure { throw failure }
            if isJSON, !follow { try writer.write(isEmpty ? "[]\n" : "\n]\n") }
            try writer.flush()
        }
    }
}

private struct Restart: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restart", abstract: "[internal] Replace the pods of an app in a rolling update.")
    @Argument(help: "An app, APP/SERVICE, or a model deployment.") var name: String
    @OptionGroup var confirmation: ConfirmOption
    @Flag(help: "Do not wait until the new pods are ready.") var noWait = false
    @OptionGroup var options: ClusterOptions

    func run() throws {
        let platform = try options.platform()
        let (cluster, workload) = (try platform.requireCluster(), try platform.workload(name))
        guard workload.task == nil else {
            throw HopsError(.invalid, "`\(name)` is a pod", hint: "restart its app, `\(workload.app)`")
        }
        try confirmation.require("replace all pods of `\(workload.target)`")
        let app = try cluster.call(
            AppAPI.restart, workload.app, query: [("service", workload.service)], timeout: platform.timeout)
        if !noWait { try cluster.wait(for: app) }
        try options.output.done(
            ["name": workload.target, "namespace": app.namespace, "status": noWait ? "restarting" : "restarted"],
            "\(noWait ? "Restarting" : "Restarted") \(workload.target)")
    }
}

private struct Scale: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "scale", abstract: "[internal] Set the number of pods of an app.",
        discussion: "Example:\n  hops cluster scale web --replicas 3 --confirm")
    @Argument(help: "An app, APP/SERVICE, or a model deployment.") var name: String
    @Option(help: .init("Number of pods, from 0 to 1000.", valueName: "n")) var replicas: Int
    @OptionGroup var confirmation: ConfirmOption
    @Flag(help: "Do not wait until the new pods are ready.") var noWait: Bool = false
    @OptionGroup var options: ClusterOptions

    struct Reply: Encodable {
        var name: String
        var namespace: String
        var replicas: Int
        var status: String
    }

    func run() throws {
        guard (0...1000).contains(replicas) else { throw HopsError(.invalid, "--replicas must be from 0 to 1000") }
        let platform = try options.platform()
        let cluster = try platform.requireCluster()
        let workload = try platform.workload(name)
        guard workload.task == nil else {
            throw HopsError(.invalid, "`\(name)` is a pod", hint: "scale its app, `\(workload.app)`")
        }
        let pods = counted(replicas, "pod")
        try confirmation.require("scale `\(workload.target)` to \(pods)")
        let request = ScaleRequest(service: workload.service, replicas: replicas)
        let app = try cluster.call(AppAPI.scale, workload.app, body: request, timeout: platform.timeout)
        if !noWait { try cluster.wait(for: app) }
        let status = noWait ? "scaling" : "scaled"
        try options.output.done(
            Reply(name: workload.target, namespace: app.namespace, replicas: replicas, status: status),
            "\(noWait ? "Scaling" : "Scaled") \(workload.target) to \(pods)")
    }
}
