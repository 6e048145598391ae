// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import FoundationEssentials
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
        /// From 0 to 1.
        case fraction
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
        case hook, automation, schedule, backup, bucket, standby, autoscale
        case backupRule = "backup_rule"
        case route
        case routeSpec = "route_spec"
        case routeShare = "route_share"
        case probe, grpc, header, discovery, ordinals
        case servicePort = "service_port"
        case dockerSocket = "docker_socket"
        case pod
        case ioLimit = "io_limit"
        case healthTiming = "health_timing"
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
                    "Mount type: a volume, a host path, a tmpfs, an NFS export, or an empty directory that belongs "
                        + "to the task.",
                    isRequired: true),
                Field(
                    "source", .text(),
                    "Volume name, host path or SERVER:/export. In a volume name, {replica} is replaced by the "
                        + "replica number."
                ),
                Field("options", .list(.text()), "NFS mount options as in nfs(5), such as nfsvers=4."),
                Field("target", .text(pattern: path, most: 4000), "Mount path in the container.", isRequired: true),
                Field("read_only", .flag, "Mount read-only."),
                Field("size_bytes", .number(4096...memoryMax), "Size of a tmpfs. Default: half of the node's memory."),
                Field("mode", .text(pattern: "^[0-7]{3,4}$"), "Permission bits of a tmpfs, in octal. Default: 1777."),
                Field(
                    "propagation", words(MountPropagation.self), "Mount propagation of a host path. Default: rprivate."),
                Field("no_copy", .flag, "Do not fill a new volume with the image's files."),
                Field(
                    "flags", .list(.text(), most: 16),
                    "Mount options. For a tmpfs: exec, suid, dev, noatime, uid=N, gid=N and similar. For a host path: "
                        + "bind (not recursive) or rro (recursively read-only)."),
                Field("in_memory", .flag, "Keep an empty_dir in memory instead of on the node's disk."),
                Field("sub_path", .text(most: 1000), "Path inside the source to mount. It is created if missing."),
                Field(
                    "sub_path_expression", .text(most: 1000),
                    "Like sub_path, but $(NAME) is replaced by the environment variable NAME."),
                Field("container", .text(most: 63), "Pod container that gets the mount. Default: the main container."),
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
                Field(
                    "role", words(PodContainer.Role.self),
                    "Role of the container, which determines when it starts and stops.", isRequired: true),
                Field(
                    "spec", .object(.service),
                    "Name, image, command, environment, resources, health check and privileges of the "
                        + "container.",
                    isRequired: true),
            ]
        case .port:
            [
                Field("host_port", .number(port), "Port on the nodes. Default: a free port from 30000 to 32767."),
                Field("container_port", .number(port), "Port in the container.", isRequired: true),
                Field("protocol", words(PortProtocol.self), "Transport protocol. Default: tcp."),
                Field(
                    "mode", words(PortMode.self),
                    "Publish on every node and balance across all replicas (ingress), or only on each "
                        + "replica's own node (host)."),
                Field(
                    "host_address", .text(pattern: "^[0-9A-Fa-f.:]+$"),
                    "IPv4 or IPv6 address to publish on. Default: all addresses."),
            ]
        case .resources:
            [
                Field(
                    "cpu_millis", .number(0...1_024_000),
                    "CPU limit in thousandths of a core: at least 10, or 0 for no limit."),
                Field(
                    "memory_bytes", .number(0...memoryMax),
                    "Memory limit in bytes: at least \(Validation.memoryBytesMin), or 0 for no limit."),
                Field("pids_max", .number(1...4_194_304), "Maximum number of processes and threads. Default: 4096."),
                Field(
                    "reserved_cpu_millis", .number(0...1_024_000),
                    "Amount reserved on the task's node. Must not exceed the limit."),
                Field(
                    "reserved_memory_bytes", .number(0...memoryMax),
                    "Amount reserved on the task's node. Must not exceed the limit."),
                Field(
                    "reserved_devices", .list(.object(.reservation), most: Validation.reservedKindsMax),
                    "GPUs and other devices reserved exclusively for the task."),
            ]
        case .reservation:
            [
                Field(
                    "kind", .text(pattern: "^[A-Za-z][A-Za-z0-9_.-]*/[A-Za-z][A-Za-z0-9_.-]*$"),
                    "CDI vendor and class, such as nvidia.com/gpu.", isRequired: true),
                Field(
                    "count", .number(1...Int64(Validation.reservedDevicesMax)),
                    "Number of free devices to reserve. Without count and names, all devices of the node are "
                        + "reserved."),
                Field(
                    "names", .list(.text(most: 100), most: Validation.reservedDevicesMax),
                    "Specific devices to reserve, such as 0 or GPU-4cf8…."),
            ]
        case .placement:
            [
                Field(
                    "constraints", .list(.text(pattern: "(==|!=)"), most: Validation.constraintsMax),
                    "Constraints that the node must meet, such as node.labels.zone == eu."),
                Field(
                    "spread", .list(.text(most: 63), most: Validation.spreadMax),
                    "Node labels across whose values the replicas are spread."),
                Field(
                    "tolerations", .list(.text(most: 63), most: Validation.tolerationsMax),
                    "Node taints that the service tolerates."),
                Field(
                    "max_replicas_per_node", .number(1...Int64(Validation.replicasMax)),
                    "Maximum number of replicas on one node."),
            ]
        case .health:
            [
                Field("disabled", .flag, "Disable health checks, including the image's."),
                Field("successes", .number(1...1000), "Readiness probes that must pass in a row."),
                Field(
                    "liveness", .object(.probe),
                    "Probe that restarts the container when it fails. If it is set, the main check only stops "
                        + "traffic."),
                Field("startup", .object(.probe), "Probe that must pass before the other probes start."),
                Field(
                    "start_period", .text(pattern: duration),
                    "Time allowed for the first successful check, in addition to the retries. At most 1d."),
            ] + fields(of: .probe)
        case .probe:
            [
                Field(
                    "command", .either(.list(.text()), .text()),
                    "Command to run in the container. A string is run by the shell."),
                Field(
                    "http", .object(.http), "HTTP GET request to the container. Passes with a status from 200 to 399."),
                Field("tcp", .object(.tcp), "TCP check. Passes when the container accepts a connection."),
                Field("grpc", .object(.grpc), "gRPC check that calls grpc.health.v1. Passes with SERVING."),
                Field("interval", .text(pattern: duration), "Time between checks, from 100ms to 1d. Default: 10s."),
                Field(
                    "timeout", .text(pattern: duration),
                    "Timeout of one check, from 10ms to 1d. Default: 5s."),
                Field(
                    "retries", .number(1...Int64(Validation.healthRetriesMax)),
                    "Number of consecutive failures after which the container is replaced."),
                Field(
                    "initial_delay", .text(pattern: duration),
                    "Delay between the container's start and the first probe."),
            ]
        case .grpc:
            [
                Field("port", .number(port), "The container's port.", isRequired: true),
                Field("service", .text(most: 1000), "gRPC service to check. Default: the whole server."),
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
                    "Ports on the service's virtual IP address."),
            ]
        case .servicePort:
            [
                Field("name", .text(most: 63), "Port name for DNS SRV queries."),
                Field("port", .number(port), "The port that clients connect to.", isRequired: true),
                Field(
                    "container_port", .number(port), "The container port that connections are forwarded to.",
                    isRequired: true),
                Field("protocol", words(PortProtocol.self), "Transport protocol. Default: tcp."),
            ]
        case .dockerSocket:
            [
                Field("target", .text(pattern: path, most: 4000), "Path in the container.", isRequired: true),
                Field("access", words(DockerSocket.Access.self), "Access to the namespace.", isRequired: true),
            ]
        case .ordinals:
            [
                Field("prefix", .text(most: 59), "Host names are PREFIX-0, PREFIX-1, and so on.", isRequired: true),
                Field("start", .number(0...Int64(Ordinals.startMax)), "The first ordinal. Default: 0."),
            ]
        case .http:
            [
                Field("path", .text(pattern: path, most: 2000), "Path to request. Default: /."),
                Field("https", .flag, "Use TLS without verifying the certificate."),
                Field("headers", .list(.object(.header), most: Validation.probeHeadersMax), "Request headers."),
                Field("port", .number(port), "Port to check. Default: the first TCP port."),
            ]
        case .tcp: [Field("port", .number(port), "Port to check. Default: the first TCP port.")]
        case .file:
            [
                Field(
                    "name", .text(pattern: "^[A-Za-z0-9._/-]+$", most: 200), "Name of the secret or config.",
                    isRequired: true),
                Field("target", .text(most: 4000), "Path of the file. Default for a secret: a file in /run/secrets."),
                Field("variable", .text(most: 256), "Environment variable that receives a secret, instead of a file."),
                Field(
                    "version", .number(0...Int64.max),
                    "Version of the secret or config, set by the cluster. Default: the latest."),
                Field("mode", .text(pattern: "^[0-7]{3,4}$"), "Permission bits of the file, in octal. Default: 444."),
                Field("owner", .text(pattern: "^[0-9]+:[0-9]+$"), "The owner and group of the file, as UID:GID."),
                Field("container", .text(most: 63), "Pod container that gets the file. Default: the main container."),
            ]
        case .options: options + kernelOptions
        case .ioLimit:
            [
                Field("device", .text(pattern: path), "Block device on the node.", isRequired: true),
                Field("weight", .number(10...1000), "Relative I/O weight on this device."),
                Field("read_bytes", .number(1...memoryMax), "Bytes read per second."),
                Field("write_bytes", .number(1...memoryMax), "Bytes written per second."),
                Field("read_operations", .number(1...memoryMax), "Read operations per second."),
                Field("write_operations", .number(1...memoryMax), "Write operations per second."),
            ]
        case .healthTiming:
            [
                Field("interval_milliseconds", .number(100...86_400_000), "Time between checks."),
                Field("timeout_milliseconds", .number(10...86_400_000), "Timeout of a check."),
                Field("retries", .number(1...Int64(Validation.healthRetriesMax)), "Failures allowed in a row."),
                Field("start_period_milliseconds", .number(0...86_400_000), "Time allowed for the start."),
            ]
        case .hook: AutomationSchema.hook
        case .automation: AutomationSchema.automation
        case .route: RouteSchema.route
        case .routeSpec: RouteSchema.spec
        case .routeShare: RouteSchema.share
        case .schedule: AutomationSchema.schedule
        case .backup: AutomationSchema.backup
        case .backupRule: AutomationSchema.backupRule
        case .bucket: AutomationSchema.bucket
        case .standby: AutomationSchema.standby
        case .autoscale: AutomationSchema.autoscale
        case .ulimit:
            [
                Field("soft", .number(-1...Int64.max), "Soft limit, or -1 for no limit.", isRequired: true),
                Field(
                    "hard", .number(-1...Int64.max), "Hard limit, or -1 for no limit.",
                    isRequired: true),
            ]
        case .host:
            [
                Field("name", .text(most: 253), "Host name.", isRequired: true),
                Field(
                    "address", .text(), "IPv4 or IPv6 address, or \(ExtraHost.gateway) for the node.", isRequired: true),
            ]
        case .device:
            [
                Field(
                    "source", .text(), "Device file on the node, or a CDI name such as nvidia.com/gpu=all.",
                    isRequired: true),
                Field("target", .text(), "Path of the device in the container.", isRequired: true),
                Field(
                    "permissions", .text(pattern: "^[rwm]+$"), "Any of r (read), w (write) and m (mknod).",
                    isRequired: true),
            ]
        case .dependency:
            [
                Field("service", .text(pattern: name, most: 40), "Another service of the app.", isRequired: true),
                Field(
                    "condition", words(ServiceDependency.Condition.self),
                    "Condition that the other service must meet before this one starts.",
                    isRequired: true),
                Field("restart", .flag, "Replace this service's tasks when those of the other service are replaced."),
                Field("required", .flag, "False to start this service even if the other one fails. Default: true."),
            ]
        case .rules:
            [
                Field(
                    "parallelism", .number(0...Int64(Validation.replicasMax)),
                    "Number of replicas to update at a time, or 0 for all."),
                Field(
                    "delay_milliseconds", .number(0...Validation.updateMillisecondsMax),
                    "Delay between one batch of replicas becoming healthy and the next batch."),
                Field(
                    "order", words(UpdateRules.Order.self),
                    "Whether the new task starts first or the old task stops first."),
                Field(
                    "failure_action", words(UpdateRules.FailureAction.self),
                    "Action when a new task fails. Only for `update`."),
                Field(
                    "monitor_milliseconds", .number(0...Validation.updateMillisecondsMax),
                    "Time that a new task must stay healthy before the rollout continues. Default: 1500."),
                Field(
                    "max_failure_permille", .number(0...1000),
                    "Share of replicas that may fail, in thousandths. Only for `update`."),
                Field(
                    "mode", words(UpdateRules.Mode.self),
                    "Rolling (replica by replica) or blue-green (start all new tasks, then switch all traffic). Only "
                        + "for `update`."),
                Field(
                    "keep_old_milliseconds", .number(0...Validation.updateMillisecondsMax),
                    "Time that the old tasks keep running in blue-green mode. Default: 300000."),
            ]
        case .releaseCommand:
            [
                Field("command", .list(.text()), "Overrides the image's default.", isRequired: true),
                Field(
                    "timeout_milliseconds", .number(1000...Validation.updateMillisecondsMax),
                    "Timeout of the command. Default: 600000."),
            ]
        }
    }

    private static let what: [Field] = [
        Field(
            "name", .text(pattern: name, most: 40), "Name of the service, by which other services reach it.",
            isRequired: true),
        Field(
            "image", .text(pattern: #"^[^\s-]\S*$"#, most: 512),
            "Image reference, such as nginx:1.27 or registry:5000/team/app@sha256:….",
            isRequired: true),
        Field(
            "image_digest", .text(pattern: "^sha256:[0-9a-f]{64}$"),
            "Set by the cluster: the digest that the image reference resolves to."),
        Field("replicas", .number(0...Int64(Validation.replicasMax)), "Number of replicas. Default: 1."),
        Field(
            "mode", words(ServiceMode.self),
            "Run the number of tasks in `replicas`, or one task on every node (global)."),
        Field("image_owner", .text(pattern: name, most: 40), "Set by the cluster: the namespace that owns the image."),
        Field("image_architectures", .list(.text()), "Set by the cluster: the only architectures that the image has."),
        Field("entrypoint", .list(.text()), "Overrides the image's default."),
        Field("command", .list(.text()), "Overrides the image's default."),
        Field("environment", .map(.text(most: 128 << 10), most: 1000), "Environment variables."),
        Field("user", .text(pattern: #"^([^\s/:]*:)?[^\s/:]+$"#, most: 100), "USER, UID, USER:GROUP, UID:GID or :GID."),
        Field("working_directory", .text(pattern: path, most: 4000), "Working directory of the container's process."),
        Field("restart", words(RestartPolicy.self), "Restart policy for a container that exits. Default: always."),
        Field("health", .object(.health), "Health check. Default: the image's health check."),
        Field(
            "attach", words(AttachMode.self),
            "Let clients attach to the process: once and without logging, or through a `console` that stays open."),
        Field(
            "reload_signal", .text(),
            "Signal, such as SIGHUP, to send to the tasks instead of replacing them when their secrets or "
                + "configs change."),
        Field(
            "stop_signal", .text(),
            "Signal that stops the container, such as SIGTERM. Default: the image's stop signal."),
        Field(
            "stop_timeout_milliseconds", .number(0...Int64(Validation.stopTimeoutMillisecondsMax)),
            "Time between the stop signal and SIGKILL. Default: 10000."),
    ]

    private static let surroundings: [Field] = [
        Field("mounts", .list(.object(.mount), most: 100), "Volumes, host paths and tmpfs mounts."),
        Field("secrets", .list(.object(.file), most: 100), "Secrets that the containers receive."),
        Field("configs", .list(.object(.file), most: 100), "Configs that the containers receive as files."),
        Field("ports", .list(.object(.port), most: Validation.portsMax), "Published ports."),
        Field("discovery", .object(.discovery), "Headless names and forwarded ports."),
        Field(
            "endpoint_mode", words(EndpointMode.self),
            "Whether the service name resolves to one virtual IP address or to the addresses of the replicas."),
        Field(
            "balance", words(BalanceMode.self),
            "Load balancing method: round robin, random, or always the same replica for a client address."),
        Field("aliases", .list(.text(most: 200), most: 50), "Additional DNS names of the service."),
        Field(
            "networks", .list(.text(most: 200), most: 50),
            "Networks of the service. Only services that share one of them can connect to it."),
        Field("confined", .flag, "Allow connections only to containers in the cluster."),
        Field("hostname", .text(most: 63), "Host name of the container."),
        Field("labels", .map(.text(most: 4096), most: 1000), "Metadata for users and tools."),
        Field(
            "identity", .words([APIRole.viewer, .operator].map(\.rawValue)),
            "API role of the service's containers within their namespace."),
    ]

    private static let place: [Field] = [
        Field("resources", .object(.resources), "Resource limits and reservations."),
        Field("placement", .object(.placement), "Rules for choosing the nodes that run the service."),
        Field(
            "depends_on", .list(.object(.dependency)),
            "Dependencies that must be met before the first task of a release starts."),
        Field("update", .object(.rules), "Rollout settings for a new release."),
        Field("rollback", .object(.rules), "Rollout settings for a rollback to this release."),
        Field(
            "before_release", .object(.releaseCommand),
            "Command that runs once before a release replaces the service's tasks."),
        Field("automation", .object(.automation), "Declared schedules, backups, standbys and autoscaling."),
        Field("routes", .list(.object(.route), most: 500), "Web routes to the service. Default: its present routes."),
        Field("read_only_root", .flag, "Mount the root file system read-only. Mounts stay writable."),
        Field("capabilities_add", .list(.text()), "Linux capabilities to add, such as NET_ADMIN."),
        Field("capabilities_drop", .list(.text()), "Linux capabilities to drop, or ALL."),
        Field("no_new_privileges", .flag, "Prevent programs such as sudo from gaining privileges."),
        Field("options", .object(.options), "Advanced container options."),
        Field(
            "pod", .object(.pod), "Additional containers in each task, which share its network and empty directories."),
    ]

    private static let kernelOptions: [Field] = [
        Field(
            "cpu_shares", .number(2...262_144),
            "Relative CPU weight. Default: 1024, or 1024 for each core of the limit."),
        Field("cpuset", .text(most: 1000), "CPU cores that the container may use, such as 0-3,6."),
        Field(
            "memory_swap_bytes", .number(-1...Int64.max), "Limit of memory and swap together, or -1 for unlimited swap."
        ),
        Field("swappiness", .number(0...100), "Tendency to swap. Needs cgroup v1."),
        Field("oom_score_adjustment", .number(-1000...1000), "Added to the OOM killer's score of the processes."),
        Field("oom_kill_disabled", .flag, "Wait at the memory limit instead of being killed. Needs cgroup v1."),
        Field("non_root", .flag, "Do not start if the user is root."),
        Field("io_weight", .number(10...1000), "Relative I/O weight."),
        Field("io_limits", .list(.object(.ioLimit), most: 200), "I/O limits for single block devices."),
        Field("device_cgroup_rules", .list(.text(), most: 200), "Devices to allow, such as `c 189:* rmw`."),
        Field("host_namespaces", .list(words(HostNamespace.self), most: 3), "Namespaces to share with the node."),
        Field("ipc_shareable", .flag, "Let other services of the app join the IPC namespace and /dev/shm."),
        Field("ipc_of", .text(), "Another service of the app whose IPC namespace this service shares."),
        Field("processes_of", .text(), "Another service of the app whose PID namespace this service shares."),
        Field("mac_address", .text(), "MAC address of the container's network interface."),
    ]

    private static let options: [Field] = [
        Field("unset_variables", .list(.text(most: 256), most: 1000), "Environment variables of the image to remove."),
        Field("restarts_max", .number(1...Int64.max), "Maximum number of restarts by the policy on-failure."),
        Field("health_timing", .object(.healthTiming), "Overrides the timing of the image's health check."),
        Field("sysctls", .map(.text()), "Namespaced kernel parameters."),
        Field("ulimits", .map(.object(.ulimit)), "Resource limits by name, such as nofile."),
        Field("shm_size", .number(4096...memoryMax), "Size of /dev/shm in bytes. Default: 64 MiB."),
        Field("extra_hosts", .list(.object(.host), most: 200), "Additional entries in /etc/hosts."),
        Field("group_add", .list(.text(), most: 200), "Additional groups of the user."),
        Field("devices", .list(.object(.device), most: 200), "Node devices to add to the container."),
        Field("privileged", .flag, "Give the container all root privileges and all devices of the node."),
        Field("init_process", .flag, "Run an init process that reaps zombie processes."),
        Field(
            "network", words(ContainerNetworkMode.self),
            "Use the host network, or no network. Default: the cluster network."),
        Field("network_of", .text(), "Another service of the app whose network this service shares."),
        Field(
            "facts", .map(words(ContainerFact.self)),
            "Environment variables that are set from task or node metadata after the task is scheduled."),
        Field("host_processes", .flag, "Share the node's PID namespace."),
        Field(
            "log_size", .number(0...10_737_418_240),
            "Maximum log size of a container in bytes: at least 65536, or 0 to store no logs. Default: 30 MiB."),
        Field("dns", .list(.text(), most: 8), "DNS servers for names outside the cluster."),
        Field("dns_search", .list(.text(), most: 16), "DNS search domains."),
        Field("dns_options", .list(.text(), most: 16), "DNS resolver options, such as ndots:2."),
        Field("unconfined", .list(words(Confinement.self), most: 3), "Security restrictions to turn off."),
        Field("post_start", .list(.text()), "A command that runs in the container after each start."),
        Field("pre_stop", .list(.text()), "A command that runs in the container before the stop signal."),
        Field("docker_socket", .object(.dockerSocket), "A socket with Docker's API, limited to the namespace."),
        Field("post_start_hooks", .list(.object(.hook), most: LifecycleHook.countMax), "Compose's post_start."),
        Field("pre_stop_hooks", .list(.object(.hook), most: LifecycleHook.countMax), "Compose's pre_stop."),
        Field("ordinals", .object(.ordinals), "Numbered host names for the replicas."),
        Field("domain_name", .text(most: 200), "Domain that is appended to the host name in /etc/hosts."),
        Field(
            "expand", .list(.text(most: 256), most: 200),
            "Environment variables whose $(NAME) references the node expands in commands and environment variables."),
    ]
}

// MARK: - As a document

extension AppSchema {
    /// Keys as they are: the schema's own are in camel case.
    package static func document() throws -> String { String(decoding: try JSON.encodeExact(root), as: UTF8.self) }

    private static let root: JSONValue = {
        let services: [String: JSONValue] = [
            "type": "array", "minItems": .integer(1), "maxItems": .integer(Int64(Validation.servicesMax)),
            "items": node(.object(.service)), "description": "The services of the app. Each needs a unique name.",
        ]
        let canary: [String: JSONValue] = [
            "type": "string", "pattern": "^[1-9][0-9]*%?$",
            "description": "Share or number of replicas that get the release until it is promoted, such as 10% or 2.",
        ]
        var definitions: [String: JSONValue] = [:]
        for object in Object.allCases { definitions[object.rawValue] = definition(of: object) }
        return .object([
            "$schema": "https://json-schema.org/draft/2020-12/schema", "title": "App", "type": "object",
            "description": "Request body of PUT /v1/apps/{name}. Omitted fields use their defaults.",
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
        case .fraction: entry = ["type": "number", "minimum": .integer(0), "maximum": .integer(1)]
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
