// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import DockerReading
internal import HTTPAPI
internal import Model
internal import Replication
internal import Store

/// A network decides who may connect to its members, and which names they resolve. All addresses are those of the cluster network.
struct DockerNetwork: Sendable {
    enum Origin: Sendable { case builtIn, app, created }

    /// The `settings` of the networks that clients have created.
    static let records: RecordType<ObjectKey, JSONValue> = RecordType(
        "docker-network", coding: .document, limits: RecordLimits(perNamespace: 500))

    var key: ObjectKey
    var origin: Origin
    var createdAt: Timestamp
    /// Members of its description that differ from the defaults.
    var settings: JSONValue = [:]
    var isOpen: Bool = false

    var id: String { DockerID.network(key.name, in: key.namespace) }
    var labels: [String: String] { settings["Labels"]?.textMap ?? [:] }
    var driver: String { settings["Driver"]?.text ?? "bridge" }
}

/// The networks that a request can see: Docker's three, those that clients have created, and those of deployed apps.
struct DockerNetworks: Sendable {
    let all: [DockerNetwork]
    private let request: DockerRequest
    private let snapshot: ContainerSnapshot
    private let range: IPv4Subnet
    private let gateway: IPv4Address?

    init(_ request: DockerRequest, _ snapshot: ContainerSnapshot, _ backend: NodeBackend) async throws {
        let (records, meta, node) = try await backend.state.read { view in
            (
                try view.list(DockerNetwork.records, in: request.caller.namespace), try view.meta(),
                try view.node(backend.identity.id)
            )
        }
        var found: [ObjectKey: DockerNetwork] = [:]
        for container in snapshot.containers(for: request) where !container.isStandalone && container.spec.isInCluster {
            for network in container.networks {
                let key: ObjectKey = ObjectKey(namespace: container.namespace, name: network.name)
                let project: String = container.labels["com.docker.compose.project"] ?? container.app.name
                let labels: [String: String] = [
                    "com.docker.compose.project": project,
                    "com.docker.compose.network": String(network.name.trimmingPrefix("\(project)_")),
                ]
                found[key] = DockerNetwork(
                    key: key, origin: .app, createdAt: container.createdAt, settings: ["Labels": .texts(labels)],
                    isOpen: container.spec.joinedNetworks == nil)
            }
        }
        for record in records {
            found[record.key] = DockerNetwork(
                key: record.key, origin: .created, createdAt: record.updatedAt, settings: record.value)
        }
        for (name, driver) in ["bridge": "bridge", "host": "host", "none": "null"] {
            let key: ObjectKey = ObjectKey(namespace: request.namespace, name: name)
            found[key] = DockerNetwork(
                key: key, origin: .builtIn, createdAt: Timestamp(milliseconds: 0), settings: ["Driver": .text(driver)],
                isOpen: true)
        }
        self.request = request
        self.snapshot = snapshot
        all = found.values.sorted { $0.key < $1.key }
        range = meta.ranges.containers
        gateway = node?.subnet[1]
    }

    func name(of network: DockerNetwork) -> String { request.shownName(network.key.name, in: network.key.namespace) }

    /// By name, then by ID or its prefix.
    func find(_ text: String) throws -> DockerNetwork {
        let own: ObjectKey = ObjectKey(namespace: request.namespace, name: text == "default" ? "bridge" : text)
        if let named = all.first(where: { $0.key == own }) ?? all.first(where: { name(of: $0) == text }) {
            return named
        }
        let matches: [DockerNetwork] = all.filter { $0.id.hasPrefix(text) }
        guard let first = matches.first else { throw DockerError(404, "network \(text.prefix(300)) not found") }
        guard matches.count == 1 else { throw DockerError(400, "network \(text) is ambiguous; use the full ID") }
        return first
    }

