// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

struct NetworkExposure: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "exposure", abstract: "Show exposed ports and who can reach them.",
        discussion: """
            Lists published ports, domains, and apps that use the host network, which
            expose every port that they listen on. Anything not listed is reachable only by
            other apps. Databases and similar services that are open to all clients get a
            warning.
            """,
        examples: "network exposure")

    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    struct Entry: Codable, Hashable {
        enum Reach: String, Codable {
            /// Whoever reaches a node.
            case everybody
            /// Programs on the nodes.
            case nodes
        }

        var namespace: String
        var app: String
        var service: String
        var hostPort: UInt16
        var containerPort: UInt16
        var `protocol`: PortProtocol
        /// Nil for every one of the nodes.
        var address: IPAddress?
        var reach: Reach
        /// Why this may not be meant.
        var warning: String?
        /// Clients outside that are let in, as policies name them; nil: all.
        var clients: [String]?
        /// What refuses others.
        var refusedBy: [String]?
        /// With `host` it is open only on nodes with a replica.
        var mode: PortMode?
    }

    /// A domain that leads to an app.
    struct Domain: Codable, Hashable {
        var namespace: String
        var app: String
        var url: String
        var leadsTo: String
        /// Clients that are let in; nil: all.
        var clients: [String]?
        /// The secret with those who may log in; nil: nobody has to.
        var users: String?
        var forwardAuth: String?
    }

    /// A service with the network of its node: what it listens at is open there, and no policy guards it.
    struct HostService: Codable, Hashable {
        var namespace: String
        var app: String
        var service: String
        var warning: String?
    }

    private struct Report: Codable {
        var items: [Entry]
        var domains: [Domain]
        var hostServices: [HostService]
        var uiUrl: String?
        var index: UInt64
    }

    func run() async throws {
        let (client, output) = try global.connect(scope)
        let apps = try await client.call(AppAPI.list)
        let guarded = try await Self.guarded(client)
        let entries = apps.value.items.flatMap(Self.entries).map { Self.restricted($0, guarded) }.sorted {
            ($0.hostPort, $0.protocol.rawValue, $0.app) < ($1.hostPort, $1.protocol.rawValue, $1.app)
        }
        let routes: [WebRouteView] = try await client.call(RouteAPI.list).value.items
        let domains: [Domain] = Self.domains(of: routes, apps.value.items)
        let uiURL: String? = try await Self.uiURL(client)
        let hostServices: [HostService] = apps.value.items.flatMap(Self.hostServices)
        var rows: [[Cell]] = entries.map { entry in
            [
                Cell("\(entry.hostPort)/\(entry.protocol.rawValue)"), Cell(entry.address.map { "\($0)" } ?? "all"),
                Cell(entry.app), Cell("\(entry.service):\(entry.containerPort)"),
                Cell(Self.reach(of: entry)),
                Cell(entry.warning, entry.warning == nil ? .plain : .bad),
            ]
        }
        for domain in domains {
            let clients: String = Self.reach(ofDomain: domain)
            rows.append([
                Cell("web"), Cell(domain.url), Cell(domain.app), Cell(domain.leadsTo), Cell(clients), Cell(""),
            ])
        }
        if let uiURL {
            rows.append([
                Cell("web"), Cell(uiURL), Cell(nil), Cell("web UI and API"), Cell("any client with a login"), Cell(""),
            ])
        }
        for service in hostServices {
            rows.append([
                Cell("host network"), Cell("all"), Cell(service.app), Cell(service.service),
                Cell("any client that can reach its node"),
                Cell(service.warning, service.warning == nil ? .plain : .bad),
            ])
        }
        let report = Report(
            items: entries, domains: domains, hostServices: hostServices, uiUrl: uiURL, index: apps.value.index)
        let shown = rows
        try output.show(encoding: report, names: entries.map { "\($0.hostPort)" }) {
            shown.isEmpty
                ? "no published ports and no routes\n"
                : Table(["PORT", "ADDRESS", "APP", "LEADS TO", "REACHED BY", "WARNING"], shown).rendered($0)
        }
        if let warning = routes.compactMap(\.certificateWarning).first {
            output.note("note: \(warning.message); \(warning.hint ?? "")")
        }
    }

    private static func uiURL(_ client: Client) async throws -> String? {
        do { return try await client.call(ClusterAPI.get).value.uiUrl } catch  where error.hasExit(.notFound) {
            return nil
        }
    }

    private static func domains(of routes: [WebRouteView], _ apps: [AppView]) -> [Domain] {
        var domains: [Domain] = []
        for route in routes where route.spec.redirect == nil {
            for name in Set(route.spec.goals.filter { $0.weight > 0 }.map(\.app)).sorted() {
                let isStopped: Bool = apps.contains {
                    $0.namespace == route.namespace && $0.name == name && $0.status == .stopped
                }
                if isStopped { continue }
                domains.append(
                    Domain(
                        namespace: route.namespace, app: name, url: route.url, leadsTo: RouteText.goal(route),
                        clients: (route.spec.allow ?? route.inherited?.allow)?.map(\.description),
                        users: route.spec.users ?? route.inherited?.users?.name,
                        forwardAuth: route.spec.forwardAuth ?? route.inherited?.forwardAuth?.url))
            }
        }
        return domains
    }

    static func hostServices(of app: AppView) -> [HostService] {
        guard app.status != .stopped else { return [] }
        var found: [HostService] = []
        for service in app.services where service.spec.options?.network == .host {
            let program: String? = DataServer.name(image: service.spec.image)
            let warning: String? = program.map {
                "\($0) may be open to all clients: deploy it without --network host, or bind it to 127.0.0.1"
            }
            found.append(
                HostService(namespace: app.namespace, app: app.name, service: service.name, warning: warning))
        }
        return found
    }

    /// Services whose published ports are not for everybody.
    private static func guarded(_ client: Client) async throws -> [NetworkMatrixView.Item] {
        try await client.call(NetworkPolicyAPI.matrix).value.items.filter { $0.clients != nil }
    }

    private static func restricted(_ entry: Entry, _ guarded: [NetworkMatrixView.Item]) -> Entry {
        guard entry.reach == .everybody,
            let item = guarded.first(where: {
                ($0.namespace, $0.app, $0.service) == (entry.namespace, entry.app, entry.service)
            })
        else { return entry }
        var entry = entry
        entry.clients = item.clients
        entry.refusedBy = item.refusedBy
        if item.clients?.contains(where: { $0.hasPrefix("0.0.0.0/0") || $0.hasPrefix("::/0") }) != true {
            entry.warning = nil
        }
        return entry
    }

    private static func reach(of entry: Entry) -> String {
        if entry.reach == .nodes { return "nodes only" }
        let place: String = entry.mode == PortMode.host ? "a node with a replica" : "a node"
        guard let clients = entry.clients else { return "any client that can reach \(place)" }
        let who = clients.isEmpty ? "nodes only" : clients.joined(separator: ", ")
        let limit: String = entry.mode == PortMode.host ? ", on \(place)" : ""
        return "\(who) (restricted by \((entry.refusedBy ?? []).joined(separator: ", ")))\(limit)"
    }

    private static func reach(ofDomain domain: Domain) -> String {
        let clients: String? = domain.clients?.joined(separator: ", ")
        let login: String? =
            domain.users.map { "users listed in secret `\($0)`" }
            ?? domain.forwardAuth.map { "users that \($0) admits" }
        guard let login else { return clients ?? "any client that can reach a node" }
        return clients.map { "\(login), from \($0)" } ?? login
    }

    static func entries(of app: AppView) -> [Entry] {
        guard app.status != .stopped else { return [] }
        return app.ports.compactMap { (port: PortView) -> Entry? in
            guard let hostPort = port.hostPort else { return nil }
            let isLocal = port.hostAddress?.isLoopback ?? false
            let image: String = app.services.first(where: { $0.name == port.service })?.spec.image ?? ""
            let known: String? = DataServer.name(image: image, port: port.containerPort)
            let program: String? = isLocal ? nil : known
            return Entry(
                namespace: app.namespace, app: app.name, service: port.service, hostPort: hostPort,
                containerPort: port.containerPort, protocol: port.protocol, address: port.hostAddress,
                reach: isLocal ? .nodes : .everybody,
                warning: program.map {
                    "\($0) is open to all clients: publish it as 127.0.0.1:\(hostPort):\(port.containerPort)"
                }, mode: port.mode)
        }
    }
}
