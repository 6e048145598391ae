// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

/// The options of `cluster set` for the cluster domain.
struct DomainOptions: ParsableArguments {
    @Option(help: "Domain below which apps get their names, such as apps.example.com.")
    var domain: String?
    @Flag(help: "Remove the cluster domain. Routes keep their names.")
    var noDomain: Bool = false
    @Flag(
        name: .customLong("serve-ui"), inversion: .prefixedNo,
        help: "Serve the web UI, the API and webhooks at https://hivemind.DOMAIN (default: off).")
    var serveUI: Bool?
    @Flag(
        name: .customLong("serve-dns"), inversion: .prefixedNo,
        help: "Answer DNS queries for the domain on port 53 of the nodes' public addresses (default: off).")
    var serveDNS: Bool?

    var isEmpty: Bool { domain == nil && !noDomain && serveUI == nil && serveDNS == nil }
    var changesRecords: Bool { domain != nil || serveDNS != nil }

    func add(to patch: inout ClusterPatch) throws(CLIError) {
        guard domain == nil || !noDomain else { throw .usage("--domain and --no-domain cannot be used together") }
        patch.serveUi = serveUI
        patch.serveDns = serveDNS
        if noDomain { patch.domain = "" }
        guard let domain else { return }
        do throws(Problem) { patch.domain = try ClusterDomain.validated(domain) } catch {
            throw .usage(error.detail, hint: error.hint)
        }
    }

    /// The lines that confirm the change.
    func text(_ cluster: ClusterView) -> String {
        var text: String = noDomain ? "the cluster has no domain now\n" : ""
        if domain != nil, let name = cluster.domain { text += "a route for `NAME` now serves NAME.\(name)\n" }
        if serveUI == false { text += "the web UI is not served at the cluster domain\n" }
        if !isEmpty, let url = cluster.uiUrl { text += "the web UI is served at \(url)\n" }
        if let serveDNS { text += "the nodes \(serveDNS ? "now" : "do not") answer DNS queries for the domain\n" }
        return text
    }
}
