// SPDX-License-Identifier: Apache-2.0
package import Backend
package import Model
package import Store

/// Completes the addresses that name only a host, such as `shop`, with the cluster domain. Routes store the full name.
package struct ShortNames: Sendable {
    private var domain: String?
    /// The namespace's existing routes with one label. They keep their meaning, so that no deploy makes them public.
    private var literal: Set<String> = []

    package init(_ view: StateView, namespace: String) throws {
        domain = try view.clusterDomain()?.name
        guard domain != nil else { return }
        let written: [WebAddress] = try view.webRoutes(namespace: namespace).map(\.address)
        literal = Set(written.filter(\.isShort).map(\.domain))
    }

    /// Reads the state only if one of the addresses is short.
    package init(for addresses: [WebAddress], in namespace: String, _ backend: NodeBackend) async throws {
        guard addresses.contains(where: \.isShort) else { return }
        // The domain may have been set through another node a moment ago. A read must also work without a leader.
        if backend.leaderlessMilliseconds == nil { try await backend.catchUp() }
        self = try await backend.state.read { try ShortNames($0, namespace: namespace) }
    }

    package func completed(_ address: WebAddress) -> WebAddress {
        guard let domain, address.isShort, !literal.contains(address.domain) else { return address }
        return WebAddress(domain: "\(address.domain).\(domain)", path: address.storedPath)
    }

    /// Returns any text but a short host as it is.
    package func completed(host text: String) -> String {
        guard let address = try? WebAddress(text), address.path == "/", completed(address) != address else {
            return text
        }
        return completed(address).description
    }

    /// Why a short address was not completed, although the cluster has a domain.
    func note(on address: WebAddress) -> String? {
        guard let domain, literal.contains(address.domain) else { return nil }
        return "route `\(address)` already exists and keeps that name; for a public one, write "
            + "`\(address.domain).\(domain)`"
    }
}

extension StateView {
    /// The name below the cluster domain for an app that asks for a route: `APP`, or `APP-NAMESPACE` if that is taken.
    package func defaultDomain(of app: ObjectKey) throws -> String {
        guard let domain = try clusterDomain() else {
            throw Problem(
                .conflict, "cannot name the route of app `\(app.name)`: the cluster has no domain",
                hint: "give a full name with --domain, or have an admin run `hivemind cluster set --domain DOMAIN`")
        }
        let long: String = "\(app.name)-\(app.namespace)"
        let second: String = long.utf8.count <= 63 ? long : "\(app.name)-\(StableHash.short(app.namespace))"
        let addresses: [WebAddress] = try [app.name, second].map { try WebAddress("\($0).\(domain.name)") }
        // An app keeps its name when the shorter one becomes free.
        if let own = try addresses.first(where: { try webRoute($0)?.app == app }) { return own.domain }
        var refusal: Problem?
        for address in addresses {
            guard let problem = try self.refusal(ofRouting: address, to: app) else { return address.domain }
            refusal = refusal ?? problem
        }
        throw refusal ?? Problem(.conflict, "no name is free for app `\(app.name)`")
    }
}
