// SPDX-License-Identifier: Apache-2.0

extension Project {
    /// One service: `values` has all that is said, the properties give the usual keys as Swift has them. They are nil or empty when
    /// nothing is said, and then what Compose does without counts.
    public struct Service: Described {
        public var name: String
        public var values: Mapping
        public var place: Place
        /// Where `extends`, `env_file` and `label_file` stood: other keys have now what they said.
        public internal(set) var resolved: [String: Place] = [:]

        init(name: String, _ values: Mapping, _ place: Place) {
            self.name = name
            self.values = values
            self.place = place
        }

        /// What a service may have, in the order in which it is written out.
        public static var everyKey: [String] { Schema.service.fields.map(\.name) }

        public var profiles: [String] { values.texts("profiles") }
        /// What begins with `x-`.
        public var extensions: Mapping { Mapping(values.entries.filter { $0.key.hasPrefix("x-") }) }
    }
}

/// What runs, when, and how many.
extension Project.Service {
    public var image: String? { values.text("image") }
    public var build: Project.Build? { values["build"]?.map.map(Project.Build.init) }
    public var platform: String? { values.text("platform") }
    /// `always`, `missing`, `never`, `build`, `daily`, `weekly` or `every_…`.
    public var pullPolicy: String? { values.text("pull_policy") }
    /// Words. An empty list takes the image's, like nil.
    public var command: [String]? { values["command"].map { _ in values.texts("command") } }
    /// When it is set, the image's command is dropped as well; an empty list drops the image's entry point.
    public var entrypoint: [String]? { values["entrypoint"].map { _ in values.texts("entrypoint") } }
    /// By name; without a value the variable is removed, from the image's as well. Files of variables are in it.
    public var environment: [Project.Variable] { values.variables("environment") }
    public var workingDirectory: String? { values.text("working_dir") }
    public var user: String? { values.text("user") }
    public var groups: [String] { values.texts("group_add") }
    public var isTerminal: Bool { values.flag("tty") }
    public var keepsInputOpen: Bool { values.flag("stdin_open") }
    public var stopSignal: String? { values.text("stop_signal") }
    public var stopGracePeriod: Duration? { values.duration("stop_grace_period") }
    public var labels: [String: String] { values.pairs("labels") }

    /// What must be there first; links, shared namespaces and `volumes_from` included.
    public var dependencies: [Project.Dependency] {
        (values["depends_on"]?.map?.entries ?? []).map { Project.Dependency($0.key, $0.value) }
    }

    /// Nil takes the image's.
    public var healthCheck: Project.HealthCheck? { values["healthcheck"]?.map.map(Project.HealthCheck.init) }
    /// `restart`, then the policy of `deploy`.
    public var restart: Project.Restart {
        values.text("restart").flatMap(Project.Restart.init) ?? deploy?.restart.flatMap(Project.Restart.init) ?? .no
    }
    public var deploy: Project.Deploy? { values["deploy"]?.map.map(Project.Deploy.init) }
    /// `scale`, then `deploy.replicas`, then one.
    public var replicas: Int { values.integer("scale") ?? values["deploy"]?["replicas"]?.integer ?? 1 }
}

/// How others reach it, and it them.
extension Project.Service {
    public var ports: [Project.Port] { values.maps("ports", Project.Port.init) }
    /// Documentation only.
    public var exposed: [String] { values.texts("expose") }
    /// By name. Empty with a `networkMode`.
    public var networks: [Project.NetworkUse] {
        (values["networks"]?.map?.entries ?? []).map { Project.NetworkUse($0.key, $0.value.map ?? Mapping()) }
    }
    /// `host`, `none`, `bridge`, `service:…` or `container:…`.
    public var networkMode: String? { values.text("network_mode") }
    /// A fixed name, which is a name in DNS, too.
    public var containerName: String? { values.text("container_name") }
    public var hostname: String? { values.text("hostname") }
    /// `service` or `service:alias`.
    public var links: [String] { values.texts("links") }
    /// `name=address`; `host-gateway` is the machine the container runs on.
    public var extraHosts: [String] { values.texts("extra_hosts") }
    public var dns: [String] { values.texts("dns") }
    public var dnsSearch: [String] { values.texts("dns_search") }
    public var dnsOptions: [String] { values.texts("dns_opt") }
}

/// What it may use.
extension Project.Service {
    public var mounts: [Project.Mount] { values.maps("volumes", Project.Mount.init) }
    /// `path` or `path:options`.
    public var temporary: [String] { values.texts("tmpfs") }
    public var secrets: [Project.FileUse] {
        values.maps("secrets") { map, _ in Project.FileUse(map, directory: "/run/secrets/") }
    }
    public var configs: [Project.FileUse] { values.maps("configs") { map, _ in Project.FileUse(map, directory: "/") } }
    public var devices: [Project.Device] { values.maps("devices") { map, _ in Project.Device(map) } }
    public var gpus: [Project.DeviceRequest] { values.maps("gpus") { map, _ in Project.DeviceRequest(map) } }
    /// `gpus`, and the devices that `deploy` reserves.
    public var deviceRequests: [Project.DeviceRequest] { gpus + (deploy?.reservations?.devices ?? []) }

    public var isPrivileged: Bool { values.flag("privileged") }
    public var isReadOnly: Bool { values.flag("read_only") }
    public var capabilitiesAdded: [String] { values.texts("cap_add") }
    public var capabilitiesDropped: [String] { values.texts("cap_drop") }
    public var securityOptions: [String] { values.texts("security_opt") }
    /// `host`, `service:…` or `container:…`.
    public var pidNamespace: String? { values.text("pid") }
    public var ipcNamespace: String? { values.text("ipc") }
    public var sysctls: [String: String] { values.pairs("sysctls") }
    /// By name, such as `nofile`.
    public var limits: [String: Project.Limit] {
        let entries = values["ulimits"]?.map?.entries ?? []
        return Dictionary(uniqueKeysWithValues: entries.map { ($0.key, Project.Limit($0.value)) })
    }

    /// The old keys, then the limits of `deploy`: when both are said they are the same.
    public var cpus: Double? { values.number("cpus") ?? deploy?.limits?.cpus }
    public var memoryBytes: Int? { values.bytes("mem_limit") ?? deploy?.limits?.memoryBytes }
    public var pidsMax: Int? { values.integer("pids_limit") ?? deploy?.limits?.pidsMax }
    public var memoryReservedBytes: Int? { values.bytes("mem_reservation") ?? deploy?.reservations?.memoryBytes }
    public var sharedMemoryBytes: Int? { values.bytes("shm_size") }
}
