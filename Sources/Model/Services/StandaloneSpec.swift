// SPDX-License-Identifier: Apache-2.0
/// Makes the only service of an app a single container on one node, with the life cycle of a Docker container.
///
/// It is created without starting, and has one task for its whole life. That task is in a terminal state between runs, but keeps
/// its file system, logs and exit code. A change of the spec replaces no task, and the scheduler never moves it.
public struct StandaloneSpec: Hashable, Codable, Sendable {
    /// Membership in a network of the namespace.
    public struct Endpoint: Hashable, Codable, Sendable {
        public var network: String
        /// Other members of the network resolve these names, in addition to the container's name and host name.
        public var aliases: [String]
        /// The network does not restrict callers, like the cluster network of an app that names no networks.
        public var isOpen: Bool

        public init(network: String, aliases: [String] = [], isOpen: Bool = false) {
            self.network = network
            self.aliases = aliases
            self.isOpen = isOpen
        }
    }

    /// How the current run is stopped. Nil fields take the service's values.
    public struct Stop: Hashable, Codable, Sendable {
        public var signal: String?
        public var timeoutMilliseconds: Int?
        /// The next run starts when this one has ended.
        public var restarts: Bool?

        public init(signal: String? = nil, timeoutMilliseconds: Int? = nil, restarts: Bool? = nil) {
            self.signal = signal
            self.timeoutMilliseconds = timeoutMilliseconds
            self.restarts = restarts
        }
    }

    public var task: TaskID
    public var node: NodeID
    /// Unique among the standalone containers of the namespace. Unlike an app's name, it need not be a DNS label.
    public var name: String
    public var endpoints: [Endpoint] = []
    /// Private DNS names of this container, each for the name of another container on one of its networks.
    public var links: [String: String]?
    /// Standard input stays open for clients that attach.
    public var hasInput: Bool?
    /// The most restarts by the restart policy in one run; nil for no limit.
    public var restartsMax: Int?
    /// The end of a run deletes the app and its `anonymousVolumes`.
    public var removesAtExit: Bool?
    public var anonymousVolumes: [String]?
    /// Settings that the creating client reads back. The core does not interpret them.
    public var annotation: String?
    /// The number of the first attempt of the current or last run; nil before the first start. Only the state machine sets it.
    public var run: Int?
    /// Only the state machine sets it.
    public var stop: Stop?

    public init(task: TaskID, node: NodeID, name: String) {
        self.task = task
        self.node = node
        self.name = name
    }

    public var isOpen: Bool { endpoints.contains(where: \.isOpen) }

    /// 1 to 200 letters, digits, `_`, `.` and `-`, starting with a letter or digit.
    public static func isName(_ text: String) -> Bool {
        (1...200).contains(text.utf8.count)
            && text.unicodeScalars.enumerated().allSatisfy { index, scalar in
                switch scalar {
                case "a"..."z", "A"..."Z", "0"..."9": true
                case "_", ".", "-": index > 0
                default: false
                }
            }
    }
}

extension Validation {
    static func checkStandalone(_ services: [ServiceSpec], _ faults: inout SpecFaults) {
        guard let service = services.first(where: { $0.standalone != nil }), let own = service.standalone else {
            return
        }
        let field: String = "services.\(service.name).standalone"
        let conflicts: [(isPresent: Bool, what: String)] = [
            (services.count > 1, "other services"), (service.replicas != 1 || service.isGlobal, "replicas"),
            (service.pod != nil, "a pod"), (service.placement != nil, "placement rules"),
            (service.resources.isReserving, "reservations"), (service.hasReplicaVolumes, "per-replica volumes"),
            (service.secrets != nil || service.configs != nil, "secrets or configs"),
            (service.options?.ipcOf ?? service.options?.processesOf != nil, "another IPC or PID namespace"),
            (service.beforeRelease != nil, "a before-release command"), (service.routes != nil, "routes"),
            (service.health?.separate != nil, "separate probes"),
            (service.attach != nil && service.attach != .console, "an attach mode other than `console`"),
            (service.ports.contains { $0.mode != .host }, "ports in ingress mode"),
        ]
        for conflict in conflicts where conflict.isPresent {
            faults.add(field, "cannot be combined with \(conflict.what)")
        }
        if own.task.raw.utf8.count != 12 || !IdentifierMaker.mayMean(own.task.raw) {
            faults.add("\(field).task", "\(shown(own.task.raw)) is not a task ID")
        }
        if !StandaloneSpec.isName(own.name) {
            faults.add("\(field).name", "\(shown(own.name)) is not a valid container name")
        }
        if own.endpoints.count > 50 { faults.add("\(field).endpoints", "has more than 50 entries") }
        for endpoint in own.endpoints.prefix(50) { _ = aliases(endpoint.aliases, "\(field).endpoints", &faults) }
        _ = aliases(own.links?.keys.sorted(), "\(field).links", &faults)
        if (own.annotation?.utf8.count ?? 0) > 64 << 10 { faults.add("\(field).annotation", "is larger than 64 KiB") }
        let mounted: [String] = service.volumes(of: [Int]())
        for name in own.anonymousVolumes ?? [] where !mounted.contains(name) {
            faults.add("\(field).anonymous_volumes", "\(shown(name)) is not mounted")
        }
    }
}
