// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import HTTPAPI
internal import Model
internal import Orchestrator
internal import Store

/// Shows and changes the cluster domain.
struct DomainSettings: Sendable {
    let backend: NodeBackend

    /// Nil if the patch does not concern the domain.
    static func change(in patch: ClusterPatch) throws(Problem) -> SetDomain? {
        guard patch.domain != nil || patch.serveUi != nil || patch.serveDns != nil else { return nil }
        var change: SetDomain = SetDomain(name: patch.domain, servesUI: patch.serveUi, servesDNS: patch.serveDns)
        if let text = patch.domain, !text.isEmpty {
            change.name = try Problem.at("domain", ClusterDomain.validated(text))
        }
        return change
    }

    /// Routes keep their names, because links, cookies and the settings of apps contain them.
    func apply(_ change: SetDomain) async throws {
        let old: ClusterDomain? = try await backend.state.read { try $0.clusterDomain() }
        if change.servesDNS == true { try await ZoneCall.checkPorts(backend) }
        if change.servesUI == true, old?.servesUI != true { try await refusePublishedWebPorts() }
        try await backend.write(.setDomain(change))
        if change.servesDNS == true || old?.servesDNS == true { try await ZoneCall.waitForServers(backend) }
        guard let old, let name = change.name, name != old.name else { return }
        let domains: [String] = try await backend.state.read { try $0.webRoutes().map(\.address.domain) }
        let count: Int = domains.count { $0.hasSuffix(".\(old.name)") }
        guard count > 0 else { return }
        RequestContext.current?.warn(
            "\(plural(count, "route keeps its name", "routes keep their names")) below `\(old.name)`; a route that a "
                + "Compose file names only by its host changes with the next deploy")
    }

    /// Such an app would get the requests for the web UI.
    private func refusePublishedWebPorts() async throws {
        let numbers: [UInt16] = [backend.webPorts.http, backend.webPorts.https]
        let published: [PortRow] = try await backend.state.read { view in
            // A port in host mode may be on a node that serves no routes.
            let allServe: Bool = try view.nodes().allSatisfy { $0.labels[WebPlan.label] != "no" }
            return try view.ports() + (allServe ? view.hostPorts() : [])
        }
        guard let row = published.first(where: { $0.port.protocol == .tcp && numbers.contains($0.port.hostPort) })
        else { return }
        throw Problem(
            .portConflict,
            "cannot serve the web UI: app `\(row.app)` publishes port \(row.port.hostPort), which it needs",
            hint: "remove that port from the app, and reach the app through a route"
        ).at("serve_ui")
    }

    func describe(in cluster: inout ClusterView) async throws {
        guard let domain = try await backend.state.read({ try $0.clusterDomain() }) else { return }
        (cluster.domain, cluster.serveUi, cluster.serveDns) = (domain.name, domain.servesUI, domain.servesDNS)
        cluster.dnsRecords = try await backend.state.read {
            try ZonePlan(domain: domain.name, $0).records(isDelegated: domain.servesDNS)
        }
        guard domain.servesUI else { return }
        cluster.uiUrl = "https://\(domain.uiHost)"
        cluster.uiWarning = try await backend.state.read { try CertificateTrust.warning(for: domain.uiHost, in: $0) }
    }
}
