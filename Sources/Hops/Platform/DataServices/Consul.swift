// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
internal import HopsFiles
internal import HopsModel

/// Lists services and their health: Consul, or Hivemind.
public protocol ServiceCatalog {
    func services() throws -> [CatalogService]
    /// Throws if there is no such service.
    func instances(of service: String) throws -> [ServiceInstance]
}

public struct CatalogService: Encodable, Sendable {
    public var name: String
    public var tags: [String]
}

public struct ServiceInstance: Encodable, Sendable {
    public struct Check: Encodable, Sendable {
        public var name: String
        /// `passing`, `warning` or `critical`.
        public var status: String
        public var output: String
    }

    public var id: String
    public var node: String
    public var address: String?
    /// The worst status of the checks.
    public var status: String
    public var checks: [Check]

    init(id: String, node: String, host: String?, port: UInt16?, checks: [Check]) {
        (self.id, self.node, self.checks) = (id, node, checks)
        address = host.map { ServiceURL.address(host: $0, port: port) }
        let failing = checks.filter { $0.status != "passing" }
        status = failing.isEmpty ? "passing" : failing.allSatisfy { $0.status == "warning" } ? "warning" : "critical"
    }
}

public struct Consul: ServiceCatalog {
    fileprivate var http: ServiceHTTP

    public init(_ address: ServiceAddress) throws {
        http = try ServiceHTTP(address)
        http.headers["X-Consul-Token"] = address.token
    }

    public func services() throws -> [CatalogService] {
        guard let members = try http.json("GET", "/v1/catalog/services").members,
            members.allSatisfy({ $0.value.list != nil || $0.value.isNull })
        else { throw http.unexpected() }
        // The catalog always has the service `consul`. Consul leaves out what the token may not read, without an error.
        guard !members.isEmpty else {
            throw HopsError(
                .denied, "\(http.address.subject) shows no service, not even itself",
                hint: "set CONSUL_HTTP_TOKEN to a token that may read services and nodes")
        }
        return members.map { CatalogService(name: $0.name, tags: $0.value.texts.sorted()) }.sorted { $0.name < $1.name }
    }

    public func instances(of service: String) throws -> [ServiceInstance] {
        try requireName(service, of: "service")
        let entries = try http.list("/v1/health/service/" + ServiceHTTP.segment(service))
        guard !entries.isEmpty else {
            throw HopsError(
                .notFound, "\(http.address.subject) has no service `\(service)`, or the token may not read it",
                hint: "list services with `hops consul services`")
        }
        return try entries.map(instance).sorted { ($0.node, $0.id) < ($1.node, $1.id) }
    }

    private func instance(_ entry: Value) throws -> ServiceInstance {
        guard let node = entry["Node"], let service = entry["Service"] else { throw http.unexpected() }
        let checks = (entry["Checks"]?.list ?? []).map { check in
            ServiceInstance.Check(
                name: (check["Name"] ?? check["CheckID"])?.text ?? "", status: check["Status"]?.text ?? "critical",
                output: Secrets.masked(check["Output"]?.text?.trimmed ?? ""))
        }
        return ServiceInstance(
            id: (service["ID"] ?? service["Service"])?.text ?? "", node: node["Node"]?.text ?? "",
            host: [service, node].compactMap { $0["Address"]?.text }.first { !$0.isEmpty },
            port: service["Port"]?.integer.flatMap { $0 > 0 ? UInt16(exactly: $0) : nil }, checks: checks)
    }
}

public let probeConsul: ServiceProbe = { address in
    let http = try Consul(address).http
    guard let leader = try http.json("GET", "/v1/status/leader").text else { throw http.unexpected() }
    guard !leader.isEmpty else { throw HopsError(.failed, "\(address.subject) has no leader") }
    return "leader \(leader)"
}
