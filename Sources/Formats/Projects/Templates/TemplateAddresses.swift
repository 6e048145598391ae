// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import FeatureAPI
internal import Model

/// The routes of a template, and the values of Coolify's `SERVICE_URL_*`, `SERVICE_FQDN_*` and `SERVICE_NAME_*`.
struct TemplateAddresses: Sendable {
    /// `SERVICE_URL_NAME` or `SERVICE_FQDN_NAME`, optionally with `_PORT`.
    struct Variable: Sendable {
        let isURL: Bool
        let name: String
        let port: UInt16?

        init?(_ text: String) {
            var parts: [Substring] = text.split(separator: "_")
            guard parts.count >= 3, parts[0] == "SERVICE", parts[1] == "URL" || parts[1] == "FQDN" else { return nil }
            port = parts.count > 3 ? UInt16(parts[parts.count - 1]) : nil
            if port != nil { parts.removeLast() }
            (isURL, name) = (parts[1] == "URL", ObjectName.make(parts.dropFirst(2).joined(separator: "-")))
        }
    }

    struct Route: Sendable {
        var name: String
        var service: String
        var port: UInt16?
        var path: String = ""
        /// Nil without a domain.
        var host: String?
    }

    private(set) var routes: [Route] = []
    private let services: [TemplateDocument.Service]

    /// Whether an entry of `environment` asks for a route to its service.
    static func declares(_ entry: (name: String, value: String?)) -> Bool {
        Variable(entry.name) != nil && (entry.value?.utf8.first).map { "/$".utf8.contains($0) } ?? true
    }

    /// The template's main address gets the domain, and each other one a name below it.
    /// - Parameter chosen: the user's variables. `SERVICE_FQDN_NAME` replaces the host of an address.
    init(_ services: [TemplateDocument.Service], of template: TemplateView, domain: String?, chosen: [String: String])
        throws(Problem)
    {
        self.services = services
        if template.format == .coolify { findRoutes(hasPort: template.port != nil) }
        if routes.isEmpty, domain != nil {
            // Without a port, the daemon looks for one in the image.
            let mayListen: Bool = template.port != nil || services.count == 1
            let service: TemplateDocument.Service? =
                services.first { template.port != nil && Self.port(of: $0) == template.port }
                ?? services.first { Self.port(of: $0).map(Self.webPorts.contains) == true }
                ?? services.first { Self.port(of: $0) != nil } ?? (mayListen ? services.first : nil)
            routes = service.map { [Route(name: ObjectName.make($0.name), service: $0.name)] } ?? []
        }
        guard !routes.isEmpty else { return }
        let main: Int = routes.firstIndex { $0.port != nil && $0.port == template.port } ?? 0
        routes.insert(routes.remove(at: main), at: 0)
        for index in routes.indices where routes[index].port == nil {
            let own: UInt16? = services.first { $0.name == routes[index].service }.flatMap(Self.port)
            routes[index].port = index == 0 ? template.port ?? own : own ?? template.port
        }
        var taken: Set<String> = []
        for (index, route) in routes.enumerated() {
            // Addresses of one name share a host, as long as their paths differ.
            let isFirst: Bool = taken.insert("\(route.name) \(route.path)").inserted
            let label: String = isFirst ? route.name : "\(route.name)-\(route.port.map { Int($0) } ?? index)"
            let own: [(key: String, value: String)] = chosen.sorted { $0.key > $1.key }.filter { entry in
                guard let variable = Variable(entry.key), variable.name == route.name else { return false }
                return variable.port == nil ? isFirst : variable.port == route.port
            }
            routes[index].host = domain.map { label == routes[0].name ? $0 : "\(label).\($0)" }
            guard let (key, value) = own.first, !value.isEmpty else { continue }
            let text: String = String(value.trimmingPrefix("https://").trimmingPrefix("http://"))
            routes[index].host = try Problem.at("variables.\(key)", WebAddress(text)).domain
        }
    }

    /// Without a domain, an address is that of its service inside the app.
    func value(of text: String) -> String? {
        guard let variable: Variable = Variable(text) else { return Self.service(named: text, among: services) }
        let named: [Route] = routes.filter { $0.name == variable.name }
        let fitting: [Route] = named.filter { $0.port == variable.port }
        guard let route: Route = (fitting.isEmpty ? named : fitting).min(by: { $0.path.count < $1.path.count }) else {
            return nil
        }
        guard let host: String = route.host else {
            let inner: String = ObjectName.make(route.service)
            return variable.isURL ? "http://\(inner)\(route.port.map { ":\($0)" } ?? "")\(route.path)" : inner
        }
        return variable.isURL ? "https://\(host)\(route.path)" : host
    }

    private mutating func findRoutes(hasPort: Bool) {
        for service in services {
            for entry in service.environment where Self.declares(entry) {
                guard let variable: Variable = Variable(entry.name) else { continue }
                var path: String = entry.value.flatMap { $0.hasBytePrefix("/") ? $0 : nil } ?? ""
                if path.hasByteSuffix("/") { path.removeLast() }
                let route: Route = Route(name: variable.name, service: service.name, port: variable.port, path: path)
                // Other services list the same variable only to learn the address.
                let same: Int? = routes.firstIndex {
                    $0.name == route.name && $0.path == path && ($0.port == nil || [nil, $0.port].contains(route.port))
                }
                guard let same else {
                    routes.append(route)
                    continue
                }
                if routes[same].port == nil, route.port != nil { routes[same] = route }
            }
        }
        for service in services {
            let names: [String] = service.texts.flatMap { TemplateSyntax.references(in: $0.text) }.map(\.name)
            for variable in names.compactMap(Variable.init) {
                if let index: Int = routes.firstIndex(where: { $0.name == variable.name }) {
                    routes[index].port = routes[index].port ?? variable.port
                    continue
                }
                let owner: String? = services.first { ObjectName.make($0.name) == variable.name }?.name
                // Then it is the address of another app, which the user must give.
                guard owner != nil || variable.port != nil || hasPort else { continue }
                routes.append(Route(name: variable.name, service: owner ?? service.name, port: variable.port))
            }
        }
    }

    private static let webPorts: [UInt16] = [80, 8080, 8000, 3000]

    private static func service(named variable: String, among services: [TemplateDocument.Service]) -> String? {
        guard variable.hasBytePrefix("SERVICE_NAME_") else { return nil }
        let name: String = ObjectName.make(String(variable.dropFirst("SERVICE_NAME_".count)))
        return services.contains { ObjectName.make($0.name) == name } ? name : nil
    }

    /// The container's most likely port for HTTP: one that it lists, or the one that its health check calls.
    private static func port(of service: TemplateDocument.Service) -> UInt16? {
        let listed: [JSONValue] = ["expose", "ports"].flatMap { service.keys[$0]?.entries ?? [] }
        let ports: [UInt16] = listed.compactMap { (entry: JSONValue) -> UInt16? in
            guard let text: String = (entry["target"] ?? entry).scalar, !text.hasByteSuffix("/udp") else { return nil }
            return UInt16((text.split(separator: ":").last ?? "").prefix { $0 != "/" })
        }
        if let port: UInt16 = webPorts.first(where: ports.contains) { return port }
        for text in service.keys["healthcheck"]?.texts ?? [] {
            for host in ["://localhost", "://127.0.0.1"] {
                guard let end: String.Index = text.firstRange(of: host)?.upperBound else { continue }
                guard text[end...].hasPrefix(":") else { return 80 }
                if let port = UInt16(text[end...].dropFirst().prefix(while: \.isNumber)) { return port }
            }
        }
        return ports.first { ![22, 443].contains($0) }
    }
}
