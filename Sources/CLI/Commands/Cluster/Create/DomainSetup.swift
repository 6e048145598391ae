// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// The last steps of `cluster create`: certificates, the domain and the web UI.
struct DomainSetup: Sendable {
    let wanted: WantedCluster
    let first: Machine
    let board: ServerBoard

    private var client: Client { first.remote }
    private var terminal: Terminal { board.output.terminal }

    /// Writes only what differs, so a later run does not undo the admin's changes.
    func configure() async throws -> ClusterView {
        let cluster: ClusterView = try await client.call(ClusterAPI.get).value
        // The plan could not check this if no daemon was running.
        if let error = wanted.conflict(with: cluster, on: first.destination) { throw error }
        let current: ACMESettings? = try await client.call(RouteAPI.getAuthority).value.acme
        if let acme = wanted.acme(replacing: current), acme != current {
            _ = try await client.call(RouteAPI.putAuthority, body: acme)
        }
        guard let domain = wanted.domain else { return cluster }
        var patch = ClusterPatch()
        if cluster.domain == nil { (patch.domain, patch.serveUi) = (domain, true) }
        if wanted.servesDNS, cluster.serveDns != true { patch.serveDns = true }
        guard patch != ClusterPatch() else { return cluster }
        board.show("cluster", "setting up \(domain)")
        return try await client.call(ClusterAPI.patch, body: patch).value
    }

    /// Its `warning` names the step without which it does not work.
    func loginLink(for cluster: ClusterView) async throws -> PageLinkView {
        guard let domain = cluster.domain, cluster.serveUi == true else {
            var link: PageLinkView = try await client.call(TokenAPI.createPageLink).value
            let port: Substring = link.url.split(separator: "/").dropFirst().first?.split(separator: ":").last ?? ""
            link.warning = Reason(
                .waiting, "the web UI has no public address",
                hint: "the link works while this runs: ssh -N -L \(port):127.0.0.1:\(port) \(first.destination.typed)")
            return link
        }
        let fault: Reason? = try await waitForUI(at: ClusterDomain(name: domain).uiHost)
        // It is valid for two minutes, so it is created last.
        var link: PageLinkView = try await client.call(TokenAPI.createPageLink, query: [("public", "true")]).value
        link.warning = link.warning ?? fault
        return link
    }

    /// The DNS records are usually still missing, and then there is little to wait for.
    /// - Returns: what is wrong, other than the certificate.
    private func waitForUI(at host: String) async throws -> Reason? {
        guard try await client.call(RouteAPI.getAuthority).value.acme != nil else { return nil }
        board.show("cluster", "waiting for the certificate of \(host)")
        let begun: Duration = terminal.elapsed()
        var resolves: Bool = false
        while try await client.call(ClusterAPI.get).value.uiWarning != nil {
            if !resolves {
                let answer = try? await client.call(RouteAPI.checkDomain, host, timeout: .seconds(10))
                resolves = answer?.value.reachesNode == true
            }
            guard terminal.elapsed() - begun < .seconds(resolves ? 90 : 10) else { return nil }
            try await terminal.sleep(.milliseconds(500))
        }
        // The check passes when every proxy has loaded the certificate.
        let end: Duration = terminal.elapsed() + .seconds(15)
        while let step = try await client.call(RouteAPI.check, host).value.steps.first(where: { !$0.passed }) {
            guard terminal.elapsed() < end else { return Reason(.waiting, step.detail, hint: step.hint) }
            try await terminal.sleep(.milliseconds(500))
        }
        return nil
    }
}
