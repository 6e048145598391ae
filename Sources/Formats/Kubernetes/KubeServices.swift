// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// Services: names and ports of apps.
struct KubeServices: Sendable {
    /// A port of a container, and whose it is.
    struct Goal: Hashable, Sendable {
        /// The position of the app.
        var app: Int
        var port: UInt16
    }

    /// What a Service leads to, for an Ingress.
    private struct Known: Sendable {
        var app: Int
        /// By number and by name.
        var ports: [String: KubeApp.Port]
    }

    /// A port of a Service.
    private struct Entry: Sendable {
        var app: Int
        var port: ServiceDiscovery.Port
        var object: KubeObject
        var node: KubeNode
    }

    let space: @Sendable (String?) -> String
    private var known: [String: Known] = [:]
    private var entries: [Entry] = []
    /// Services that need a virtual address.
    private var balanced: Set<String> = []
    /// Names that lead out of the cluster.
    private(set) var externals: [KubePlan.External] = []
    /// `80/tcp`; a port of the nodes is one app's.
    private var taken: Set<String> = []
    /// Those that the nodes themselves have for domains.
    private let web: Set<String>

    /// - Parameter hasDomains: some domain leads to one of the apps.
    init(_ apps: [KubeApp], hasDomains: Bool, space: @escaping @Sendable (String?) -> String) {
        self.space = space
        web = hasDomains ? ["80/tcp", "443/tcp"] : []
        taken = web
        for port in apps.flatMap(\.service.ports) {
            if let host = port.hostPort { taken.insert("\(host)/\(port.protocol.rawValue)") }
        }
    }

    mutating func add(_ object: KubeObject, to apps: inout [KubeApp], _ draft: inout KubeDraft) {
        guard let spec = object.node["spec"] else {
            return draft.refuse(object.node, "`spec` is required")
        }
        let type = spec["type"]?.text ?? "ClusterIP"
        if type == "ExternalName" { return lead(object, spec, besides: apps, &draft) }
        guard ["ClusterIP", "NodePort", "LoadBalancer"].contains(type) else {
            return draft.refuse(
                spec["type"] ?? spec, "invalid type `\(type)`: expected ClusterIP, NodePort or LoadBalancer")
        }
        for (key, node) in object.node["metadata"]?["annotations"]?.entries ?? [] where type == "LoadBalancer" {
            guard Self.restricts(key, node.text?.lowercased() ?? "") else { continue }
            draft.refuse(node, "the Service would be open to all addresses; remove this, or use ClusterIP")
        }
        let selector = spec["selector"]?.pairs ?? [:]
        guard !selector.isEmpty else {
            return draft.refuse(
                object.node,
                "a Service without a selector is not supported; use the address directly in the apps that "
                    + "call it")
        }
        let found = apps.indices.filter { index in
            apps[index].namespace == object.namespace
                && selector.allSatisfy { apps[index].labels[$0.key] == $0.value }
        }
        guard let app = found.first else {
            let labels = selector.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
            let message =
                "no app in these files has the labels \(labels.joined(separator: ", ")); include the app in the "
                + "import"
            // Charts often keep the Service of a component that is switched off.
            return apps.isEmpty
                ? draft.refuse(spec["selector"] ?? spec, message) : draft.warn(spec["selector"] ?? spec, message)
        }
        let isHeadless = spec["clusterIP"]?.text == "None"
        if found.count > 1, !isHeadless {
            draft.warn(
                spec["selector"] ?? spec,
                "the Service forwards only to `\(apps[app].name)`; only a headless Service can select several apps")
        }
        if !found.contains(where: { apps[$0].name == object.name }),
            apps.contains(where: { $0.namespace == object.namespace && $0.name == object.name })
        {
            draft.warn(
                object.node,
                "the short name resolves to the app `\(object.name)`; use \(names(object)[3]) for this Service")
        }
        for app in isHeadless ? found : [app] { add(object, spec, type: type, to: app, &apps, &draft) }
    }

