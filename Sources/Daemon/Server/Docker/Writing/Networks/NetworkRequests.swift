// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import BaseText
internal import DaemonSupport
internal import DockerReading
internal import Model
internal import Store

/// Answers a request below `/networks`.
struct NetworkRequests: Sendable {
    private static let countMaxPerNamespace: Int = DockerNetwork.records.limits.perNamespace
    private static let bytesMax: Int = 16 << 10

    private let request: DockerRequest
    private let catalog: ContainerCatalog
    private let networks: DockerNetworks

    init(_ request: DockerRequest, _ catalog: ContainerCatalog) async throws {
        self.request = request
        self.catalog = catalog
        networks = try await DockerNetworks(request, try await catalog.snapshot(), catalog.backend)
    }

    func list() throws -> DockerReply {
        let filters: DockerFilters = try request.filters(["name", "id", "label", "driver", "scope", "type", "dangling"])
        try filters.check("type", among: ["builtin", "custom"])
        let hasName: (String) -> Bool = try filters.pattern("name")
        let isDangling: Bool? = try filters.flag("dangling")
        let found: [DockerNetwork] = networks.all.filter { network in
            guard hasName(networks.name(of: network)), filters.allows(labels: network.labels),
                filters.allows("id", { network.id.hasPrefix($0) }), filters.allows("driver", { $0 == network.driver }),
                filters.allows("scope", { $0 == "local" }),
                filters.allows("type", { ($0 == "builtin") == (network.origin == .builtIn) })
            else { return false }
            return isDangling.map { $0 == isUnused(network) } ?? true
        }
        return .json(.array(found.map { networks.description(of: $0, withMembers: request.version < 28) }))
    }

    func inspect() throws -> DockerReply {
        guard request.query("scope") ?? "local" == "local" else { throw DockerError.noSuch("network", request.name) }
        return .json(networks.description(of: try networks.find(request.name), withMembers: true))
    }

    func create() async throws -> DockerReply {
        let fields: RequestFields = RequestFields(try await request.json())
        guard let name = try fields.text("Name"), StandaloneSpec.isName(String(name.map { $0 == " " ? "_" : $0 }))
        else {
            throw fields.invalid("Name", "a letter or digit, followed by letters, digits, `_`, `.` and `-`")
        }
        guard !["bridge", "host", "none", "default"].contains(name) else {
            throw DockerError(403, "\(name) is a pre-defined network and cannot be created")
        }
        let network: DockerNetwork = DockerNetwork(
            key: ObjectKey(namespace: request.namespace, name: name), origin: .created, createdAt: Clock.now(),
            settings: try Self.settings(fields))
        let exists: DockerError = DockerError(409, "network with name \(name) already exists")
        if networks.all.contains(where: { $0.key == network.key }) { throw exists }
        guard
            networks.all.count(where: { $0.key.namespace == request.namespace && $0.origin == .created })
                < Self.countMaxPerNamespace
        else {
            throw DockerError(409, "limit of \(Self.countMaxPerNamespace) networks reached; run `docker network prune`")
        }
        do {
            try await write(
                "create", network,
                try DockerNetwork.records.put(network.key, network.settings, over: nil))
        } catch  where error.hasCode(.preconditionFailed) { throw exists }
        return .json(["Id": .text(network.id), "Warning": .text(fields.warnings.joined(separator: "; "))], status: 201)
    }

    private static func settings(_ fields: RequestFields) throws -> JSONValue {
        let driver: String = try fields.text("Driver") ?? "bridge"
        guard ["bridge", "overlay"].contains(driver) else { throw fields.invalid("Driver", "bridge or overlay") }
        guard fields.value.jsonLine.count <= bytesMax else {
            throw DockerError(400, "the settings of a network must have at most \(bytesMax) bytes")
        }
        fields.skip("CheckDuplicate")
        fields.accept("Scope", among: ["local"])
        fields.warnIfPresent("EnableIPv4")
        fields.accept("EnableIPv4", among: [true])
        try fields.object("IPAM").accept("Driver", among: ["default"])
        // A second reader checks the types of members that only get a warning. One wrong type would break the list for Go clients.
        let recorded: RequestFields = RequestFields(fields.value)
        for (option, value) in try recorded.textMap("Options") {
            if let fault = BridgeOptions.fault(option, value) { throw DockerError(400, fault) }
        }
        var settings: [String: JSONValue] = [
            "Driver": .text(driver), "Labels": .texts(try fields.textMap("Labels")),
            "Internal": .bool(try fields.flag("Internal")), "Attachable": .bool(try fields.flag("Attachable")),
            "Options": .texts(try recorded.textMap("Options")), "EnableIPv6": .bool(try recorded.flag("EnableIPv6")),
        ]
        let pools: [JSONValue] = try recorded.object("IPAM").objects("Config").map(pool)
        if !pools.isEmpty { settings["IPAM"] = ["Driver": "default", "Options": .null, "Config": .array(pools)] }
        return .object(settings)
    }

