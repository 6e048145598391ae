// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model

/// A preview's namespace separates its volumes, secrets and databases from production. Ports, domains and backup
/// targets are shared by the whole cluster, so they are removed or replaced here.
extension Project {
    private static let productionKeys: [String] = ["schedules", "autoscale", "backups", "standbys"]

    mutating func adaptForPreview(domain: String) {
        for index in volumes.indices {
            (volumes[index].isExternal, volumes[index].driverOptions) = (false, [:])
            volumes[index].values.put(RouteMapping.key, nil, at: volumes[index].place)
        }
        // A preview has no backups, and may lack the variables of their credentials.
        let uses: [Value] = services.flatMap { (service: Service) -> [Value] in
            (service["secrets"]?.list ?? []) + (service["build"]?["secrets"]?.list ?? [])
        }
        secrets.removeAll { secret in !uses.contains { $0["source"]?.text == secret.name } }
        var domains: [String] = []
        var routes: [[Mapping]] = services.map { $0.previewRoutes(domain, replacing: &domains) }
        if domains.isEmpty {
            let web: Int? = services.firstIndex { $0.tcpPorts.contains(where: Self.webPorts.contains) }
            let lone: Int? = isLoneDockerfile ? 0 : nil
            if let index: Int = lone ?? web ?? services.firstIndex(where: { !$0.tcpPorts.isEmpty }) {
                var route = Mapping()
                route.put("domain", .text(domain), at: services[index].place)
                routes[index] = [route]
            }
        }
        for (index, service) in services.enumerated() {
            let place: Place = service.place
            let port: Int? = service.tcpPorts.first(where: Self.webPorts.contains) ?? service.tcpPorts.first
            let entries: [Value] = routes[index].map { (route: Mapping) -> Value in
                var route: Mapping = route
                if route["port"] == nil, let port { route.put("port", .integer(port), at: place) }
                return Value.make(.map(route), at: place)
            }
            var extra: Mapping = service[RouteMapping.key]?.map ?? Mapping()
            for key in Self.productionKeys { extra.put(key, nil, at: place) }
            extra.put("routes", .list(entries), at: place)
            let mounts: [Value]? = service["volumes"]?.list?.filter {
                !ProjectFolder.timeZoneFiles.contains($0["source"]?.text ?? "")
            }
            services[index].values.put(RouteMapping.key, .map(extra), at: place)
            services[index].values.put("volumes", mounts.map { .list($0) }, at: place)
            services[index].values.put("ports", nil, at: place)
        }
    }
}

extension Project.Service {
    /// A port that is published on one address only, such as loopback, must not become public through a route.
    fileprivate var tcpPorts: [Int] {
        let isMeant: Bool = self[RouteMapping.key]?["routes"] != nil || labels[ServiceSpec.publishExposedLabel] != nil
        return ports.filter { $0.kind == .tcp && (isMeant || [nil, "0.0.0.0"].contains($0.hostAddress)) }.map(
            \.target)
    }

    /// The first domain of the project becomes `domain`, the second `2--domain`, and so on.
    fileprivate func previewRoutes(_ domain: String, replacing domains: inout [String]) -> [Mapping] {
        var routes: [Mapping] = []
        for entry in routeEntries where entry["redirect"] == nil {
            var route: Mapping = entry.map ?? Mapping()
            for key in ["domain", "certificate", "weights"] { route.put(key, nil, at: entry.place) }
            // `up` reports an entry whose domain is invalid, and therefore missing here.
            if let address = try? WebAddress((entry["domain"] ?? entry).text ?? "") {
                if !domains.contains(address.domain) { domains.append(address.domain) }
                let number: Int = (domains.firstIndex(of: address.domain) ?? 0) + 1
                route.put(
                    "domain", .text((number == 1 ? "" : "\(number)--") + domain + address.storedPath), at: entry.place)
            }
            routes.append(route)
        }
        return routes
    }
}
