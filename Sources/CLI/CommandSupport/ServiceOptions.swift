// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import ArgumentParser
package import Console
package import Model
package import Parse

/// The flags that make a service, but for those of `HealthOptions` and `DockerOptions`.
package struct ServiceOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Image: nginx:1.27, registry:5000/team/app@sha256:…", valueName: "image"))
    package var image: String?

    // Optional, without defaults: an update changes only what was given.
    @Option(help: ArgumentHelp("Replicas to run, 0 to 1000 (default 1).", valueName: "n"))
    package var replicas: Int?

    @Option(help: ArgumentHelp("So many replicas (default), or one on every node that may run it.", valueName: "mode"))
    package var mode: ServiceMode?

    @Option(
        name: [.customShort("p"), .long],
        help: ArgumentHelp(
            "Publish a port on every node, on one address of theirs only, or with target=80,published=8080,mode=host on those of its tasks; repeatable.",
            valueName: "[[address:]host:]container[/udp]"))
    package var port: [String] = []

    @Option(
        name: [.customShort("v"), .long],
        help: ArgumentHelp(
            "Mount a volume, or a path of the node; repeatable. Of data-{replica} each replica has its own.",
            valueName: "source:/path[:ro]"))
    package var volume: [String] = []

    @Option(help: ArgumentHelp("Mount memory; repeatable.", valueName: "/path[:size=64m,mode=1777]"))
    var tmpfs: [String] = []

    @Option(
        name: [.customShort("e"), .long],
        help: ArgumentHelp("Set a variable, or pass on yours by its name; repeatable.", valueName: "name[=value]"))
    var env: [String] = []

    @Option(
        help: ArgumentHelp(
            "Read variables from a file: NAME=value, one to a line, quotes as in Compose; repeatable.",
            valueName: "file"),
        completion: .file())
    package var envFile: [String] = []

    @Option(
        help: ArgumentHelp(
            "Give it a secret, as a file in memory (default /run/secrets/NAME) or with NAME:env:VARIABLE as a variable; repeatable.",
            valueName: "name[:target]"))
    package var secret: [String] = []

    @Option(help: ArgumentHelp("Give it a config as a file; repeatable.", valueName: "name:/path"))
    package var config: [String] = []

    @Option(help: ArgumentHelp("Cores at most, as 0.5, 2 or 250m.", valueName: "cores"))
    package var cpu: String?

    @Option(name: [.customShort("m"), .long], help: ArgumentHelp("Memory at most, as 256m or 1g.", valueName: "size"))
    var memory: String?

    @Option(help: ArgumentHelp("Cores its node must have left for it.", valueName: "cores"))
    var reserveCpu: String?

    @Option(help: ArgumentHelp("Memory its node must have left for it.", valueName: "size"))
    var reserveMemory: String?

    @Option(
        help: ArgumentHelp(
            "Run only where this holds; repeatable.", valueName: "node.labels.zone == eu"))
    var constraint: [String] = []

    @Option(
        help: ArgumentHelp(
            "Spread replicas over the values of this node label, before zones; repeatable.", valueName: "label"))
    var spread: [String] = []

    @Option(help: ArgumentHelp("Run also on nodes with this taint; repeatable.", valueName: "taint"))
    var toleration: [String] = []

    @Option(help: ArgumentHelp("Replicas on one node at most.", valueName: "n"))
    var maxPerNode: Int?

    @Option(help: ArgumentHelp("Processes and threads at most (default 4096).", valueName: "n"))
    var pids: Int64?

    @Option(
        help: ArgumentHelp(
            "When a container ended by itself (default always; of `run` and jobs never).", valueName: "policy"))
    package var restart: RestartPolicy?

    @Option(name: [.customShort("u"), .long], help: ArgumentHelp("User in the container.", valueName: "user[:group]"))
    package var user: String?

    @Option(name: [.customShort("w"), .long], help: ArgumentHelp("Working directory.", valueName: "path"))
    var workdir: String?

    @Option(help: ArgumentHelp("Host name in the container.", valueName: "name"))
    package var hostname: String?

    @Option(
        help: ArgumentHelp("Program in place of the image's entrypoint; repeat for its arguments.", valueName: "word"))
    package var entrypoint: [String] = []

    @Option(
        name: [.customShort("l"), .long], help: ArgumentHelp("Label; repeatable.", valueName: "name=value"))
    package var label: [String] = []

    @Flag(help: "Mount the container's root read-only.")
    package var readOnly = false

    @Option(help: ArgumentHelp("Add a capability; repeatable.", valueName: "capability"))
    var capAdd: [String] = []

    @Option(help: ArgumentHelp("Drop a capability, or all; repeatable.", valueName: "capability"))
    var capDrop: [String] = []

    @Flag(help: "Let sudo and its like give no more rights in the container.")
    var noNewPrivileges = false

    @Option(
        help: ArgumentHelp("Signal that asks to stop, by name or number (default the image's).", valueName: "signal"))
    package var stopSignal: String?

    @Option(
        help: ArgumentHelp(
            "Swap new versions of secrets and configs into tasks that run and send this, or none.", valueName: "signal")
    )
    var reloadSignal: String?

    @Option(help: ArgumentHelp("Time to stop before it is killed (default 10s).", valueName: "duration"))
    var stopTimeout: String?

    @Option(help: ArgumentHelp("What the name answers with (default vip).", valueName: "mode"))
    var endpointMode: EndpointMode?

    @Option(
        help: ArgumentHelp(
            "Which replica a connection comes to: the next (default), any, or one for each client's address.",
            valueName: "mode"))
    package var balance: BalanceMode?

    package init() {}

    /// Capabilities and signals stay as they were written: the daemon knows all their spellings.
    /// - Throws: `CLIError` with `.usage` naming the flag and what is wrong with its value.
    package func spec(
        name: String, command: [String], _ docker: DockerOptions, _ health: HealthOptions, terminal: Terminal
    ) throws -> ServiceSpec {
        guard let image, !image.isEmpty else {
            throw CLIError.usage("which image? --image is missing", hint: "add --image, as --image nginx:1.27")
        }
        let replicas = try checkedReplicas()
        let directory = terminal.workingDirectory
        let ports: [PortSpec] = try (port + docker.publish).flatMap { try PortParser.ports($0) }
        var made = ServiceSpec(
            name: name,
            image: image,
            replicas: replicas,
            entrypoint: entrypoint.isEmpty ? nil : entrypoint.filter { !$0.isEmpty },
            command: command.isEmpty ? nil : command,
            environment: try variables(terminal),
            user: user,
            workingDirectory: workdir,
            hostname: hostname,
            labels: Dictionary(try label.map { try EnvironmentParser.label($0) }, uniquingKeysWith: { $1 }),
            mounts: try volume.map { try MountParser.volume($0, directory: directory) }
                + tmpfs.map { try MountParser.tmpfs($0) } + docker.mounts(directory: directory),
            ports: ports,
            resources: try resources(docker),
            restart: restart ?? .always,
            endpointMode: endpointMode ?? .vip,
            readOnlyRoot: readOnly,
            capabilitiesAdd: capAdd,
            capabilitiesDrop: capDrop,
            stopSignal: stopSignal,
            stopTimeoutMilliseconds: try stopMilliseconds(),
            placement: try placement(),
            mode: mode == .replicated ? nil : mode,
            noNewPrivileges: try noNewPrivileges || docker.forbidsNewPrivileges() ? true : nil,
            health: try health.check(),
            secrets: secret.isEmpty ? nil : try secret.map { try FileParser.secret($0) },
            configs: config.isEmpty ? nil : try config.map { try FileParser.config($0) },
            balance: balance == .roundRobin ? nil : balance
        )
        made.reloadSignal = reloadSignal == "none" ? nil : reloadSignal
        return made
    }

    private func checkedReplicas() throws(CLIError) -> Int {
        let replicas = replicas ?? 1
        guard (0...1000).contains(replicas) else {
            throw .usage("--replicas \(replicas) is not within 0 to 1000", hint: "give a number in that range")
        }
        guard mode != .global || replicas == 1 else {
            throw .usage("--replicas does not go with --mode global", hint: "leave one of them out")
        }
        return replicas
    }

    private func resources(_ docker: DockerOptions) throws(CLIError) -> Resources {
        var resources = Resources()
        if let pids = pids ?? docker.pidsLimit {
            guard pids >= 1 else { throw .usage("--pids \(pids) is less than 1", hint: "leave it out for 4096") }
            resources.pidsMax = pids
        }
        if let cpu = cpu ?? docker.cpus { resources.cpuMillis = try SizeParser.cpuMillis(cpu, flag: "--cpu") }
        if let memory { resources.memoryBytes = try SizeParser.bytes(memory, flag: "--memory") }
        if let reserveCpu {
            resources.reservedCpuMillis = try SizeParser.cpuMillis(reserveCpu, flag: "--reserve-cpu")
        }
        if let reserveMemory {
            resources.reservedMemoryBytes = try SizeParser.bytes(reserveMemory, flag: "--reserve-memory")
        }
        return resources
    }

    /// Nil where every node will do.
    private func placement() throws(CLIError) -> Placement? {
        for text in constraint where PlacementConstraint(text) == nil {
            throw .usage(
                "--constraint `\(text)` cannot be understood",
                hint: "write --constraint 'node.labels.zone == eu'; there are node.id, node.hostname and node.role, too"
            )
        }
        let placement = Placement(
            constraints: constraint,
            // As Compose files write it, too.
            spread: spread.map { $0.hasPrefix("node.labels.") ? String($0.dropFirst("node.labels.".count)) : $0 },
            tolerations: toleration, maxReplicasPerNode: maxPerNode)
        return placement.isEmpty ? nil : placement
    }

    private func stopMilliseconds() throws(CLIError) -> Int {
        guard let stopTimeout else { return 10_000 }
        // Docker counts in seconds.
        let text = UInt(stopTimeout) == nil ? stopTimeout : "\(stopTimeout)s"
        let time = try DurationParser.milliseconds(text, flag: "--stop-timeout")
        guard time <= 3_600_000 else {
            throw .usage("--stop-timeout `\(stopTimeout)` is longer than an hour", hint: "give at most 1h")
        }
        return Int(time)
    }

    /// Files first, so that a flag wins over them; the last of two wins.
    private func variables(_ terminal: Terminal) throws -> [String: String] {
        var all: [(String, String)] = []
        for path in envFile {
            let text = try TextFile.text(try terminal.readFile(.file(path)), name: path)
            all += try EnvironmentFile.variables(text, name: path, environment: terminal.environment)
        }
        all += try env.map {
            try EnvironmentParser.variable($0, flag: "--env", environment: terminal.environment)
        }
        return Dictionary(all, uniquingKeysWith: { $1 })
    }
}