    private mutating func add(
        _ object: KubeObject, _ spec: KubeNode, type: String, to app: Int, _ apps: inout [KubeApp],
        _ draft: inout KubeDraft
    ) {
        var ports: [String: KubeApp.Port] = [:]
        for port in spec["ports"]?.items ?? [] {
            let number = port["port"]?.integer
            guard let outer = number.flatMap({ UInt16(exactly: $0) }), outer > 0 else {
                // A value of another type has been refused already.
                if number != nil || port["port"] == nil {
                    draft.refuse(port["port"] ?? port, "the port must be from 1 to 65535")
                }
                continue
            }
            guard let target = apps[app].target(port["targetPort"], number) else {
                draft.say(
                    .changed, port["targetPort"] ?? port,
                    "the port is skipped, because no container of `\(apps[app].name)` has this target port")
                continue
            }
            ports["\(outer)"] = target
            if let name = port["name"]?.text { ports[name] = target }
            if type != "ClusterIP" { publish(port, type, target, &apps[app], &draft) }
            guard let kind = PortProtocol(rawValue: port["protocol"]?.text?.lowercased() ?? "tcp") else {
                if type == "ClusterIP" { draft.warn(port, "only TCP and UDP ports are forwarded") }
                continue
            }
            // A headless name resolves to the containers, so nothing could forward its ports.
            let entry = ServiceDiscovery.Port(
                name: port["name"]?.text.flatMap { ObjectName.make($0, most: 63) == $0 ? $0 : nil },
                port: spec["clusterIP"]?.text == "None" ? target.number : outer, containerPort: target.number,
                protocol: kind)
            entries.append(
                Entry(app: app, port: entry, object: object, node: port["port"] ?? port))
        }
        let key = "\(object.namespace ?? "")/\(object.name)"
        known[key] = known[key] ?? Known(app: app, ports: ports)
        name(object, spec, &apps[app].service, &draft)
    }

    /// Gives the apps the ports of all their Services. An app has one virtual address, so a port that is in use there
    /// cannot be forwarded to another one.
    func finish(_ apps: inout [KubeApp], _ draft: inout KubeDraft) {
        for entry in entries {
            var service = apps[entry.app].service, port = entry.port
            guard service.isInCluster else { continue }
            var discovery = service.discovery ?? ServiceDiscovery()
            let isTaken =
                entries.contains { $0.app == entry.app && $0.port.inner == port.outer }
                || (discovery.ports ?? []).contains { $0.outer == port.outer && $0.inner != port.inner }
            if port.port != port.containerPort, isTaken {
                draft.addresses.add(
                    names(entry.object), in: entry.object.namespace, port: Int(port.port), leadsTo: port.containerPort)
                draft.warn(
                    entry.node,
                    "port \(port.port) of the app is already in use, so clients must use \(port.containerPort); "
                        + "environment variables and commands are rewritten, but files are not")
                port.port = port.containerPort
            }
            guard port.name != nil || port.port != port.containerPort, discovery.ports?.contains(port) != true else {
                continue
            }
            discovery.ports = (discovery.ports ?? []) + [port]
            service.discovery = discovery
            apps[entry.app].service = service
        }
    }

    /// Out of the cluster, as it did there.
    private mutating func lead(
        _ object: KubeObject, _ spec: KubeNode, besides apps: [KubeApp], _ draft: inout KubeDraft
    ) {
        let host = spec["externalName"], name = ObjectName.make(object.name)
        guard !apps.contains(where: { $0.namespace == object.namespace && $0.name == name }) else {
            return draft.refuse(object.node, "an app in these files has the same name")
        }
        do throws(Problem) {
            var place = try ExternalPlace(host?.text ?? "")
            if let port = spec["ports"]?.items.first?["port"]?.port, port > 0 {
                place.port = HostPort(port, protocol: .tcp)
            }
            externals.append(KubePlan.External(namespace: object.namespace, name: name, place: place))
        } catch {
            draft.refuse(host ?? spec, error.detail)
        }
    }

    private func names(_ object: KubeObject) -> [String] {
        let name = object.name, space = space(object.namespace)
        return [name, "\(name).\(space)", "\(name).\(space).svc", "\(name).\(space).svc.cluster.local"]
    }

    /// It is found by every name that it had.
    private mutating func name(
        _ object: KubeObject, _ spec: KubeNode, _ service: inout ServiceSpec, _ draft: inout KubeDraft
    ) {
        guard service.isInCluster else {
            return draft.warn(object.node, "the Service gets no DNS name, because its app uses the host network")
        }
        service.aliases = Set((service.aliases ?? []) + names(object)).subtracting([service.name]).sorted()
        let key = "\(object.namespace ?? "")/\(service.name)", unready = spec["publishNotReadyAddresses"]
        if spec["clusterIP"]?.text == "None" {
            var discovery = service.discovery ?? ServiceDiscovery()
            let tolerates = object.node["metadata"]?["annotations"]?[
                "service.alpha.kubernetes.io/tolerate-unready-endpoints"]
            if unready?.isTrue == true || tolerates?.text == "true" {
                discovery.unready = (discovery.unready ?? []) + names(object)
            } else {
                discovery.headless = (discovery.headless ?? []) + names(object)
            }
            service.discovery = discovery
        } else {
            balanced.insert(key)
            if let address = spec["clusterIP"], address.text?.isEmpty == false {
                draft.say(.ignored, address, "the cluster assigns IP addresses")
            }
            if let unready, unready.isTrue { includeUnready(object, unready, &service, &draft) }
        }
        service.endpointMode = balanced.contains(key) ? .vip : .dnsrr
        if spec["sessionAffinity"]?.text == "ClientIP" { service.balance = .source }
    }

