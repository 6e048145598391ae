// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import HTTPAPI
internal import Model
internal import Orchestrator
internal import Store

/// Makes the links that log a browser in once, with the permissions of the caller.
struct PageLinks: Sendable {
    let backend: NodeBackend
    let listener: PageListener

    /// Without `?public=`, the link is at `hivemind.DOMAIN` if that works now, and otherwise at this node.
    func link(for request: APIRequest) async throws -> PageLinkView {
        let caller: Caller = request.caller
        guard caller.kind != .task else {
            throw Problem(.forbidden, "a container cannot log in to the web UI", hint: "run `hivemind ui` on a node")
        }
        guard caller.kind != .fleet else {
            throw Problem(.forbidden, "a fleet hub cannot log in to the web UI", hint: "run `hivemind ui` on a node")
        }
        let (domain, warning): (ClusterDomain?, Reason?) = try await backend.state.read { view in
            (
                try view.clusterDomain(),
                try view.servedUIHost().flatMap { try CertificateTrust.warning(for: $0, in: view) }
            )
        }
        let works: Bool = domain?.servesUI == true && warning == nil && backend.leaderlessMilliseconds == nil
        let isPublic: Bool = request.query["public"] == nil ? works || request.isProxied : try request.flag("public")
        guard isPublic else {
            var link: PageLinkView = try await nodeLink(for: caller)
            if link.url.hasPrefix("https://") {
                link.warning = CertificateTrust.warning(forNodeOf: domain)
                if let warning { link.warning?.advice = warning.advice }
            }
            return link
        }
        guard let domain, domain.servesUI else {
            throw Problem(
                .conflict, "the cluster does not serve the web UI at its domain",
                advice: CertificateTrust.warning(forNodeOf: domain).advice)
        }
        let (code, until): (String, Timestamp) = try await SharedLogins(backend).invite(caller)
        let port: String = backend.webPorts.https == 443 ? "" : ":\(backend.webPorts.https)"
        var link: PageLinkView = PageLinkView(
            url: "https://\(domain.uiHost)\(port)/page/enter/\(code)", expiresAt: until)
        link.warning = warning
        return link
    }

    private func nodeLink(for caller: Caller) async throws -> PageLinkView {
        // A browser of this machine needs no certificate; whoever asks over TCP has a way to that address.
        let origin: String
        if caller.kind == .socket {
            origin = "http://127.0.0.1:\(try await listener.open())"
        } else if let address = try await Nodes(backend).apiAddresses().first {
            origin = "https://\(address)"
        } else {
            throw Problem(
                .conflict, "this node does not serve the web UI to remote clients",
                hint: "run `hivemind ui` on the node itself")
        }
        let (code, until) = backend.page.invite(caller, now: Clock.now())
        return PageLinkView(url: "\(origin)/page/enter/\(code)", expiresAt: until)
    }
}
