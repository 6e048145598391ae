// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import BaseText
internal import Console
internal import FleetProtocol
internal import FleetServer
internal import Model

struct AppOptions: ParsableArguments {
    @Argument(help: ArgumentHelp("Name of the app.", valueName: "app")) var name: String
    @Option("Namespace of the app.", valueName: "ns") var namespace = "default"
}

struct Deploy: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Deploy an image or a Compose project to some clusters, in stages.",
        discussion: """
            With --image, an existing app loses the environment variables, ports, limits and command that you do not \
            repeat, and keeps all other settings. With --file, each cluster deploys the project as `hivemind up` does. \
            The output names everything that is removed; --dry-run shows it beforehand. The rollout stops at the first \
            cluster that fails. Clusters that already succeeded keep the new release.

            Examples:
              hivemind-fleet deploy web --image nginx:1.27 --replicas 3 --port 8080:80 --label env=prod
              hivemind-fleet deploy shop --file ./shop --label env=prod --dry-run
            """)

    @OptionGroup var app: AppOptions
    @Option(help: "Image to run.") var image: String?
    @Option(name: [.short, .long], help: ArgumentHelp("Compose file, or the folder of a project.", valueName: "path"))
    var file: String?
    @Option("With --file, enable a profile; repeatable.", valueName: "name")
    var profile: [String] = []
    @Option("Number of replicas on each cluster (default: unchanged, or 1).", valueName: "n")
    var replicas: Int?
    @Option(
        name: [.short, .long],
        help: ArgumentHelp("Publish a port on every node; repeatable.", valueName: "host:container[/udp]"))
    var port: [String] = []
    @Option(
        name: [.short, .long],
        help: ArgumentHelp(
            "Set an environment variable, or with --file a value for ${NAME}; repeatable.", valueName: "name=value"))
    var env: [String] = []
    @Option("CPU limit, such as 0.5 or 250m.", valueName: "cores") var cpu: String?
    @Option("Memory limit, such as 256m or 1Gi.", valueName: "size") var memory: String?
    @Flag(help: "With --image, also remove the app's other settings, mounts and services.")
    var replace = false
    @OptionGroup(title: "Rollout") var rollout: RolloutOptions
    @OptionGroup(title: "Hub") var hub: HubOptions
    @Argument(parsing: .postTerminator, help: "Command that overrides the image's, after --.") var command: [String] =
        []

    func run() async throws {
        if let file, image == nil { return try await deploy(project: file) }
        guard let image, file == nil, profile.isEmpty else {
            throw CLIError.usage("give either --image or --file", hint: "--profile needs --file")
        }
        var payload = DeployPayload(name: app.name, image: image)
        (payload.namespace, payload.replicas) = (app.namespace, replicas)
        payload.replace = replace ? true : nil
        payload.command = command.nilIfEmpty
        payload.ports = try port.map(Self.port)
        payload.environment = try pairs(env, flag: "--env")
        if cpu != nil || memory != nil {
            payload.resources = .init(limits: Quantities(cpu: cpu, memory: memory.map(Self.quantity)), requests: nil)
        }
        try await rollout.run(.deploy, payload, hub.client())
    }

    private func deploy(project path: String) async throws {
        guard replicas == nil, port.isEmpty, cpu == nil, memory == nil, command.isEmpty, !replace else {
            throw CLIError.usage(
                "--replicas, --port, --cpu, --memory, --replace and a command cannot be combined with --file",
                hint: "put these settings into the Compose file")
        }
        var payload: ProjectPayload = ProjectPayload(name: app.name, archive: try ProjectArchive.make(of: path))
        (payload.namespace, payload.profiles) = (app.namespace, profile)
        payload.variables = try pairs(env, flag: "--env")
        try await rollout.run(.project, payload, hub.client())
    }

    private static func port(_ text: String) throws -> DeployPayload.Port {
        let parts = text.parts(between: "/", maxSplits: 1)
        let numbers = parts[0].parts(between: ":").map { UInt16($0) }
        guard numbers.count == 2, let host = numbers[0], let container = numbers[1] else {
            throw CLIError.usage("invalid --port \(Validation.shown(text))", hint: "write it like 8080:80 or 53:53/udp")
        }
        return .init(containerPort: container, hostPort: host, protocol: parts.count > 1 ? String(parts[1]) : "tcp")
    }

    /// `hivemind` and Docker read `256m` as 256 MiB, which the protocol writes as `256Mi`.
    private static func quantity(_ size: String) -> String {
        guard let unit = size.last?.uppercased(), ["K", "M", "G", "T"].contains(unit) else { return size }
        return "\(size.dropLast())\(unit)i"
    }
}

struct Rollback: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Restore the previous release of an app on some clusters, in stages.",
        discussion: """
            Each cluster numbers its releases, and rolls back from its own current one. After a rollout that stopped, \
            select only the clusters that succeeded.

            Example:
              hivemind-fleet rollback web --cluster oslo --cluster lima
            """)

    @OptionGroup var app: AppOptions
    @Option("Number of the release to restore.", valueName: "release") var to: Int?
    @OptionGroup(title: "Rollout") var rollout: RolloutOptions
    @OptionGroup(title: "Hub") var hub: HubOptions

    func run() async throws {
        var payload: AppPayload = AppPayload(name: app.name, namespace: app.namespace)
        payload.release = to
        try await rollout.run(.rollback, payload, hub.client())
    }
}

struct Scale: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Set the number of replicas of an app on some clusters, in stages.",
        discussion: "Example:\n  hivemind-fleet scale web 5 --cluster oslo --cluster lima")

    @OptionGroup var app: AppOptions
    @Argument(help: "Number of replicas on each cluster (or --replicas).") var count: Int?
    @Option(help: .hidden) var replicas: Int?
    @OptionGroup(title: "Rollout") var rollout: RolloutOptions
    @OptionGroup(title: "Hub") var hub: HubOptions

    func run() async throws {
        guard (count == nil) != (replicas == nil) else {
            throw CLIError.usage("give the number of replicas once", hint: "write it like `scale web 5`")
        }
        let payload = AppPayload(name: app.name, namespace: app.namespace, replicas: count ?? replicas)
        try await rollout.run(.scale, payload, hub.client())
    }
}

struct Delete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Delete an app on some clusters, in stages.",
        discussion: "Example:\n  hivemind-fleet delete web --label env=test --yes")

    @OptionGroup var app: AppOptions
    @Flag(name: [.short, .long], help: "Do not prompt for confirmation.") var yes = false
    @OptionGroup(title: "Rollout") var rollout: RolloutOptions
    @OptionGroup(title: "Hub") var hub: HubOptions

    func run() async throws {
        try await rollout.run(.delete, AppPayload(name: app.name, namespace: app.namespace), hub.client()) { count in
            try Terminal.current.confirm("delete \(app.namespace)/\(app.name) on \(plural(count, "cluster"))", yes: yes)
        }
    }
}

extension CommandRequest {
    /// - Throws: the problem that the hub would report.
    init(_ type: CommandType, _ payload: some Encodable, timeoutSeconds: Int) throws {
        let value = try JSON.decodeExact(JSONValue.self, from: JSON.encodeExact(payload))
        self.init(type: type.rawValue, payload: value, timeoutSeconds: timeoutSeconds)
        try validate()
    }
}