    /// A virtual address leads only to ready replicas, so the name has to bypass it.
    private func includeUnready(
        _ object: KubeObject, _ key: KubeNode, _ service: inout ServiceSpec, _ draft: inout KubeDraft
    ) {
        let own = entries.filter { $0.object.node.number == object.node.number }
        guard own.allSatisfy({ $0.port.port == $0.port.containerPort }) else {
            return draft.warn(
                key, "the Service forwards only to ready replicas, because a port differs from its targetPort")
        }
        var discovery = service.discovery ?? ServiceDiscovery()
        discovery.unready = (discovery.unready ?? []) + names(object)
        service.discovery = discovery
        draft.note(key, "the name resolves to the addresses of all replicas, like a headless Service")
    }

    private mutating func publish(
        _ port: KubeNode, _ type: String, _ target: KubeApp.Port, _ app: inout KubeApp, _ draft: inout KubeDraft
    ) {
        let written = port["protocol"]?.text ?? "TCP"
        guard let kind = PortProtocol(rawValue: written.lowercased()) else {
            return draft.refuse(port["protocol"] ?? port, "protocol \(written) is not supported")
        }
        guard app.service.isInCluster else {
            return draft.say(.changed, port, "the port is not published, because the app already uses the host network")
        }
        let wanted = port[type == "NodePort" ? "nodePort" : "port"]
        var host = wanted?.port
        if let number = host, !taken.insert("\(number)/\(kind.rawValue)").inserted {
            host = nil
            let owner = web.contains("\(number)/\(kind.rawValue)") ? "reserved for domains" : "used by another app"
            draft.say(
                .changed, wanted ?? port,
                "port \(number) is \(owner), so a port from 30000 up is assigned; see hivemind app ls")
        }
        add(PortSpec(hostPort: host, containerPort: target.number, protocol: kind), to: &app.service)
    }

    private func add(_ port: PortSpec, to service: inout ServiceSpec) {
        let isThere = service.ports.contains { other in
            other.containerPort == port.containerPort && other.protocol == port.protocol
                && (port.hostPort == nil || other.hostPort == port.hostPort)
        }
        if !isThere { service.ports.append(port) }
    }

    // MARK: - Ways in

    /// What a backend of an Ingress leads to.
    func goal(of backend: KubeNode, _ object: KubeObject, _ draft: inout KubeDraft) -> Goal? {
        guard let name = (backend["service"]?["name"] ?? backend["serviceName"])?.text else {
            draft.refuse(backend, "the backend specifies no Service")
            return nil
        }
        // Charts often keep the path of a component that is switched off.
        func dangling(_ message: String) -> Goal? {
            if draft.isRelease {
                draft.warn(backend, "the path is skipped: \(message)")
            } else {
                draft.refuse(backend, message)
            }
            return nil
        }
        guard let service = known["\(object.namespace ?? "")/\(name)"] else {
            return dangling("these files have no Service `\(name)` that selects an app")
        }
        let port: KubeNode? =
            backend["service"]?["port"].flatMap { $0["name"] ?? $0["number"] } ?? backend["servicePort"]
        let key: String = port?.text ?? port?.integer.map { "\($0)" } ?? ""
        guard let target = service.ports[key] else {
            return dangling("Service `\(name)` has no port `\(key)`")
        }
        return Goal(app: service.app, port: target.number)
    }

    /// Where no domain is named: at a port of every node.
    mutating func publish(_ goal: Goal, at place: KubeNode, _ apps: inout [KubeApp], _ draft: inout KubeDraft) {
        let published = apps[goal.app].service.ports.first { $0.containerPort == goal.port }
        var shown = published?.hostPort.map { "port \($0)" }
        if published == nil {
            let isFree = taken.insert("80/tcp").inserted
            shown = isFree ? "port 80" : nil
            add(
                PortSpec(hostPort: isFree ? 80 : nil, containerPort: goal.port),
                to: &apps[goal.app].service)
        }
        let port = shown ?? "a port from 30000 up (see hivemind app ls)"
        draft.say(
            .changed, place,
            "`\(apps[goal.app].name)` is served on \(port) of every node, for any host name and without TLS; add a "
                + "host to the rule to give it a domain")
    }

    /// Whether an annotation keeps clients from a load balancer; `use-private-ip` does not.
    private static func restricts(_ key: String, _ value: String) -> Bool {
        guard key.contains("balancer"), !["", "false"].contains(value) else { return false }
        if key.hasSuffix("source-ranges") || key.hasSuffix("allow-rules") { return value != "0.0.0.0/0" }
        let switches: [String] = ["internal", "internal-load-balancer", "private", "disable-public-network"]
        return switches.contains(where: key.hasSuffix) || ["internal", "intranet", "private"].contains(value)
    }
}
