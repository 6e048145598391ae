// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import JSONTree
internal import Model

/// The JSON Schema (2020-12) of what `PUT /v1/apps/{name}` takes. Pure; made of one table, which has the limits of `Validation`.
package enum AppSchema {
    /// A field of an object.
    struct Field: Sendable {
        var name: String
        var shape: Shape
        var about: String
        var isRequired = false

        init(_ name: String, _ shape: Shape, _ about: String, isRequired: Bool = false) {
            self.name = name
            self.shape = shape
            self.about = about
            self.isRequired = isRequired
        }
    }

    indirect enum Shape: Sendable {
        case text(pattern: String? = nil, most: Int? = nil)
        case number(ClosedRange<Int64>)
        case flag
        case words([String])
        case list(Shape, most: Int? = nil)
        /// Texts as keys.
        case map(Shape, most: Int? = nil)
        case object(Object)
        case either(Shape, Shape)
    }

    /// Objects, by the names they have in the document.
    package enum Object: String, Sendable, CaseIterable {
        case service, mount, port, resources, placement, health, http, tcp, file, options, ulimit, host, device,
            dependency, rules, reservation
        case releaseCommand = "release_command"
        case probe, grpc, header, discovery, ordinals
        case servicePort = "service_port"
        case pod
        case podContainer = "pod_container"
    }

    private static let name = #"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$"#
    private static let path = "^/"
    private static let duration = #"^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$"#
    private static let port: ClosedRange<Int64> = 1...65535
    private static let memoryMax: Int64 = 1 << 50

    private static func words<Word: CaseIterable & RawRepresentable<String>>(_ type: Word.Type) -> Shape {
        .words(Word.allCases.map(\.rawValue))
    }

    static func fields(of object: Object) -> [Field] {
        switch object {
        case .service: what + surroundings + place
        case .mount:
            [
                Field(
                    "type", .words(["volume", "bind", "tmpfs", "nfs", "empty_dir"]),
                    "A volume, a path of the node, memory, an NFS export, or a directory that belongs to the task.",
                    isRequired: true),
                Field(
                    "source", .text(),
                    "Name of the volume, of which {replica} stands for the replica's number; the path; or SERVER:/export."
                ),
                Field("options", .list(.text()), "Of NFS: words of nfs(5), like nfsvers=4."),
                Field("target", .text(pattern: path, most: 4000), "Where it is in the container.", isRequired: true),
                Field("read_only", .flag, "Nobody writes it."),
                Field("size_bytes", .number(4096...memoryMax), "Of memory; without it half of the node's."),
                Field("mode", .text(pattern: "^[0-7]{3,4}$"), "Of memory: permission bits in octal; 1777 without it."),
                Field("in_memory", .flag, "Puts an empty_dir in memory instead of on the node's disk."),
                Field("sub_path", .text(most: 1000), "Mounts this path below the source; it is created if missing."),
                Field("sub_path_expression", .text(most: 1000), "Like sub_path, with $(NAME) for a variable."),
                Field("container", .text(most: 63), "The container of the pod that has it; the main one without it."),
            ]
        case .pod:
            [
                Field("container_name", .text(pattern: name, most: 63), "The name of the main container."),
                Field(
                    "containers", .list(.object(.podContainer), most: Validation.podContainersMax - 1),
                    "The other containers; init containers and sidecars start in this order."),
                Field("file_group", .number(0...Int64(UInt32.max)), "The group that owns the pod's volumes."),
            ]
        case .podContainer:
            [
                Field("role", words(PodContainer.Role.self), "When the container starts and stops.", isRequired: true),
                Field(
                    "spec", .object(.service), "Its name, image, command, environment, resources, health and rights.",
                    isRequired: true),
            ]
        case .port:
            [
                Field("host_port", .number(port), "Port of the nodes; without it one from 30000 to 32767 is chosen."),
                Field("container_port", .number(port), "Port of the container.", isRequired: true),
                Field("protocol", words(PortProtocol.self), "What is spoken there; tcp without it."),
                Field(
                    "mode", words(PortMode.self), "On every node to all replicas, or on the node of each to that one."),
                Field(
                    "host_address", .text(pattern: "^[0-9A-Fa-f.:]+$"),
                    "The only address it is published on, IPv4 or IPv6."),
            ]
        case .resources:
            [
                Field("cpu_millis", .number(0...1_024_000), "Limit, in thousandths of a core, from 10 on; 0 for none."),
                Field(
                    "memory_bytes", .number(0...memoryMax),
                    "Limit, from \(Validation.memoryBytesMin) on; 0 for none."),
                Field("pids_max", .number(1...4_194_304), "Limit of processes and threads; 4096 without it."),
                Field("reserved_cpu_millis", .number(0...1_024_000), "Set aside on its node; at most the limit."),
                Field("reserved_memory_bytes", .number(0...memoryMax), "Set aside on its node; at most the limit."),
                Field(
                    "reserved_devices", .list(.object(.reservation), most: Validation.reservedKindsMax),
                    "GPUs and their like, that no other task has meanwhile."),
            ]
        case .reservation:
            [
                Field(
                    "kind", .text(pattern: "^[A-Za-z][A-Za-z0-9_.-]*/[A-Za-z][A-Za-z0-9_.-]*$"),
                    "Vendor and class of CDI, as nvidia.com/gpu.", isRequired: true),
                Field(
                    "count", .number(1...Int64(Validation.reservedDevicesMax)),
                    "Any that are free; without it and names, all of its node."),
                Field(
                    "names", .list(.text(most: 100), most: Validation.reservedDevicesMax),
                    "Just these, as 0 or GPU-4cf8…."),
            ]
        case .placement:
            [
                Field(
                    "constraints", .list(.text(pattern: "(==|!=)"), most: Validation.constraintsMax),
                    "All must hold of its node: node.labels.zone == eu."),
                Field(
                    "spread", .list(.text(most: 63), most: Validation.spreadMax),
                    "Labels over whose values replicas are spread."),
                Field(
                    "tolerations", .list(.text(most: 63), most: Validation.tolerationsMax),
                    "Taints that do not keep it away."),
                Field("max_replicas_per_node", .number(1...Int64(Validation.replicasMax)), "Limit for each node."),
            ]
        case .health:
            [
                Field("disabled", .flag, "Nobody asks, whatever the image says."),
                Field("successes", .number(1...1000), "Readiness probes that must pass in a row."),
                Field("liveness", .object(.probe), "Restarts the container; the check itself then only stops traffic."),
                Field("startup", .object(.probe), "Holds back the other probes until it passes."),
                Field(
                    "start_period", .text(pattern: duration), "For its first answer, beside the retries; at most 1d."),
            ] + fields(of: .probe)
        case .probe:
            [
                Field(
                    "command", .either(.list(.text()), .text()),
                    "Runs in the container; a text is a line for the shell."),
                Field("http", .object(.http), "GET at the container; well with a status from 200 to 399."),
                Field("tcp", .object(.tcp), "Well when a connection is taken."),
                Field("grpc", .object(.grpc), "Calls grpc.health.v1; passes with SERVING."),
                Field("interval", .text(pattern: duration), "From one check to the next, 100ms to 1d; 10s without it."),
                Field(
                    "timeout", .text(pattern: duration),
                    "A check that takes longer has failed, 10ms to 1d; 5s without it."),
                Field("retries", .number(1...1000), "So many failures in a row replace a container."),
                Field("initial_delay", .text(pattern: duration), "From the container's start to the first probe."),
            ]
        case .grpc:
            [
                Field("port", .number(port), "The container's port.", isRequired: true),
                Field("service", .text(most: 1000), "The service to check; the whole server without it."),
            ]
        case .header:
            [
                Field("name", .text(most: 200), "The header's name.", isRequired: true),
                Field("value", .text(most: 8192), "The header's value.", isRequired: true),
            ]
        case .discovery:
            [
                Field("headless", .list(.text(most: 200), most: 50), "Names that resolve to the ready replicas."),
                Field("unready", .list(.text(most: 200), most: 50), "Names that resolve to all replicas."),
                Field(
                    "ports", .list(.object(.servicePort), most: ServiceDiscovery.portsMax),
                    "Ports at the service's virtual address."),
            ]
        case .servicePort:
            [
                Field("name", .text(most: 63), "For SRV queries."),
                Field("port", .number(port), "The port that clients connect to.", isRequired: true),
                Field("container_port", .number(port), "The port that it is forwarded to.", isRequired: true),
                Field("protocol", words(PortProtocol.self), "tcp without it."),
            ]
        case .ordinals:
            [
                Field("prefix", .text(most: 59), "Host names are PREFIX-0, PREFIX-1, and so on.", isRequired: true),
                Field("start", .number(0...Int64(Ordinals.startMax)), "The first ordinal; 0 without it."),
            ]
        case .http:
            [
                Field("path", .text(pattern: path, most: 2000), "What is asked for; / without it."),
                Field("https", .flag, "Uses TLS, and does not verify the certificate."),
                Field("headers", .list(.object(.header), most: Validation.probeHeadersMax), "Request headers."),
                Field("port", .number(port), "The first TCP port without it."),
            ]
        case .tcp: [Field("port", .number(port), "The first TCP port without it.")]
        case .file:
            [
                Field(
                    "name", .text(pattern: "^[A-Za-z0-9._/-]+$", most: 200), "Of the secret or config.",
                    isRequired: true),
                Field("target", .text(most: 4000), "Path of the file; a secret without one is below /run/secrets."),
                Field("variable", .text(most: 256), "Of a secret: the variable that has it instead."),
                Field("version", .number(0...Int64.max), "Given by the cluster; without it the newest."),
                Field("mode", .text(pattern: "^[0-7]{3,4}$"), "Permission bits of the file in octal; 444 without it."),
                Field("owner", .text(pattern: "^[0-9]+:[0-9]+$"), "The owner and group of the file, as UID:GID."),
                Field("container", .text(most: 63), "The container of the pod that gets it; the main one without it."),
            ]
        case .options: options
        case .ulimit:
            [
                Field("soft", .number(-1...Int64.max), "What counts; -1 for no limit.", isRequired: true),
                Field(
                    "hard", .number(-1...Int64.max), "What a program may raise it to; -1 for no limit.",
                    isRequired: true),
            ]
        case .host:
            [
                Field("name", .text(most: 253), "What is looked up.", isRequired: true),
                Field("address", .text(), "IPv4 or IPv6, or \(ExtraHost.gateway) for the node.", isRequired: true),
            ]
        case .device:
            [
                Field(
                    "source", .text(), "A device file of the node, or a CDI name as nvidia.com/gpu=all.",
                    isRequired: true),
                Field("target", .text(), "Its path in the container.", isRequired: true),
                Field("permissions", .text(pattern: "^[rwm]+$"), "Of r, w and m (make).", isRequired: true),
            ]
        case .dependency:
            [
                Field("service", .text(pattern: name, most: 40), "Another service of the app.", isRequired: true),
                Field(
                    "condition", words(ServiceDependency.Condition.self),
                    "What must hold of it before this one begins.",
                    isRequired: true),
                Field("restart", .flag, "New tasks of it bring new ones of this."),
            ]
        case .rules:
            [
                Field("parallelism", .number(0...Int64(Validation.replicasMax)), "Replicas at a time; 0 for all."),
                Field(
                    "delay_milliseconds", .number(0...Validation.updateMillisecondsMax),
                    "From when some run well to the next ones."),
                Field("order", words(UpdateRules.Order.self), "Which of an old and a new task gives way to the other."),
                Field(
                    "failure_action", words(UpdateRules.FailureAction.self), "When a new task fails; only of update."),
                Field(
                    "monitor_milliseconds", .number(0...Validation.updateMillisecondsMax),
                    "So long a new task must have run well before others follow; 1500 without it."),
                Field(
                    "max_failure_permille", .number(0...1000),
                    "So many of a thousand replicas may fail; only of update."),
                Field(
                    "mode", words(UpdateRules.Mode.self),
                    "Replica by replica, or all beside the old ones and then all traffic at once; only of update."),
                Field(
                    "keep_old_milliseconds", .number(0...Validation.updateMillisecondsMax),
                    "In the mode blue-green: so long the old tasks run on; 300000 without it."),
            ]
        case .releaseCommand:
            [
                Field("command", .list(.text()), "In place of the image's.", isRequired: true),
                Field(
                    "timeout_milliseconds", .number(1000...Validation.updateMillisecondsMax),
                    "Then it has failed; 600000 without it."),
            ]
        }
    }

    private static let what: [Field] = [
        Field("name", .text(pattern: name, most: 40), "Others find it by this.", isRequired: true),
        Field(
            "image", .text(pattern: #"^[^\s-]\S*$"#, most: 512), "As nginx:1.27 or registry:5000/team/app@sha256:….",
            isRequired: true),
        Field(
            "image_digest", .text(pattern: "^sha256:[0-9a-f]{64}$"),
            "Given by the cluster: what the image's name means."),
        Field("replicas", .number(0...Int64(Validation.replicasMax)), "How many run; 1 without it."),
        Field("mode", words(ServiceMode.self), "So many as replicas says, or one on every node."),
        Field("image_owner", .text(pattern: name, most: 40), "Set by the cluster: the namespace that owns the image."),
        Field("entrypoint", .list(.text()), "In place of the image's."),
        Field("command", .list(.text()), "In place of the image's."),
        Field("environment", .map(.text(most: 128 << 10), most: 1000), "Variables."),
        Field("user", .text(pattern: #"^([^\s/:]*:)?[^\s/:]+$"#, most: 100), "USER, UID, USER:GROUP, UID:GID or :GID."),
        Field("working_directory", .text(pattern: path, most: 4000), "Where the program begins."),
        Field("restart", words(RestartPolicy.self), "What follows when a container ends by itself; always without it."),
        Field("health", .object(.health), "How it is known to be well; without it as the image says."),
        Field(
            "attach", words(AttachMode.self),
            "Who attaches talks to its program: once and without a log, or by a `console` that stays open."),
        Field("reload_signal", .text(), "As SIGHUP: tasks stay when their files have new versions, and are sent it."),
        Field("stop_signal", .text(), "As SIGTERM; the image's without it."),
        Field(
            "stop_timeout_milliseconds", .number(0...Int64(Validation.stopTimeoutMillisecondsMax)),
            "From the stop signal to SIGKILL; 10000 without it."),
    ]

    private static let surroundings: [Field] = [
        Field("mounts", .list(.object(.mount), most: 100), "Volumes, paths of the node, and memory."),
        Field("secrets", .list(.object(.file), most: 100), "Secrets it is given."),
        Field("configs", .list(.object(.file), most: 100), "Configs it is given as files."),
        Field("ports", .list(.object(.port), most: 200), "Ports that are published."),
        Field("discovery", .object(.discovery), "Headless names and forwarded ports."),
        Field(
            "endpoint_mode", words(EndpointMode.self),
            "Its name leads to one stable address, or to those of its replicas."),
        Field(
            "balance", words(BalanceMode.self),
            "Which replica a connection comes to: the next one, any, or always the same for a client's address."),
        Field("aliases", .list(.text(most: 200), most: 50), "Other names by which it is found."),
        Field("networks", .list(.text(most: 200), most: 50), "Only services that share one of them call it."),
        Field("confined", .flag, "It reaches containers of the cluster and nothing else."),
        Field("hostname", .text(most: 63), "What the container calls itself."),
        Field("labels", .map(.text(most: 4096), most: 1000), "For people and their tools."),
        Field(
            "identity", .words([APIRole.viewer, .operator].map(\.rawValue)),
            "What its containers may do with the API, in their namespace."),
    ]

    private static let place: [Field] = [
        Field("resources", .object(.resources), "Limits, and what is set aside."),
        Field("placement", .object(.placement), "On which nodes it may run."),
        Field("depends_on", .list(.object(.dependency)), "What must hold before its first task of a release."),
        Field("update", .object(.rules), "How a release comes in."),
        Field("rollback", .object(.rules), "How the app goes back to this release."),
        Field(
            "before_release", .object(.releaseCommand), "Runs once before a release that replaces its tasks."),
        Field("read_only_root", .flag, "Only its mounts can be written."),
        Field("capabilities_add", .list(.text()), "Rights beyond those every container has, as NET_ADMIN."),
        Field("capabilities_drop", .list(.text()), "Rights it does not have; ALL for all."),
        Field("no_new_privileges", .flag, "Programs as sudo get nobody else's rights."),
        Field("options", .object(.options), "What few containers need."),
        Field("pod", .object(.pod), "More containers in each task, which share its network and empty directories."),
    ]

    private static let options: [Field] = [
        Field("sysctls", .map(.text()), "Settings of the kernel that are a container's own."),
        Field("ulimits", .map(.object(.ulimit)), "By name, as nofile."),
        Field("shm_size", .number(4096...memoryMax), "Bytes of /dev/shm; 64 MiB without it."),
        Field("extra_hosts", .list(.object(.host), most: 200), "Lines of /etc/hosts."),
        Field("group_add", .list(.text(), most: 200), "Further groups of the user."),
        Field("devices", .list(.object(.device), most: 200), "Devices of the node."),
        Field("privileged", .flag, "Every right of the node's root, and all its devices."),
        Field("init_process", .flag, "A small program is the first process, and clears up behind others."),
        Field("network", words(ContainerNetworkMode.self), "The node's own, or none; without it one in the cluster."),
        Field("network_of", .text(), "Another service of the app, whose network it has in place of one of its own."),
        Field("facts", .map(words(ContainerFact.self)), "Variables that say what is known once it has its place."),
        Field("host_processes", .flag, "It sees the processes of its node."),
        Field("log_size", .number(65536...10_737_418_240), "Bytes of output kept of a container; 30 MiB without it."),
        Field("dns", .list(.text(), most: 8), "Addresses of the servers for names outside of the cluster."),
        Field("dns_search", .list(.text(), most: 16), "Where short names are looked for."),
        Field("dns_options", .list(.text(), most: 16), "Of its resolver, as ndots:2."),
        Field("unconfined", .list(words(Confinement.self), most: 3), "What it runs without."),
        Field("post_start", .list(.text()), "A command that runs in the container after each start."),
        Field("pre_stop", .list(.text()), "A command that runs in the container before the stop signal."),
        Field("ordinals", .object(.ordinals), "Numbered host names for the replicas."),
        Field("domain_name", .text(most: 200), "Follows the host name in /etc/hosts."),
        Field(
            "expand", .list(.text(most: 256), most: 200),
            "Variables whose $(NAME) the node replaces in commands and variables."),
    ]
}

// MARK: - As a document

extension AppSchema {
    /// Keys as they are: the schema's own are in camel case.
    package static func document() throws -> String { String(decoding: try JSON.encodeExact(root), as: UTF8.self) }

    private static let root: JSONValue = {
        let services: [String: JSONValue] = [
            "type": "array", "minItems": .integer(1), "maxItems": .integer(Int64(Validation.servicesMax)),
            "items": node(.object(.service)), "description": "Its services, each with a name of its own.",
        ]
        let canary: [String: JSONValue] = [
            "type": "string", "pattern": "^[1-9][0-9]*%?$",
            "description": "Only so many replicas get the release until somebody promotes it: 10% or 2.",
        ]
        var definitions: [String: JSONValue] = [:]
        for object in Object.allCases { definitions[object.rawValue] = definition(of: object) }
        return .object([
            "$schema": "https://json-schema.org/draft/2020-12/schema", "title": "App", "type": "object",
            "description": "What PUT /v1/apps/{name} takes. Where a field is left out, the usual holds.",
            "required": .array(["services"]),
            "properties": .object(["services": .object(services), "canary": .object(canary)]),
            "$defs": .object(definitions),
        ])
    }()

    private static func definition(of object: Object) -> JSONValue {
        var properties: [String: JSONValue] = [:]
        let fields = fields(of: object)
        for field in fields {
            guard case .object(var entry) = node(field.shape) else { continue }
            entry["description"] = .text(field.about)
            properties[field.name] = .object(entry)
        }
        var result: [String: JSONValue] = [
            "type": "object", "properties": .object(properties), "additionalProperties": .bool(false),
        ]
        let required = fields.filter(\.isRequired).map { JSONValue.text($0.name) }
        if !required.isEmpty { result["required"] = .array(required) }
        switch object {
        case .health:
            result["oneOf"] = .array(
                ["command", "http", "tcp", "grpc", "disabled"].map { .object(["required": .array([.text($0)])]) })
        case .mount:
            result["if"] = .object(["properties": .object(["type": .object(["const": "tmpfs"])])])
            result["else"] = .object(["required": .array(["source"])])
        default: break
        }
        return .object(result)
    }

    private static func node(_ shape: Shape) -> JSONValue {
        var entry: [String: JSONValue]
        switch shape {
        case .text(let pattern, let most):
            entry = ["type": "string"]
            if let pattern { entry["pattern"] = .text(pattern) }
            if let most { entry["maxLength"] = .integer(Int64(most)) }
        case .number(let range):
            entry = ["type": "integer", "minimum": .integer(range.lowerBound)]
            if range.upperBound < .max { entry["maximum"] = .integer(range.upperBound) }
        case .flag: entry = ["type": "boolean"]
        case .words(let words): entry = ["type": "string", "enum": .array(words.map { .text($0) })]
        case .list(let item, let most):
            entry = ["type": "array", "items": node(item)]
            if let most { entry["maxItems"] = .integer(Int64(most)) }
        case .map(let value, let most):
            entry = ["type": "object", "additionalProperties": node(value)]
            if let most { entry["maxProperties"] = .integer(Int64(most)) }
        case .object(let object): entry = ["$ref": .text("#/$defs/\(object.rawValue)")]
        case .either(let one, let other): entry = ["anyOf": .array([node(one), node(other)])]
        }
        return .object(entry)
    }
}
