// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import Orchestrator
internal import Store
internal import WebRouting

/// The checks of a route that the state machine cannot make, because they need its secrets or its image.
struct RouteValidation: Sendable {
    let backend: NodeBackend

    /// Secrets that the proxy could do nothing with.
    /// - Parameter files: those that a deploy writes before the route.
    func refuseUnfit(
        _ spec: WebRouteSpec, for domain: String, in namespace: String, files: [AppFile] = []
    ) async throws {
        try await refuseSharedNames(domain)
        try await refuseForeignLogin(spec, in: namespace)
        let certificates = WebCertificates(seal: backend.seal)
        func text(_ name: String) async throws -> String {
            if let data = files.first(where: { $0.key == FileKey(.secret, name) })?.data {
                return String(utf8: data.bytes)
            }
            let view = try await SecretStore(backend).secret(ObjectKey(namespace: namespace, name: name))
            let key = ObjectKey(namespace: namespace, name: name)
            return String(utf8: try await certificates.open(.secret(key, view.version)).bytes)
        }
        if let name = spec.certificate {
            let content = try await text(name)
            do throws(KeyPair.Fault) {
                if let fault = try KeyPair(content, for: domain).fault(at: Date(Clock.now())) { throw fault }
            } catch {
                throw Problem(.invalidSpec, "the certificate in secret `\(name)` \(error.message)", hint: error.hint)
                    .at("certificate")
            }
        }
        if let name = spec.users {
            let secret: ObjectKey = try await backend.state.read {
                try RouteInheritance($0).secret(named: name, in: namespace)
            }
            // A preview may use the login of production, which was checked there.
            if secret.namespace != namespace { return }
            let file = PasswordFile(SecretBytes(Array(try await text(name).utf8)))
            if let fault = file.fault {
                throw Problem(.invalidSpec, "in secret `\(name)`, \(fault.message)", hint: fault.hint).at("users")
            }
            guard !file.users.isEmpty else {
                throw Problem(.invalidSpec, "secret `\(name)` has no users", hint: "write one NAME:HASH per line").at(
                    "users")
            }
        }
    }

    /// The proxy calls the URL from the node and shows the answer, so a tenant must not aim it at other services.
    /// With HTTPS, the server has to prove its name.
    private func refuseForeignLogin(_ spec: WebRouteSpec, in namespace: String) async throws {
        guard let caller: Caller = try RequestContext.required()?.caller, caller.namespace != nil,
            let location = spec.forwardAuth.flatMap(ForwardAuth.Location.init), !location.isHTTPS
        else { return }
        let names: [[String]] = location.fullNames(from: ObjectKey(namespace: namespace, name: spec.app))
        if location.isInternal, names[0].last == namespace { return }
        // A caller without that limit has chosen the URL for this namespace, or for the source of this preview.
        let places: [String] = [namespace, ImageChoice.lender].compactMap(\.self)
        let known: [WebRouteRow] = try await backend.state.read { try places.flatMap($0.webRoutes(namespace:)) }
        if known.contains(where: { $0.spec.forwardAuth == spec.forwardAuth }) { return }
        throw Problem(
            .forbidden,
            "\(caller) is limited to namespace `\(namespace)` and may not use `\(location.host)` for logins",
            hint: "use http://SERVICE:PORT, http://SERVICE.APP.\(namespace).hive.internal:PORT or an https:// URL; "
                + "or have an operator without that limit set this URL once"
        ).at("forward_auth")
    }

    /// All namespaces share the cluster domain. One of them may take neither the whole of it nor names below another's.
    private func refuseSharedNames(_ domain: String) async throws {
        guard let caller = try RequestContext.required()?.caller, let own = caller.namespace else { return }
        let refused: String? = try await backend.state.read { view -> String? in
            guard let shared = try view.clusterDomain()?.name, ".\(domain)".hasSuffix(".\(shared)") else { return nil }
            let routes: [WebRouteRow] = try view.webRoutes()
            // An admin gave it this name, or it is older than the cluster domain.
            if routes.contains(where: { $0.namespace == own && $0.address.domain == domain }) { return nil }
            if domain == shared { return "the cluster domain itself" }
            if domain == "*.\(shared)" { return "all names of the cluster domain" }
            let above: WebRouteRow? = routes.first {
                $0.namespace != own && $0.address.domain != shared && domain.hasSuffix(".\($0.address.domain)")
                    && $0.address.domain.hasSuffix(".\(shared)")
            }
            return above.map { "names below `\($0.address.domain)`, which another namespace has" }
        }
        guard let refused else { return }
        throw Problem(
            .forbidden, "\(caller) is limited to namespace `\(own)` and may not route \(refused)",
            hint: "route a single free name, or names below one of your own; an admin can route any name")
    }

    /// The one that is named. Nil where the service publishes one, which the route then follows; else what its image says.
    func port(of spec: WebRouteSpec, in namespace: String) async throws -> UInt16? {
        let key = ObjectKey(namespace: namespace, name: spec.app)
        let services = try await backend.state.read { try $0.services(of: key) }
        try refuseSecluded(spec, services)
        if let port = spec.port { return port }
        guard !services.isEmpty else { throw Apps.unknownApp(key).at("app") }
        return try await port(of: spec, key, services)
    }

    func refuseSecluded(_ spec: WebRouteSpec, _ services: [ServiceRow]) throws(Problem) {
        guard let service = WebPlan.service(named: spec.service, of: spec.app, services),
            let reason = WebPlan.seclusion(of: service)
        else { return }
        throw Problem(.conflict, reason.message, advice: reason.advice)
    }

    /// - Parameter built: before a deploy, images that are made first: what they say is not known yet. Nil for an app that is there.
    func port(
        of spec: WebRouteSpec, _ key: ObjectKey, _ services: [ServiceRow], built: Set<String>? = nil
    ) async throws -> UInt16? {
        guard let service = WebPlan.service(named: spec.service, of: spec.app, services) else {
            throw Problem(
                .badRequest,
                spec.service.map { "app `\(key)` has no service `\($0)`" } ?? "app `\(key)` has more than one service",
                hint: "specify a service with --service: \(services.map(\.name).joined(separator: ", "))"
            ).at("service")
        }
        if WebPlan.port(of: spec, service) != nil || built?.contains(service.spec.image) == true { return nil }
        let image = try? await backend.effects.runtime.resolve(image: service.spec.storedImage)
        // That it cannot be had is said of the image.
        if image == nil, built != nil { return nil }
        let declared = image?.ports ?? []
        if let port = declared.count == 1 ? declared.first : [80, 8080].first(where: declared.contains) { return port }
        // Compose's `expose` is not stored, but the app's own routes have its port.
        let routed = try await backend.state.read { try $0.webRoutes(namespace: key.namespace) }
            .filter { $0.spec.app == spec.app }
            .filter { WebPlan.service(named: $0.spec.service, of: spec.app, services)?.name == service.name }
        let ports = Set(routed.compactMap(\.spec.port))
        if built == nil, ports.count == 1 { return ports.first }
        throw Problem(
            .badRequest, "cannot determine the port that service `\(service.name)` of app `\(key)` listens on",
            hint: "specify the port, for example --port 8080"
        ).at("port")
    }
}
