// SPDX-License-Identifier: Apache-2.0
internal import APIModel
public import ArgumentParser
internal import BaseText
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import HopsStorage
internal import HopsTerminal
internal import Model

public struct SetupCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "setup", abstract: "Run the store on a Hivemind cluster, or upgrade it.",
        discussion: """
            Builds an image from this machine's hops, DuckDB and Python, and deploys it as the app `hops` with the \
            volume `hops-data`. Afterwards, hops commands on this machine use that store. Options that you leave \
            out keep their earlier values.

            Examples:
              hops setup
              hops setup --context prod --namespace ml --online valkey --read-replicas 2
            """)

    @Option(help: "Online store (default: sqlite).") var online: StoreOptions.Online?
    @Flag(help: "Confirm that a change of --online loses online-only rows.") var discardOnlineOnly: Bool = false
    @Option("Number of read-only servers for online reads; needs Valkey.", valueName: "n")
    var readReplicas: Int?
    @Option("Image of Valkey (default: built from this machine's).", valueName: "image")
    var valkeyImage: String?
    @Option("Python for transformation functions (HOPS_PYTHON, default python3).", valueName: "path")
    var python: String?
    @Option("Installed Python package to include besides pandas; repeatable.", valueName: "name")
    var package: [String] = []
    @Flag(help: "Leave Python out of the image.") var noPython = false
    @Option("Publish the API and web UI on this port of every node.", valueName: "port") var port: UInt16?
    @Option("Set an environment variable of the server; repeatable.", valueName: "name=value")
    var env: [String] = []
    @Option("Volume, or path on the store's node, for file connectors.", valueName: "volume|/path")
    var fileRoot: String?
    @Flag(help: "Use a store that already runs, and change nothing on the cluster.") var connect = false
    @Option("Hivemind context (HIVEMIND_CONTEXT).", valueName: "name") var context: String?
    @Option("Socket of a Hivemind node (HIVEMIND_SOCKET).", valueName: "path") var socket: String?
    @Option("Namespace of the store (HIVEMIND_NAMESPACE).", valueName: "name") var namespace: String?
    @OptionGroup var global: GlobalOptions

    public init() {}

    public func run() throws {
        let project = try global.project.map(FeatureStore.projectName)
        let changes: [Any?] = [online, readReplicas, valkeyImage, python, package.first, port, env.first, fileRoot]
        guard !connect || (changes.allSatisfy { $0 == nil } && !noPython) else {
            throw HopsError(.invalid, "--connect changes nothing, so it takes no options for the store")
        }
        let cluster = try findCluster()
        let before = try ownApp(ClusterStore.app, on: cluster)
        guard let app = connect ? before : try deploy(on: cluster, replacing: before) else {
            throw HopsError(.notFound, "the cluster has no store in this namespace", hint: "run `hops setup`")
        }
        var address = cluster.address
        (address.namespace, address.socket) = (app.namespace, try address.socket.map(Files.resolve))
        _ = try RemoteClient(host: "\(address)", apiKey: nil, project: nil).call(ServerOperations.health, Empty())
        var config: [String: String?] = ["host": "\(address)", "store": nil, "api_key": nil]
        if let project { config["project"] = project }
        try Settings.updateConfig(config)

        let status =
            connect ? "connected" : before == nil ? "created" : before?.release == app.release ? "unchanged" : "updated"
        let summary = [
            "status": status, "host": "\(address)", "namespace": app.namespace, "app": app.name, "image": app.image,
            "volume": ClusterStore.volume, "url": ClusterStore.url,
        ]
        try global.output.done(
            Value.object(summary.sorted { $0.key < $1.key }.map { .init($0.key, .text($0.value)) }),
            "The store runs in namespace \(app.namespace) (\(status)), and hops commands on this machine use it")
        try global.output.remark(
            "Apps reach it at \(ClusterStore.url) with the key in secret \(ClusterStore.readSecret) or \(ClusterStore.writeSecret)"
        )
        for name in ["HOPS_STORE", "HOPS_HOST"] where environmentValue(name) ?? "\(address)" != "\(address)" {
            Output.warn("\(name) takes precedence over ~/.hops/config; unset it to use the store on the cluster")
        }
    }

    private func findCluster() throws -> Cluster {
        let given = try ClusterAddress(host: global.host)
        guard global.store == nil, global.apiKey == nil, global.host == nil || given != nil else {
            throw HopsError(
                .invalid, "--store, --host and --api-key do not choose a cluster", hint: "use --context or --socket")
        }
        guard [socket, context, given?.socket ?? given?.context].compactMap({ $0 }).count < 2 else {
            throw HopsError(.invalid, "give only one of --socket, --context and --host")
        }
        let cluster = try Cluster(
            socket: socket ?? given?.socket, context: context ?? given?.context,
            namespace: namespace ?? given?.namespace)
        // An upgrade must not create a second store in the default namespace.
        guard cluster.address.namespace == nil, let saved = try ClusterAddress(host: Settings.readConfig()["host"]),
            saved.context == cluster.address.context,
            saved.socket == cluster.address.socket.flatMap({ try? Files.resolve($0) })
        else { return cluster }
        return try Cluster(saved)
    }

    /// - Throws: if an app of this name exists that `hops setup` did not create.
    private func ownApp(_ name: String, on cluster: Cluster) throws -> AppView? {
        guard let app = try cluster.find(AppAPI.get, name) else { return nil }
        guard app.services.count == 1, app.services[0].spec.labels[StoreServices.label] != nil else {
            throw HopsError(
                .conflict, "the app `\(name)` in namespace \(app.namespace) was not created by `hops setup`",
                hint: "choose another namespace with --namespace")
        }
        return app
    }

    private func options(after current: ServiceSpec?) throws -> StoreOptions {
        var options = try current?.labels[StoreOptions.label].map { try Value(json: $0).decode() } ?? StoreOptions()
        if let online, online != options.online, current != nil, !discardOnlineOnly {
            throw HopsError(
                .conflict, "rows that were inserted with --online-only would not move to the new online store",
                hint: "commit any such rows with `hops fg materialize`, and add --discard-online-only")
        }
        options.online = online ?? options.online
        options.readReplicas = readReplicas ?? (options.online == .valkey ? options.readReplicas : 0)
        if let valkeyImage { options.valkeyImage = valkeyImage.nonEmpty }
        if let fileRoot {
            let isVolume = !fileRoot.containsBytes("/") && !fileRoot.hasBytePrefix(".")
            guard fileRoot.hasBytePrefix("/") || isVolume,
                ![ClusterStore.volume, StoreServices.valkey].contains(fileRoot)
            else {
                throw HopsError(
                    .invalid, "invalid --file-root `\(fileRoot)`",
                    hint: "name a volume of its own, such as hops-files, or an absolute path on the store's node")
            }
            options.fileRoot = fileRoot.nonEmpty
        }
        guard (0...100).contains(options.readReplicas) else {
            throw HopsError(.invalid, "--read-replicas must be between 0 and 100")
        }
        guard options.online == .valkey || (options.readReplicas == 0 && valkeyImage == nil) else {
            throw HopsError(.invalid, "--read-replicas and --valkey-image need --online valkey")
        }
        if python != nil || !package.isEmpty {
            guard !noPython else { throw HopsError(.invalid, "--no-python excludes --python and --package") }
            options.hasPython = true
            // Resolving the program's own link would leave its virtual environment.
            options.python =
                try python.map { path in
                    try path.containsBytes("/")
                        ? Files.resolve(Files.parent(path)) + "/" + (path.splitBytes(at: "/").last ?? "") : path
                } ?? options.python
            options.packages = Set(options.packages + package.flatMap { $0.splitBytes(at: ",") }).sorted()
        } else if noPython {
            (options.hasPython, options.python, options.packages) = (false, nil, [])
        }
        return options
    }

    private func deploy(on cluster: Cluster, replacing before: AppView?) throws -> AppView {
        let current = before?.services.first?.spec
        let options = try options(after: current)
        var variables: [String: String] = [:]
        for text in env {
            let (name, value) = text.cut(at: "=")
            guard let value, !name.isEmpty, variables.updateValue(value, forKey: name) == nil else {
                throw HopsError(.invalid, "invalid or repeated --env `\(text)`", hint: "write NAME=VALUE")
            }
        }
        let (valkey, replicas) = try (
            ownApp(StoreServices.valkey, on: cluster), ownApp(StoreServices.replicas, on: cluster)
        )
        let valkeyImage =
            try options.online == .valkey
            ? options.valkeyImage ?? send(StoreOptions.makeValkeyImage(), to: cluster) : nil
        let image = try send(options.makeImage(), to: cluster)
        if let valkeyImage {
            let spec = StoreServices.valkey(valkey?.services.first?.spec, image: valkeyImage)
            try start(spec, secrets: [StoreServices.valkey], on: cluster)
        }
        var spec = try StoreServices.store(current, image: image, options: options)
        for (name, value) in variables { spec.environment[name] = value }
        if let port { spec.ports = port == 0 ? [] : [PortSpec(hostPort: port, containerPort: ClusterStore.port)] }
        // Only Spark needs the cluster's API. Users' Python functions run in this container and could use it too.
        let spark = try cluster.find(AppAPI.get, "spark")?.services ?? []
        if spark.contains(where: { $0.spec.labels[StoreServices.label] == "spark-driver" }) {
            spec.identity = .operator
        }
        let app = try start(spec, secrets: [ClusterStore.readSecret, ClusterStore.writeSecret], on: cluster)
        if options.readReplicas > 0 {
            var spec = StoreServices.replica(replicas?.services.first?.spec, image: image, options: options)
            if replicas == nil || readReplicas != nil { spec.replicas = options.readReplicas }
            try start(spec, secrets: [], on: cluster)
        } else if replicas != nil {
            try cluster.delete(app: StoreServices.replicas)
        }
        if valkeyImage == nil, valkey != nil { try cluster.delete(app: StoreServices.valkey) }
        return app
    }

    private func send(_ image: Image, to cluster: Cluster) throws -> String {
        try cluster.ensure(image) { try global.output.remark("Sending the \(image.name) image (\($0 / 1_000_000) MB)") }
    }

    @discardableResult
    private func start(_ spec: ServiceSpec, secrets: [String], on cluster: Cluster) throws -> AppView {
        var app = try cluster.deploy(spec.name, services: [spec], files: secrets.map(StoreServices.secret))
        if app.status == .stopped { app = try cluster.wait(for: cluster.call(AppAPI.start, spec.name)) }
        try cluster.poll("app `\(spec.name)`", timeout: .seconds(300), hint: "run `hivemind why \(spec.name)`") {
            try !cluster.readyTasks(app: spec.name).isEmpty
        }
        return app
    }
}
