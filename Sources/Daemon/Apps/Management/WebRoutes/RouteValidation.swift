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
        try await refuseAllNames(domain)
        let certificates = WebCertificates(seal: backend.seal)
        func text(_ name: String) async throws -> String {
            if let data = files.first(where: { $0.key == FileKey(.secret, name) })?.data {
                return String(decoding: data.bytes, as: UTF8.self)
            }
            let view = try await SecretStore(backend).secret(ObjectKey(namespace: namespace, name: name))
            let key = ObjectKey(namespace: namespace, name: name)
            return String(decoding: try await certificates.open(.secret(key, view.version)).bytes, as: UTF8.self)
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

    /// A wildcard owns the names below it, so one namespace would take the cluster domain from all others.
    private func refuseAllNames(_ domain: String) async throws {
        guard domain.hasPrefix("*."), let caller = try RequestContext.required()?.caller, let own = caller.namespace,
            try await backend.state.read({ try $0.clusterDomain()?.name }) == String(domain.dropFirst(2))
        else { return }
        throw Problem(
            .forbidden, "\(caller) is limited to namespace `\(own)` and may not route all names of the cluster domain",
            hint: "route single names, or a wildcard below one of them, such as `*.shop\(domain.dropFirst())`")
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
        throw Problem(.conflict, reason.message, hint: reason.hint)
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
        throw Problem(
            .badRequest, "cannot determine the port that service `\(service.name)` of app `\(key)` listens on",
            hint: "specify the port, for example --port 8080"
        ).at("port")
    }
}
