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
    @Option(help: ArgumentHelp("Namespace of the app.", valueName: "ns")) var namespace = "default"
}

struct Deploy: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Create or replace an app on some clusters, in stages.",
        discussion: """
            The flags describe the whole app: settings that you do not repeat are removed, except the number of \
            replicas. The rollout stops at the first cluster that fails. Clusters that already succeeded keep the \
            new release.

            Example:
              hivemind-fleet deploy web --image nginx:1.27 --replicas 3 --port 8080:80 --label env=prod
            """)

    @OptionGroup var app: AppOptions
    @Option(help: "Image to run.") var image: String
    @Option(help: ArgumentHelp("Number of replicas on each cluster (default: unchanged, or 1).", valueName: "n"))
    var replicas: Int?
    @Option(
        name: [.short, .long],
        help: ArgumentHelp("Publish a port on every node; repeatable.", valueName: "host:container[/udp]"))
    var port: [String] = []
    @Option(
        name: [.short, .long], help: ArgumentHelp("Set an environment variable; repeatable.", valueName: "name=value"))
    var env: [String] = []
    @Option(help: ArgumentHelp("CPU limit, such as 0.5 or 250m.", valueName: "cores")) var cpu: String?
    @Option(help: ArgumentHelp("Memory limit, such as 256m or 1Gi.", valueName: "size")) var memory: String?
    @Flag(help: "Deploy even if that removes the app's volumes, secrets, configs or other services.")
    var replace = false
    @OptionGroup(title: "Rollout") var rollout: RolloutOptions
    @OptionGroup(title: "Hub") var hub: HubOptions
    @Argument(parsing: .postTerminator, help: "Command that overrides the image's, after --.") var command: [String] =
        []

    func run() async throws {
        var payload = DeployPayload(name: app.name, image: image)
        (payload.namespace, payload.replicas) = (app.namespace, replicas)
        payload.replace = replace ? true : nil
        payload.command = command.isEmpty ? nil : command
        payload.ports = try port.map(Self.port)
        payload.environment = try pairs(env, flag: "--env")
        if cpu != nil || memory != nil {
            payload.resources = .init(limits: Quantities(cpu: cpu, memory: memory.map(Self.quantity)), requests: nil)
        }
        try await rollout.run(.deploy, payload, hub.client())
    }

    private static func port(_ text: String) throws -> DeployPayload.Port {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let numbers = parts[0].split(separator: ":", omittingEmptySubsequences: false).map { UInt16($0) }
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
