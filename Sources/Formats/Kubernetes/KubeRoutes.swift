// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// Ingresses as routes of domains. What names no domain is a published port.
struct KubeRoutes: Sendable {
    /// What holds for all rules of one.
    private struct Ingress {
        var object: KubeObject
        var wishes: KubeProxyWishes
        var certificates: KubeCertificates
        /// Not everybody may come in, or not without TLS.
        var isClosed: Bool { !certificates.isEmpty || wishes.keepsOut }
    }

    private(set) var list: [KubePlan.Route] = []

    static func hasDomain(_ ingress: KubeObject) -> Bool { !hosts(ingress).isEmpty }

    /// Whether a class or an annotation asks for a proxy or load balancer that the internet cannot reach.
    static func isPrivate(_ text: String?) -> Bool {
        ["internal", "intranet", "private", "tailscale"].contains { text?.lowercased().contains($0) == true }
    }

    private static func hosts(_ ingress: KubeObject) -> [KubeNode] {
        (ingress.node["spec"]?["rules"]?.items ?? []).compactMap { $0["host"] }.filter { $0.text?.isEmpty == false }
    }

    mutating func add(
        _ object: KubeObject, _ services: inout KubeServices, _ apps: inout [KubeApp], _ draft: inout KubeDraft
    ) {
        guard let spec = object.node["spec"] else { return draft.refuse(object.node, "`spec` is required") }
        let hosts = Self.hosts(object)
        guard let wishes = KubeProxyWishes(object, &draft),
            let certificates = KubeCertificates(object, hosts: hosts.compactMap(\.text), &draft)
        else { return }
        let ingress = Ingress(object: object, wishes: wishes, certificates: certificates)
        var exact: [(route: KubePlan.Route, path: KubeNode)] = []
        for rule in spec["rules"]?.items ?? [] {
            for path in rule["http"]?["paths"]?.items ?? [] {
                guard let backend = path["backend"] else {
                    draft.refuse(path, "`backend` is required")
                    continue
                }
                guard let host = rule["host"], host.text?.isEmpty == false else {
                    let isAll = ["", "/", "/*"].contains(path["path"]?.text ?? "") && path["pathType"]?.text != "Exact"
                    guard isAll, !ingress.isClosed else {
                        draft.refuse(
                            path,
                            "add a host to the rule; paths, certificates and access control require a domain")
                        continue
                    }
                    if let goal = services.goal(of: backend, object, &draft) {
                        services.publish(goal, at: backend, &apps, &draft)
                    }
                    continue
                }
                guard let goal = services.goal(of: backend, object, &draft),
                    let route = route(host, path["path"], at: path, goal, apps[goal.app], ingress, &draft)
                else { continue }
                if path["pathType"]?.text == "Exact" {
                    exact.append((route, path))
                } else {
                    add(route, path, &draft)
                }
            }
        }
        if let backend = spec["defaultBackend"], let goal = services.goal(of: backend, object, &draft) {
            if !hosts.isEmpty {
                draft.say(.changed, backend, "the default backend serves only the domains in these rules")
                for host in hosts {
                    let route = route(host, nil, at: backend, goal, apps[goal.app], ingress, &draft)
                    if let route, !list.contains(where: { $0.address == route.address }) { list.append(route) }
                }
            } else if ingress.isClosed {
                draft.refuse(backend, "add a rule with a host; certificates and access control require a domain")
            } else {
                services.publish(goal, at: backend, &apps, &draft)
            }
        }
        for (route, path) in exact where !isCovered(route) {
            draft.refuse(
                path["pathType"] ?? path,
                "exact paths are not supported; use Prefix if the app may also receive requests for subpaths")
        }
    }

    private func route(
        _ host: KubeNode, _ path: KubeNode?, at place: KubeNode, _ goal: KubeServices.Goal, _ app: KubeApp,
        _ ingress: Ingress, _ draft: inout KubeDraft
    ) -> KubePlan.Route? {
        let service = app.service
        guard let (text, isStripped) = ingress.wishes.path(path?.text ?? "/") else {
            draft.refuse(
                path ?? place,
                "path patterns are not supported; a route matches a path prefix, which is either kept or stripped"
            )
            return nil
        }
        do throws(Problem) {
            var spec = ingress.wishes.spec
            (spec.app, spec.service, spec.port) = (app.name, service.name, goal.port)
            let address = try WebAddress((host.text ?? "") + text)
            if isStripped, address.path != "/" { spec.stripPath = true }
            spec.certificate = ingress.certificates.secret(for: address.domain)
            try spec.validate()
            return KubePlan.Route(namespace: ingress.object.namespace, address: address, spec: spec)
        } catch {
            draft.refuse(path ?? host, for: error)
            return nil
        }
    }

    private mutating func add(_ route: KubePlan.Route, _ path: KubeNode, _ draft: inout KubeDraft) {
        if let other = list.first(where: { $0.address == route.address }) {
            if other.namespace != route.namespace || other.spec != route.spec {
                draft.refuse(path, "`\(route.address)` is already routed to `\(other.spec.app)`")
            }
            return
        }
        list.append(route)
    }

    /// What is asked of it goes the same way without it.
    private func isCovered(_ route: KubePlan.Route) -> Bool {
        let path = route.address.path
        let above = list.filter { other in
            other.address.domain == route.address.domain
                && (other.address.path == "/" || other.address.path == path || path.hasPrefix("\(other.address.path)/"))
        }
        guard let next = above.max(by: { $0.address.path.utf8.count < $1.address.path.utf8.count }) else {
            return false
        }
        return next.namespace == route.namespace && next.spec == route.spec
    }
}
