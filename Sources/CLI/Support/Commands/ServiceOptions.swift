// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import ArgumentParser
package import Console
package import Model
internal import Parse

/// The flags that make a service, but for those of `HealthOptions` and `DockerOptions`.
package struct ServiceOptions: ParsableArguments {
    @Option("Image to run, such as nginx:1.27 or registry:5000/team/app@sha256:…", valueName: "image")
    package var image: String?

    // Optional, without defaults: an update changes only what was given.
    @Option("Number of replicas, 0 to 1000 (default: 1).", valueName: "n") package var replicas: Int?

    @Option(
        "Run a set number of replicas (replicated, the default), or one on every eligible node (global).",
        valueName: "mode")
    package var mode: ServiceMode?

    @Option(
        "Publish a port on every node, optionally on one address only; target=80,published=8080,mode=host "
            + "publishes it only on nodes that run a task; repeatable.", valueName: "[[address:]host:]container[/udp]",
        short: "p")
    package var port: [String] = []

    @Option(
        "Mount a volume or a host path; repeatable. A name like data-{replica} creates one volume per replica.",
        valueName: "source:/path[:ro]", short: "v")
    package var volume: [String] = []

    @Option("Mount a tmpfs; repeatable.", valueName: "/path[:size=64m,mode=1777]") var tmpfs: [String] = []

    @Option(
        "Set an environment variable (NAME alone uses your shell's value); repeatable.", valueName: "name[=value]",
        short: "e")
    var env: [String] = []

    @Option(
        "Read environment variables from a file: one NAME=value per line, quoted as in Compose; repeatable.",
        valueName: "file", completion: .file())
    package var envFile: [String] = []

    @Option(
        "Mount a secret as an in-memory file (default: /run/secrets/NAME), or set an environment variable with "
            + "NAME:env:VARIABLE; repeatable.", valueName: "name[:target]")
    package var secret: [String] = []

    @Option("Mount a config as a file; repeatable.", valueName: "name:/path") package var config: [String] = []

    @Option("CPU limit in cores, such as 0.5, 2 or 250m.", valueName: "cores") package var cpu: String?

    @Option("Memory limit, such as 256m or 1g.", valueName: "size", short: "m")
    var memory: String?

    @Option("CPU cores to reserve on the node for each replica.", valueName: "cores") var reserveCpu: String?

    @Option("Memory to reserve on the node for each replica.", valueName: "size") var reserveMemory: String?

    @Option("Run only on nodes that match this constraint; repeatable.", valueName: "node.labels.zone == eu")
    var constraint: [String] = []

    @Option(
        "Spread replicas over the values of this node label first, then over zones; repeatable.", valueName: "label")
    var spread: [String] = []

    @Option("Allow running on nodes with this taint; repeatable.", valueName: "taint") var toleration: [String] = []

    @Option("Maximum number of replicas per node.", valueName: "n") var maxPerNode: Int?

    @Option("Maximum number of processes and threads (default: 4096).", valueName: "n") var pids: Int64?

    @Option(
        "Restart policy for a container that exits (default: always, except for `run` and jobs, which are not "
            + "restarted).", valueName: "policy")
    package var restart: RestartPolicy?

    @Option("User to run as in the container.", valueName: "user[:group]", short: "u")
    package var user: String?

    @Option("Working directory in the container.", valueName: "path", short: "w")
    var workdir: String?

    @Option("Host name in the container.", valueName: "name") package var hostname: String?

    @Option("Override the image's entrypoint; repeat the flag for each argument.", valueName: "word")
    package var entrypoint: [String] = []

    @Option("Set a label; repeatable.", valueName: "name=value", short: "l")
    package var label: [String] = []

    @Flag(help: "Mount the container's root file system read-only.")
    package var readOnly = false

    @Option("Add a Linux capability; repeatable.", valueName: "capability") var capAdd: [String] = []

    @Option("Drop a Linux capability, or `all`; repeatable.", valueName: "capability") var capDrop: [String] = []

    @Flag(help: "Prevent processes in the container from gaining privileges, such as through sudo.")
    var noNewPrivileges = false

    @Option(
        "Signal that stops the container, by name or number (default: the image's stop signal).", valueName: "signal")
    package var stopSignal: String?

    @Option(
        "Update secrets and configs in running tasks and send this signal (or `none`) instead of replacing the "
            + "tasks.", valueName: "signal")
    var reloadSignal: String?

    @Option("Time to wait for the container to stop before killing it (default: 10s).", valueName: "duration")
    var stopTimeout: String?

    @Option(
        "Whether the service's DNS name resolves to a virtual IP (vip, the default) or to the replicas' "
            + "addresses (dnsrr).", valueName: "mode")
    var endpointMode: EndpointMode?

    @Option("Load balancing of connections: round robin (default), random, or by client address.", valueName: "mode")
    package var balance: BalanceMode?

    package init() {}

    /// Capabilities and signals stay as they were written: the daemon knows all their spellings.
    /// - Throws: `CLIError` with `.usage` naming the flag and what is wrong with its value.
    package func spec(
        name: String, command: [String], _ docker: DockerOptions, _ health: HealthOptions, terminal: Terminal
    ) throws -> ServiceSpec {
        guard let image, !image.isEmpty else {
            throw CLIError.usage("--image is required", hint: "add --image, such as --image nginx:1.27")
        }
        let replicas = try checkedReplicas()
        let directory = Laptop.shown(terminal.workingDirectory)
        let ports: [PortSpec] = try PortParser.ports(of: port + docker.publish)
        var made = ServiceSpec(
            name: name,
            image: image,
            replicas: replicas,
            entrypoint: entrypoint.isEmpty ? nil : entrypoint.filter { !$0.isEmpty },
            command: command.nilIfEmpty,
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
            throw .usage(
                "invalid --replicas \(replicas): must be between 0 and 1000", hint: "specify a number in that range")
        }
        guard mode != .global || replicas == 1 else {
            throw .usage("--replicas cannot be used with --mode global", hint: "remove one of the two flags")
        }
        return replicas
    }

    private func resources(_ docker: DockerOptions) throws(CLIError) -> Resources {
        var resources = Resources()
        if let pids = pids ?? docker.pidsLimit {
            guard pids >= 1 else {
                throw .usage(
                    "invalid --pids \(pids): must be at least 1", hint: "omit --pids to use the default of 4096")
            }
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
                "invalid --constraint `\(text)`",
                hint: "use the form --constraint 'node.labels.zone == eu'; other fields are node.id, node.hostname "
                    + "and node.role"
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
        guard time <= Validation.stopTimeoutMillisecondsMax else {
            throw .usage("--stop-timeout `\(stopTimeout)` is longer than a week", hint: "specify at most 7d")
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