    private static func pool(_ fields: RequestFields) throws -> JSONValue {
        for name in ["Subnet", "IPRange"] {
            guard let (address, bits) = try fields.text(name)?.halves(at: "/") else { continue }
            guard IPAddress(address) != nil, let length = UInt8(bits ?? ""),
                length <= (address.contains(":") ? 128 : 32)
            else { throw fields.invalid(name, "a range such as 172.28.0.0/16") }
        }
        let addresses: [String] = try fields.textMap("AuxiliaryAddresses").values + [fields.text("Gateway") ?? "::1"]
        guard addresses.allSatisfy({ IPAddress($0) != nil }) else { throw fields.invalid("Gateway", "IP addresses") }
        return .object(fields.value.members.filter { !RequestFields.isZero($0.value) })
    }

    func remove() async throws -> DockerReply {
        let network: DockerNetwork = try networks.find(request.name)
        switch network.origin {
        case .builtIn: throw DockerError(403, "\(network.key.name) is a pre-defined network and cannot be removed")
        case .app: throw DockerError(403, "network \(network.key.name) belongs to a deployed app; use `hivemind down`")
        case .created:
            guard isUnused(network) else {
                throw DockerError(
                    403, "network \(network.key.name) has active endpoints; stop or disconnect them first")
            }
        }
        try await write("destroy", network, DockerNetwork.records.delete(network.key))
        return DockerReply(204)
    }

    func prune() async throws -> DockerReply {
        let filters: DockerFilters = try request.filters(["label", "label!", "until"])
        let until: Timestamp? = try filters.time("until", now: Clock.now())
        var deleted: [String] = []
        for network in networks.all where network.key.namespace == request.namespace && isUnused(network) {
            guard filters.allows(labels: network.labels), until.map({ network.createdAt < $0 }) ?? true else {
                continue
            }
            try await write("destroy", network, DockerNetwork.records.delete(network.key))
            deleted.append(network.key.name)
        }
        return .json(["NetworksDeleted": .texts(deleted)])
    }

    func connect() async throws -> DockerReply {
        try await changeMember("connect") { own, namespace, fields in
            try networks.connect(&own, in: namespace, to: request.name, try fields.object("EndpointConfig"))
            // This reply has no place for a warning.
            if let name = fields.ignored.first {
                throw DockerError(400, "\(name) is not supported: Hivemind assigns addresses; use an alias instead")
            }
        }
    }

    func disconnect() async throws -> DockerReply {
        let name: String = try networks.find(request.name).key.name
        return try await changeMember("disconnect") { own, _, _ in
            guard let index = own.endpoints.firstIndex(where: { $0.network == name }) else {
                throw DockerError(403, "container \(own.name) is not connected to network \(name)")
            }
            own.endpoints.remove(at: index)
            own["Networks", name] = nil
        }
    }

    private func changeMember(
        _ action: String, _ change: (inout StandaloneSpec, _ namespace: String, RequestFields) throws -> Void
    ) async throws -> DockerReply {
        let fields: RequestFields = RequestFields(try await request.json())
        let network: DockerNetwork = try networks.find(request.name)
        guard let name = try fields.text("Container") else { throw fields.invalid("Container", "a name or an ID") }
        let handle: ContainerHandle = try await ContainerHandle(request, catalog, name: name)
        guard handle.row.spec.isInCluster else {
            throw DockerError(400, "container \(handle.container.name) has no network stack of its own to \(action)")
        }
        try await handle.edit(action) { spec, own in
            try change(&own, handle.container.namespace, fields)
            spec.confined = networks.confines(own, in: handle.container.namespace)
        }
        publish(action, network, ["container": handle.container.id])
        return DockerReply(200)
    }

    private func isUnused(_ network: DockerNetwork) -> Bool {
        network.origin == .created && networks.members(of: network).isEmpty
    }

    private func write(_ action: String, _ network: DockerNetwork, _ item: ChangeRecords.Item) async throws {
        try await request.audited("network-\(action)", .app, network.key) {
            _ = try await catalog.backend.write(.records([item]))
        }
        publish(action, network)
    }

    private func publish(_ action: String, _ network: DockerNetwork, _ extra: [String: String] = [:]) {
        catalog.events.publish([
            DockerEvent(
                type: "network", action: action, id: network.id, namespace: network.key.namespace,
                attributes: extra.merging(["name": network.key.name, "type": network.driver]) { $1 })
        ])
    }
}