    /// Stopped containers do not count, as in Docker.
    func members(of network: DockerNetwork) -> [DockerContainer] {
        let id: String = network.id
        return snapshot.containers.filter {
            ($0.isUp || $0.state == .restarting) && $0.networks.contains { $0.id == id }
        }
    }

    func description(of network: DockerNetwork, withMembers: Bool) -> JSONValue {
        var containers: [String: JSONValue] = [:]
        for member in withMembers ? members(of: network) : [] {
            containers[member.id] = [
                "Name": .text(request.shownName(member.name, in: member.namespace)), "MacAddress": "",
                "IPv6Address": "",
                "EndpointID": .text(DockerID.of(member.id + network.id)),
                "IPv4Address": .text(member.address.map { "\($0)/\(range.prefix)" } ?? ""),
            ]
        }
        let pool: JSONValue = ["Subnet": .text(range.description), "Gateway": .text(gateway?.description ?? "")]
        let pools: [JSONValue] = ["host", "null"].contains(network.driver) ? [] : [pool]
        let standard: [String: JSONValue] = [
            "Name": .text(name(of: network)), "Id": .text(network.id), "Created": .time(network.createdAt),
            "Scope": "local", "Driver": "bridge", "EnableIPv6": false, "Internal": false, "Attachable": false,
            "Ingress": false, "ConfigOnly": false, "ConfigFrom": ["Network": ""], "Options": [:], "Labels": [:],
            "IPAM": ["Driver": "default", "Options": .null, "Config": .array(pools)], "Containers": .object(containers),
        ]
        return .object(standard.merging(network.settings.members) { $1 })
    }

    /// Adds an endpoint. Settings that cannot be honoured stay unread.
    func connect(_ own: inout StandaloneSpec, in namespace: String, to text: String, _ settings: RequestFields) throws {
        let network: DockerNetwork = try find(text)
        let name: String = network.key.name
        guard network.origin == .builtIn ? name == "bridge" : network.key.namespace == namespace else {
            throw DockerError(400, "cannot connect to \(name): it is a network mode, or belongs to another namespace")
        }
        guard !own.endpoints.contains(where: { $0.network == name }) else {
            throw DockerError(403, "endpoint with name \(own.name) already exists in network \(name)")
        }
        // Compose repeats the container's name, which may be too long for any DNS query.
        let aliases: [String] = try (settings.texts("Aliases") ?? []).filter { alias in
            alias.split(separator: ".").allSatisfy { $0.utf8.count <= 63 }
        }
        own.endpoints.append(
            StandaloneSpec.Endpoint(network: name, aliases: aliases, isOpen: network.isOpen)
        )
        link(&own, try settings.texts("Links") ?? [])
        // Clients that recreate a container send back these results of `inspect`.
        settings.skip("NetworkID", "EndpointID", "Gateway", "IPAddress", "IPPrefixLen", "DNSNames")
        let shown: [String] = ["Aliases", "Links", "IPAMConfig", "DriverOpts"]
        own["Networks", name] = .object(
            Dictionary(uniqueKeysWithValues: shown.map { ($0, settings.value[$0] ?? .null) }))
    }

    /// - Parameter links: `CONTAINER[:ALIAS]`. The container need not exist yet.
    func link(_ own: inout StandaloneSpec, _ links: [String]) {
        // Validation rejects more than 50.
        for (target, alias) in links.prefix(51).map({ $0.halves(at: ":") }) {
            let name: String = (try? snapshot.find(target, for: request).name) ?? target
            own.links = (own.links ?? [:]).merging([String(alias?.split(separator: "/").last ?? name[...]): name]) {
                $1
            }
        }
    }

    /// Whether none of the container's networks leads out of the cluster.
    func confines(_ own: StandaloneSpec, in namespace: String) -> Bool {
        own.endpoints.allSatisfy { endpoint in
            let key: ObjectKey = ObjectKey(namespace: namespace, name: endpoint.network)
            return all.contains { $0.key == key && $0.settings["Internal"] == .bool(true) }
        }
    }
}
