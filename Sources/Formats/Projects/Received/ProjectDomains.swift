// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import Compose
internal import FeatureAPI
internal import Model

extension Project {
    static let webPorts: [Int] = [80, 8080, 8000, 3000, 5000]
    /// PostgreSQL, MySQL, Redis, MongoDB, AMQP and memcached do not speak HTTP.
    private static let dataPorts: [Int] = [5432, 3306, 6379, 27017, 5672, 11211]

    /// All services, the most likely target of a domain first.
    var domainTargets: [ProjectInputs.Service] {
        let needed: Set<String> = Set(services.flatMap { $0["depends_on"]?.map?.keys ?? [] })
        let ranked: [(rank: Int, target: ProjectInputs.Service)] = services.map { service in
            let ports: [Int] =
                service.ports.filter { $0.kind == .tcp }.map(\.target)
                + service.exposed.compactMap { Int($0.prefix { $0 != "/" }) }
            let port: Int? = ports.first(where: Self.webPorts.contains) ?? ports.first { !Self.dataPorts.contains($0) }
            let byPort: Int = port.map { Self.webPorts.contains($0) ? 0 : 1 } ?? (ports.isEmpty ? 2 : 4)
            let rank: Int = 2 * (service.database == nil ? byPort : 4) + (needed.contains(service.name) ? 1 : 0)
            return (rank, ProjectInputs.Service(name: service.name, port: port))
        }
        return ranked.sorted { $0.rank < $1.rank }.map(\.target)
    }

    /// Adds entries to the `routes` of services. An address that the file routes stays as it is.
    package mutating func add(domains: [String]) throws {
        let targets: [ProjectInputs.Service] = domains.isEmpty ? [] : domainTargets
        for domain in try ProjectDomain.all(domains) where !routedAddresses.contains(domain.address) {
            guard let target = targets.first(where: { domain.service == nil || $0.name == domain.service }),
                let index: Int = services.firstIndex(where: { $0.name == target.name })
            else {
                throw CLIError.usage(
                    "the project has no service \(Validation.shown(domain.service ?? "")) for `\(domain.address)`",
                    hint: "choose one of: \(targets.map(\.name).joined(separator: ", "))")
            }
            let place: Place = services[index].place
            var route: Mapping = Mapping()
            route.put("domain", .text(domain.address.description), at: place)
            route.put("port", (domain.port.map(Int.init) ?? target.port).map { .integer($0) }, at: place)
            var extra: Mapping = services[index][RouteMapping.key]?.map ?? Mapping()
            extra.put("routes", .list(services[index].routeEntries + [Value.make(.map(route), at: place)]), at: place)
            services[index].values.put(RouteMapping.key, .map(extra), at: place)
        }
    }

    var routedAddresses: [WebAddress] {
        services.flatMap(\.routeEntries).compactMap { try? WebAddress(($0["domain"] ?? $0).text ?? "") }
    }
}

extension Project.Service {
    /// The addresses that Traefik or nginx-proxy would send to this service.
    package var proxiedAddresses: [(address: String, port: UInt16?)] {
        func variable(_ name: String) -> String { environment.first { $0.name == name }?.value ?? "" }
        let hosts: [Substring] = variable("VIRTUAL_HOST").split { $0 == "," || $0 == " " }
        return TraefikLabels.rules(labels).flatMap { rule in rule.addresses.map { ($0, rule.port) } }
            + hosts.map { (String($0), UInt16(variable("VIRTUAL_PORT"))) }
    }

    /// A single entry needs no list.
    var routeEntries: [Value] { self[RouteMapping.key]?["routes"].map { $0.list ?? [$0] } ?? [] }
}
